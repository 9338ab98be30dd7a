/** Compares an export with a running ensemble, to find what an import has to do. It only reads. */
import { Perms } from "../../core/protocol/data.ts";
import type { ExportedNode } from "../../core/storage/past/nodes.ts";
import { isAtOrBelow, parentPath, ZOOKEEPER_PATH } from "../../core/tree/paths.ts";
import { CommandError } from "../shell/types.ts";
import { isOpenToAll } from "./acls.ts";
import { decideAdvance, looksForNewer } from "./decide.ts";
import { recallEarlier } from "./earlier.ts";
import { compare, inWindow, NODES_IN_FLIGHT, unless, versionsBetween } from "./live.ts";
import { findNewer } from "./newer.ts";
import type { Import } from "./outcome.ts";
import { fullPath, namesOf, sequenceOf } from "./paths.ts";
import { Plan } from "./plan.ts";
import type { Export } from "./read.ts";
import { OF_SUBTREE } from "./table.ts";

/** Fills the plan. */
export async function planImport(run: Import, { root, nodes }: Export, destination: string): Promise<void> {
  const { zk, signal, plan } = run;
  await zk.sync("/", { signal, retry: true });
  const parent = parentPath(destination);
  const needsParent = plan.choices.source !== "acls";
  if (needsParent && (await zk.exists(parent, { signal, retry: true }).catch(unless("NOAUTH"))) === null)
    throw new CommandError(
      `${fullPath(zk.chroot, parent)} does not exist. Create it first, or export from a higher path`,
    );
  const relocate = (node: ExportedNode): ExportedNode => {
    const below = node.path === root ? "" : node.path.slice(root === "/" ? 0 : root.length);
    return { ...node, path: destination === "/" ? below || "/" : destination + below };
  };
  const wanted: ExportedNode[] = [];
  for (const node of root === destination ? nodes : nodes.map(relocate)) {
    // These rows do not depend on the live node, so it is not read.
    const [row] = plan.decide(node, {}, isAtOrBelow(fullPath(zk.chroot, node.path), ZOOKEEPER_PATH));
    if (row === "reserved skip" || row === "ephemeral skip") plan.add(row, node);
    else wanted.push(node);
  }
  await addSubtrees(run, [wanted], false);
  const gone = plan.of("missing skip deleted", "recreated keep acl");
  if (gone.length > 0 && gone.length === wanted.length)
    throw new CommandError(
      `Nothing was changed, because this ensemble has none of the exported nodes (${namesOf(zk.chroot, gone)}). Check that -server names the right ensemble, without a chroot. If it does, they have all been deleted or created again since`,
    );
}

/** Each subtree begins with its root. With `areCopies`, a root that is missing has been consumed. */
export async function addSubtrees(run: Import, subtrees: readonly ExportedNode[][], areCopies: boolean): Promise<void> {
  const { plan } = run;
  const nodes = recordParents(plan, subtrees);
  await compareAll(run, nodes);
  if (plan.choices.source === "acls") ruleOutWrongAcls(plan);
  const recalled = await recallEarlier(run, nodes);
  if (areCopies) for (const [root] of subtrees) if (!plan.live.has(root!)) recalled.set(root!, { state: "consumed" });
  const renumbered: ExportedNode[] = [];
  const inPlace = plan.splitOff(nodes, (node) => {
    const rows = plan.decide(node, recalled.get(node));
    for (const row of rows) plan.add(row, node);
    if (rows.includes("renumbered keep")) renumbered.push(node);
    if (rows.every((row) => row === "ambiguous keep" || row === "doubtful create")) plan.same++;
    return rows.some((row) => OF_SUBTREE.includes(row));
  });
  if (plan.choices.source === "acls") return;
  addAdvances(plan, inPlace);
  if (looksForNewer(plan.choices)) await addNewer(run, inPlace);
  const copies = renumbered.map((root) => plan.copyOf(root));
  if (copies.length > 0) await addSubtrees(run, copies, true);
}

/** The counters and versions that the displaced nodes will need once they are renumbered, under their exported paths. */
export function planOfRenumbered(of: Plan): Plan {
  const plan = new Plan(of.choices);
  const subtrees = of.of("displaced renumber").map(({ path }) => of.subtrees.get(path)!);
  addAdvances(plan, recordParents(plan, subtrees));
  return plan;
}

/** Returns all nodes. */
function recordParents({ recorded }: Plan, subtrees: readonly ExportedNode[][]): ExportedNode[] {
  for (const nodes of subtrees) {
    for (const { path } of nodes.slice(1)) recorded.set(parentPath(path), undefined);
    for (const { path, counter } of nodes) if (recorded.has(path)) recorded.set(path, counter);
  }
  return subtrees.length === 1 ? subtrees[0]! : subtrees.flat();
}

async function compareAll(run: Import, nodes: readonly ExportedNode[]): Promise<void> {
  const absent = new Set<string>();
  const ask = async (node: ExportedNode): Promise<void> => {
    const live = absent.has(parentPath(node.path)) ? undefined : await compare(run, node);
    if (live !== undefined) run.plan.live.set(node, live);
    else if (run.plan.recorded.has(node.path)) absent.add(node.path);
  };
  await inWindow(nodes, ask, NODES_IN_FLIGHT);
}

/** A node that denies this client cannot have an ACL that admits it to another node, or that admits everyone. */
function ruleOutWrongAcls({ live }: Plan): void {
  const admitting = new Set<ExportedNode["setTo"]>();
  for (const [{ setTo }, { hasWrongAcl }] of live)
    if (hasWrongAcl || isOpenToAll(setTo!, Perms.READ)) admitting.add(setTo);
  for (const [node, one] of live)
    if (one.hasOtherAcl === undefined && admitting.has(node.setTo)) live.set(node, { ...one, hasWrongAcl: false });
}

async function addNewer(run: Import, inPlace: readonly ExportedNode[]): Promise<void> {
  const { plan } = run;
  for (const { path } of inPlace) if (sequenceOf(path) >= 0) plan.restored.add(path);
  const parents = inPlace.filter((node) => Boolean(node.counter) && plan.live.get(node)?.isOriginal === false);
  await inWindow(parents, async (parent) => {
    // A parent that may not be listed has failed as unreadable, unless an interrupted import has created it.
    const newer = await findNewer(run, parent).catch(unless("NOAUTH"));
    if (newer !== undefined) plan.recreated.add(parent);
    for (const one of newer ?? []) plan.add(plan.choices.newer === "append" ? "newer append" : "newer fail", one);
  });
}

/** Also finds the nodes whose ACLs would keep the import from advancing them, or from creating their children. */
function addAdvances(plan: Plan, nodes: readonly ExportedNode[]): void {
  const { creates, counters, versions } = plan.choices;
  const byParent = Map.groupBy(nodes, ({ path }) => (path === "/" ? "" : parentPath(path)));
  const kept = new Set(plan.of("data keep", "data keep survivor"));
  // With a higher version, they would no longer be placeholders for the import that fills them.
  const unfilled = new Set(plan.of("data keep placeholder"));
  const add = (kind: "counter" | "version", { path, counter }: ExportedNode, wanted: number, next: number): void => {
    if (wanted <= next) return;
    const row = decideAdvance(kind, wanted - next, kind === "counter" && counter === undefined, plan.choices);
    plan.add(row, row === "counter skip guessed" ? { path } : { path, wanted, next });
  };
  for (const node of nodes) {
    const [{ counter, version }, live] = [node, plan.live.get(node)];
    if (live === undefined ? !creates : live.counter === undefined) continue;
    const children = byParent.get(node.path) ?? [];
    const present = children.filter((child) => plan.live.has(child)).length;
    const created = creates ? children.length - present : 0;
    if (live?.isOriginal === false && Boolean(counter) && live.counter! > present) plan.add("recreated keep", node);
    add("counter", node, counter ?? guessCounter(children), (live?.counter ?? 0) + created);
    // With other data at the exported version, a conditional write from before the mistake would succeed.
    if (versions && version !== 0 && live?.isEphemeral !== true && !unfilled.has(node))
      add("version", node, wantedVersion(plan, node) + Number(kept.has(node)), (live?.version ?? 0) >>> 0);
    const needed =
      (created > 0 || (counters && Boolean(counter)) ? Perms.CREATE | Perms.DELETE : 0) |
      (counters && (counter ?? 0) > created ? Perms.READ : 0) |
      (versions && version !== 0 ? Perms.READ | Perms.WRITE : 0);
    if (live === undefined && needed !== 0 && !isOpenToAll(node.acl, needed)) plan.guarded.add(node);
  }
}

/** The exported version, on the scale of the unsigned live one. One of the two may have begun again at 0. */
function wantedVersion(plan: Plan, node: ExportedNode): number {
  const live = plan.live.get(node);
  // A node that is created again has all the way to go.
  if (live?.isOriginal !== true || live.version === undefined) return node.version >>> 0;
  const steps = versionsBetween(live.version, node.version);
  return steps <= plan.choices.limit ? (live.version >>> 0) + steps : node.version >>> 0;
}

/** A counter has 31 bits, so a greater number is part of an ordinary name. */
function guessCounter(children: readonly ExportedNode[]): number {
  const numbers = children.map(({ path }) => sequenceOf(path)).filter((number) => number < 2 ** 31 - 1);
  return numbers.reduce((counter, number) => Math.max(counter, number + 1), 0);
}
