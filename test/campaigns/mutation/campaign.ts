/**
 * With `--sweep` or `--changed`, see sweep/. Otherwise this is
 * mutation testing of the server by the simulator. A first campaign records which seeds reach each mutation, and only
 * those are rerun with it. A mutation gets one of these verdicts:
 *
 * - `found`: a seed violates an invariant, or hangs.
 * - `missed`: runs differ from the original's, and all invariants hold.
 * - `same trace`: the code ran and no run differs. The mutation is equivalent, or no seed provides the input that it needs.
 * - `not reached`: no seed runs the code.
 *
 * The score is the share of `found` among the mutations that change a server's behaviour for some input. These do not:
 *
 * - other random numbers, the wording of a message, or the switch of a planted bug;
 * - speed, the time of an allocation, or how much memory is reused;
 * - a value that is dropped before any use, a condition that a caller or the next one repeats, and code that no server calls.
 */
import { InvalidArgumentError } from "commander";
import { whole } from "../../../cli/options/integer.ts";
import { temporaryDirectory } from "../../interop/support/processes.ts";
import type { Campaign, Checked } from "../runner.ts";
import { range, workersOption } from "../runner.ts";
import { Child } from "./child.ts";
import { buildSample, serverFiles } from "./sample.ts";
import type { SweepOptions } from "./sweep/command.ts";
import { runSweep, sweepOptions } from "./sweep/command.ts";
import type { Result, Task } from "./worker.ts";

type Options = SweepOptions & { sample: number; size: number; only?: RegExp };
type Worker = Child<Task, Result>;

/** A seed that hangs or ends its process counts as a violation, as it does for `explore`. */
const newWorker = (): Worker =>
  new Child<Task, Result>(new URL("./worker.ts", import.meta.url), (violated) => ({
    hash: 0,
    violated,
    reached: [],
    reachedAtLoad: [],
  }));

const VERDICTS = ["found", "missed", "same trace", "not reached"] as const;
type Verdict = readonly [(typeof VERDICTS)[number], detail: string];

export const campaign: Campaign<Options> = {
  about:
    "applies a seeded sample of Stryker's mutations to the server, and runs explore on each; or sweeps the guards of core",
  options: (command) =>
    sweepOptions(command)
      .option("--sample <seed>", "which sample", whole(0), 1)
      .option("--size <n>", "mutations in it", whole(1), 100)
      .option("--seeds <n>", "seeds of the campaign", whole(1), 600)
      .option("--tries <n>", "run at most so many of the seeds that reach a mutation", whole(1), 600)
      .option("--only <pattern>", "only files of core that match, such as storage|zab", filePattern)
      .addOption(workersOption()),
  run: (options, runner) => (options.sweep || options.changed ? runSweep(options, runner) : run(options)),
};

function filePattern(text: string): RegExp {
  let pattern: RegExp;
  try {
    pattern = new RegExp(text);
  } catch (error) {
    throw new InvalidArgumentError(`${(error as Error).message}.`);
  }
  if (serverFiles(pattern).length > 0) return pattern;
  throw new InvalidArgumentError("No file of the server matches. The names look like zab/leader/leader.js.");
}

async function run(options: Options): Promise<Checked> {
  const directory = temporaryDirectory("mutation");
  const { population, mutations } = await buildSample(directory, options.sample, options.size, options.only ?? /./);
  console.log(`sample ${options.sample}: ${mutations.length} of ${population} mutations`);
  if (mutations.length === 0) return { mutations: 0 };

  const children = Array.from({ length: options.workers }, newWorker);
  async function forEach<T>(items: readonly T[], work: (item: T, child: Worker) => Promise<unknown>): Promise<void> {
    const queue = items.values();
    await Promise.all(
      children.map(async (child) => {
        for (const item of queue) await work(item, child);
      }),
    );
  }

  const baseline = new Map<number, Result>();
  const seeds = range(1, options.seeds);
  await forEach(seeds, async (seed, child) => {
    baseline.set(seed, await child.run({ directory, seed }));
    if (baseline.get(seed)!.violated !== undefined) throw new Error(`seed ${seed} fails without a mutation`);
  });

  // Seeds that reach what earlier ones did not come first, so that a low --tries still sees all kinds of run.
  const weights = new Map(mutations.map(({ id }) => [id, 1]));
  const novelty = (seed: number): number =>
    baseline.get(seed)!.reached.reduce((sum, id) => sum + (weights.get(id) ?? 0), 0);
  const ordered = Array.from({ length: seeds.length }, () => {
    const scores = seeds.map(novelty);
    const seed = seeds.splice(scores.indexOf(Math.max(...scores)), 1)[0]!;
    for (const id of baseline.get(seed)!.reached) weights.set(id, (weights.get(id) ?? 0) / 2);
    return seed;
  });

  async function judge(mutation: string, shared: Worker): Promise<Verdict> {
    // Code that runs when a module is loaded needs a process of its own, and may matter in any seed.
    const atLoad = baseline.get(1)!.reachedAtLoad.includes(mutation);
    const reaching = ordered
      .filter((seed) => atLoad || baseline.get(seed)!.reached.includes(mutation))
      .slice(0, options.tries);
    const child = atLoad ? newWorker() : shared;
    let differing = 0;
    try {
      for (const seed of reaching) {
        const { violated, hash } = await child.run({ directory, seed, mutation });
        if (violated !== undefined) return ["found", `seed ${seed}, ${violated}`];
        if (hash !== baseline.get(seed)!.hash) differing++;
      }
    } finally {
      // A module's state that this mutation has corrupted must not be credited to the next one.
      const [seed = 1] = reaching;
      if (atLoad || (await child.run({ directory, seed })).hash !== baseline.get(seed)!.hash) child.close();
    }
    if (differing > 0) return ["missed", `${differing} of ${reaching.length} runs differ`];
    return [reaching.length > 0 ? "same trace" : "not reached", `${reaching.length} runs`];
  }

  const verdicts: Verdict[0][] = [];
  await forEach(mutations, async ({ id, text }, child) => {
    const [verdict, detail] = await judge(id, child);
    verdicts.push(verdict);
    console.log(`${verdict.padEnd(12)}${text}  (${detail})`);
  });
  for (const child of children) child.close();
  console.log(VERDICTS.map((verdict) => `${verdicts.filter((one) => one === verdict).length} ${verdict}`).join(", "));
  return { "mutations that a seed reaches": verdicts.filter((verdict) => verdict !== "not reached").length };
}
