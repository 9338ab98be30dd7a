/** What the report of a failure says about the outages that the kit has generated in its run. */
import { isBug } from "../base/errors.ts";
import { isEnsembleOutage } from "../faults/faults.ts";
import type { Outcome } from "../run/run.ts";
import { isTimerPoint } from "../triggers/timeouts.ts";

export function describeOutages({ drawn, faults, violation, coverage }: Outcome): string[] {
  const limit = `${coverage.timing.period.isExplicit ? "A shorter" : "The option"} faultPeriod limits the length of outages.`;
  const period = coverage.timing.longOutage?.periodWithout;
  const leaveOut = period === undefined ? limit : `With faultPeriod: ${period}, the test leaves this outage out.`;
  const notes = (drawn ? faults : []).flatMap(({ when, fault }) => {
    if (isEnsembleOutage(fault)) return `An outage of ZooKeeper was generated. ${leaveOut}`;
    if (!("passes" in when) || !isTimerPoint(when)) return [];
    // No process is restarted after a failed assertion.
    const isRestartUseless = coverage.supervised.has(when.process) || isBug(violation?.error);
    const restart = isRestartUseless ? "" : "A process that may give up then needs restartAfter. ";
    return `An outage was generated to outlast a ${when.passes} in ${when.process}. ${restart}${limit}`;
  });
  return [...new Set(notes)];
}
