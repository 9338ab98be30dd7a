/** Finds the refused requests that may have led to a violation, so that its timeline lists them. */
import { pathsOf } from "../../sim/workload/history.ts";
import type { Call } from "../../sim/workload/history.ts";
import { errorOf } from "../../sim/workload/history.ts";

const CALLS_MAX = 4;

/** The last of each process, operation and error: first those on a path of interest, and then the newest. */
export function refusedAmong(calls: readonly Call[], isOfInterest: (path: string) => boolean): Call[] {
  // A missing node is an ordinary result of `exists`.
  const refused = calls
    .filter((call) => call.answered !== Infinity && errorOf(call) !== undefined && call.request.op !== "exists")
    .reverse();
  const kept = new Map<string, Call>();
  for (const call of [...refused.filter((one) => pathsOf(one).some(isOfInterest)), ...refused]) {
    const key = `${call.client} ${call.request.op} ${errorOf(call)}`;
    if (!kept.has(key) && kept.size < CALLS_MAX) kept.set(key, call);
  }
  return [...kept.values()];
}
