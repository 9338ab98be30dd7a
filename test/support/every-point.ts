/** Runs a scenario once for each event of a server in a time interval, with faults right after that event. */
import { expect } from "vitest";
import type { Fault, Report, RunOptions, Scenario } from "../../sim/index.ts";
import { runScenario } from "../../sim/index.ts";
import { sized } from "./size.ts";

export interface Interval {
  readonly host: string;
  /** Milliseconds. */
  readonly from: number;
  readonly to: number;
}

/** The distance between the events that get faults. A prime, because callers choose among faults by the event's number. */
export const STEP: number = sized(7, 1);

/** Events are messages, timers and disk operations. Returns the reports, which have violations only with mutants. */
export function atEveryEvent(
  plan: Scenario,
  { host, from, to }: Interval,
  faultsAt: (nth: number) => Fault[],
  options: RunOptions = {},
): Report[] {
  const reports: Report[] = [];
  for (let nth = 1; ; nth += STEP) {
    const faults = faultsAt(nth);
    let struckAt = Infinity;
    const report = runScenario(plan, {
      brief: true,
      ...options,
      attach(world) {
        world.after(from, () => faults.forEach((fault) => world.arm({ when: { host, nth }, fault })));
        world.hear({ fact() {}, struck: (fault) => void (fault === faults[0] && (struckAt = world.now)) });
      },
    });
    if (struckAt > to * 1000) return reports;
    if (options.mutants === undefined) expect(report.violation, `event ${nth} of ${host}`).toBeUndefined();
    reports.push(report);
  }
}

/** A kill of one server, or a power loss of all. */
export const CRASHES = {
  kill:
    (host: string) =>
    (seed: number): Fault[] => [{ kind: "crash", host, seed, down: 300 }],
  powerLoss:
    (hosts: readonly string[]) =>
    (seed: number): Fault[] =>
      hosts.map((host, i) => ({
        kind: "crash",
        host,
        power: "mixed",
        seed: 3 * seed + i,
        down: 20 + 60 * ((seed + i) % 3),
      })),
};
