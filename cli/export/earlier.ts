/** Finds what has become of the sequential nodes that an earlier import of the same file has brought back. */
import type { ExportedNode } from "../../core/storage/past/nodes.ts";
import { parentPath } from "../../core/tree/paths.ts";
import { bySequence, findCopies, sequenceOf } from "./displaced.ts";
import type { ImportSession } from "./journal.ts";
import { childPath, groupBy, inWindow } from "./live.ts";
import type { Found, Plan } from "./plan.ts";

/** Fills `copies`, `consumed`, `doubtful` and `passed`. In `found`, a rewritten node no longer counts as displaced. */
export async function recallEarlier(
  session: ImportSession,
  plan: Plan,
  nodes: readonly ExportedNode[],
  found: Found,
): Promise<void> {
  const { journal } = session;
  if (found.size === 0 && !journal.hasEarlierImport) return;
  const byParent = groupBy(
    nodes.filter((node) => plan.isSequential(node)),
    ({ path }) => parentPath(path),
  );
  await inWindow(
    nodes.filter(({ path }) => byParent.has(path)),
    async (parent) => {
      await journal.readParent(parent.path);
      const unknown = byParent.get(parent.path)!.filter((node) => !recall(session, plan, node, found));
      journal.markBack(unknown.filter((node) => found.get(node)?.isDisplaced === false));
      const away = unknown.filter((node) => !found.has(node) || found.get(node)!.isDisplaced === true);
      if (away.length === 0) return;
      if (found.has(parent) && (found.get(parent)!.counter ?? Infinity) > parent.counter!)
        await findUnrecordedCopies(session, plan, parent, away, found);
      const left = away.filter(({ path }) => !plan.copies.has(path));
      const { doubtful, unsent } = journal.judge(parent.path, left, (node) => Boolean(found.get(node)?.version));
      journal.markUnsent(unsent);
      // The server removes a container or a TTL node once its children are consumed.
      const drained = parent.mode === "persistent" ? [] : left.filter((node) => journal.hadOtherParent(node));
      for (const { path } of [...doubtful, ...drained].sort(bySequence)) plan.doubtful.add(path);
      const { creates = 0, deletes = 0 } = journal.countsBefore(parent.path) ?? {};
      if (!plan.looksForNewer || found.get(parent)?.isOriginal !== false || deletes === 0) return;
      for (const node of left) if (!found.has(node) && sequenceOf(node.path) < creates) plan.passed.add(node.path);
    },
  );
}

/** False if the journal does not have the node as back. */
function recall({ journal }: ImportSession, plan: Plan, node: ExportedNode, found: Found): boolean {
  const [earlier, live] = [journal.earlier(node), found.get(node)];
  if (earlier === undefined) return false;
  const { copy, isCertain } = earlier;
  if (copy === undefined && live !== undefined && live.isDisplaced !== true) return true;
  if (!isCertain) plan.doubtful.add(node.path);
  else if (copy !== undefined) plan.copies.set(node.path, childPath(parentPath(node.path), copy));
  // Other data that was never written is that of a newer node.
  else if (live === undefined || live.version === 0) plan.consumed.add(node.path);
  else found.set(node, { ...live, isDisplaced: false });
  return true;
}

/** A missing node may have a copy too: the newer node that had displaced it may be gone by now. */
async function findUnrecordedCopies(
  session: ImportSession,
  { copies, unchecked, choices }: Plan,
  parent: ExportedNode,
  away: ExportedNode[],
  found: Found,
): Promise<void> {
  away.sort((a, b) => Number(found.has(b)) - Number(found.has(a)) || bySequence(a, b));
  const isComplete = await findCopies(session, away, parent.counter!, copies);
  for (const node of away) {
    if (copies.has(node.path)) session.journal.markBack([node], copies.get(node.path));
    else if (!isComplete && choices.displaced === "renumber" && found.has(node)) unchecked.add(node.path);
  }
}
