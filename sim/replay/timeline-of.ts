import { EventLog } from "../timeline/event-log.ts";
import { MICROS_PER_MILLI } from "../base/time.ts";
import type { Scenario } from "../scenario/scenario.ts";
import type { Ending, Timeline, TimelineOptions } from "../timeline/timeline.ts";
import { buildTimeline, missedOf } from "../timeline/timeline.ts";
import { runScenario } from "./run-scenario.ts";
import { seconds } from "../base/text.ts";
import { formatIneffective } from "../timeline/ineffective.ts";

/** api/functions.ts describes it. */
export function timelineOf(
  scenario: Scenario,
  options: TimelineOptions = {},
): Timeline & Required<Pick<Ending, "missed">> {
  const log = new EventLog();
  const report = runScenario(scenario, {
    ...options,
    attach(world, history, disks) {
      log.attach(world, history, disks);
      options.attach?.(world, history, disks);
    },
    listeners: [...(options.listeners ?? []), log],
  });
  const { violation, events, lasted, conformance = [], uncheckedSteps = [] } = report;
  const end = `${events} events in ${seconds(lasted * MICROS_PER_MILLI)} s of virtual time`;
  const missed = missedOf(scenario.faults, log);
  const stalled = report.marks.has("too many damaged to repair");
  const timeline = buildTimeline(
    scenario,
    log,
    { violation, wrongStep: report.wrongStep, end, missed, conformance, stalled, uncheckedSteps },
    { ...options, ...(report.waived && { budget: scenario.strict === true ? { givesUp: [] } : report.waived }) },
  );
  return { report, missed, ...timeline, opening: [...timeline.opening, ...formatIneffective(scenario)] };
}
