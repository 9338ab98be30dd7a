/** Runs failure modes. */
import "../testing/register.ts";
import { Recorder } from "../testing/report/recorder.ts";
import { runOnce } from "../testing/run.ts";
import type { Violation } from "../testing/violation.ts";
import type { Mode, ModeTest } from "./mode.ts";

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

/** Runs `scene` for each seed. Resolves with the first failure, or undefined if all pass. Deterministic. */
export async function torture({ plan }: Mode, scene: ModeTest, { first, count }: Seeds): Promise<Failure | undefined> {
  for (let seed = first; seed < first + count; seed++) {
    const { violation } = await runOnce({ ...plan, seed }, scene);
    if (violation !== undefined) return { seed, violation };
  }
  return undefined;
}

/** Runs one seed and resolves with its timeline as text. */
export async function timelineOfSeed({ plan, title }: Mode, scene: ModeTest, seed: number): Promise<string> {
  const recorder = new Recorder();
  const outcome = await runOnce({ ...plan, seed }, scene, recorder);
  return recorder.tell(title, outcome);
}

/** Writes the run page of one seed, and returns a line that says where. */
export async function draw({ plan, title }: Mode, scene: ModeTest, seed: number, file: string): Promise<string> {
  const recorder = new Recorder();
  return recorder.draw(file, title, await runOnce({ ...plan, seed }, scene, recorder));
}
