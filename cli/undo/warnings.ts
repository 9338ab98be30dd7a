/** What a plan means for the application, beyond its rows. */
import { parentPath } from "../../core/tree/paths.ts";
import { plural } from "../../sim/base/text.ts";
import type { Import } from "./outcome.ts";
import { namesOf, sequenceOf } from "./paths.ts";
import type { Plan } from "./plan.ts";

export function* warningsOf({ zk, plan, journal }: Import, hasWork: boolean, advanceWrites: number): Generator<string> {
  const { choices, guarded, live } = plan;
  const names = (items: Parameters<typeof namesOf>[1]): string => namesOf(zk.chroot, items);
  if (plan.of("missing create").length > 0)
    yield `The created nodes get new ${choices.versions ? "" : "versions, "}zxids and times.`;
  const filled = choices.acls ? plan.of("data replace placeholder") : [];
  const restricted = guarded.size + filled.filter((node) => live.get(node)!.hasMoreReaders).length;
  if (restricted > 0)
    yield `Until the import ends, ${plural(restricted, "restricted node")} will also admit this client's identity, or its IP address if it has none.`;
  if (advanceWrites > 0) yield `Advancing takes ${plural(advanceWrites, "write")}.`;
  const behind = plan.of("counter keep");
  if (behind[0] !== undefined)
    yield `Warning: ${plural(behind.length, "sequence counter")} will be lower than before (${names(behind)}). ${names([behind[0]])} has given out the number ${behind[0].wanted - 1}, and its next sequential node would get ${behind[0].next}. An application that gets a number twice can lose data. To prevent that, add -counters.`;

  const inUse = choices.creates && hasWork ? plan.of("recreated keep") : [];
  if (inUse.length > 0 && choices.newer === "warn")
    yield `Warning: ${plural(inUse.length, "parent")} may have given out numbers twice, after being created again (${names(inUse)}). A reader that goes on from its position before the deletion would SKIP the newer nodes. With -counters -renumber, the import names them and lets you choose.`;
  const parents = new Set(journal.hasEarlierImport ? [] : inUse.map(({ path }) => path));
  const away = parents.size > 0 ? plan.of("missing create", "displaced renumber", "displaced fail") : [];
  const unsure = away.filter((node) => parents.has(parentPath(node.path)) && plan.isSequential(node));
  if (unsure.length > 0)
    yield `This file has no journal of an earlier import. If another copy of it was imported, the application may already have consumed or rewritten ${plural(unsure.length, "sequential node")} (${names(unsure)}). In that case, repeat the import with that copy.`;
  const ambiguous = plan.of("ambiguous keep");
  if (ambiguous.length > 0)
    yield `Warning: ${plural(ambiguous.length, "sequential node")} with the exported name and data will count as restored (${names(ambiguous)}). Unless an earlier import has created them, they are newer nodes, and the exported ones do not come back.`;
  const reordered = choices.newer === "append" ? reorderedParents(plan) : [];
  if (reordered.length > 0)
    yield `Warning: the ORDER of the exported children of ${names(reordered)} will change. Those that get new numbers come after later ones that keep theirs.`;

  if (choices.acls && !choices.creates && choices.source === "subtree")
    yield "Warning: ephemeral nodes, and those that are newer than the export, keep their ACLs. An export of --acls-set-by has them too.";
  const opened = plan.of("acl replace").filter((node) => live.get(node)!.hasNarrowerAcl && !live.get(node)!.isOriginal);
  if (opened.length > 0)
    yield `Warning: ${plural(opened.length, "node")} that a client has created again will get a WIDER ACL than now (${names(opened)}).`;
  if (inUse.length + advanceWrites + plan.of("newer append", "newer fail", "displaced renumber").length > 0)
    yield "Stop the application first. Until the import ends, it can get numbers that it has had before, and its watches fire.";
}

/** Those with a displaced child that came before one that stays in place. */
function reorderedParents(plan: Plan): string[] {
  const lowest = new Map<string, number>();
  const lowestBeside = (path: string): number => lowest.get(parentPath(path)) ?? Infinity;
  for (const { path } of plan.of("displaced renumber"))
    lowest.set(parentPath(path), Math.min(sequenceOf(path), lowestBeside(path)));
  return [...new Set([...plan.restored].filter((path) => sequenceOf(path) > lowestBeside(path)).map(parentPath))];
}
