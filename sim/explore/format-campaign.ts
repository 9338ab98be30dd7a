/** Formats the report of a campaign as text and as JUnit XML. */
import { formatFault } from "../faults/table.ts";
import { invariantOf, labelOf } from "../base/invariants.ts";
import { PROCEDURE_PREMISE } from "../scenario/procedure.ts";
import { CROSSINGS } from "../run/crossings.ts";
import type { Mark } from "../run/marks.ts";
import { formatMark, isSafeguard, MARKS, STANDALONE_MARKS } from "../run/marks.ts";
import type { Scenario } from "../scenario/scenario.ts";
import { clientsOf } from "../scenario/scenario.ts";
import { formatCoverage } from "../search/coverage.ts";
import { byName, grouped, plural } from "../base/text.ts";
import type { Choices } from "./choices.ts";
import { ABORTED } from "./explore-seed.ts";
import { formatJunit } from "./junit.ts";
import type { CampaignReport, Failure } from "./report.ts";
import { writeSettings } from "./settings.ts";
import { WAIVER_NAMES } from "../faults/waivers.ts";
import type { Waiver } from "../faults/waivers.ts";

const waiverLabel = (name: string): string => WAIVER_NAMES[name as Waiver["what"]] ?? name;

/** The summary, as lines that end with the verdict. `verbose` adds the coverage, unless a failure ended the campaign early. */
export function formatCampaign(report: CampaignReport, verbose = false): string[] {
  const { seeds, finished, seconds, events, simulatedSeconds, search, failures, hash } = report;
  const done = seeds.reduce((sum, { count }) => sum + count, 0);
  const first = Math.min(...seeds.map((part) => part.first));
  const last = Math.max(...seeds.map((part) => part.first + (part.count - 1) * part.every));
  const runs = search?.runs ?? done;
  const violations = failures.filter(({ invariant }) => invariant !== ABORTED).map(formatViolated);
  return [
    `${plural(done, "seed")}${done > 1 ? ` from ${first} to ${last}` : ""} in ${grouped(seconds)} s: ` +
      `${plural(runs, "run")}, ${plural(Math.round(simulatedSeconds), "simulated second")}, ${plural(events, "event")}`,
    ...(verbose && (finished || failures.length === 0) ? formatDetails(report, runs) : []),
    `hash ${hash}`,
    ...(failures.length === 0 ? [formatPass(report)] : []),
    ...(violations.length === 0 ? [] : [`violated: ${violations.join("; ")}`]),
    ...failures.flatMap((one) => (one.invariant === ABORTED ? `did not finish: ${formatSeeds(one)}` : [])),
  ];
}

function formatDetails(report: CampaignReport, runs: number): string[] {
  const { marks, premises, search } = report;
  const expected = report.choices.standalone === true ? STANDALONE_MARKS : MARKS;
  const formatReached = (all: readonly Mark[], reached: string, unreached: string): string[] => {
    const missing = all.filter((mark) => marks[mark] === undefined);
    return [
      `${reached}: ${all.length - missing.length} of ${all.length}`,
      ...(missing.length === 0 ? [] : [`${unreached}: ${missing.map(formatMark).join(", ")}`]),
    ];
  };
  const idle = Object.keys(premises).filter((name) => premises[name] === 0);
  const procedures = Object.entries(premises)
    .flatMap(([name, times]) =>
      name.startsWith(PROCEDURE_PREMISE) ? [`${name.slice(PROCEDURE_PREMISE.length)} ${times}`] : [],
    )
    .sort();
  const waivers = Object.entries(report.waivers ?? {})
    .map(([name, times]) => `${waiverLabel(name)} ${times} (${((100 * times) / runs).toFixed(1)} %)`)
    .sort();
  return [
    ...formatReached(
      expected.filter((mark) => !isSafeguard(mark)),
      "protocol branches covered",
      "not covered",
    ),
    ...formatReached(expected.filter(isSafeguard), "safeguards that decided", "never decided"),
    ...formatCrossed(search?.crossed),
    ...formatCoverage(search?.faultPoints ?? {}),
    ...(search === undefined || search.triggers === 0
      ? []
      : [`faults at protocol points: ${grouped(search.struck)} of ${grouped(search.triggers)} struck`]),
    ...(procedures.length === 0 ? [] : [`runs of procedures: ${procedures.join(", ")}`]),
    ...(waivers.length === 0 ? [] : [`runs under a waiver: ${waivers.join(", ")}`]),
    ...(search?.partlyChecked === undefined ? [] : [`runs checked in part: ${grouped(search.partlyChecked)}`]),
    ...idle.map((name) => `never exercised: ${[name, meaningOf(name)].filter(Boolean).join(": ")}`),
    ...formatExcused(report),
  ];
}

/** Standalone servers and older releases record none. */
function formatCrossed(crossed: Readonly<Record<string, number>> | undefined): string[] {
  if (crossed === undefined) return [];
  const missing = CROSSINGS.filter((name) => crossed[name] === undefined);
  return [
    `thresholds and modes crossed: ${CROSSINGS.length - missing.length} of ${CROSSINGS.length}`,
    ...(missing.length === 0 ? [] : [`never crossed: ${missing.join(", ")}`]),
  ];
}

/** The `uptime` waiver lets a server exit, and suspends no invariant. */
function formatPass({ waivers = {}, finished }: CampaignReport): string {
  const isRelaxed = Object.keys(waivers).some((name) => name !== "uptime");
  const relaxed = "with relaxed checks in the runs whose faults destroy or corrupt data";
  if (!finished) return `Stopped before its end. No seed has failed so far${isRelaxed ? `, ${relaxed}` : ""}`;
  return isRelaxed ? `Passed, ${relaxed}` : "All invariants held";
}

function formatExcused({ waivers = {}, search }: CampaignReport): string[] {
  const excused = Object.entries(search?.excused ?? {})
    .map(([id, runs]) => `${labelOf(id)} in ${plural(runs, "run")}`)
    .sort();
  if (excused.length === 0) return [];
  const faults = Object.keys(waivers).flatMap((name) => (name === "uptime" ? [] : waiverLabel(name)));
  return [
    `Injected faults that Zab does not tolerate (${faults.sort(byName).join(", ")}) excuse ${excused.join(", ")}`,
  ];
}

/** A checker of several invariants is named by all their ids. */
function meaningOf(name: string): string {
  if (name === "lost") return "a standalone server's crash loses a txn that it had not acknowledged";
  if (name === "kept") return "a standalone server recovers a txn that it had not acknowledged";
  const ids = invariantOf(name) === undefined ? name.split(" ") : [name];
  return ids.flatMap((id) => invariantOf(id)?.holds ?? []).join(" ");
}

const formatViolated = (failure: Failure): string => `${labelOf(failure.invariant)} in ${formatSeeds(failure)}`;

function formatSeeds({ seed, times, also }: Failure): string {
  const more = times > 1 + also.length ? ", …" : "";
  return `${times === 1 ? "seed" : `${plural(times, "seed")}:`} ${[seed, ...also].join(", ")}${more}`;
}

/** A failure and its complete fault schedule, as lines. */
export function formatFailure({ seed, invariant, what, at }: Failure, scenario: Scenario): string[] {
  const { voters, observers, faults, calmAt, procedure } = scenario;
  const who = [
    ...(procedure === undefined ? [] : [`procedure ${procedure.kind}`]),
    plural(voters, "voter"),
    ...(observers > 0 ? [plural(observers, "observer")] : []),
    plural(clientsOf(scenario).length, "client"),
  ];
  const rule = invariantOf(invariant);
  return [
    `seed ${seed} violates ${labelOf(invariant)} at ${at} ms: ${what}`,
    ...(rule === undefined ? [] : [`  ${rule.holds}`]),
    `  ${who.join(", ")}; faults heal at ${calmAt} ms`,
    ...faults.map((fault) => `  ${formatFault(fault)}`),
  ];
}

/** A campaign's options as flags. Equal options give equal text. */
export function formatChoices({ servers, only, mutant, standalone, planner, ...settings }: Choices): string {
  const set = writeSettings(settings);
  const parts = [
    standalone && "--standalone",
    planner === false && "--no-planner",
    servers && `--servers ${servers.join("..")}`,
    only && `--only ${only.join(",")}`,
    set && `--set ${set}`,
    mutant && `--mutant ${mutant}`,
  ];
  return parts.filter(Boolean).join(" ") || "the defaults";
}

/** One test case for all seeds that passed, and one for each kind of failure. */
export function writeJunit(report: CampaignReport): string {
  const { seeds, seconds, failures, hash } = report;
  const done = seeds.reduce((sum, { count }) => sum + count, 0);
  const failed = failures.reduce((sum, { times }) => sum + times, 0);
  const isStopped = !report.finished && failures.length === 0;
  return formatJunit("explore", seconds, { hash }, [
    { name: `${done - failed} seeds passed`, seconds, ...(isStopped && { limits: formatPass(report) }) },
    ...failures.map(({ seed, invariant, what, times }) => ({
      name: `seed ${seed}`,
      problem: { type: invariant, message: what, text: `${plural(times, "seed")} failed like this` },
    })),
  ]);
}
