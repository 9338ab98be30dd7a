/** What all campaigns share: options, worker threads, progress, failures and the exit code. */
import { inspect } from "node:util";
import { availableParallelism } from "node:os";
import type { Command } from "commander";
import { InvalidArgumentError, Option } from "commander";
import { whole } from "../../cli/options/integer.ts";
import { WorkerPool } from "../../cli/workers/pool.ts";

/** A folder's campaign.ts exports one as `campaign`. */
export interface Campaign<Options = object> {
  readonly about: string;
  /** Adds the options. Their parsers and the command's action refuse what would check nothing, or be ignored. */
  options(command: Command): Command;
  run(options: Options, runner: Runner, args: readonly string[]): Promise<Checked>;
}

/** How much a campaign has checked, such as `{ seeds: 20, repairs: 31 }`. It fails if a count is 0. */
export type Checked = Readonly<Record<string, number>>;

export interface SeedRange {
  readonly from: number;
  readonly seeds: number;
  readonly workers: number;
}

export const workersOption = (): Option =>
  new Option("--threads, --workers <n>", "how many at once").argParser(whole(1)).default(availableParallelism());

/** Adds the options of a {@link SeedRange}. */
export const seedRange = (command: Command, seeds: number, fromMin = 0): Command =>
  command
    .option("--seeds <n>", "how many", whole(1), seeds)
    .option("--from <seed>", "the first seed", whole(fromMin), 1)
    .addOption(workersOption());

/** An option parser for a comma-separated list of these names. */
export function someOf(names: readonly string[]): (text: string) => string[] {
  const known = (name: string): string => {
    if (names.includes(name)) return name;
    throw new InvalidArgumentError(`There is no ${name}; there are ${names.join(", ")}.`);
  };
  return (text) => text.split(",").map(known);
}

export const onlyOption = (names: readonly string[]): Option =>
  new Option("--only <names>", "some of them, comma-separated").argParser(someOf(names)).default(names, "all");

export const range = (from: number, length: number): number[] => Array.from({ length }, (_, i) => from + i);

const PROGRESS_SECONDS = 10;

export class Runner {
  readonly #name: string;
  readonly #workers: number;
  readonly #began = performance.now();
  readonly #pools = new Map<string, WorkerPool<unknown, unknown, string>>();
  #progressAt = 0;
  #failures = 0;

  constructor(name: string, workers = 1) {
    this.#name = name;
    this.#workers = workers;
  }

  get seconds(): number {
    return (performance.now() - this.#began) / 1000;
  }

  /** Runs the `work` that `module` exports in a worker thread. What it reports is printed as progress. */
  work<Result>(module: URL, task: unknown): Promise<Result> {
    const pool = this.#pools.get(module.href) ?? new WorkerPool(module, { workers: this.#workers });
    this.#pools.set(module.href, pool);
    return pool.run(task, (text) => this.progress(text)) as Promise<Result>;
  }

  /** Gives each task to a worker, and its result to `onResult`, in the order in which they finish. */
  async each<Task, Result>(module: URL, tasks: readonly Task[], onResult: (result: Result, task: Task) => void) {
    let done = 0;
    const queue = tasks.values();
    const drain = async (): Promise<void> => {
      for (const task of queue) {
        const result = await this.work<Result>(module, task).catch((cause: unknown) => {
          throw new Error(`this task did not finish: ${inspect(task)}`, { cause });
        });
        onResult(result, task);
        this.progress(`${++done} of ${tasks.length}`);
      }
    };
    await Promise.all(Array.from({ length: this.#workers }, drain));
  }

  progress(text: string): void {
    if (this.seconds - this.#progressAt < PROGRESS_SECONDS) return;
    this.#progressAt = this.seconds;
    console.error(`${Math.round(this.seconds)} s: ${text}`);
  }

  fail(text: string, exitCode = 1): void {
    this.#failures++;
    process.exitCode ||= exitCode;
    console.error(text);
  }

  /** Fails if a count is 0, unless another failure explains that. */
  requireWork(checked: Checked): void {
    const none = Object.keys(checked).find((what) => checked[what] === 0);
    if (none !== undefined && this.#failures === 0) this.fail(`${this.#name}: nothing was checked: 0 ${none}`);
  }

  /** Ends the process, which workers and clients of killed servers would keep alive. */
  async finish(): Promise<never> {
    const last = `${this.#name}: ${this.#failures} failures in ${this.seconds.toFixed(1)} s\n`;
    await new Promise((resolve) => process.stderr.write("", resolve));
    await new Promise((resolve) => process.stdout.write(last, resolve));
    process.exit();
  }
}
