/**
 * A parent that was created again gives out low numbers a second time. A reader that goes on from its position before the
 * deletion never sees the nodes with those numbers, unless they move behind the restored ones.
 */
import { ifVersion } from "../../core/client/counters.ts";
import type { ExportedNode } from "../../core/storage/past/nodes.ts";
import { isMasked } from "./acls.ts";
import { inspect, inWindow, readCounter, unless } from "./live.ts";
import type { Import } from "./outcome.ts";
import { attemptEach } from "./outcome.ts";
import { bySequence, childPath, prefixOf, sequenceOf } from "./paths.ts";
import { UNREADABLE } from "./table.ts";

const UNMOVABLE = {
  code: "UNMOVABLE",
  message: "-append cannot move a node that has children. To leave them, use -skip newer in its place",
};
const NEWER = { code: "NEWER", message: "they got reused numbers during the import. Repeat it to see the choices" };
const BEHIND = { code: "BEHIND", message: "-append moves them only once the counter of their parent is restored" };

/** The children with reused numbers, in their order. An ephemeral one, such as a lock's, is left to its client. */
export async function findNewer({ zk, signal, plan }: Import, parent: ExportedNode): Promise<{ path: string }[]> {
  const names = await zk.getChildren(parent.path, { signal, retry: true }).catch(unless("NONODE"));
  const newer = (names ?? [])
    .map((name) => ({ path: childPath(parent.path, name) }))
    .filter(({ path }) => sequenceOf(path) < parent.counter! && !plan.restored.has(path))
    .sort(bySequence);
  const persistent = new Set(newer);
  await inWindow(newer, async (one) => {
    const stat = await zk.exists(one.path, { signal, retry: true }).catch(unless("NOAUTH"));
    if (stat !== undefined && stat?.ephemeralOwner !== 0n) persistent.delete(one);
  });
  return [...persistent];
}

/** Lists the children again, because a client may have got a low number since the preview. */
export async function settleNewer(run: Import, taken: ReadonlySet<string>): Promise<void> {
  const { plan, outcome } = run;
  const created = plan.of("missing create").filter(({ path, counter }) => Boolean(counter) && !taken.has(path));
  await attemptEach(run, "parent", [...plan.recreated, ...created], async (parent) => {
    // This client may not be allowed to list a parent that it has created itself.
    const isOwn = !plan.live.has(parent) && !outcome.overtaken.has(parent.path);
    const newer = await findNewer(run, parent).catch(isOwn ? unless("NOAUTH") : undefined);
    if (newer === undefined || newer.length === 0) return;
    const obstacle =
      plan.choices.newer === "fail" ? NEWER : (await readCounter(run, parent.path)) < parent.counter! && BEHIND;
    // One at a time, so that they keep their order if a move fails.
    for (const { path } of newer) {
      if (obstacle) outcome.fail("node", path, obstacle);
      else await moveToEnd(run, path).catch(unless("NONODE"));
    }
  });
}

/** One txn deletes the node and creates its successor, so an interruption neither loses nor doubles it. */
async function moveToEnd(run: Import, path: string): Promise<void> {
  const { zk, signal, outcome } = run;
  const live = await inspect(run, path);
  if (live === undefined) return;
  const { data, acl, stat } = live;
  if (data === undefined || !acl || !stat || acl.some(isMasked)) return outcome.fail("node", path, UNREADABLE);
  if (stat.ephemeralOwner !== 0n || stat.numChildren > 0) return outcome.fail("node", path, UNMOVABLE);
  const successor = { type: "create", path: prefixOf(path), data, acl, mode: "persistent_sequential" } as const;
  await zk.multi([...ifVersion({ type: "delete", path }, stat.version), successor], { signal });
  outcome.appended++;
}
