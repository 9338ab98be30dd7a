/**
 * Reference model of quotas. A limits node below /zookeeper/quota limits the subtree that it is named after. The stats
 * node beside it holds the usage, which the model recounts on every read.
 */
import { encodeUtf8 } from "../../core/jute/utf8.ts";
import { parseQuota } from "../../core/tree/quotas.ts";

export interface Node {
  readonly data: Uint8Array | null;
  readonly version: number;
  readonly czxid: number;
  readonly pzxid: number;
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

/** What the deepest hard quota at or above `path` says to a write that adds `growth`. */
export function judgeQuota(model: Tree, path: string, growth: Usage): "fits" | "exceeds" | "undecided" {
  for (let end = path.length; end > 0; end = path.lastIndexOf("/", end - 1)) {
    const limited = path.slice(0, end);
    const limits = model.nodes.get(QUOTAS + limited + LIMITS);
    if (limits === undefined) continue;
    const stats = model.nodes.get(QUOTAS + limited + STATS);
    if (stats === undefined) return "fits";
    const hard = parseQuota(limits.data);
    const limit = { count: hard.get("countHardLimit") ?? -1, bytes: hard.get("byteHardLimit") ?? -1 };
    const kinds = (["count", "bytes"] as const).filter((kind) => limit[kind] >= 0 && growth[kind] !== 0);
    if (kinds.length === 0) return "fits";
    if (!hasTrueUsage(model, limited, stats)) return "undecided";
    const used = usageOf(model, limited);
    return kinds.some((kind) => used[kind] + growth[kind] > limit[kind]) ? "exceeds" : "fits";
  }
  return "fits";
}

/**
 * A stats node has the true usage if it was created last, no client has written it, and no quota is below it. Otherwise
 * it depends on when the leader loaded its snapshot (limit: quotas).
 */
function hasTrueUsage({ nodes }: Tree, limited: string, stats: Node): boolean {
  const directory = QUOTAS + limited;
  const below = [...nodes.entries()].filter(([path]) => path.startsWith(`${directory}/`));
  return below.length === 2 && stats.version === 0 && nodes.get(directory)?.pzxid === stats.czxid;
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
