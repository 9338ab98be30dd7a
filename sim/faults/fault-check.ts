/**
 * Warns of mistakes in the faults that a user's code gives to a simulator. Such a fault does less than was meant, so a
 * wrong test could pass.
 */
import * as v from "valibot";
import { describeUnknown } from "../../core/base/unknown-name.ts";
import { warnOfUnknownName, warnOnce } from "../../core/base/warnings.ts";
import type { Schema } from "../base/schema.ts";
import type { Fault, ScheduledFault } from "./table.ts";
import { FAULT_KINDS, faultSchema, targetsOf } from "./table.ts";
import type { When } from "./when.ts";
import { hostsOfWhen, whenSchema } from "./when.ts";

const KINDS: readonly string[] = FAULT_KINDS.map(({ kind }) => kind);

export class FaultCheck {
  /** What was scheduled or injected since the last `run`. */
  readonly #faults = new Set<Fault>();
  readonly #triggers = new Set<When>();

  onScheduled({ when, fault }: ScheduledFault): void {
    this.#triggers.add(when);
    this.#faults.add(fault);
  }

  /** Throws a TypeError for an unknown kind, which cannot be injected. */
  beforeInjection(fault: Fault): void {
    if (!KINDS.includes(fault.kind)) throw new TypeError(describeUnknown("kind of fault", fault.kind, KINDS));
    this.#faults.add(fault);
  }

  /** Not earlier, because a fault may name a host that is added during the run. */
  afterRun(knownNames: () => readonly string[]): void {
    if (this.#faults.size === 0) return;
    for (const fault of this.#faults) warnOfFields(`A ${fault.kind} fault`, faultSchema, fault);
    // No file has `fromNow`.
    for (const when of this.#triggers) warnOfFields("A fault's trigger", whenSchema, { ...when, fromNow: undefined });
    const named = [...[...this.#faults].flatMap(targetsOf), ...[...this.#triggers].flatMap(hostsOfWhen)];
    const known = knownNames();
    for (const name of named) warnOfUnknownName("A fault", "host", name, known);
    this.#faults.clear();
    this.#triggers.clear();
  }
}

/** Of unknown and missing fields, and of wrong types. Code may pass numbers that a file cannot have, such as Infinity. */
function warnOfFields(subject: string, schema: Schema<unknown>, record: object): void {
  const fields = Object.entries(record)
    .filter(([, value]) => value !== undefined)
    .map(([key, value]) => [key, typeof value === "number" && !Number.isNaN(value) ? 1 : value]);
  const { issues = [] } = v.safeParse(schema, Object.fromEntries(fields));
  for (const issue of issues.filter(({ kind }) => kind === "schema"))
    warnOnce(`${subject} has an invalid "${v.getDotPath(issue)}": ${issue.message}.`);
}
