/** Helpers for persistent nodes. */
import { isZooKeeperError } from "../../core/client/index.ts";
import type { Acl, Data, NodeData, Stat, WatchListener, ZooKeeper } from "../../core/client/index.ts";
import { retry } from "./retry.ts";
import { withParents } from "./parents.ts";

/** Safe to retry: NODEEXISTS counts as success. Missing parents get `acl`. */
export async function createIfMissing(
  zk: ZooKeeper,
  path: string,
  data: Data,
  acl: readonly Acl[] | undefined,
  ownAcl: readonly Acl[] | undefined = acl,
): Promise<void> {
  const node = { type: "create", path, data, acl: ownAcl } as const;
  try {
    await withParents(zk, path, acl, (parents) => retry(() => zk.multi([...parents, node])));
  } catch (error) {
    if (!isZooKeeperError(error, "NODEEXISTS")) throw error;
  }
}

/** Reads after a `sync`, so that a lagging server catches up first. */
export async function readCurrent<Bytes extends Uint8Array>(
  zk: ZooKeeper<Bytes>,
  path: string,
): Promise<NodeData<Bytes>> {
  const [, node] = await retry(() => Promise.all([zk.sync(path), zk.getData(path)]));
  return node;
}

/** As {@link readCurrent}. null when there is no such node. */
export async function existsCurrent(zk: ZooKeeper, path: string, watch?: WatchListener): Promise<Stat | null> {
  const [, stat] = await retry(() => Promise.all([zk.sync(path), zk.exists(path, { watch })]));
  return stat;
}

/** Copies a buffer that is kept after the call, so that the caller can reuse it. */
export function copyOf(data: Data): Data {
  return data instanceof Uint8Array ? new Uint8Array(data) : data;
}
