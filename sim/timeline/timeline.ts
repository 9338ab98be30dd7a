import type { MutantName } from "../../core/mutants.ts";
import { isTooSlowForProbes, waiversFor } from "../scenario/bounds.ts";
import { MICROS_PER_MILLI } from "../base/time.ts";
import type { ScheduledFault } from "../faults/table.ts";
import { formatFault } from "../faults/table.ts";
import type { Scenario } from "../scenario/scenario.ts";
import { clientsOf, serversOf } from "../scenario/scenario.ts";
import type { Report, RunOptions, Violation } from "../run/report.ts";
import { invariantOf, labelOf } from "../base/invariants.ts";
import { whyIdle } from "./ineffective.ts";
import { expectedCallsToList } from "./expected-calls.ts";
import { fold, foldFaults } from "./fold.ts";
import { abridge } from "./abridge.ts";
import type { EventLog, RunEvent } from "./event-log.ts";
import type { Operation } from "./operations.ts";
import { formatPlantedBugs } from "./planted-bugs.ts";
import { Operations } from "./operations.ts";
import type { Line, TopicLine, Weight } from "./interval.ts";
import { withSubject } from "./line-subjects.ts";
import { ServerStates } from "./server-states.ts";
import { TOGETHER } from "./span.ts";
import { TimelineBuilder } from "./builder.ts";
import { firstFew, formatClientsView, formatPassed, formatProcedurePassed } from "./passed.ts";
import { formatVerdict, NamedOperations } from "./violation.ts";
import { plural, seconds, sentence, wrap } from "../base/text.ts";
import type { Call } from "../workload/history.ts";
import type { Act } from "../workload/steps.ts";
import { isConformance } from "../scenario/probe-names.ts";
import type { ProbeStart } from "../run/probe-runner.ts";
import { EXPECTED_RESULT } from "../workload/expect.ts";
import { formatReadOnlyWaits } from "./read-only-waits.ts";
import { escapeLine } from "../../core/base/printable.ts";

/** Options of {@link timelineOf}. */
export interface TimelineOptions extends RunOptions {
  /** Leave nothing out. */
  readonly full?: boolean;
  /** Whether the verdict lists the invariants that were waived, and their violations. Default true. */
  readonly verbose?: boolean;
  /**
   * If there are more requests than this between two faults or leader changes, they are counted, not listed. Default 5.
   */
  readonly toldMax?: number;
  /** The priority of a fault's or a log's line when a long timeline is shortened. Default: "turn", the middle one. */
  readonly weightOf?: (event: RunEvent) => Weight | undefined;
}

/** A readable account of a run. Print it with {@link formatTimeline}. */
export interface Timeline {
  /** The run's result. */
  readonly report: Report;
  /** The heading, as lines without terminators. */
  readonly opening: readonly string[];
  /** The events, each with its time in microseconds. */
  readonly lines: readonly Line[];
  /** The events that led to the violation, in the order in which the run page numbers them. */
  readonly causes?: readonly Pick<Line, "at" | "text">[];
  /** What the clients suffered, in sentences. Absent for real servers and for an operator's procedure. */
  readonly impact?: readonly string[];
  /** The violation and the history of its txns, or what was checked. */
  readonly verdict: readonly string[];
  /** Names that keep their letter case at the start of a line. */
  readonly names?: readonly string[];
  /** The servers' states at a time in microseconds. */
  readonly standingsAt: (at: number) => ServerStates;
}

const WIDTH = 110;
const LISTED_MAX = 5;

export interface Ending {
  readonly violation: Violation | undefined;
  readonly wrongStep?: Violation | undefined;
  /** An expectation that was not met in a real run that left a fault out. */
  readonly skippedExpectation?: Violation | undefined;
  /** The size of the run, printed when all invariants held. */
  readonly end: string;
  /** Faults that were never injected, or had nothing to act on. */
  readonly missed?: readonly ScheduledFault[];
  readonly conformance?: readonly ProbeStart[];
  /** The run ended early without a violation, because too many servers were damaged. */
  readonly stalled?: boolean;
  /** Only what the clients see was checked. */
  readonly isClientsView?: boolean;
  /** See {@link Report.uncheckedSteps}. */
  readonly uncheckedSteps?: readonly string[];
  /** See {@link Report.skippedPhases}. */
  readonly skippedPhases?: readonly string[];
  /** The number of faults for the heading. Default: those of the scenario. */
  readonly struck?: number;
  /** Picks, from all txns, more that are always listed. */
  readonly keyTxns?: (txns: readonly Operation[]) => readonly Operation[];
  /** Requests that are always listed. */
  readonly keyCalls?: readonly Call[];
  /** The requests that have failed without a reply. */
  readonly unanswered?: readonly Call[];
  /** Events that get no line. */
  readonly omitted?: ReadonlySet<RunEvent>;
}

/** Builds the timeline of a recorded run, simulated or real. */
export function buildTimeline(
  scenario: Scenario,
  log: EventLog,
  ending: Ending,
  options: Pick<TimelineOptions, "full" | "verbose" | "toldMax" | "mutants" | "budget" | "weightOf">,
): Omit<Timeline, "report"> {
  const { violation, end, missed = [], conformance = [], stalled = false, struck = scenario.faults.length } = ending;
  const { full = false, toldMax = full ? Infinity : LISTED_MAX, mutants, budget = waiversFor(scenario) } = options;
  const isFinalCheck =
    full || violation !== undefined ? undefined : finalChecksOf(scenario, conformance[0]?.at ?? Infinity);
  const events = log.events().filter((event) => isFinalCheck?.(event) !== true && ending.omitted?.has(event) !== true);
  const operations = new Operations(log.history, log.truth.payloads, log.reusedZxids());
  const subjects = violation === undefined ? undefined : new NamedOperations(violation, operations, log.history.calls);
  const keys = new Set(ending.keyTxns?.(operations.txns));
  for (const call of ending.keyCalls ?? []) keys.add(operations.ofCall(call));
  const servers = serversOf(scenario);
  const steps: ReadonlySet<Act> = new Set(scenario.clients.flatMap((client) => client.steps));
  const skipped = ending.skippedExpectation;
  const expected = expectedCallsToList(log.history.calls, scenario.faults.length, violation ?? skipped);
  const unanswered = new Set<Call | undefined>(ending.unanswered);
  const builder = new TimelineBuilder(
    operations,
    {
      isKey: (operation) => keys.has(operation) || subjects?.isKey(operation) === true || expected.has(operation.call),
      isStep: ({ call }) => call !== undefined && steps.has(call.request),
      isUnanswered: ({ call }) => unanswered.has(call),
      weightOf: (event) => options.weightOf?.(event) ?? "turn",
    },
    scenario.calmAt * MICROS_PER_MILLI,
    toldMax,
    scenario.standalone === true,
  );
  const all = builder.format(violation === undefined ? events : untilViolatingReply(events, violation));
  const standingsAt = (at: number): ServerStates => statesOf(scenario, events, at);
  const { lines, faults } = foldFaults(all, builder.faultLines);
  const outcome = (violation ?? skipped) === undefined ? "passed" : "failed";
  const shown = full ? all : abridge(fold(lines, faults), faults, standingsAt, outcome);
  const hasNotes = violation === undefined || violation.invariant === EXPECTED_RESULT;
  const endedAt = (violation?.at ?? Infinity) * MICROS_PER_MILLI;
  const waits = hasNotes ? formatReadOnlyWaits(scenario, log.history, endedAt) : [];
  const formatHeld = (): string[] =>
    scenario.procedure === undefined ? formatPassed(end, budget, stalled, options.verbose) : formatProcedurePassed(end);
  return {
    opening: formatOpening(scenario, struck, mutants),
    lines: withViolation(shown.map(publicFieldsOf), violation),
    verdict:
      subjects === undefined
        ? [
            ...(ending.isClientsView ? formatClientsView(budget, skipped === undefined) : formatHeld()),
            ...(ending.uncheckedSteps ?? []).map((part) => `Not checked against the specification: ${part}.`),
            ...(ending.skippedPhases ?? []).map((phase) => `Skipped: ${phase}.`),
            ...(skipped === undefined ? [] : [`Not met, in a run that left a fault out: ${skipped.what}.`]),
            ...formatProbes(scenario, conformance),
            ...formatMissed(missed),
            ...formatUnsent(steps, log),
            ...waits,
          ]
        : [
            ...formatVerdict(violation!, subjects, events, log, servers),
            ...formatWrongStep(ending.wrongStep),
            ...waits,
          ],
    standingsAt,
  };
}

function publicFieldsOf({ at, text, weight, subject, until = at }: TopicLine): Line {
  return withSubject({ at, text, weight, ...(until - at > TOGETHER && { until }) }, subject);
}

/** Adds a line for a violated invariant, after the others of its millisecond. A user's own property gets none. */
function withViolation(lines: readonly Line[], violation: Violation | undefined): readonly Line[] {
  if (violation === undefined || invariantOf(violation.invariant) === undefined) return lines;
  const since = violation.at * MICROS_PER_MILLI;
  const last = lines.findLastIndex(({ at }) => at < since + MICROS_PER_MILLI);
  const at = Math.max(since, lines[last]?.at ?? 0);
  const line: Line = { at, text: `violation of ${labelOf(violation.invariant)}`, weight: "key" };
  return lines.toSpliced(last + 1, 0, withSubject(line, "violation"));
}

function formatWrongStep(step: Violation | undefined): string[] {
  return step === undefined ? [] : [`The first wrong step, at ${seconds(step.at * MICROS_PER_MILLI)} s: ${step.what}.`];
}

/** Formats a timeline as text, wrapped at `width` columns (default 110). */
export function formatTimeline(
  { opening, lines, impact, causes, verdict, names }: Omit<Timeline, "report">,
  width: number = WIDTH,
): string {
  const shown = lines.map((line) => formatLine(line, width, names));
  const plain = (text: string): string[] => wrap(text, width);
  const ending = [
    ...formatImpactBlock(impact, width),
    ...formatCauses(causes, width, names),
    ...verdict.flatMap(plain),
  ];
  return [...opening.flatMap(plain), "", ...shown, "", ...ending].join("\n");
}

/** A heading, the sentences and an empty line; nothing without sentences. */
export function formatImpactBlock(impact: Timeline["impact"] = [], width: number = WIDTH): string[] {
  return impact.length === 0 ? [] : ["Impact:", ...impact.map((text) => hanging("  ", text, width)), ""];
}

/** A numbered list and an empty line; nothing without causes. */
export function formatCauses(
  causes: Timeline["causes"] = [],
  width: number = WIDTH,
  names?: readonly string[],
): string[] {
  if (causes.length === 0) return [];
  const items = causes.map(({ at, text }, i) =>
    hanging(`${`${i + 1}.`.padStart(4)} ${seconds(at).padStart(7)}  `, sentence(text, names), width),
  );
  return ["Causes:", ...items, ""];
}

export function formatLine(line: Line, width: number = WIDTH, names?: readonly string[]): string {
  return hanging(`${seconds(line.at).padStart(8)}  `, sentence(clauseOf(line), names), width);
}

/** A line's text, with the time of its end. */
export function clauseOf({ text, until }: Line): string {
  return until === undefined ? text : `${text} (until ${seconds(until)})`;
}

function hanging(head: string, text: string, width: number): string {
  return head + wrap(text, width - head.length).join(`\n${" ".repeat(head.length)}`);
}

function formatOpening(scenario: Scenario, faults: number, mutants: ReadonlySet<MutantName> | undefined): string[] {
  const { name, about, voters, observers } = scenario;
  const who = [plural(voters, "server"), ...(observers > 0 ? [plural(observers, "observer")] : [])].join(" and ");
  const bugs = mutants === undefined || mutants.size === 0 ? "" : `, planted bug ${[...mutants].join(", ")}`;
  const counts = `${who}, ${plural(Math.max(1, clientsOf(scenario).length), "client")}, ${plural(faults, "fault")}${bugs}`;
  // The description is one paragraph, which is wrapped anew.
  const description = escapeLine(about.replace(/\r?\n/g, " "));
  return [`${escapeLine(name)}: ${counts}.`, ...(about === "" ? [] : [description]), ...formatPlantedBugs(mutants)];
}

/**
 * Matches the events of the checks that follow the healing of all faults, which are omitted if they pass. Those checks
 * inject faults of their own: they begin by cutting a learner's connection, and end with the crash of a client.
 */
function finalChecksOf({ calmAt }: Scenario, probedSince: number): (event: RunEvent) => boolean {
  let began = false;
  let over = false;
  return (event) => {
    if (event.kind === "fault" && event.at > calmAt * MICROS_PER_MILLI) {
      const { kind } = event.fault;
      began ||= kind === "cut";
      over ||= kind === "crash";
      if (kind === "pause") return true;
    }
    return (began && !over) || event.at >= probedSince;
  };
}

/** The ids of the invariants about one reply or watch event. The timeline ends at the violating one. */
const REPLY_INVARIANTS: ReadonlySet<string> = new Set(["C4", "C6", "W2", "W5", "W7", "W10"]);

function untilViolatingReply(events: readonly RunEvent[], { invariant, at }: Violation): readonly RunEvent[] {
  if (!REPLY_INVARIANTS.has(invariant)) return events;
  const end = (at + 1) * MICROS_PER_MILLI;
  return events.filter((event) => event.at < end);
}

/** The faults of a schedule that were never injected. */
export function missedOf(faults: readonly ScheduledFault[], log: EventLog): ScheduledFault[] {
  const struck = new Set(log.events().map((event) => (event.kind === "fault" ? event.scheduled : undefined)));
  return faults.filter(({ fault }) => !struck.has(fault) || whyIdle(fault) !== undefined);
}

function formatProbes(scenario: Scenario, ran: readonly ProbeStart[]): string[] {
  const { probes = [] } = scenario;
  if (probes.length > 0 && isTooSlowForProbes(scenario)) return ["No probe applies to so slow a network or disk."];
  const passed = ran.map(({ name }) => name);
  const skipped = probes.filter((name) => isConformance(name) && !passed.includes(name));
  return [
    ...(passed.length > 0 ? [`Conformance probes that passed: ${passed.join(", ")}.`] : []),
    ...(skipped.length > 0 ? [`Conformance probes that do not apply to this run: ${skipped.join(", ")}.`] : []),
  ];
}

/** A run under waivers may pass without sending the steps that need no reply. */
function formatUnsent(steps: ReadonlySet<Act>, { history }: EventLog): string[] {
  const sent = new Set<Act>([...history.calls, ...(history.unsent ?? [])].map(({ request }) => request));
  const left = [...steps].filter(
    (step) => ["expect", "within", "notWithin"].some((key) => key in step) && !sent.has(step),
  ).length;
  return left === 0 ? [] : [`Not checked: "expect" of ${plural(left, "step")}, which the run did not reach.`];
}

function formatMissed(missed: readonly ScheduledFault[]): string[] {
  if (missed.length === 0) return [];
  return [`${plural(missed.length, "fault")} never triggered: ${firstFew(missed.map(formatFault).map(escapeLine))}.`];
}

function statesOf(scenario: Scenario, events: readonly RunEvent[], at: number): ServerStates {
  const states = new ServerStates(serversOf(scenario), scenario.standalone);
  for (const event of events) {
    if (event.at > at) break;
    states.on(event);
  }
  return states;
}
