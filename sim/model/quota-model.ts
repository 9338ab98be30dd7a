/**
 * Reference model of quotas. A limits node below /zookeeper/quota limits the subtree that it is named after. The stats
 * node beside it holds the usage, which the model recounts on every read.
 */
import { encodeUtf8 } from "../../core/jute/utf8.ts";
import { parseQuota } from "../../core/tree/quotas.ts";

type Node = { readonly data: Uint8Array | null };
type Tree = { readonly nodes: ReadonlyMap<string, Node> };

const QUOTAS = "/zookeeper/quota";
const LIMITS = "/zookeeper_limits";
const STATS = "/zookeeper_stats";

export interface Usage {
  readonly count: number;
  readonly bytes: number;
}
/** The remainder of a hard limit; Infinity if there is no limit. */
export type Room = Usage;

/**
 * A node's data as a server returns it. Servers write usage into stats nodes without a txn (limit: unwatched-changes).
 */
export function dataOf(model: Tree, path: string, node: Node): Uint8Array | null {
  if (!path.endsWith(STATS) || !path.startsWith(`${QUOTAS}/`)) return node.data;
  const limited = path.slice(QUOTAS.length, -STATS.length);
  if (!model.nodes.has(QUOTAS + limited + LIMITS)) return node.data;
  const { count, bytes } = usageOf(model, limited);
  return encodeUtf8(`count=${count},bytes=${bytes}`);
}

/** The remainder of the deepest quota above `path`, counting applied txns only. */
export function roomFor(model: Tree, path: string): Room | undefined {
  for (let end = path.length; end > 0; end = path.lastIndexOf("/", end - 1)) {
    const limited = path.slice(0, end);
    const limits = model.nodes.get(QUOTAS + limited + LIMITS);
    if (limits === undefined) continue;
    const hard = parseQuota(limits.data);
    const used = usageOf(model, limited);
    const left = (limit = -1, taken = 0): number => (limit <= -1 ? Infinity : limit - taken);
    return {
      count: left(hard.get("countHardLimit"), used.count),
      bytes: left(hard.get("byteHardLimit"), used.bytes),
    };
  }
  return undefined;
}

function usageOf(model: Tree, top: string): Usage {
  let count = 0;
  let bytes = 0;
  for (const [path, { data }] of model.nodes) {
    if (path !== top && !path.startsWith(`${top}/`)) continue;
    count++;
    bytes += data?.length ?? 0;
  }
  return { count, bytes };
}
