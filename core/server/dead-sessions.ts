/**
 * Finds the sessions that no longer exist but still own ephemerals (Java: ZooKeeperServer.loadData, killSession).
 *
 * Without extendedTypesEnabled, a TTL node looks like the ephemeral of an unknown session. It is kept, with a warning.
 * Java's leader deletes it from its own tree only, but here a txn would delete it everywhere. Apache's servers often
 * get that setting on the command line, so a copied zoo.cfg may lack it.
 */
import type { Context } from "../actor.ts";
import type { SessionId } from "../base/ids.ts";
import type { SessionTracker } from "../session/tracker.ts";
import type { DataTree } from "../tree/data-tree.ts";
import { isTtlOwner } from "../tree/owner.ts";

export function deadSessions(cx: Context, sessions: SessionTracker, tree: DataTree): readonly SessionId[] {
  const orphans = sessions.orphans(tree);
  const dead = orphans.filter((id) => !isTtlOwner(id));
  if (dead.length < orphans.length) {
    cx.facts.log("warn", "there are TTL nodes, which never expire here: write extendedTypesEnabled=true into zoo.cfg");
  }
  return dead;
}
