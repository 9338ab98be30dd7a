/** Finds what has become of the sequential nodes that an earlier import of the same file has brought back. */
import type { ExportedNode } from "../../core/storage/past/nodes.ts";
import { parentPath } from "../../core/tree/paths.ts";
import { bySequence, findCopies, isDisplaced, mayBeCopy, sequenceOf } from "./displaced.ts";
import type { ImportSession } from "./journal.ts";
import { childPath, groupBy, inspect, inWindow } from "./live.ts";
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
      const byRecord = groupBy(byParent.get(parent.path)!, (node) => journal.earlier(node) !== undefined);
      await inWindow(byRecord.get(true) ?? [], (node) => recall(session, plan, node, found));
      const unknown = byRecord.get(false) ?? [];
      journal.markBack(unknown.filter((node) => found.get(node)?.isDisplaced === false));
      const away = unknown.filter((node) => !found.has(node) || found.get(node)!.isDisplaced === true);
      if (away.length === 0) return;
      if (found.has(parent) && (found.get(parent)!.counter ?? Infinity) > parent.counter!)
        await findUnrecordedCopies(session, plan, parent, away, found);
      const left = away.filter(({ path }) => !plan.copies.has(path));
      const { doubtful, unsent } = journal.judge(parent.path, left, (node) => Boolean(found.get(node)?.version));
      journal.markUnsent(unsent);
      const drained = left.filter((node) => journal.hadOtherParent(node, parent.mode === "persistent"));
      for (const { path } of [...doubtful, ...drained].sort(bySequence)) plan.doubtful.add(path);
      const passed = journal.passedBelow(parent.path);
      if (!plan.looksForNewer || found.get(parent)?.isOriginal !== false) return;
      for (const node of left) if (!found.has(node) && sequenceOf(node.path) < passed) plan.passed.add(node.path);
    },
  );
}

/** For a node that the journal has as back. */
async function recall(session: ImportSession, plan: Plan, node: ExportedNode, found: Found): Promise<void> {
  const { copy, isCertain, isDone } = session.journal.earlier(node)!;
  const live = found.get(node);
  if (copy === undefined && live !== undefined && live.isDisplaced !== true) return;
  const path = copy === undefined ? node.path : childPath(parentPath(node.path), copy);
  const copied = copy === undefined ? undefined : await inspect(session, path);
  // Other data that was never written is that of a newer node.
  const isGone = copy === undefined ? live === undefined || live.version === 0 : copied === undefined;
  // In a restored or cloned ensemble, another node can have the name of the copy.
  const isOther =
    copied !== undefined && (!mayBeCopy(copied) || (copied.stat?.version === 0 && isDisplaced(node, copied) === true));
  if (!isCertain || isOther || (isGone && isDone)) {
    plan.doubtful.add(node.path);
    if (copy !== undefined && live === undefined && plan.looksForNewer && plan.choices.doubtful === "create")
      plan.passed.add(node.path);
    return;
  }
  if (isGone) session.journal.markConsumed(node);
  if (copy !== undefined) plan.copies.set(node.path, path);
  else if (isGone) plan.consumed.add(node.path);
  else found.set(node, { ...live!, isDisplaced: false });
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
