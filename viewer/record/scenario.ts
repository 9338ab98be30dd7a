import { EventLog } from "../../sim/timeline/event-log.ts";
import type { Mutants } from "../../core/mutants.ts";
import type { PageData } from "../recording.ts";
import { Probe } from "./probe.ts";
import type { Scenario } from "../../sim/scenario/scenario.ts";
import { clientsOf, serversOf } from "../../sim/scenario/scenario.ts";
import { writeScenario } from "../../sim/scenario/file.ts";
import type { Timeline } from "../../sim/timeline/timeline.ts";
import type { RunOptions } from "../../sim/run/report.ts";
import { formatUnmetFaults } from "../../sim/run/account-notes.ts";
import { isWritten } from "../../sim/scenario/origin.ts";
import { harmsOf } from "../../sim/timeline/impact/format.ts";
import { affectedBy } from "./affected.ts";
import { causesOf } from "./causes.ts";
import { openingOf } from "./opening.ts";
import { recordRun } from "./run.ts";
import { stripOf } from "./strip.ts";
import { timelineOf } from "../../sim/replay/timeline-of.ts";

/** A longer run is not repeated for its causes, because a recording holds every packet. */
const EVENTS_MAX = 1_000_000;

/** Adds to the timeline of a failed scenario the causes that its page numbers. */
export function withCauses(timeline: Timeline, scenario: Scenario, mutants: Mutants): Timeline {
  const { violation, events } = timeline.report;
  if (violation === undefined || events > EVENTS_MAX) return timeline;
  return { ...timeline, causes: causesOf(recordScenario(scenario, mutants).recording) };
}

/**
 * Simulates a scenario, with the planted bugs in `mutants`, and returns the data for the run's HTML page. With
 * `requireFaults`, the run fails if a fault does not happen as written.
 */
export function recordScenario(
  scenario: Scenario,
  mutants: Mutants,
  requireFaults: boolean = isWritten({ scenario }),
): Required<PageData> {
  const log = new EventLog();
  let probe: Probe | undefined;
  const attach: RunOptions["attach"] = (world, _history, truth) => {
    probe = new Probe(world, truth);
  };
  const timeline = timelineOf(scenario, { mutants, full: true, attach }, log);
  const { violation, hash } = timeline.report;
  const hosts = {
    servers: serversOf(scenario),
    clients: clientsOf(scenario),
    standalone: scenario.standalone === true,
  };
  const recording = recordRun({ ...hosts, log, timeline, violation, probe });
  const opening = timeline.measured && openingOf(recording.items, timeline.measured, log.serverEvents);
  const strip = timeline.measured && stripOf(timeline.measured, timeline.outcomes);
  const { impact, measured, outcomes, missed } = timeline;
  const affected = measured && affectedBy(harmsOf(measured, outcomes), recording.items);
  const unmet = violation === undefined ? missed : [];
  const failure = requireFaults && unmet.length > 0 ? formatUnmetFaults(unmet.length) : undefined;
  // The page's scenario has no record of a failure to excuse these faults, and must pass as this run has.
  const excused = !requireFaults && isWritten({ scenario }) ? unmet : [];
  const faults = scenario.faults.map((one) => (excused.includes(one) ? { ...one, optional: true } : one));
  return {
    recording: { ...recording, failure, impact, affected, strip, opening, hash: hash.toString(16) },
    experiment: { scenario: writeScenario({ ...scenario, faults }), mutants: [...mutants] },
  };
}
