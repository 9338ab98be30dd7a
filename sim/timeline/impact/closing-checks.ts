/** Separates a scenario's own part of a run from the checks that the simulator appends. */
import type { Micros } from "../../base/time.ts";
import { MICROS_PER_MILLI } from "../../base/time.ts";
import type { Strike } from "../../faults/fault-log.ts";
import type { Report } from "../../run/report.ts";
import type { Scenario } from "../../scenario/scenario.ts";
import type { Call } from "../../workload/history.ts";
import { pathsOf } from "../../workload/history.ts";
import type { Act } from "../../workload/steps.ts";

/** The nodes of the phases in run/phases/service.ts. */
const CHECKED_PATH = /^\/calm\d+$/;

/** The time of the simulator's first own request, fault or probe; Infinity if it made none. */
export function closingChecksAt(
  scenario: Scenario,
  calls: readonly Call[],
  strikes: readonly Strike[],
  { conformance = [] }: Report,
): Micros {
  const calmAt = scenario.calmAt * MICROS_PER_MILLI;
  const steps = new Set<Act>(scenario.clients.flatMap((client) => client.steps));
  const faults = new Set(scenario.faults.map(({ fault }) => fault));
  const call = calls.find(
    (one) => one.asked >= calmAt && !steps.has(one.request) && pathsOf(one).some((path) => CHECKED_PATH.test(path)),
  );
  const strike = strikes.find(
    ({ at, scheduled }) => at >= calmAt && scheduled.kind !== "heal" && !faults.has(scheduled),
  );
  return Math.min(call?.asked ?? Infinity, strike?.at ?? Infinity, conformance[0]?.at ?? Infinity);
}
