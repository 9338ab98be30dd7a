/** Creates the missing parents of a node, for `create` with `recursive` and for the recipes. */
import { isConnectionLost, isZooKeeperError, TransactionError, ZooKeeperError } from "./errors.ts";
import type { CreateOptions } from "./operations.ts";
import type { CreateCallOptions } from "./options.ts";
import { parentOf } from "./paths.ts";
import { LOSSES_MAX } from "./repeating.ts";
import type { WriteOperation } from "./transactions.ts";
import type { TreeCalls } from "./tree-calls.ts";

/** How to find and create missing parents. */
export interface Parents extends Pick<CreateOptions, "acl" | "mode"> {
  /** Resolves with null if the node is missing. */
  readonly exists: (path: string) => Promise<unknown>;
}

/** The creates for the missing ancestors of `path`. */
async function missingParents(path: string, { exists, acl, mode }: Parents): Promise<WriteOperation[]> {
  const creates: WriteOperation[] = [];
  for (let parent = parentOf(path) ?? "/"; ; parent = parentOf(parent)!) {
    try {
      if ((await exists(parent)) !== null) return creates;
    } catch (error) {
      // It exists, and may allow a create although it forbids reads.
      if (isZooKeeperError(error, "NOAUTH")) return creates;
      throw error;
    }
    // The chroot is the application's root, and must not vanish as an empty container does.
    creates.unshift({ type: "create", path: parent, acl, mode: parent === "/" ? "persistent" : mode });
    // Only a chroot can be missing as a whole; its own parents are out of reach.
    if (parent === "/") return creates;
  }
}

/**
 * Calls `attempt`, which must create `missing` in one transaction, before or with the node. Repeats it when another
 * client creates or deletes a parent in between.
 */
export async function withParents<T>(
  path: string,
  parents: Parents,
  attempt: (missing: readonly WriteOperation[]) => Promise<T>,
  isParentMissing = false,
): Promise<T> {
  let missing = isParentMissing ? await missingParents(path, parents) : [];
  for (;;) {
    try {
      return await attempt(missing);
    } catch (error) {
      const raced = missing.length > 0 && isZooKeeperError(error, "NODEEXISTS");
      if (!raced && !isZooKeeperError(error, "NONODE")) throw error;
      // The chroot could not be created.
      if (missing[0]?.path === "/" && !raced && (error as ZooKeeperError).path === "/") throw error;
      missing = await missingParents(path, parents);
    }
  }
}

/**
 * Calls `create` until the node's parent exists. Creating parents is idempotent, so it is repeated after a lost reply.
 * The node itself is a request of its own, with the outcomes of any create.
 */
export async function createWithParents<T>(
  zk: TreeCalls,
  path: string,
  { acl, parentAcl = acl, signal }: CreateCallOptions,
  create: () => Promise<T>,
): Promise<T> {
  const exists = (parent: string): Promise<unknown> => zk.exists(parent, { signal, retry: true });
  const createParents = async (missing: readonly WriteOperation[]): Promise<void> => {
    for (let losses = 1; ; losses++) {
      try {
        return void (await zk.multi(missing, { signal, retry: true }));
      } catch (error) {
        if (!isConnectionLost(error) || losses === LOSSES_MAX) throw error;
      }
    }
  };
  try {
    return await withParents(path, { exists, acl: parentAcl }, async (missing) => {
      if (missing.length > 0) await createParents(missing);
      return await create();
    });
  } catch (error) {
    if (!(error instanceof TransactionError)) throw error;
    const hint = error.code === "NOAUTH" && error.index > 0 ? "; new parents get parentAcl, or else acl" : "";
    const why = error.code === "NONODE" ? "the parent of the chroot does not exist" : undefined;
    throw new ZooKeeperError(error.errno, path, why ?? `its parent ${error.path} cannot be created${hint}`);
  }
}
