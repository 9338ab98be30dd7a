/** The report of `vivarium chaos` for CI: `report.json`, and the same as JUnit XML. */
import path from "node:path";
import { formatJunit } from "../../sim/explore/junit.ts";
import type { TestCase } from "../../sim/explore/junit.ts";
import { plural } from "../../sim/base/text.ts";
import { describeIncident } from "../account.ts";
import { describePlanned } from "../control/records.ts";
import type { ApacheNeed, Rate } from "./apache-need.ts";
import type { Summary } from "./campaign.ts";
import type { Outcome } from "./run.ts";
import type { Settings } from "./schedule.ts";
import { tailOf } from "./trace.ts";

interface FailedRun {
  readonly seed: number;
  readonly invariant: string;
  readonly what: string;
  /** Lines: the end of the output that explains it, and the watches of a hang. */
  readonly details: readonly string[];
  readonly faults: readonly string[];
  readonly directory: string;
}

export interface ReportedFailure extends FailedRun {
  /** Before shrinking. */
  readonly first: FailedRun;
  readonly withoutFaults: boolean;
  readonly replay: string;
  readonly reproduced?: Rate;
  /** Only for the target "apache". */
  readonly needsApache?: ApacheNeed;
}

export interface ChaosReport extends Summary {
  readonly tool: "vivarium chaos";
  readonly settings: Settings;
  /** All runs have passed, or one has failed. */
  readonly finished: boolean;
  /** Why it ended with exit code 2, or on a signal. */
  readonly error?: string;
  readonly seconds: number;
  readonly failures: readonly ReportedFailure[];
}

const INCIDENTS_SHOWN = 3;

/** `directory` has the run's files. */
export function describeFailure({ schedule, failure, outputs, account }: Outcome, directory: string): FailedRun {
  const { invariant, what, clients, waiting } = failure!;
  const printed = clients.flatMap((client) => {
    const tail = tailOf(outputs.get(client) ?? "", path.join(directory, `${client}.log`));
    return tail.length > 0 && outputs.size > 1 ? [`  ${client}:`, ...tail] : tail;
  });
  const unscheduled = account.incidents.filter(({ cause }) => typeof cause !== "number").slice(-INCIDENTS_SHOWN);
  const details = [...printed, ...[...waiting, ...unscheduled.map(describeIncident)].map((line) => `  ${line}`)];
  return { seed: schedule.seed, invariant, what, details, faults: schedule.faults.map(describePlanned), directory };
}

/** One case for all runs that passed, and one for a failure. A campaign that has not finished is an error, never a pass. */
export function junitOf({ passed, seconds, failures, finished, error, settings, warnings }: ChaosReport): string {
  const cases: TestCase[] = [{ name: `${plural(passed, "run")} passed`, seconds }];
  for (const { seed, invariant, what, withoutFaults, details, faults, replay, first, needsApache } of failures) {
    const before = first.faults.join() === faults.join() ? [] : [`Before shrinking: ${first.what}`, ...first.details];
    const text = [
      ...details,
      ...faults,
      `Replay: ${replay}`,
      ...(needsApache ? [needsApache.text] : []),
      ...before,
    ].join("\n");
    cases.push({
      name: withoutFaults ? "without faults" : `seed ${seed}`,
      problem: { type: invariant, message: what, text },
    });
  }
  if (!finished) {
    const text = error ?? "it is still running, or was killed";
    cases.push({
      name: "all runs",
      problem: { isError: true, type: "not finished", message: text.split("\n", 1)[0]!, text },
    });
  }
  const properties = { seed: String(settings.seed), ...(warnings.length > 0 && { warnings: warnings.join("\n") }) };
  return formatJunit("chaos", seconds, properties, cases);
}
