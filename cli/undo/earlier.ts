/** Finds what has become of the sequential nodes that an earlier import of the same file has brought back. */
import type { ExportedNode } from "../../core/storage/past/nodes.ts";
import { parentPath } from "../../core/tree/paths.ts";
import type { Recalled } from "./decide.ts";
import { isDisplaced } from "./decide.ts";
import { findCopies, mayBeCopy } from "./displaced.ts";
import { inspect, inWindow, isSameData } from "./live.ts";
import type { Import } from "./outcome.ts";
import { bySequence, childPath, sequenceOf } from "./paths.ts";

/** Also fills the plan's `copies`. */
export async function recallEarlier(run: Import, nodes: readonly ExportedNode[]): Promise<Map<ExportedNode, Recalled>> {
  const { journal, plan } = run;
  const { live, copies } = plan;
  const recalled = new Map<ExportedNode, Recalled>();
  if (live.size === 0 && !journal.hasEarlierImport) return recalled;
  const note = (node: ExportedNode, fact: Recalled): unknown => recalled.set(node, { ...recalled.get(node), ...fact });
  const isAway = (node: ExportedNode): boolean | undefined => !live.has(node) || isDisplaced(live.get(node)!);
  const byParent = Map.groupBy(nodes, (node) => (plan.isSequential(node) ? parentPath(node.path) : ""));
  const parents = nodes.filter(({ path }) => byParent.has(path));
  await inWindow(parents, async (parent) => {
    await journal.readParent(parent.path);
    const byRecord = Map.groupBy(byParent.get(parent.path)!, (node) => journal.earlier(node) !== undefined);
    await inWindow(byRecord.get(true) ?? [], async (node) => note(node, await recall(run, node)));
    const unknown = Map.groupBy(byRecord.get(false) ?? [], isAway);
    journal.markBack(unknown.get(false) ?? []);
    const away = unknown.get(true) ?? [];
    // A missing node may have a copy too: the newer node that had displaced it may be gone by now.
    if (away.length > 0 && live.has(parent) && (live.get(parent)!.counter ?? Infinity) > parent.counter!) {
      away.sort((a, b) => Number(live.has(b)) - Number(live.has(a)) || bySequence(a, b));
      const mayHaveCopy = !(await findCopies(run, away));
      for (const node of away) note(node, copies.has(node.path) ? { state: "renumbered" } : { mayHaveCopy });
    }
    const left = away.filter(({ path }) => !copies.has(path));
    const { doubtful, unsent } = journal.judge(parent.path, left, (node) => Boolean(live.get(node)?.version));
    journal.markUnsent(unsent);
    const drained = left.filter((node) => journal.hadOtherParent(node, parent.mode === "persistent"));
    for (const node of [...doubtful, ...drained]) note(node, { state: "doubtful" });
    const passed = live.get(parent)?.isOriginal === false ? journal.passedBelow(parent.path) : 0;
    for (const node of left) if (!live.has(node) && sequenceOf(node.path) < passed) note(node, { isPassed: true });
  });
  return recalled;
}

/** For a node that the journal has as back. */
async function recall(run: Import, node: ExportedNode): Promise<Recalled> {
  const { journal, plan } = run;
  const { copy, isCertain, isDone } = journal.earlier(node)!;
  const live = plan.live.get(node);
  if (copy === undefined && live !== undefined && isDisplaced(live) !== true) return {};
  const path = copy === undefined ? node.path : childPath(parentPath(node.path), copy);
  const copied = copy === undefined ? undefined : await inspect(run, path);
  // Other data that was never written is that of a newer node.
  const isGone = copy === undefined ? live === undefined || live.version === 0 : copied === undefined;
  // In a restored or cloned ensemble, another node can have the name of the copy.
  const isUnlike = copied?.stat?.version === 0 && copied.data !== undefined && !isSameData(copied.data, node.data);
  const isPassed = copy !== undefined && live === undefined && plan.choices.doubtful === "create";
  if (!isCertain || isUnlike || (copied && !mayBeCopy(copied)) || (isGone && isDone))
    return { state: "doubtful", isPassed };
  if (isGone) journal.markConsumed(node);
  if (copy !== undefined) plan.copies.set(node.path, path);
  return { state: copy !== undefined ? "renumbered" : isGone ? "consumed" : "back" };
}
