/** State that all recipes of one client share, so that their concurrent calls do not repeat each other's requests. */
import type { ZooKeeper } from "../../core/client/index.ts";

/** Returns a function that gives each client its own map. */
export function perClient<T>(): (zk: ZooKeeper) => Map<string, T> {
  const maps = new WeakMap<ZooKeeper, Map<string, T>>();
  return (zk) => {
    if (!maps.has(zk)) maps.set(zk, new Map());
    return maps.get(zk)!;
  };
}

interface Runs {
  count: number;
  next?: { readonly start: () => void; readonly result: Promise<unknown> } | undefined;
}

const runsOf = perClient<Runs>();
const RUNS_MAX = 8;

/**
 * Runs `task`, unless eight with this `key` are running. Such calls share the next run, so every result comes from a run
 * that began after its call. Tasks with equal keys must be interchangeable.
 */
export function shared<T>(zk: ZooKeeper, key: string, task: () => Promise<T>): Promise<T> {
  const runs = runsOf(zk).get(key) ?? { count: 0 };
  runsOf(zk).set(key, runs);
  const run = (): Promise<T> =>
    task().finally(() => {
      if (runs.next !== undefined) runs.next.start();
      else if (--runs.count === 0) runsOf(zk).delete(key);
      runs.next = undefined;
    });
  if (runs.count < RUNS_MAX) {
    runs.count++;
    return run();
  }
  if (runs.next === undefined) {
    let start = (): void => {};
    const result = new Promise<void>((resolve) => (start = resolve)).then(run);
    runs.next = { start, result };
  }
  return runs.next.result as Promise<T>;
}
