/** Builds the most common fault records, for generators, named scenarios and tests. A number as `when` is a time. */
import type { Millis } from "../../core/actor.ts";
import type { Crash } from "./kinds/crash.ts";
import type { Fault, ScheduledFault } from "./table.ts";
import type { When } from "./when.ts";

type Hosts = readonly string[];

export function faultAt(when: Millis | When, fault: Fault): ScheduledFault {
  return { when: typeof when === "number" ? { at: when } : when, fault };
}

export function crashAt(
  when: Millis | When,
  host: string,
  { down, power, seed = 0 }: Pick<Crash, "down"> & Partial<Pick<Crash, "power" | "seed">>,
): ScheduledFault {
  return faultAt(when, { kind: "crash", host, ...(power && { power }), seed, down });
}

/** A two-way partition. */
export function partitionAt(
  when: Millis | When,
  one: Hosts,
  other: Hosts,
  { lasts }: { lasts: Millis },
): ScheduledFault {
  return faultAt(when, { kind: "partition", groups: [one, other], oneWay: false, lasts });
}

/** Partitions `host` from all of `hosts` but itself. */
export function isolate(host: string, hosts: Hosts, lasts: Millis, oneWay = false): Fault {
  return { kind: "partition", groups: [[host], hosts.filter((other) => other !== host)], oneWay, lasts };
}

export function reset(from: string, to: string): Fault {
  return { kind: "cut", from, to, how: "reset" };
}
