/** Detects busy waiting: a server whose deadline stays overdue while it does nothing would use a whole CPU (L6). */
import type { Ensemble } from "../ensemble/ensemble.ts";
import type { HostAction, ReportViolation } from "../base/finding.ts";
import { finding } from "../base/finding.ts";
import { exactSeconds } from "../base/text.ts";

/** A compressed snapshot may take a few slices to produce its first bytes. */
const SPIN_MAX = 10;

export function checkBusyWaiting(ensemble: Ensemble, report: ReportViolation): void {
  for (const name of ensemble.names) {
    const { longestSpin, longestSpinBeganAt } = ensemble.host(name);
    if (longestSpin <= SPIN_MAX) continue;
    const began = exactSeconds(longestSpinBeganAt);
    const action: HostAction = { kind: "other", host: name, clause: "is woken at its deadline, and begins to spin" };
    report(
      "L6",
      finding`${{ server: name, action }} asked ${longestSpin} times in a row to be woken at once, from ${began} s on, and did nothing`,
      longestSpinBeganAt,
    );
  }
}
