/**
 * Creates missing parents as containers (Curator: creatingParentContainersIfNeeded), in one transaction with their
 * first child: a container that never had a child is never deleted. The server deletes an emptied one, so a parent can
 * vanish at any time.
 */
import { TransactionError, ZooKeeperError } from "../core/client/index.ts";
import type { Acl, CreateMode, WriteOperation, ZooKeeper } from "../core/client/index.ts";
import * as parents from "../core/client/parents.ts";
import { parentPath } from "./paths.ts";
import { perClient } from "./per-client.ts";
import { retry } from "./retry.ts";

/** By parent. Concurrent creates wait for the first, or each of them would try to create the parents. */
const firstCreatesOf = perClient<Promise<void>>();

/** Calls `attempt`, which must put `parents` first in its transaction, until it finds the parents as they were. */
export async function withParents<T>(
  zk: ZooKeeper,
  path: string,
  acl: readonly Acl[] | undefined,
  attempt: (parents: readonly WriteOperation[]) => Promise<T>,
  mode: CreateMode = "container",
): Promise<T> {
  const [firstCreates, parent] = [firstCreatesOf(zk), parentPath(path)];
  const first = firstCreates.get(parent);
  if (first !== undefined) await first;
  const creating = parents.withParents(path, { exists: (each) => retry(() => zk.exists(each)), acl, mode }, attempt);
  const end = (): void => void firstCreates.delete(parent);
  if (first === undefined) firstCreates.set(parent, creating.then(end, end));
  try {
    return await creating;
  } catch (error) {
    if (!(error instanceof TransactionError) || error.path !== "/" || error.code === "NODEEXISTS") throw error;
    const why = error.code === "NONODE" ? "nor does its parent" : "and this client cannot create it";
    throw new ZooKeeperError(error.errno, "/", `the chroot ${zk.chroot} does not exist, ${why}: create it first`);
  }
}
