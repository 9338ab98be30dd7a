/** A server whose deadline stays overdue although it does nothing would use a whole processor (L6). */
import type { Ensemble } from "../run/ensemble.ts";
import type { Blame } from "./checker.ts";

/** A compressed snapshot may take a few slices to produce its first bytes. */
const SPIN_MAX = 10;

export function checkSpins(ensemble: Ensemble, blame: Blame): void {
  for (const name of ensemble.names) {
    const { longestSpin } = ensemble.host(name);
    if (longestSpin > SPIN_MAX)
      blame("L6", `${name} asked ${longestSpin} times in a row to be woken at once, and did nothing`);
  }
}
