/** The exported forms of the functions that take options. They refuse unknown ones, which the simulator's own calls pass. */
import { requireKnownOptions } from "../../core/base/options.ts";
import { warnOfUnknownName } from "../../core/base/warnings.ts";
import * as drawing from "../explore/draw-scenario.ts";
import * as running from "../replay/run-scenario.ts";
import * as timelines from "../replay/timeline-of.ts";
import type { Report, RunOptions } from "../run/report.ts";
import { RUN_OPTIONS } from "../run/report.ts";
import * as scenarios from "../scenario/scenario.ts";
import type { ClientPlan, Scenario, ScenarioFault } from "../scenario/scenario.ts";
import * as shrinking from "../shrink/shrink.ts";
import type { Timeline, TimelineOptions } from "../timeline/timeline.ts";
import { CLIENT_FIELDS, SCENARIO_FIELDS } from "../scenario/file.ts";
import type { ShrinkOptions } from "../shrink/search.ts";
import { runChecked } from "../scenario/checked.ts";
import { requireMutants } from "../../core/mutants.ts";
import * as faults from "../faults/table.ts";
import type { ScheduledFaultInput } from "../faults/input.ts";
import { scheduledOf, withFaultsRead } from "../faults/input.ts";
import { checkedOptions } from "./run-options.ts";

/** Fills in the defaults of a partial scenario. Throws a TypeError for an unknown field; a run validates the rest. */
export function scenario(
  given: Partial<Omit<Scenario, "clients" | "network" | "disk" | "clocks" | "faults">> & {
    faults?: readonly ScheduledFaultInput<ScenarioFault>[];
    clients?: readonly Partial<ClientPlan>[];
    network?: Partial<Scenario["network"]>;
    disk?: Partial<Scenario["disk"]>;
    clocks?: readonly Partial<Scenario["clocks"][number]>[];
  },
): Scenario {
  requireKnownOptions("scenario", given, SCENARIO_FIELDS);
  for (const client of given.clients ?? []) requireKnownOptions("A scenario's client", client, CLIENT_FIELDS);
  return scenarios.scenario(withFaultsRead<Parameters<typeof scenarios.scenario>[0]>(given));
}

/** Describes a scheduled fault in one line: its trigger, then its effect. */
export function formatFault(scheduled: ScheduledFaultInput): string {
  return faults.formatFault(scheduledOf(scheduled));
}

/** Generates a random scenario. The same seed and options give the same one. */
export function drawScenario(seed: number, options: drawing.DrawOptions = {}): Scenario {
  requireKnownOptions("drawScenario", options, { servers: true, only: true, config: true, ensemble: true });
  const kinds = faults.FAULT_KINDS.map(({ kind }) => kind);
  for (const kind of [options.only ?? []].flat()) warnOfUnknownName("drawScenario", "fault", kind, kinds);
  return drawing.drawScenario(seed, options);
}

/**
 * Runs a scenario, heals its faults, and checks every invariant. It is synchronous and deterministic. A violation is
 * returned in the report, not thrown. It warns of every problem for which {@link readScenario} refuses a file.
 */
export function runScenario(given: Scenario, options: RunOptions = {}): Report {
  requireKnownOptions("runScenario", options, RUN_OPTIONS);
  const runOptions = checkedOptions(options);
  return runChecked(given, (checked) => running.runScenario(checked, runOptions));
}

/**
 * Runs a scenario and returns its timeline: leaders, faults, requests and replies, then the verdict. Unless `full` is
 * set, a long timeline keeps only major events, the operations that the violation names, and its end.
 */
export function timelineOf(given: Scenario, options: TimelineOptions = {}): Timeline {
  requireKnownOptions("timelineOf", options, {
    ...RUN_OPTIONS,
    full: true,
    verbose: true,
    toldMax: true,
    weightOf: true,
  });
  const runOptions = checkedOptions(options);
  return runChecked(given, (checked) => timelines.timelineOf(checked, runOptions));
}

/**
 * Minimizes a failing scenario: fewer faults, requests, clients and servers, default settings, earlier times. The
 * result violates the same invariant. Returns undefined if the scenario does not fail.
 */
export function shrink(given: Scenario, options: ShrinkOptions = {}): shrinking.Shrunk | undefined {
  requireKnownOptions("shrink", options, { mutants: true, runs: true, goOn: true, onRun: true, onFound: true });
  requireMutants(options.mutants);
  return runChecked(given, (checked) => shrinking.shrink(checked, options));
}
