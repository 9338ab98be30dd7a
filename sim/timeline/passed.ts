/** The verdict of a run without a violation. It lists what was waived or left unchecked. */
import type { WaivedViolation, Waivers } from "../faults/waivers.ts";
import { mustHold, PER_SERVER } from "../checkers/waivers/exceptions.ts";
import { INVARIANTS, labelOf } from "../base/invariants.ts";
import { list, sentence } from "../base/text.ts";

const LISTED_MAX = 3;

/**
 * `end`: the size of the run. `stalled`: it ended early, because too many servers were damaged.
 * Without `verbose`, the waived invariants are not listed.
 */
export function formatPassed(end: string, waivers: Waivers, stalled: boolean, verbose = true): string[] {
  const ids = INVARIANTS.map(({ id }) => id);
  const waived = ids.filter((id) => !mustHold(waivers, id));
  if (waived.length === 0 && !stalled) return [`All invariants held: ${end}.`, ...formatWaivers(waivers)];
  if (!verbose) return [...formatWaivers(waivers), `The remaining checks passed: ${end}.`];
  const waivedViolations = [...new Set(waivers.givesUp.flatMap(({ excused = [] }) => excused))];
  const isPerServer = ({ invariant }: WaivedViolation): boolean => PER_SERVER.some((id) => id === invariant);
  // Violations of the whole ensemble come before those of one server's disk.
  waivedViolations.sort((a, b) => Number(isPerServer(a)) - Number(isPerServer(b)));
  const more = waivedViolations.slice(LISTED_MAX).map(({ invariant }) => labelOf(invariant));
  const checked = ids.filter((id) => !waived.includes(id));
  const unchecked = checked.length < waived.length ? `every invariant except ${list(checked)}` : list(waived);
  return [
    // The reason comes first, so that a waived violation does not read as a bug.
    ...formatWaivers(waivers),
    `Passed only with waivers: ${end}.`,
    ...waivedViolations
      .slice(0, LISTED_MAX)
      .map(({ invariant, what }) => `${labelOf(invariant)} was violated and waived: ${sentence(what)}`),
    ...(more.length > 0 ? [`Also violated and waived: ${list(more)}.`] : []),
    ...(stalled ? ["The ensemble did not recover: too many servers are damaged. Liveness was not checked."] : []),
    ...(waived.length > 0 ? [`Not checked, or only in part, once the faults took effect: ${unchecked}.`] : []),
  ];
}

/** A procedure has its own list of invariants, and no waivers. */
export function formatProcedurePassed(end: string): string[] {
  return [`The invariants of a procedure held: ${end}.`];
}

/** For servers that report no protocol events. */
export function formatClientsView(waivers: Waivers, metExpectations: boolean): string[] {
  return [
    metExpectations
      ? "The scenario's expectations were met, and the clients saw no violation."
      : "The clients saw no violation.",
    "Not checked: the servers' own steps, and the reads, watch events and expiries that have no expectation.",
    ...formatWaivers(waivers),
  ];
}

/** The waivers that excused a violation come first. */
function formatWaivers({ givesUp }: Waivers): string[] {
  const used = givesUp.filter(({ excused = [] }) => excused.length > 0);
  const reasons = [...new Set([...used, ...givesUp].map(({ because }) => because))];
  return reasons.length === 0 ? [] : [`These faults relax some checks: ${firstFew(reasons)}.`];
}

export function firstFew(clauses: readonly string[]): string {
  const more = clauses.length > LISTED_MAX ? [`${clauses.length - LISTED_MAX} more`] : [];
  return [...clauses.slice(0, LISTED_MAX), ...more].join("; ");
}
