/** Measures Node's memory for memory.ts. The checker also runs on other hosts, where nothing is measured. */
import type { Gauge } from "../memory.ts";
import { withGauge } from "../memory.ts";

interface Modules {
  "node:v8": {
    getHeapStatistics(): Record<"used_heap_size" | "heap_size_limit" | "external_memory", number>;
    getHeapSpaceStatistics(): readonly { readonly space_name: string; readonly space_used_size: number }[];
    setFlagsFromString(flags: string): void;
  };
  "node:vm": { runInNewContext(code: string): (() => void) | undefined };
  "node:worker_threads": { readonly resourceLimits: { readonly maxOldGenerationSizeMb?: number } };
}

interface Node {
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly execArgv: readonly string[];
  constrainedMemory(): number | undefined;
  getBuiltinModule<Name extends keyof Modules>(name: Name): Modules[Name];
}

declare const process: Partial<Node> | undefined;

/** The share of the heap that live objects may take. From 0.8 on, V8 aborts after a few collections in a row. */
const LIVE_MAX = 0.78;
/** The share at which garbage is collected to find the live objects. The gap keeps those collections rare. */
const USED_MAX = 0.85;
/** Enough outside the heap for the visited set of ten million steps, unless many operations have no reply. */
const OUTSIDE_USUAL = 2 ** 30;

/** For work that has no result such as `undecided`. */
export class HeapError extends RangeError {}

let limits: { readonly heap: number; readonly outside: number } | undefined;
let collectGarbage: (() => void) | undefined;

/** The result of `work`, which must be synchronous. Undefined if the memory does not suffice for it. */
export function withinHeap<Result>(work: () => Result): Result | undefined {
  if (typeof process === "undefined" || process.getBuiltinModule === undefined) return withGauge(() => false, work);
  let gauge: Gauge | undefined;
  return withGauge((bytes) => (gauge ??= gaugeOf(process as Node))(bytes), work);
}

function gaugeOf(node: Node): Gauge {
  const v8 = node.getBuiltinModule("node:v8");
  const { heap, outside } = (limits ??= limitsOf(node));
  let [largeBefore, outsideBefore] = [Infinity, Infinity];
  const exceeds = (share: number, bytes: number): boolean => {
    const { used_heap_size: used, external_memory: external } = v8.getHeapStatistics();
    outsideBefore = Math.min(outsideBefore, external);
    if (external - outsideBefore > outside) return true;
    if (largeBefore !== Infinity && 2 * used + bytes < share * heap) return false;
    const spaces = v8.getHeapSpaceStatistics().filter(({ space_name }) => space_name.includes("large_object"));
    const large = spaces.reduce((sum, space) => sum + space.space_used_size, 0);
    largeBefore = Math.min(largeBefore, large);
    // The tables of the work are among its large objects, and a full table doubles at once.
    return used + (large - largeBefore) + bytes > share * heap;
  };
  return (bytes) => {
    if (!exceeds(USED_MAX, bytes)) return false;
    (collectGarbage ??= collectorOf(node))?.();
    return exceeds(LIVE_MAX, bytes);
  };
}

/** As `heapUse` in net/system/memory.ts, which the checker may not import: only the old generation counts. */
function limitsOf(node: Node): NonNullable<typeof limits> {
  const flags = [node.env["NODE_OPTIONS"], ...node.execArgv].join(" ");
  const megabytes =
    Number([...flags.matchAll(/--max[-_]old[-_]space[-_]size="?(\d+)/g)].at(-1)?.[1]) ||
    (node.getBuiltinModule("node:worker_threads").resourceLimits.maxOldGenerationSizeMb ?? Infinity);
  const heap = Math.min(megabytes * 2 ** 20, node.getBuiltinModule("node:v8").getHeapStatistics().heap_size_limit);
  // Node gives half of a container's memory to the heap.
  return { heap, outside: Math.min(Math.max(heap, OUTSIDE_USUAL), (node.constrainedMemory() || Infinity) / 4) };
}

/** Node has no other synchronous way to a collection. The flag affects only contexts that are created while it is set. */
function collectorOf(node: Node): (() => void) | undefined {
  const v8 = node.getBuiltinModule("node:v8");
  const find = (): (() => void) | undefined => node.getBuiltinModule("node:vm").runInNewContext("globalThis.gc");
  const exposed = find();
  if (exposed !== undefined) return exposed;
  v8.setFlagsFromString("--expose-gc");
  const collector = find();
  v8.setFlagsFromString("--no-expose-gc");
  return collector;
}
