/** Turns the warning about a mistyped setting into an error, if the server would lack a protection that it asks for. */
import { editDistance } from "../../core/base/edit-distance.ts";
import { findRow } from "./apply.ts";
import type { Findings } from "./findings.ts";
import { isMisspelling } from "./idle-keys.ts";
import { CONFIG_KEYS } from "./keys.ts";
import type { Property } from "./properties.ts";
import { meantBoolean, PROTECTIONS } from "./protections.ts";
import type { Effective } from "./protections.ts";
import type { ConfigDraft } from "./rows.ts";
import { isFileKey, withoutPrefix } from "./system-properties.ts";

/** A setting that a container's variable would make if its name were `meant`. */
export interface MisspeltVariable {
  readonly variable: string;
  readonly meant: string;
  readonly key: string;
  readonly value: string;
}

interface Sources {
  /** The property that decides each key. */
  readonly written: ReadonlyMap<string, Property>;
  readonly flags: readonly Property[];
  readonly variables: readonly MisspeltVariable[];
  readonly place: (property: Property) => string;
}

/** A setting that is not applied, and what it asks for. */
interface Mistake {
  readonly place: string;
  readonly problem: string;
  readonly key: string;
  readonly value: string;
  /** The right spelling, unless only the value is wrong. */
  readonly meant?: string;
}

const KNOWN: readonly string[] = CONFIG_KEYS.map(({ key }) => key).filter((key) => !key.endsWith("*"));

/** `scratch` is a draft that may be overwritten. */
export function reportMistypedProtections(
  server: Effective,
  sources: Sources,
  scratch: ConfigDraft,
  findings: Findings,
): void {
  for (const { place, problem, key, value, meant } of mistakesIn(sources, scratch)) {
    if (value === "" || !PROTECTIONS.get(key)?.isLost(value, server)) continue;
    const other = sources.written.get(key);
    const advice =
      meant === undefined
        ? ""
        : `; did you mean ${meant}?${other === undefined ? "" : ` That key is also set by ${sources.place(other)}`}`;
    findings.refuse(
      place,
      `${problem}; ignoring it would leave the server with less protection than it asks for${advice}`,
    );
  }
}

function* mistakesIn({ written, flags, variables, place }: Sources, scratch: ConfigDraft): Generator<Mistake> {
  for (const [key, property] of written) {
    const { value } = property;
    const protection = PROTECTIONS.get(key);
    const problem = protection && findRow(key)!.apply(scratch, value, key);
    if (problem !== undefined) {
      // A value such as "${LOGIN}" may have been meant either way.
      const isUnclear = value !== "" && protection!.protectsWhen !== undefined && meantBoolean(value) === undefined;
      yield { place: place(property), problem, key, value: isUnclear ? String(protection!.protectsWhen) : value };
    }
    if (property.variable !== undefined || isKnown(key)) continue;
    for (const meant of nearest(property.key, [...KNOWN, ...KNOWN.map(withPrefix)]).map(withoutPrefix))
      yield { place: place(property), problem: "unknown key", key: meant, value, meant };
  }
  for (const flag of new Map(flags.map((each) => [each.key, each])).values()) {
    const name = withoutPrefix(flag.key);
    // It was applied, or a line overrides it.
    if (isKnown(name) && name !== flag.key && !isFileKey(name)) continue;
    // Without the prefix, a flag that only resembles a key may be another program's.
    for (const key of isKnown(name) ? [name] : nearest(flag.key, KNOWN.map(withPrefix)).map(withoutPrefix)) {
      const meant = isFileKey(key) ? `${key} in zoo.cfg` : `-D${withPrefix(key)}`;
      yield { place: place(flag), problem: "unknown property", key, value: flag.value, meant };
    }
  }
  for (const { variable, ...setting } of variables) yield { place: variable, problem: "unknown variable", ...setting };
}

/** A row such as `admin.*` accepts a key without knowing it. */
function isKnown(key: string): boolean {
  const row = findRow(key);
  return row !== undefined && (row.note === undefined || !row.key.endsWith("*"));
}

function withPrefix(key: string): string {
  return `zookeeper.${key}`;
}

/** Those of `known` that `name` most likely is a misspelling of. */
export function nearest(name: string, known: readonly string[]): string[] {
  const near = known.filter((each) => isMisspelling(name, each));
  const distances = near.map((each) => editDistance(name.toLowerCase(), each.toLowerCase()));
  return near.filter((_, index) => distances[index] === Math.min(...distances));
}
