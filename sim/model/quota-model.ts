/**
 * Reference model of quotas. A limits node below /zookeeper/quota limits the subtree that it is named after. The stats
 * node beside it holds the usage, which the model recounts on every read.
 */
import { encodeUtf8 } from "../../core/jute/utf8.ts";
import { parseQuota } from "../../core/tree/quotas.ts";

export interface Node {
  readonly data: Uint8Array | null;
}
interface Tree {
  readonly nodes: { get(path: string): Node | undefined; entries(): Iterable<readonly [string, Node]> };
}

const QUOTAS = "/zookeeper/quota";
const LIMITS = "/zookeeper_limits";
const STATS = "/zookeeper_stats";

export interface Usage {
  readonly count: number;
  readonly bytes: number;
}

/**
 * A node's data as a server returns it. Servers write usage into stats nodes without a txn (limit: unwatched-changes).
 */
export function dataOf(model: Tree, path: string, node: Node): Uint8Array | null {
  if (!path.endsWith(STATS) || !path.startsWith(`${QUOTAS}/`)) return node.data;
  const limited = path.slice(QUOTAS.length, -STATS.length);
  if (model.nodes.get(QUOTAS + limited + LIMITS) === undefined) return node.data;
  const { count, bytes } = usageOf(model, limited);
  return encodeUtf8(`count=${count},bytes=${bytes}`);
}

/** Whether the deepest quota at or above `path` has a hard limit that refuses a write which adds `growth`. */
export function exceedsQuota(model: Tree, path: string, growth: Usage): boolean {
  for (let end = path.length; end > 0; end = path.lastIndexOf("/", end - 1)) {
    const limited = path.slice(0, end);
    const limits = model.nodes.get(QUOTAS + limited + LIMITS);
    if (limits === undefined) continue;
    if (model.nodes.get(QUOTAS + limited + STATS) === undefined) return false;
    const hard = parseQuota(limits.data);
    const used = usageOf(model, limited);
    const exceeds = (kind: keyof Usage, limit = -1): boolean =>
      limit >= 0 && growth[kind] !== 0 && used[kind] + growth[kind] > limit;
    return exceeds("count", hard.get("countHardLimit")) || exceeds("bytes", hard.get("byteHardLimit"));
  }
  return false;
}

function usageOf(model: Tree, top: string): Usage {
  let count = 0;
  let bytes = 0;
  for (const [path, { data }] of model.nodes.entries()) {
    if (path !== top && !path.startsWith(`${top}/`)) continue;
    count++;
    bytes += data?.length ?? 0;
  }
  return { count, bytes };
}
