/**
 * A parent that was created again gives out low numbers a second time. A reader that goes on from its position before the
 * deletion never sees the nodes with those numbers, unless they move behind the restored ones.
 */
import { isZooKeeperError } from "../../core/client/errors.ts";
import { isMasked } from "./acls.ts";
import { bySequence, prefixOf, sequenceOf } from "./displaced.ts";
import type { Session } from "./live.ts";
import { childPath, inspect, inWindow, unlessDenied } from "./live.ts";

/**
 * The children with numbers below `counter` that are not the export's, in their order.
 * An ephemeral one, such as a lock's, is left to its client.
 */
export async function findNewer(
  { zk, signal }: Session,
  parent: string,
  counter: number,
  isRestored: (path: string) => boolean,
): Promise<{ readonly path: string }[]> {
  const names = await zk.getChildren(parent, { signal, retry: true }).catch((error: unknown) => {
    if (!isZooKeeperError(error, "NONODE")) throw error;
    return [];
  });
  const newer = names
    .map((name) => ({ path: childPath(parent, name) }))
    .filter(({ path }) => sequenceOf(path) < counter && !isRestored(path))
    .sort(bySequence);
  const persistent = new Set(newer);
  await inWindow(newer, async (one) => {
    const stat = await zk.exists(one.path, { signal, retry: true }).catch(unlessDenied);
    if (stat !== undefined && stat?.ephemeralOwner !== 0n) persistent.delete(one);
  });
  return [...persistent];
}

/** One txn deletes the node and creates its successor, so an interruption neither loses nor doubles it. */
export async function moveToEnd(
  session: Session,
  path: string,
): Promise<"moved" | "gone" | "unreadable" | "unmovable"> {
  const live = await inspect(session, path);
  if (live === undefined) return "gone";
  const { data, acl, stat } = live;
  if (data === undefined || acl === undefined || stat === undefined || acl.some(isMasked)) return "unreadable";
  if (stat.ephemeralOwner !== 0n || stat.numChildren > 0) return "unmovable";
  try {
    await session.zk.multi(
      [
        { type: "delete", path, version: stat.version },
        { type: "create", path: prefixOf(path), data, acl, mode: "persistent_sequential" },
      ],
      { signal: session.signal },
    );
    return "moved";
  } catch (error) {
    if (!isZooKeeperError(error, "NONODE")) throw error;
    return "gone";
  }
}
