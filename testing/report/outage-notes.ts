/** What the report of a failure says about the servers, and about the outages that the kit has generated in its run. */
import type { Millis } from "../../core/actor.ts";
import type { Fault } from "../../sim/faults/table.ts";
import type { CallPoint } from "../../sim/faults/when.ts";
import { tickTimeOf } from "../backend/server-settings.ts";
import { isBug } from "../base/errors.ts";
import { FAULT_PERIOD, isEnsembleOutage } from "../faults/faults.ts";
import type { Outcome } from "../run/run.ts";
import { allowsExpiry, periodWithExpiry, periodWithoutOutage } from "../state/long-outage.ts";
import type { RunPlan } from "../state/plan.ts";
import { isTimerPoint } from "../triggers/timeouts.ts";

export function describeTarget({ target }: Pick<RunPlan, "target">): string[] {
  if (target !== "apache") return [];
  return [`The run had target: "apache", so its servers promised only what Apache's do.`];
}

export function describeOutages(plan: RunPlan, outcome: Outcome): string[] {
  const { drawn, faults, coverage } = outcome;
  const notes = (drawn ? faults : []).flatMap(({ when, fault }) => {
    if (isEnsembleOutage(fault))
      return `An outage of ZooKeeper was generated. ${howToLimit(plan, outcome, coverage.timing.longOutage?.periodWithout)}`;
    return "passes" in when && isTimerPoint(when) ? describeTimerOutage(plan, outcome, when, fault) : [];
  });
  return [...new Set(notes)];
}

function describeTimerOutage(plan: RunPlan, outcome: Outcome, { passes, process }: CallPoint, fault: Fault): string {
  const { coverage, violation } = outcome;
  const lasts = "lasts" in fault ? fault.lasts : 0;
  // No process is restarted after a failed assertion.
  const isRestartUseless = coverage.supervised.has(process) || isBug(violation?.error);
  const restart = isRestartUseless ? "" : "A process that may give up then needs restartAfter. ";
  const period = periodWithoutOutage(coverage.timing.period.ordinary);
  const limit = howToLimit(plan, outcome, lasts > period ? period : undefined);
  return `An outage of ${lasts} ms was generated to outlast a ${passes} in ${process}, and any retries in that time. ${restart}${limit}`;
}

/** `period` would leave the outage out. It is advised only if sessions can still expire in it. */
function howToLimit(plan: RunPlan, { coverage }: Outcome, period: Millis | undefined): string {
  if (period === undefined)
    return `${coverage.timing.period.isExplicit ? "A shorter" : "The option"} faultPeriod limits the length of outages.`;
  const [session, tickTime] = [coverage.longestSession, tickTimeOf(plan)];
  const advised = allowsExpiry(period, session, tickTime) ? period : periodWithExpiry(session, tickTime);
  if (advised === undefined)
    return `With a shorter session and faultPeriod: ${period}, the test leaves this outage out. In that period, the present session could not expire.`;
  const remaining =
    " Outages of up to that length remain. If your code gives up sooner, shorten both the session and the period.";
  return `With faultPeriod: ${advised}, the test leaves this outage out.${advised > FAULT_PERIOD ? remaining : ""}`;
}
