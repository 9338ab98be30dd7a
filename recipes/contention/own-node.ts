/**
 * Ephemeral sequential nodes that are created exactly once and always deleted (Curator: withProtection, guaranteed
 * deletes). Names are Curator's: `_c_<uuid>-<prefix><sequence>`.
 *
 * After a lost reply, the node is looked up by its UUID before the create is repeated. Each create has its own UUID, so
 * a match is never left over from an earlier session. If there is no match, the node may still appear: see twins.ts.
 * A full parent would give both the same name, so near that end the repeated create has `retry<n>-` before the prefix.
 * Elsewhere it keeps its name, by which the triggers of saved runs know it.
 */
import { numbersLeft, NUMBERS_LEFT_MIN } from "../../core/client/counters.ts";
import { isZooKeeperError } from "../../core/client/index.ts";
import type { Acl, CreateMode, Data, NodeChildren, WriteOperation, ZooKeeper } from "../../core/client/index.ts";
import { retry, isSessionOver, isRetryable, isUnanswered, ONCE } from "../base/retry.ts";
import { now } from "../base/instants.ts";
import type { Instant } from "../base/instants.ts";
import { withParents } from "../base/parents.ts";
import { childPath } from "../base/paths.ts";
import { shared } from "../base/per-client.ts";
import { Twins } from "../late-writes/twins.ts";

/** Options for the nodes that a lock or semaphore creates. */
export interface NodeOptions {
  /** The node's data, such as a host name for operators. Default: empty. */
  readonly data?: Data | undefined;
  /** The ACL of the node and of any parents created for it. Default: `OPEN_ACL_UNSAFE`. */
  readonly acl?: readonly Acl[] | undefined;
}

export const NODE_OPTIONS: Readonly<Record<keyof NodeOptions, true>> = { data: true, acl: true };

export interface OwnNode {
  readonly path: string;
  /** The zxid of the create: greater than that of every earlier node. */
  readonly czxid: number;
  /** A time before the create was sent. A quorum confirmed the session after it. */
  readonly sentAt: Instant;
}

/** Rejects with the signal's reason only when no node is left behind. */
export async function createOwnNode(
  zk: ZooKeeper,
  parent: string,
  prefix: string,
  options: NodeOptions,
  signal: AbortSignal | undefined,
  parentMode?: CreateMode,
): Promise<OwnNode> {
  const protection = `_c_${crypto.randomUUID()}-`;
  const { data = "", acl } = options;
  const mode = "ephemeral_sequential";
  const sentAt = now();
  const attempt = async (path: string, parents: readonly WriteOperation[]): Promise<OwnNode | undefined> => {
    if (parents.length > 0) return void (await zk.multi([...parents, { type: "create", path, data, acl, mode }]));
    const created = await zk.create2(path, data, { acl, mode, ...ONCE });
    return { path: created.path, czxid: created.stat.czxid, sentAt };
  };
  let own: OwnNode | undefined;
  let unseen = 0;
  let infix = "";
  try {
    while (own === undefined) {
      signal?.throwIfAborted();
      const path = childPath(parent, protection + infix + prefix);
      try {
        own = await withParents(zk, path, acl, (parents) => attempt(path, parents), parentMode);
      } catch (error) {
        if (!(await isRetryable(error))) throw error;
        // It was refused, or never sent.
        if (!isUnanswered(error)) continue;
        const found = await findOwnNode(zk, parent, protection, sentAt);
        own = found.own;
        if (own === undefined) unseen++;
        if (found.isNearlyFull) infix = `retry${unseen}-`;
        continue;
      }
      own ??= (await findOwnNode(zk, parent, protection, sentAt)).own;
    }
    return own;
  } finally {
    if (unseen > 0) Twins.expect(zk, parent, protection, { kept: own?.path, unseen });
  }
}

/** Deletes a node whose name is never reused, retrying until the node or the session is gone. */
export async function removeOwnNode(zk: ZooKeeper, path: string): Promise<void> {
  try {
    await retry(() => zk.delete(path));
  } catch (error) {
    if (!isZooKeeperError(error, "NONODE") && !isSessionOver(error)) throw error;
  }
}

/** Treats a missing parent as having no children: the server deletes empty containers. */
export async function orNone(names: Promise<string[]>): Promise<string[]> {
  try {
    return await names;
  } catch (error) {
    if (isZooKeeperError(error, "NONODE")) return [];
    throw error;
  }
}

async function findOwnNode(
  zk: ZooKeeper,
  parent: string,
  protection: string,
  sentAt: Instant,
): Promise<{ readonly own: OwnNode | undefined; readonly isNearlyFull: boolean }> {
  const { names, isNearlyFull } = await shared(zk, `protected ${parent}`, async () => {
    const listed = await listCurrent(zk, parent);
    return {
      names: new Map(listed?.children.map((each) => [each.slice(0, protection.length), each])),
      isNearlyFull: listed !== undefined && numbersLeft(listed.stat) < NUMBERS_LEFT_MIN,
    };
  });
  const name = names.get(protection);
  if (name === undefined) return { own: undefined, isNearlyFull };
  const path = childPath(parent, name);
  const stat = await retry(() => zk.exists(path));
  return { own: stat === null ? undefined : { path, czxid: stat.czxid, sentAt }, isNearlyFull };
}

/** After a `sync`, or a lagging server could miss a node and cause a twin. Undefined if the parent is missing. */
async function listCurrent(zk: ZooKeeper, parent: string): Promise<NodeChildren | undefined> {
  try {
    return (await retry(() => Promise.all([zk.sync(parent), zk.getChildren2(parent)])))[1];
  } catch (error) {
    if (isZooKeeperError(error, "NONODE")) return undefined;
    throw error;
  }
}
