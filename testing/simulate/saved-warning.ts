/** Saves a run that passed with an error that no fault explains. Its replay fails at that error, with a full report. */
import { EXPLAINED } from "../findings/hidden-errors.ts";
import type { RunPlan } from "../state/plan.ts";
import { faultsToSave } from "./regressions.ts";
import type { Found, Subject } from "../search/values.ts";
import type { RunningTest } from "../base/settings.ts";
import { replayCommand } from "../report/replay-command.ts";
import { encodeValues, failureOf, saveRun } from "../report/saved-run.ts";

interface WarnedTest<Values> {
  readonly name: string;
  readonly origin: RunningTest | undefined;
  readonly subject: Subject<Values>;
  /** The files that must not be replaced. The new one is added. */
  readonly keep: string[];
}

/** Returns the sentences that end the warning. The run is not repeated or shrunk, since the test may count its runs. */
export function saveWarning<Values>(
  { name, origin, subject: { source, example }, keep }: WarnedTest<Values>,
  { seed, learnedPeriod }: Pick<RunPlan, "seed" | "learnedPeriod">,
  { values, outcome }: Found<Values>,
  error: string,
): string {
  const encoded = values === undefined ? undefined : encodeValues(values);
  // Generated values that cannot be saved are generated again, and are not shrunk.
  const again = source && { shrinkRuns: 0, ...(example !== undefined && { example }) };
  try {
    const run = {
      test: name,
      property: EXPLAINED,
      seed,
      drawn: outcome.drawn,
      ...(learnedPeriod !== undefined && { learnedPeriod }),
      ...(encoded === undefined ? again : { values: encoded }),
      faults: faultsToSave(outcome),
      failure: failureOf({ what: error, at: outcome.lasted }, outcome.hash),
    };
    const file = saveRun(run, origin?.file, keep);
    keep.push(file);
    return `It occurred with seed ${seed}. ${replayCommand(file, origin, process)}`;
  } catch (cause) {
    return `It occurred with seed ${seed}. The run cannot be saved: ${(cause as Error).message}`;
  }
}
