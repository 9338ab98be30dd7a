/** The global functions that instrumented code calls. They apply the active mutations, and record what others would change. */
import type { Context } from "../../../../core/actor.ts";

const differs = new Uint8Array(1 << 16);
const caches: { clear(): void }[] = [];
const active = new Uint8Array(differs.length);
const state = { steps: 0, stepsMax: Infinity };

/** Starts a run with the mutations in these slots. After `stepsMax` guards, every guard throws. */
export function begin(slots: readonly number[], stepsMax: number): void {
  Object.assign(state, { steps: 0, stepsMax });
  active.fill(0);
  for (const slot of slots) active[slot] = 1;
  differs.fill(0);
  for (const cache of caches) cache.clear();
}

/** The number of guards that the run evaluated, and a bit for each slot whose mutation would have changed a value. */
export function end(): { steps: number; differs: string } {
  const bits = Buffer.alloc((differs.lastIndexOf(1) >> 3) + 1);
  for (let slot = 0; slot < bits.length * 8; slot++) bits[slot >> 3]! |= differs[slot]! << (slot & 7);
  return { steps: state.steps, differs: bits.toString("base64") };
}

Object.assign(globalThis, {
  /** The condition is still evaluated, so a run in which its value never differs is the same run. */
  $guard(slot: number, value: unknown): unknown {
    if (++state.steps > state.stepsMax) throw new Error("the run does not end");
    const opposite = value ? slot + 1 : slot;
    differs[opposite] = 1;
    return active[opposite] ? !value : value;
  },
  $bound(slot: number, count: number, pick: (...values: number[]) => number, ...values: number[]): number {
    const original = pick(...values);
    const i = values.indexOf(original);
    if (i < 0 || i >= count) return original;
    const without = pick(...values.toSpliced(i, 1));
    if (without === original) return original;
    differs[slot + 2 * i] = 1;
    return active[slot + 2 * i] ? without : original;
  },
  /** The caller waits for an operation, so it gets one that leaves the bytes or the names unsynced. */
  $sync(slot: number, cx: Context, method: "sync" | "syncDirectory", name: string): unknown {
    differs[slot] = 1;
    if (!active[slot]) return cx[method](name as never);
    return method === "sync" ? cx.syncDirectory(name.slice(0, name.lastIndexOf("/")) as never) : cx.list(name as never);
  },
  $cache<T extends { clear(): void }>(cache: T): T {
    caches.push(cache);
    return cache;
  },
});
