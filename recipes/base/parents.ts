/**
 * Creates missing parents as containers (Curator: creatingParentContainersIfNeeded), in one transaction with their
 * first child: a container that never had a child is never deleted. The server deletes an emptied one, so a parent can
 * vanish at any time.
 */
import { isZooKeeperError, TransactionError, ZooKeeperError } from "../../core/client/index.ts";
import type { Acl, CreateMode, WriteOperation, ZooKeeper } from "../../core/client/index.ts";
import * as parents from "../../core/client/parents.ts";
import { parentPath } from "./paths.ts";
import { perClient } from "./per-client.ts";
import { retry } from "./retry.ts";

/** By parent. Of the creates that find it missing, the others wait for the first. */
const firstCreatesOf = perClient<Promise<void>>();

/** Calls `attempt`, which must put `parents` first in its transaction, until it finds the parents as they were. */
export async function withParents<T>(
  zk: ZooKeeper,
  path: string,
  acl: readonly Acl[] | undefined,
  attempt: (parents: readonly WriteOperation[]) => Promise<T>,
  mode: CreateMode = "container",
): Promise<T> {
  try {
    return await attempt([]);
  } catch (error) {
    if (!isZooKeeperError(error, "NONODE")) throw error;
  }
  const [firstCreates, parent] = [firstCreatesOf(zk), parentPath(path)];
  const first = firstCreates.get(parent);
  if (first !== undefined) await first;
  const exists = (each: string): Promise<unknown> => retry(() => zk.exists(each));
  let end: (() => void) | undefined;
  if (first === undefined) firstCreates.set(parent, new Promise((resolve) => (end = resolve)));
  try {
    return await parents.withParents(path, { exists, acl, mode }, attempt, first === undefined);
  } catch (error) {
    if (!(error instanceof TransactionError) || error.path !== "/" || error.code === "NODEEXISTS") throw error;
    const why = error.code === "NONODE" ? "nor does its parent" : "and this client cannot create it";
    throw new ZooKeeperError(error.errno, "/", `the chroot ${zk.chroot} does not exist, ${why}: create it first`);
  } finally {
    if (first === undefined) firstCreates.delete(parent);
    end?.();
  }
}
