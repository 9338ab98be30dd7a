/**
 * Keeps a slow consumer from deleting another element than the one it read, once the queue's names repeat.
 *
 * A delete cannot name the czxid of its node. So each take of such a name also writes `<path>-receipts/repeated`, on
 * condition that no other take has done so since before the element was read. Curator's consumers do not write that node.
 */
import { ifVersion } from "../../core/client/counters.ts";
import { isZooKeeperError, Perms } from "../../core/client/index.ts";
import type { Acl, WriteOperation, ZooKeeper } from "../../core/client/index.ts";
import { createIfMissing } from "../base/plain-node.ts";
import { retry } from "../base/retry.ts";

/** The consumers need not share an identity. The node has no data, and a write by any other client only repeats a take. */
const GUARD_ACL: readonly Acl[] = [{ scheme: "world", id: "anyone", perms: Perms.READ | Perms.WRITE }];

/** The operations to add to a take whose elements are read after this call. */
export async function guardOfTake(
  zk: ZooKeeper,
  queue: string,
  acl: readonly Acl[] | undefined,
  signal: AbortSignal,
): Promise<WriteOperation[]> {
  const path = `${queue}-receipts/repeated`;
  for (;;) {
    try {
      const { stat } = await retry(() => zk.getData(path, { signal }));
      return ifVersion({ type: "setData", path, data: null }, stat.version);
    } catch (error) {
      if (!isZooKeeperError(error, "NONODE")) throw error;
    }
    await createIfMissing(zk, path, null, acl, GUARD_ACL);
  }
}
