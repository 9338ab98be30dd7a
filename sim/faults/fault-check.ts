/**
 * Warns of mistakes in the faults that a user's code gives to a simulator. Such a fault does less than was meant, so a
 * wrong test could pass. They are only warnings, because earlier releases accepted these faults.
 */
import * as v from "valibot";
import { describeUnknown } from "../../core/base/unknown-name.ts";
import { warnOfUnknownName, warnOnce } from "../../core/base/warnings.ts";
import { plain } from "../base/schema.ts";
import type { Fault } from "./table.ts";
import { FAULT_KINDS, faultSchema, targetsOf } from "./table.ts";
import type { When } from "./when.ts";
import { hostsOfWhen } from "./when.ts";

const KINDS: readonly string[] = FAULT_KINDS.map(({ kind }) => kind);

export class FaultCheck {
  /** The hosts that faults and their triggers have named since the last `run`. */
  readonly #named = new Set<string>();

  onArmed(when: When): void {
    for (const name of hostsOfWhen(when)) this.#named.add(name);
  }

  /** Throws a TypeError for an unknown kind, which cannot be injected. */
  beforeInjection(fault: Fault): void {
    if (!KINDS.includes(fault.kind)) throw new TypeError(describeUnknown("kind of fault", fault.kind, KINDS));
    // As in a file, Infinity becomes "forever", and an undefined field is absent.
    const { issues = [] } = v.safeParse(faultSchema, JSON.parse(JSON.stringify(fault, plain)), {
      abortPipeEarly: true,
    });
    for (const issue of issues)
      warnOnce(`A ${fault.kind} fault has an invalid "${v.getDotPath(issue)}": ${issue.message}.`);
    for (const name of targetsOf(fault)) this.#named.add(name);
  }

  /** Not earlier, because a partition or a trigger may name a host that is added later in the run. */
  afterRun(hosts: readonly string[]): void {
    for (const name of this.#named) warnOfUnknownName("A fault", "host", name, hosts);
    this.#named.clear();
  }
}
