/**
 * Creates missing parents as containers (Curator: creatingParentContainersIfNeeded), in one transaction with their
 * first child: a container that never had a child is never deleted. The server deletes an emptied one, so a parent can
 * vanish at any time.
 */
import { isZooKeeperError } from "../core/client/index.ts";
import type { Acl, WriteOperation, ZooKeeper } from "../core/client/index.ts";
import { retry } from "./retry.ts";
import { parentPath } from "./paths.ts";

/** The creates for the missing ancestors of `path`. */
async function missingParents(zk: ZooKeeper, path: string, acl: readonly Acl[] | undefined): Promise<WriteOperation[]> {
  const creates: WriteOperation[] = [];
  for (let parent = parentPath(path); ; parent = parentPath(parent)) {
    if ((await retry(() => zk.exists(parent))) !== null) return creates;
    creates.unshift({ type: "create", path: parent, acl, mode: "container" });
    // Only a chroot can be missing as a whole; its own parents are out of reach.
    if (parent === "/") return creates;
  }
}

/**
 * Calls `attempt`, which must put `parents` first in its transaction. Repeats it when another client creates a parent,
 * or the server deletes one, in between.
 */
export async function withParents<T>(
  zk: ZooKeeper,
  path: string,
  acl: readonly Acl[] | undefined,
  attempt: (parents: readonly WriteOperation[]) => Promise<T>,
): Promise<T> {
  let parents: WriteOperation[] = [];
  for (;;) {
    try {
      return await attempt(parents);
    } catch (error) {
      const raced = parents.length > 0 && isZooKeeperError(error, "NODEEXISTS");
      if (!raced && !isZooKeeperError(error, "NONODE")) throw error;
      // The chroot could not be created.
      if (parents[0]?.path === "/" && !raced) throw error;
      parents = await missingParents(zk, path, acl);
    }
  }
}
