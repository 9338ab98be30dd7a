/** State that all recipes of one client share, so that their concurrent calls do not repeat each other's requests. */
import type { ZooKeeper } from "../core/client/index.ts";

/** Returns a function that gives each client its own map. */
export function perClient<T>(): (zk: ZooKeeper) => Map<string, T> {
  const maps = new WeakMap<ZooKeeper, Map<string, T>>();
  return (zk) => {
    if (!maps.has(zk)) maps.set(zk, new Map());
    return maps.get(zk)!;
  };
}

const runsOf = perClient<{ readonly current: Promise<unknown>; next?: Promise<unknown> }>();

/**
 * Runs one `task` at a time for each `key`. Calls that arrive meanwhile share the next run, so every result comes from a
 * run that began after its call. Tasks with equal keys must be interchangeable.
 */
export function shared<T>(zk: ZooKeeper, key: string, task: () => Promise<T>): Promise<T> {
  const runs = runsOf(zk);
  const start = (): Promise<T> => {
    const current = task();
    const end = (): void => void (runs.get(key)!.next === undefined && runs.delete(key));
    runs.set(key, { current });
    current.then(end, end);
    return current;
  };
  const run = runs.get(key);
  return run === undefined ? start() : ((run.next ??= run.current.then(start, start)) as Promise<T>);
}
