/** Chooses the steps with an expectation that a timeline always lists. Too many of them would crowd out the faults. */
import { MICROS_PER_MILLI } from "../base/time.ts";
import type { Violation } from "../run/report.ts";
import type { Call } from "../workload/history.ts";
import { pathsOf } from "../workload/history.ts";

/** Up to this many such steps and faults together, all the steps are listed. */
const LISTED_MAX = 20;
const NAMED_MAX = 3;

/** All if they are few. Otherwise the latest that concern a client and a path of the violation. */
export function expectedCallsToList(
  calls: readonly Call[],
  faults: number,
  violation: Violation | undefined,
): ReadonlySet<Call | undefined> {
  const expected = calls.filter(({ request }) => ["expect", "within", "notWithin"].some((key) => key in request));
  if (expected.length + faults <= LISTED_MAX) return new Set(expected);
  if (violation === undefined) return new Set();
  const { hosts = [], paths = [] } = violation.subjects ?? {};
  const end = (violation.at + 1) * MICROS_PER_MILLI;
  const isNamed = (call: Call): boolean =>
    call.asked < end && hosts.includes(call.client) && pathsOf(call).some((path) => paths.includes(path));
  return new Set(expected.filter(isNamed).slice(-NAMED_MAX));
}
