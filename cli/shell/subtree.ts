/** The shell's commands on a whole subtree. Few requests are in flight, because Ctrl-C cannot take those back. */
import { isZooKeeperError } from "../../core/client/errors.ts";
import type { WatchListener } from "../../core/client/events.ts";
import * as subtrees from "../../core/client/subtree.ts";
import type { Acl } from "../../core/protocol/data.ts";
import type { CommandContext, Result } from "./types.ts";

const NODES_IN_FLIGHT = 1000;

export async function deleteSubtree({ zk, signal }: CommandContext, root: string, batch: number): Promise<Result> {
  // A missing or unreadable root, or no connection, fails as in any other command.
  await zk.getChildren(root, { signal });
  try {
    return { json: { deleted: await subtrees.deleteSubtree(zk, root, { signal, batch }) } };
  } catch (error) {
    if (!isZooKeeperError(error)) throw error;
    return {
      note: `Failed to delete some node(s) in the subtree! (${error.message})`,
      json: { deleted: null, error: error.code, path: error.path ?? null },
      failed: true,
    };
  }
}

export async function listSubtree(
  { zk, warn, signal }: CommandContext,
  root: string,
  watch: WatchListener | undefined,
): Promise<Result> {
  let failed = false;
  const paths = await walk(root, (path) =>
    zk.getChildren(path, { watch, signal }).catch((error: unknown) => {
      // The rest of the tree is still worth showing.
      if (!isZooKeeperError(error, "NOAUTH") || path === root) throw error;
      warn(`Insufficient permission : ${path}`);
      failed = true;
      return [];
    }),
  );
  return { text: paths.join("\n"), json: { paths }, failed };
}

/** Changes every node that it can reach, then reports the first failure. */
export async function setAclRecursively(
  { zk, signal }: CommandContext,
  root: string,
  acl: readonly Acl[],
  version = -1,
): Promise<Result> {
  const failures: unknown[] = [];
  const skip = (error: unknown): string[] => {
    signal.throwIfAborted();
    if (!isZooKeeperError(error, "NONODE")) failures.push(error);
    return [];
  };
  const paths = await walk(root, async (path) => {
    // The new ACL may take the right to list the children away, or grant it.
    const children = await zk.getChildren(path, { signal }).catch((error: unknown) => {
      if (!isZooKeeperError(error, "NOAUTH")) throw error;
    });
    await zk.setACL(path, acl, { version, signal }).catch(skip);
    return children ?? zk.getChildren(path, { signal }).catch(skip);
  });
  if (failures.length > 0) throw failures[0];
  return { json: { paths } };
}

/** Parents before their children, as zkCli's `ls -R` lists them: the children of a node, then each child's own. */
async function walk(root: string, childrenOf: (path: string) => Promise<string[]>): Promise<string[]> {
  const paths = [root];
  const visit = async (parent: string, children: readonly string[]): Promise<void> => {
    const below = children.toSorted().map((name) => (parent === "/" ? `/${name}` : `${parent}/${name}`));
    // Not `push(...below)`: a node may have more children than a call can take arguments.
    for (const path of below) paths.push(path);
    for (let at = 0; at < below.length; at += NODES_IN_FLIGHT) {
      const some = below.slice(at, at + NODES_IN_FLIGHT);
      // Read concurrently and list in order. A node that was deleted meanwhile counts as having no children.
      const all = await Promise.all(some.map((path) => childrenOf(path).catch(noneIfGone)));
      for (const [i, path] of some.entries()) await visit(path, all[i]!);
    }
  };
  await visit(root, await childrenOf(root));
  return paths;
}

export function noneIfGone(error: unknown): string[] {
  if (isZooKeeperError(error, "NONODE")) return [];
  throw error;
}
