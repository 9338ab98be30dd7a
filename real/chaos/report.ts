/** The report of `vivarium chaos` for CI: `report.json`, and the same as JUnit XML. */
import { formatJunit } from "../../sim/explore/junit.ts";
import type { TestCase } from "../../sim/explore/junit.ts";
import { plural } from "../../sim/base/text.ts";
import { describePlanned } from "../control/records.ts";
import type { Summary } from "./campaign.ts";
import type { Outcome } from "./run.ts";
import type { Settings } from "./schedule.ts";
import { tailOf } from "./trace.ts";

export interface ReportedFailure {
  readonly seed: number;
  readonly invariant: string;
  readonly what: string;
  readonly withoutFaults: boolean;
  /** Lines: the end of the output that explains it, and the watches of a hang. */
  readonly details: readonly string[];
  readonly faults: readonly string[];
  readonly directory: string;
  readonly replay: string;
  readonly reproduced?: { readonly times: number; readonly of: number };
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

export function describeFailure({
  schedule,
  failure,
  outputs,
}: Outcome): Pick<ReportedFailure, "seed" | "invariant" | "what" | "details" | "faults"> {
  const { invariant, what, clients, waiting } = failure!;
  const printed = clients.flatMap((client) => {
    const tail = tailOf(outputs.get(client) ?? "");
    return tail.length > 0 && outputs.size > 1 ? [`  ${client}:`, ...tail] : tail;
  });
  const details = [...printed, ...waiting.map((line) => `  ${line}`)];
  return { seed: schedule.seed, invariant, what, details, faults: schedule.faults.map(describePlanned) };
}

/** One case for all runs that passed, and one for a failure. A campaign that has not finished is an error, never a pass. */
export function junitOf({ passed, seconds, failures, finished, error, settings, warnings }: ChaosReport): string {
  const cases: TestCase[] = [{ name: `${plural(passed, "run")} passed`, seconds }];
  for (const { seed, invariant, what, withoutFaults, details, faults, replay } of failures) {
    const text = [...details, ...faults, `Replay: ${replay}`].join("\n");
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
