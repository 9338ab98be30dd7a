/** A process that stays warm, and runs one test, scenario or seed at a time with some mutations switched on. */
import { readFileSync } from "node:fs";
import path from "node:path";
import { pathToFileURL } from "node:url";
import * as fc from "fast-check";
import type { RunnerTask, RunnerTestFile } from "vitest";
import { expect } from "vitest";
import { collectTests, startTests } from "vitest/internal/browser";
import type { VitestRunner } from "vitest/runtime";
import type * as Catalogue from "../../../../scenarios/catalogue.ts";
import type * as Explore from "../../../../sim/explore/explore-seed.ts";
import { begin, end } from "./switches.ts";

export interface Task {
  readonly kind: "load" | "test" | "scenario" | "seed";
  /** The project, the build to run, and the source file that has the tests, the scenarios or `exploreSeed`. */
  readonly root: string;
  readonly build: string;
  readonly file: string;
  /** The seed, or the position of the test or scenario. Absent: only list their names. */
  readonly index?: number;
  readonly slots: readonly number[];
  readonly stepsMax: number;
  readonly timeout: number;
}

export interface Result {
  readonly failure?: string | undefined;
  readonly names?: readonly string[];
  readonly hash?: string;
  readonly ms: number;
  readonly steps: number;
  readonly differs: string;
  readonly memory: number;
}

// Vitest's own workers load each file anew, which takes seconds. This is what `expect` and `vi` need of such a worker.
Object.assign(globalThis, { __vitest_worker__: { config: {}, ctx: {} } });
let testFile = "";
expect.extend({
  toMatchFileSnapshot: (text: string, name: string) => ({
    pass: text === readFileSync(path.resolve(testFile, "..", name), "utf8"),
    message: () => `the text differs from ${name}`,
  }),
});
// A property test must draw the same values in each run.
fc.configureGlobal({ seed: 1, endOnFailure: true });
let imports = 0;

const testsOf = (task: RunnerTask): RunnerTask[] => ("tasks" in task ? task.tasks.flatMap(testsOf) : [task]);

async function runTest({ root, file, index, timeout }: Task, url: string): Promise<Partial<Result>> {
  testFile = path.join(root, file);
  const sequence = { hooks: "stack", setupFiles: "list", seed: 1 };
  let cleanUp: (() => unknown) | undefined;
  const runner = {
    config: { root, sequence, setupFiles: [], tags: [], maxConcurrency: 1, testTimeout: timeout, hookTimeout: timeout },
    // The file is evaluated again, because what it builds outside its tests can depend on the mutation.
    importFile: () => import(`${url}?${imports++}`),
    onCleanupWorkerContext: (listener: () => unknown) => (cleanUp = listener),
    onCollected(files: RunnerTestFile[]) {
      for (const [i, test] of files.flatMap(testsOf).entries())
        if (index !== undefined && i !== index) test.mode = "skip";
    },
  } as unknown as VitestRunner;
  const [result] = await (index === undefined ? collectTests : startTests)([testFile], runner);
  await cleanUp?.();
  const tests = testsOf(result!);
  const [error] = [result!, ...tests].flatMap((task) => task.result?.errors ?? []);
  const failure = [result!, ...tests].some((task) => task.result?.state === "fail")
    ? (error?.message ?? "a hook fails")
    : undefined;
  return index === undefined ? { failure, names: tests.map(({ name }) => name) } : { failure };
}

async function run(task: Task): Promise<Partial<Result>> {
  const url = pathToFileURL(path.join(task.build, task.file.replace(/ts$/, "js"))).href;
  if (task.kind === "test") return runTest(task, url);
  const module = (await import(url)) as typeof Catalogue & typeof Explore;
  if (task.kind === "load") return {};
  if (task.kind === "seed") {
    const { violation, runs } = module.exploreSeed(task.index!, {});
    return { failure: violation && `${violation.invariant}: ${violation.what}`, hash: runs.map((r) => r.hash).join() };
  }
  if (task.index === undefined) return { names: module.SCENARIOS.map(({ scenario }) => scenario.name ?? "") };
  const entry = module.SCENARIOS[task.index]!;
  const { violation, missing, hash } = module.runNamedScenario({ ...entry, scenario: { ...entry.scenario, seed: 1 } });
  return { failure: violation ? `${violation.invariant}: ${violation.what}` : missing, hash: String(hash) };
}

async function work(task: Task): Promise<Result> {
  begin(task.slots, task.stepsMax);
  const began = performance.now();
  const outcome = await run(task).catch((error: unknown) => ({ failure: String(error) }));
  const ms = performance.now() - began;
  // An unhandled rejection must end the process during the run that caused it.
  await new Promise(setImmediate);
  const recorded = end();
  const failure = recorded.steps > task.stepsMax ? "the run does not end" : outcome.failure?.slice(0, 200);
  return { ...outcome, ...recorded, failure, ms, memory: process.memoryUsage.rss() };
}

process.on("message", (task: Task) => void work(task).then((result) => process.send!(result)));
process.on("disconnect", () => process.exit());
