/**
 * Creates missing parents as containers (Curator: creatingParentContainersIfNeeded), in one transaction with their
 * first child: a container that never had a child is never deleted. The server deletes an emptied one, so a parent can
 * vanish at any time.
 */
import type { Acl, CreateMode, WriteOperation, ZooKeeper } from "../core/client/index.ts";
import * as parents from "../core/client/parents.ts";
import { retry } from "./retry.ts";

/** Calls `attempt`, which must put `parents` first in its transaction, until it finds the parents as they were. */
export function withParents<T>(
  zk: ZooKeeper,
  path: string,
  acl: readonly Acl[] | undefined,
  attempt: (parents: readonly WriteOperation[]) => Promise<T>,
  mode: CreateMode = "container",
): Promise<T> {
  return parents.withParents(path, { exists: (parent) => retry(() => zk.exists(parent)), acl, mode }, attempt);
}
