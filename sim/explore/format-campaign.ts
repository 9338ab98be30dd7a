/** Campaigns and their failures in English, and as JUnit's XML for programs that know nothing else. */
import { formatFault } from "../faults/table.ts";
import { invariantOf, labelOf } from "../checkers/invariants.ts";
import { PROCEDURE_PREMISE } from "../scenario/procedure.ts";
import { formatMark, MARKS, STANDALONE_MARKS } from "../run/marks.ts";
import type { Scenario } from "../scenario/scenario.ts";
import { clientsOf } from "../scenario/scenario.ts";
import { formatCoverage } from "../search/coverage.ts";
import { grouped, plural } from "../base/text.ts";
import type { Choices } from "./explore-seed.ts";
import { formatJunit } from "./junit.ts";
import type { CampaignReport, Failure } from "./report.ts";
import { writeSettings } from "./settings.ts";

/** Lines. What was never seen is told of campaigns that no failure ended before their time. */
export function tellCampaign(report: CampaignReport): string[] {
  const { seeds, finished, seconds, events, simulatedSeconds, marks, premises, failures, hash } = report;
  const done = seeds.reduce((sum, { count }) => sum + count, 0);
  const first = Math.min(...seeds.map((part) => part.first));
  const last = Math.max(...seeds.map((part) => part.first + (part.count - 1) * part.every));
  const expected = report.choices.standalone === true ? STANDALONE_MARKS : MARKS;
  const missing = expected.filter((mark) => marks[mark] === undefined);
  const idle = Object.keys(premises).filter((name) => premises[name] === 0);
  const procedures = Object.entries(premises)
    .flatMap(([name, times]) =>
      name.startsWith(PROCEDURE_PREMISE) ? [`${name.slice(PROCEDURE_PREMISE.length)} ${times}`] : [],
    )
    .sort();
  const { search } = report;
  const runs = search?.runs ?? done;
  const waivers = Object.entries(report.waivers ?? {})
    .map(([name, times]) => `${name} ${times} (${((100 * times) / runs).toFixed(1)} %)`)
    .sort();
  return [
    `${plural(done, "seed")}${done > 1 ? ` from ${first} to ${last}` : ""} in ${grouped(seconds)} s: ` +
      `${plural(runs, "run")}, ${plural(Math.round(simulatedSeconds), "simulated second")}, ${plural(events, "event")}`,
    ...(finished || failures.length === 0
      ? [
          `protocol branches covered: ${expected.length - missing.length} of ${expected.length}`,
          ...(missing.length === 0 ? [] : [`not covered: ${missing.map(formatMark).join(", ")}`]),
          ...formatCoverage(search?.faultPoints ?? {}),
          ...(search === undefined || search.triggers === 0
            ? []
            : [`faults at protocol points: ${grouped(search.struck)} of ${grouped(search.triggers)} struck`]),
          ...(procedures.length === 0 ? [] : [`runs of procedures: ${procedures.join(", ")}`]),
          ...(waivers.length === 0 ? [] : [`runs under a waiver: ${waivers.join(", ")}`]),
          ...idle.map((name) => `never exercised: ${[name, meaningOf(name)].filter(Boolean).join(": ")}`),
        ]
      : []),
    failures.length === 0 ? tellPass(report) : `violated: ${failures.map(tellTimes).join("; ")}`,
    `hash ${hash}`,
  ];
}

/** A waiver of uptime lets a server exit, and waives no invariant. */
function tellPass({ waivers = {}, search }: CampaignReport): string {
  if (Object.keys(waivers).every((name) => name === "uptime")) return "All invariants held";
  const excused = Object.entries(search?.excused ?? {})
    .map(([id, runs]) => `${labelOf(id)} in ${plural(runs, "run")}`)
    .sort();
  const rest = excused.length === 0 ? "" : `; violated under a waiver: ${excused.join(", ")}`;
  return `No violation of an invariant that was not waived${rest}`;
}

/** A checker may look after several invariants, and is named after all of them. */
function meaningOf(name: string): string {
  const ids = invariantOf(name) === undefined ? name.split(" ") : [name];
  return ids.flatMap((id) => invariantOf(id)?.holds ?? []).join(" ");
}

function tellTimes({ invariant, seed, times, also }: Failure): string {
  const more = times > 1 + also.length ? ", …" : "";
  return `${labelOf(invariant)} in ${times === 1 ? "seed" : `${plural(times, "seed")}:`} ${[seed, ...also].join(", ")}${more}`;
}

/** Lines. What was to happen is told in full: it is what there is to look at first. */
export function tellFailure({ seed, invariant, what, at }: Failure, scenario: Scenario): string[] {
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

/** The options that a campaign was given: equal ones read equal. */
export function tellChoices({ servers, only, mutant, standalone, planner, ...settings }: Choices): string {
  const set = writeSettings(settings);
  const said = [
    standalone && "--standalone",
    planner === false && "--no-planner",
    servers && `--servers ${servers.join("..")}`,
    only && `--only ${only.join(",")}`,
    set && `--set ${set}`,
    mutant && `--mutant ${mutant}`,
  ];
  return said.filter(Boolean).join(" ") || "the defaults";
}

/** One case for all seeds that went well, and one for each kind of failure. */
export function writeJunit(report: CampaignReport): string {
  const { seeds, seconds, failures, hash } = report;
  const done = seeds.reduce((sum, { count }) => sum + count, 0);
  const failed = failures.reduce((sum, { times }) => sum + times, 0);
  return formatJunit("explore", seconds, { hash }, [
    { name: `${done - failed} seeds passed`, seconds },
    ...failures.map(({ seed, invariant, what, times }) => ({
      name: `seed ${seed}`,
      problem: { type: invariant, message: what, text: `${plural(times, "seed")} failed like this` },
    })),
  ]);
}
