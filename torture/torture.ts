/** Runs failure modes (known bugs of ZooKeeper client code, as simulated tests) over seeds. */
import "../testing/register.ts";
import { Recorder } from "../testing/report/recorder.ts";
import { runOnce } from "../testing/run/run.ts";
import type { Violation } from "../testing/base/violation.ts";
import type { Mode, ModeTest } from "./mode.ts";
import { reworded } from "./properties.ts";
import { checkedTest, validateSeeds, warnOfMissingPlan } from "./arguments.ts";

/** A range of consecutive seeds. */
export interface Seeds {
  /** The first seed. */
  readonly first: number;
  /** The number of seeds. */
  readonly count: number;
}

/** A failed run of a mode. */
export interface Failure {
  /** The seed that reproduces it. */
  readonly seed: number;
  /** The violated property. */
  readonly violation: Violation;
}

/** Runs `test` for each seed. Resolves with the first failure, or undefined if all pass. Deterministic. */
export async function torture({ plan }: Mode, test: ModeTest, { first, count }: Seeds): Promise<Failure | undefined> {
  warnOfMissingPlan(plan);
  validateSeeds(first, count);
  for (let seed = first; seed < first + count; seed++) {
    const { violation } = await runOnce({ ...plan, seed }, checkedTest(test));
    if (violation !== undefined) return { seed, violation };
  }
  return undefined;
}

/** Runs one seed and resolves with its timeline as text. */
export async function timelineOfSeed({ plan, title }: Mode, test: ModeTest, seed: number): Promise<string> {
  const recorder = new Recorder();
  const outcome = await runOnce({ ...plan, seed }, checkedTest(test), recorder);
  return recorder.report(undefined, title, { ...outcome, violation: outcome.violation && reworded(outcome.violation) })
    .timeline;
}

/** Writes the HTML page of one seed's run, and returns a line that says where. */
export async function draw({ plan, title }: Mode, test: ModeTest, seed: number, file: string): Promise<string> {
  const recorder = new Recorder();
  const outcome = await runOnce({ ...plan, seed }, checkedTest(test), recorder);
  return recorder.report(file, title, { ...outcome, violation: outcome.violation && reworded(outcome.violation) }).page;
}
