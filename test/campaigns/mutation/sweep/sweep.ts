/**
 * Runs each check (a test, a named scenario or a seed) once to record which mutations would change a value in it. Then runs
 * each mutation against those checks, until one fails: alone against the cheapest, and in groups against the others.
 *
 * - For every tenth scenario and seed, the recording verifies that `dist` gives the same trace hashes.
 * - Alone, a mutation gets 100 ms of tests, and as much of scenarios and of seeds. The tests of `--more-tests` always
 *   get it alone. If a group fails, a bisection finds the mutation, and the check must then fail with that mutation
 *   alone.
 * - A run that hangs or ends its process is a catch too. A failure counts only if the same run passes without the
 *   mutation directly afterwards. A test must also fail a second time, unless it caught that mutation in an earlier
 *   sweep.
 * - A test that fails without a mutation or is flaky is named, and its catches are discarded. Property tests have a
 *   fixed seed, and tests have their short size.
 * - A change to a test or to the simulator repeats only the runs that import the changed file. A change to core repeats
 *   all runs, and each mutation first gets the test that caught it before.
 */
import path from "node:path";
import { V8_FLAGS } from "../../../../cli/workers/v8-flags.ts";
import { Child } from "../child.ts";
import { buildAll, filesIn } from "./build.ts";
import type { Mutation } from "./guards.ts";
import { digest } from "./guards.ts";
import { Passes, Store } from "./store.ts";
import { tryTogether } from "./together.ts";
import type { Result, Task } from "./worker.ts";

export interface Plan {
  readonly root: string;
  /** The folders or files of the unit tests. */
  readonly tests: readonly string[];
  /** The number of seeds, and how many of them one mutation gets. Absent: the project has no simulator. */
  readonly simulator?: { readonly seeds: number; readonly tries: number };
  readonly workers: number;
  /** The milliseconds that one mutation gets of each kind of check, and the tests that it gets beyond them. */
  readonly budget?: { readonly ms: number; readonly exempt: readonly string[] };
  readonly select: (mutation: Mutation) => boolean;
  readonly isTimeUp: () => boolean;
  readonly progress: (text: string) => void;
}

export interface Verdict extends Mutation {
  readonly state: "caught" | "survived" | "open";
  readonly detail: string;
}

type Target = Pick<Task, "kind" | "file" | "index">;
/** `key` changes with the code that the check runs. `clean` is its result without a mutation. */
type Check = Target & { name: string; key: string; clean: Result; bits: Buffer };
/** The check that has caught a mutation. */
type Catch = { name: string; key: string; failure: string };
type Worker = Child<Task, Result>;

const [SCENARIOS, EXPLORE] = ["scenarios/catalogue.ts", "sim/explore/explore-seed.ts"];
const LOAD: Target = { kind: "load", file: "all.ts" };
/** The milliseconds of each kind of check that a mutation gets alone. They catch most mutations. */
const ALONE = 100;
const COMPARE_EVERY = 10;
const MEMORY_MAX = 2 ** 31;
const changes = ({ bits }: Pick<Check, "bits">, { slot }: Mutation): boolean =>
  ((bits[slot >> 3] ?? 0) & (1 << (slot & 7))) !== 0;

export const isIn = (paths: readonly string[], file: string): boolean =>
  paths.some((one) => `${file}/`.startsWith(`${one}/`));

export async function sweep({ root, tests, simulator, select, isTimeUp, progress, ...plan }: Plan) {
  const { ms: budget, exempt } = plan.budget ?? { ms: Infinity, exempt: [] };
  const directory = path.join(root, ".vivarium/mutation");
  const build = path.join(directory, "build");
  const files = filesIn(root, "test", /\.test\.ts$/).filter((file) => isIn(tests, file));
  const missing = tests.filter((listed) => !files.some((file) => isIn([listed], file)));
  if (missing.length > 0) throw new Error(`the sweep lists tests that do not exist: ${missing.join(", ")}`);
  const entries = simulator ? [...files, SCENARIOS, EXPLORE] : files;
  const built = await buildAll(root, build, entries, ["package-lock.json", ...filesIn(root, "test", /\.txt$/)]);
  const selected = built.mutations.filter(select);
  const recorded = new Store<{ key: string; result: Result }>(path.join(directory, "checks.jsonl"));
  const caught = new Store<Catch>(path.join(directory, "caught.jsonl"));
  const passed = new Passes(path.join(directory, "passed.jsonl"), built.common);
  const unreliable = new Store<string>(path.join(directory, "unreliable.jsonl"));
  const failed = (failure: string): Result => ({ failure, ms: 0, steps: 0, differs: "", memory: 0 });
  const forking = {
    execArgv: [...V8_FLAGS, "--max-old-space-size=2048"],
    cwd: root,
    env: { ...process.env, CI_FULL: "0" },
  };
  const workers = Array.from({ length: plan.workers }, (): Worker => new Child(built.worker, failed, forking));
  const checks: Check[] = [];
  let runs = 0;

  async function run(worker: Worker, target: Target & Partial<Check>, active: readonly Mutation[] = [], from = build) {
    const { kind, file, index, clean } = target;
    const slots = active.map(({ slot }) => slot);
    const timeout = clean ? 2000 + 10 * clean.ms : 60_000;
    const stepsMax = clean && slots.length > 0 ? 2e6 + 30 * clean.steps : Number.MAX_SAFE_INTEGER;
    const task = { root, build: from, kind, file, ...(index !== undefined && { index }), slots, stepsMax, timeout };
    if (!worker.isRunning && kind !== "load") {
      const loaded = await worker.run({ ...task, ...LOAD, build });
      if (loaded.failure !== undefined) return loaded;
    }
    const result = await worker.run(task, timeout + 3000);
    runs++;
    if (result.memory > MEMORY_MAX) worker.close();
    return result;
  }

  /** Whether there was time for all items. */
  async function forEach<T>(items: readonly T[], what: string, work: (item: T, worker: Worker) => Promise<void>) {
    let next = 0;
    const drain = async (worker: Worker): Promise<void> => {
      while (next < items.length && !isTimeUp()) {
        progress(`${what}: ${next} of ${items.length}`);
        await work(items[next++]!, worker);
      }
    };
    await Promise.all(workers.map(drain));
    return next === items.length;
  }

  const versions = new Map(entries.map((file) => [file, built.versionOf(file)]));
  async function record(worker: Worker, target: Target, name: string): Promise<Check> {
    const place = `${target.file} ${target.index}`;
    const key = digest(versions.get(target.file)!, place);
    let result = recorded.get(place)?.key === key ? recorded.get(place)!.result : undefined;
    if (result === undefined) {
      result = await run(worker, target);
      if (result.hash !== undefined && target.index! % COMPARE_EVERY === 1) {
        const plain = await run(worker, target, [], path.join(root, "dist"));
        if (plain.hash !== result.hash)
          throw new Error(`${name} has another trace in the instrumented build than in dist`);
      }
      recorded.set(place, { key, result });
    }
    if (result.failure !== undefined) unreliable.set(key, `fails without a mutation: ${result.failure}`);
    const check = { ...target, name, key, clean: result, bits: Buffer.from(result.differs, "base64") };
    checks.push(check);
    return check;
  }

  async function recordAll(): Promise<boolean> {
    const all: [Target, name: string][] = [];
    const lists = entries.filter((file) => file !== EXPLORE);
    const isListed = await forEach(lists, "listing tests", async (file, worker) => {
      const kind = file === SCENARIOS ? "scenario" : "test";
      const { names = [] } = (await record(worker, { kind, file }, file)).clean;
      for (const [index, name] of names.entries())
        all.push([{ kind, file, index }, kind === "test" ? `${file}: ${name}` : `scenario ${name}`]);
    });
    for (let index = 1; index <= (simulator?.seeds ?? 0); index++)
      all.push([{ kind: "seed", file: EXPLORE, index }, `seed ${index}`]);
    return isListed && forEach(all, "recording", async (one, worker) => void (await record(worker, ...one)));
  }

  const isReliable = ({ key }: Pick<Check, "key">): boolean => unreliable.get(key) === undefined;
  let atLoad = { bits: Buffer.alloc(0) };
  let keys = new Set<string>();

  /** The checks that a mutation must pass to survive. What runs as a module loads can matter to any user of that file. */
  function checksOf(mutation: Mutation): Check[] {
    const near = changes(atLoad, mutation) ? built.mutations.filter(({ file }) => file === mutation.file) : [mutation];
    let seeds = 0;
    return checks
      .filter((check) => check.index !== undefined && near.some((one) => changes(check, one)) && isReliable(check))
      .filter(({ kind }) => kind !== "seed" || seeds++ < simulator!.tries);
  }

  function catcherOf({ id }: Mutation): Catch | undefined {
    const by = caught.get(id);
    return by && keys.has(by.key) && isReliable(by) ? by : undefined;
  }

  const trusted = new Set<string>();
  /** Why the check fails with the mutation. It must pass without it, and a failure that could be chance must recur. */
  async function attempt(
    worker: Worker,
    check: Check,
    mutation: Mutation,
    isRetry = false,
  ): Promise<string | undefined> {
    const isAtLoad = changes(atLoad, mutation);
    const mutated = async () => (await run(worker, check, [mutation])).failure;
    const passes = async (): Promise<boolean> => {
      if (isAtLoad) worker.close();
      const { failure, hash } = await run(worker, check);
      if (isAtLoad) worker.close();
      return failure === undefined && hash === check.clean.hash;
    };
    const failure = await mutated();
    if (failure === undefined && !isRetry) return undefined;
    // A mutation can damage the state of a module. So a second attempt has a new process for each side.
    if (isRetry) worker.close();
    const isRepeat = !isRetry && caught.get(mutation.id)?.name === check.name;
    const isExact = isRepeat || (check.kind !== "test" && failure !== "hung" && failure !== "crashed");
    // Before its first catch, a quick test must pass many times.
    const isKnown = trusted.has(check.key) && !isRetry;
    let passesDue = isExact ? 1 : isKnown ? 2 : Math.max(2, Math.min(20, 500 / check.clean.ms));
    while (passesDue > 0 && (await passes())) passesDue--;
    // The runs without the mutation may have filled a module's state, which the mutation would have filled wrongly.
    if (isRetry) worker.close();
    const isConfirmed = passesDue <= 0 && (isExact || failure === undefined || (await mutated()) !== undefined);
    if (isConfirmed) trusted.add(check.key);
    if (isRetry || !isConfirmed) worker.close();
    if (isConfirmed) return failure;
    if (!isRetry) return attempt(worker, check, mutation, true);
    unreliable.set(check.key, "is flaky");
    return undefined;
  }

  /** How many mutations of a file each check has caught. Such a check counts as cheaper, as does a test of its folder. */
  const catches = new Map<string, number>();
  /** The checks within this budget that the mutation has not passed yet, cheapest first. */
  function dueFor(mutation: Mutation, msMax: number): Check[] {
    if (catcherOf(mutation)) return [];
    const folder = [`test/${mutation.file.split("/", 2).join("/")}`];
    const isFree = ({ name, file }: Check): boolean => name === caught.get(mutation.id)?.name || isIn(exempt, file);
    const cost = (check: Check): number =>
      isFree(check)
        ? 0
        : check.clean.ms / (isIn(folder, check.file) ? 10 : 1) / (1 + (catches.get(mutation.file + check.key) ?? 0));
    const spent = { load: 0, test: 0, scenario: 0, seed: 0 };
    return checksOf(mutation)
      .map((check) => ({ check, cost: cost(check) }))
      .toSorted((a, b) => a.cost - b.cost)
      .map(({ check }) => check)
      .filter(
        (check) => (isFree(check) || (spent[check.kind] += check.clean.ms) <= msMax) && !passed.has(mutation, check),
      );
  }

  async function tryAlone(worker: Worker, check: Check, mutation: Mutation): Promise<void> {
    const failure = await attempt(worker, check, mutation);
    if (failure === undefined) return passed.add(mutation, check);
    caught.set(mutation.id, { name: check.name, key: check.key, failure });
    catches.set(mutation.file + check.key, (catches.get(mutation.file + check.key) ?? 0) + 1);
  }

  async function judgeAlone(mutation: Mutation, worker: Worker, due: readonly Check[]): Promise<void> {
    const isAtLoad = due.length > 0 && changes(atLoad, mutation);
    if (isAtLoad) worker.close();
    for (const check of due) if (!isTimeUp() && !catcherOf(mutation)) await tryAlone(worker, check, mutation);
    if (isAtLoad) worker.close();
  }

  /** A mutation with which a group has failed moves to the next group, so that the same failure does not recur. */
  const groupOf = new Map<Mutation, number>();
  async function judgeTogether([check, mutations]: [Check, Mutation[]], worker: Worker): Promise<void> {
    const groups: Mutation[][] = [];
    for (const one of mutations) if (!catcherOf(one)) (groups[groupOf.get(one) ?? 0] ??= []).push(one);
    for (const members of Object.values(groups)) {
      const suspects = await tryTogether(members, {
        async together(group) {
          const { failure, differs } = await run(worker, check, group);
          const bits = Buffer.from(differs, "base64");
          return failure === undefined ? group.filter((one) => changes({ bits }, one)) : undefined;
        },
        alone: (mutation) => tryAlone(worker, check, mutation),
        passed: (mutation) => passed.add(mutation, check),
        isOver: () => isTimeUp() || !isReliable(check),
      });
      for (const one of suspects) groupOf.set(one, (groupOf.get(one) ?? 0) + 1);
    }
  }

  async function judgeAll(): Promise<void> {
    const first = (mutation: Mutation): Check[] => dueFor(mutation, Math.min(ALONE, budget));
    const rest = (mutation: Mutation): Check[] => dueFor(mutation, budget);
    await forEach(selected, "mutations alone", (one, worker) => judgeAlone(one, worker, first(one)));
    const pending = new Map(checks.map((check): [Check, Mutation[]] => [check, []]));
    const loading = selected.filter((one) => changes(atLoad, one));
    for (const one of selected)
      if (!loading.includes(one)) for (const check of rest(one)) pending.get(check)!.push(one);
    const work = [...pending].filter(([, due]) => due.length > 0).toSorted(([a], [b]) => a.clean.ms - b.clean.ms);
    await forEach(work, "checks with groups of mutations", judgeTogether);
    await forEach(loading, "mutations that act as core loads", (one, worker) => judgeAlone(one, worker, rest(one)));
  }

  let isRecorded = false;
  try {
    const loaded = await run(workers[0]!, LOAD);
    if (loaded.failure !== undefined) throw new Error(`the instrumented build does not load: ${loaded.failure}`);
    atLoad = { bits: Buffer.from(loaded.differs, "base64") };
    isRecorded = selected.length > 0 && (await recordAll());
    // A mutation gets the shortest seeds. Steps, unlike times, do not depend on the machine.
    checks.sort((a, b) => a.clean.steps - b.clean.steps);
    keys = new Set(checks.map(({ key }) => key));
    if (isRecorded) await judgeAll();
  } finally {
    for (const worker of workers) worker.close();
  }

  const verdicts = selected.map((mutation): Verdict => {
    const by = catcherOf(mutation);
    if (by) return { ...mutation, state: "caught", detail: `${by.name}: ${by.failure}` };
    const due = checksOf(mutation);
    const state = isRecorded && due.every((check) => passed.has(mutation, check)) ? "survived" : "open";
    return {
      ...mutation,
      state,
      detail: due.length === 0 ? "no run differs" : `passes ${due.length} runs that differ`,
    };
  });
  const unused = checks.filter((check) => !isReliable(check)).map(({ name, key }) => `${name} ${unreliable.get(key)}`);
  return { all: built.mutations, verdicts, unused, runs };
}
