/**
 * Reads and writes the nodes of a quota. A quota is two nodes under /zookeeper/quota: the limits, which the client
 * writes, and the usage, which the server writes. Each change is one multi, so no interruption leaves half of it. But
 * zkCli writes one node at a time (ZOOKEEPER-5117), so any of the nodes may be missing.
 */
import { isZooKeeperError, TransactionError } from "../../core/client/errors.ts";
import type { WriteOperation } from "../../core/client/transactions.ts";
import type { Stat } from "../../core/protocol/data.ts";
import { parentPath, QUOTA_PATH } from "../../core/tree/paths.ts";
import { formatQuota, LIMITS, parseQuota, STATS } from "../../core/tree/quotas.ts";
import type { CommandContext } from "./types.ts";

export type Client = Pick<CommandContext, "zk" | "signal">;
type Numbers = ReadonlyMap<string, number>;

interface QuotaNode {
  readonly numbers: Numbers;
  readonly stat: Stat;
}

export interface Quota {
  /** The parent of the two nodes. */
  readonly node: string;
  readonly limits: QuotaNode | undefined;
  readonly stats: QuotaNode | undefined;
}

/** The errors of a multi whose nodes another client has changed since they were read. */
const CONFLICTS: readonly string[] = ["BADVERSION", "NODEEXISTS", "NONODE"];
/** A conflict means that another command has succeeded, so this many commands can run at once. */
const ATTEMPTS = 100;

/** Commits the writes that `plan` returns. After a conflict it calls `plan` again, which must read the nodes anew. */
export async function commit({ zk, signal }: Client, plan: () => Promise<WriteOperation[]>): Promise<boolean> {
  for (let attempt = 1; ; attempt++) {
    const writes = await plan();
    if (writes.length === 0) return false;
    try {
      await zk.multi(writes, { signal });
      return true;
    } catch (error) {
      if (!(error instanceof TransactionError && CONFLICTS.includes(error.code)) || attempt === ATTEMPTS) throw error;
    }
  }
}

export async function readQuota(client: Client, path: string): Promise<Quota> {
  const node = path === "/" ? QUOTA_PATH : QUOTA_PATH + path;
  // Limits first: the command that creates them also creates the stats, so those cannot then seem to be missing.
  const limits = await readNode(client, node + LIMITS);
  return { node, limits, stats: await readNode(client, node + STATS) };
}

async function readNode({ zk, signal }: Client, path: string): Promise<QuotaNode | undefined> {
  try {
    const { data, stat } = await zk.getData(path, { signal });
    return { numbers: parseQuota(data), stat };
  } catch (error) {
    if (isZooKeeperError(error, "NONODE")) return undefined;
    throw error;
  }
}

/**
 * A write that changes only the version of /zookeeper/quota. Each new quota has it, so one that is nested in another
 * conflicts with it, although they have no node in common. Get it before the search for other quotas.
 */
export async function exclusion({ zk, signal }: Client): Promise<WriteOperation> {
  const { data, stat } = await zk.getData(QUOTA_PATH, { signal });
  return { type: "setData", path: QUOTA_PATH, data, version: stat.version };
}

/** The writes after which the quota is complete, and has these limits. */
export async function writesToSet(client: Client, quota: Quota, numbers: Numbers): Promise<WriteOperation[]> {
  const { node, limits, stats } = quota;
  const written = { path: node + LIMITS, data: formatQuota(numbers) };
  const writes: WriteOperation[] =
    limits === undefined
      ? [...(await missingParents(client, node)), { type: "create", ...written }]
      : [{ type: "setData", ...written, version: limits.stat.version }];
  // A server counts the subtree when the stats node is created, and follows its changes only while the limits exist.
  if (limits !== undefined && stats !== undefined && stats.stat.czxid >= limits.stat.czxid) return writes;
  if (stats !== undefined) writes.push({ type: "delete", path: node + STATS });
  return [...writes, { type: "create", path: node + STATS, data: "count=0,bytes=0" }];
}

async function missingParents({ zk, signal }: Client, node: string): Promise<WriteOperation[]> {
  const creates: WriteOperation[] = [];
  for (let at = node; at !== QUOTA_PATH && (await zk.exists(at, { signal })) === null; at = parentPath(at))
    creates.unshift({ type: "create", path: at, data: null });
  return creates;
}

/** The writes that delete as much of the quota as exists, apart from its parents. */
export async function writesToDelete({ zk, signal }: Client, node: string): Promise<WriteOperation[]> {
  const deletes: WriteOperation[] = [];
  for (const path of [node + LIMITS, node + STATS])
    if ((await zk.exists(path, { signal })) !== null) deletes.push({ type: "delete", path });
  return deletes;
}

/** Deletes `node` and its ancestors, up to the first that leads to another quota. False if it has deleted none. */
export async function deleteEmptyParents({ zk, signal }: Client, node: string): Promise<boolean> {
  let hasDeleted = false;
  for (let at = node; at.startsWith(`${QUOTA_PATH}/`); at = parentPath(at)) {
    try {
      await zk.delete(at, { signal });
      hasDeleted = true;
    } catch (error) {
      if (isZooKeeperError(error, "NOTEMPTY")) break;
      if (!isZooKeeperError(error, "NONODE")) throw error;
    }
  }
  return hasDeleted;
}
