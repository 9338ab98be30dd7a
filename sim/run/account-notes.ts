/** Says where a run has departed from its scenario. */
import type { Millis } from "../../core/actor.ts";
import { plural } from "../base/text.ts";
import { writtenLengthOf } from "../faults/fault-log.ts";
import { formatFault, kindOf } from "../faults/table.ts";
import { slownessOf, tickOf } from "../scenario/bounds.ts";
import type { Scenario, ScenarioFault } from "../scenario/scenario.ts";
import { formatAct } from "../workload/steps.ts";
import type { Account, FaultAccount } from "./account.ts";
import { HEAL_TIME_MAX } from "../scenario/scenario.ts";

const LISTED_MAX = 3;
/** A step is late after two ticks, or after this time if that is shorter. */
const LATE_AFTER_MAX: Millis = 1000;

interface Departure extends FaultAccount {
  readonly entry: ScenarioFault;
}

/** The faults that did not act as written, except the optional ones. */
export function departuresOf({ faults }: Scenario, account: Account): Departure[] {
  return account.faults
    .map((one, i) => ({ ...one, entry: faults[i]! }))
    .filter(({ outcome, entry }) => outcome !== "as written" && entry.optional !== true);
}

export function formatDepartures({ calmAt }: Scenario, departures: readonly Departure[]): string[] {
  const those = (outcome: Departure["outcome"]): Departure[] => departures.filter((one) => one.outcome === outcome);
  const isHealed = ({ struckAt, lasted }: Departure): boolean => Math.ceil(struckAt! + lasted) >= calmAt;
  const end = those("cut short")
    .filter(isHealed)
    .reduce((last, { struckAt, entry }) => Math.max(last, Math.ceil(struckAt! + writtenLengthOf(entry.fault))), 0);
  const longer = end < HEAL_TIME_MAX ? `To let them last, set it to ${end + 1} or more. ` : "";
  return [
    ...note("fault", "never triggered", those("never struck"), ({ entry }) => formatFault(entry)),
    ...note(
      "fault",
      "had no effect",
      those("no effect"),
      ({ entry, index }) => `${formatFault(entry)} (faults.${index}: ${kindOf(entry.fault).withoutEffect})`,
    ),
    ...note(
      "fault",
      "ended early",
      those("cut short"),
      ({ entry, index, lasted }) => `${formatFault(entry)} (faults.${index}: after ${Math.round(lasted)} ms)`,
    ),
    ...(end > 0
      ? [
          `All faults heal at "calmAt", which is ${calmAt} ms. ${longer}If a fault should last until then, give it the length "forever".`,
        ]
      : []),
  ];
}

/** The steps whose `expect` was checked long after they were due, and which state no time of their own. */
export function formatLateSteps(scenario: Scenario, account: Account): string[] {
  const allowed = Math.min(2 * tickOf(scenario.config), LATE_AFTER_MAX) + slownessOf(scenario);
  const late = scenario.clients
    .flatMap(({ steps }) => steps)
    .map((step, i) => ({ step, ...account.steps[i]! }))
    .filter(({ step }) => step.expect !== undefined && (step.within ?? step.notWithin) === undefined)
    .filter(({ due, sent = due, answered = sent }) => answered - due > allowed);
  const notes = note("step", "ran late", late, ({ client, step, index, due, sent, answered }) => {
    const reply = answered === undefined ? "no reply" : `answered at ${Math.floor(answered)} ms`;
    return `${client} ${formatAct(step)} (steps.${index}: due at ${due} ms, sent at ${Math.floor(sent!)} ms, ${reply})`;
  });
  return notes.map((text) => `${text} To limit the wait of a step, give it "within".`);
}

function note<T>(noun: string, what: string, items: readonly T[], format: (item: T) => string): string[] {
  if (items.length === 0) return [];
  const more = items.length > LISTED_MAX ? [`${items.length - LISTED_MAX} more`] : [];
  return [`${plural(items.length, noun)} ${what}: ${[...items.slice(0, LISTED_MAX).map(format), ...more].join("; ")}.`];
}

/** Why a written scenario fails although no invariant is violated. */
export function formatUnmetFaults(count: number): string {
  return `${plural(count, "fault")} did not happen as written`;
}
