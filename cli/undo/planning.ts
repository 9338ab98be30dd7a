/** Compares an export with a running ensemble, to find what an import has to do. It only reads. */
import { Perms } from "../../core/protocol/data.ts";
import type { ExportedNode } from "../../core/storage/past/nodes.ts";
import { isAtOrBelow, parentPath, ZOOKEEPER_PATH } from "../../core/tree/paths.ts";
import { CommandError } from "../shell/types.ts";
import { grantsMore, isOpenToAll, isProvisional, isSameAcl } from "./acls.ts";
import type { Choices } from "./choices.ts";
import { isDisplaced, isSequential, movedTo, sequenceOf } from "./displaced.ts";
import { recallEarlier } from "./earlier.ts";
import type { ImportSession } from "./journal.ts";
import type { Existing, Session } from "./live.ts";
import { counterOf, fullPath, inspect, inWindow, isSameData, NODES_IN_FLIGHT, unlessDenied } from "./live.ts";
import { findNewer } from "./newer.ts";
import type { Compared, Displaced, Found } from "./plan.ts";
import { Plan } from "./plan.ts";
import type { Export } from "./read.ts";

export async function planImport(
  session: ImportSession,
  exported: Export,
  destination: string,
  choices: Choices,
): Promise<Plan> {
  const { zk, signal } = session;
  const plan = new Plan(choices, exported.isOfDeletes);
  await zk.sync("/", { signal, retry: true });
  const parent = parentPath(destination);
  if ((await zk.exists(parent, { signal, retry: true }).catch(unlessDenied)) === null)
    throw new CommandError(
      `${fullPath(zk.chroot, parent)} does not exist. Create it first, or export from a higher path`,
    );
  await addSubtrees(session, plan, [relocate(plan, exported, destination, zk.chroot)]);
  return plan;
}

/** Each subtree begins with its root. With `areCopies`, a root that is missing has been consumed. */
export async function addSubtrees(
  session: ImportSession,
  plan: Plan,
  subtrees: readonly ExportedNode[][],
  areCopies: boolean = false,
): Promise<void> {
  let nodes = subtrees.length === 1 ? subtrees[0]! : subtrees.flat();
  recordParents(plan, subtrees);
  const found = await compareAll(session, plan, nodes);
  if (areCopies) for (const [root] of subtrees) if (!found.has(root!)) plan.consumed.add(root!.path);
  await recallEarlier(session, plan, nodes, found);
  const isLeftOut = ({ path }: ExportedNode): boolean =>
    plan.consumed.has(path) || (plan.doubtful.has(path) && plan.choices.doubtful !== "create");
  if (plan.consumed.size + plan.doubtful.size > 0) nodes = splitOff(nodes, isLeftOut).inPlace;
  const isMoved = (node: ExportedNode): boolean =>
    plan.copies.has(node.path) ||
    (plan.choices.newer === "append" && plan.passed.has(node.path)) ||
    (found.get(node)?.isDisplaced === true && (plan.choices.displaced !== "overwrite" || found.get(node)!.isEphemeral));
  const { inPlace, moved } = found.size === 0 ? { inPlace: nodes, moved: [] } : splitOff(nodes, isMoved);
  addNodes(plan, inPlace, found);
  if (plan.looksForNewer) await addNewer(session, plan, inPlace, found);
  const copied: ExportedNode[][] = [];
  for (const one of moved) {
    if (plan.copies.has(one.path)) copied.push(movedTo(plan.copies.get(one.path)!, one.nodes));
    else plan.displaced.push(one);
  }
  if (copied.length > 0) await addSubtrees(session, plan, copied, true);
}

async function addNewer(session: Session, plan: Plan, inPlace: readonly ExportedNode[], found: Found): Promise<void> {
  for (const { path } of inPlace) if (sequenceOf(path) >= 0) plan.restored.add(path);
  const parents = inPlace.filter((node) => Boolean(node.counter) && found.get(node)?.isOriginal === false);
  await inWindow(parents, async (node) => {
    const { path, counter } = node;
    const newer = await findNewer(session, path, counter!, (child) => plan.restored.has(child)).catch(unlessDenied);
    // An interrupted import has created it, and its provisional ACL may lack READ.
    if (newer === undefined && found.get(node)!.isUnfinished) return;
    if (newer === undefined) return void plan.unchecked.add(path);
    plan.recreated.set(path, counter!);
    for (const one of newer) plan.newer.push(one.path);
  });
}

/** What the displaced nodes and their descendants will need once they are renumbered, under their exported paths. */
export function planOfRenumbered({ choices, displaced }: Plan): Plan {
  const plan = new Plan(choices, false);
  const subtrees = choices.displaced === "renumber" ? displaced.map(({ nodes }) => nodes) : [];
  recordParents(plan, subtrees);
  addNodes(plan, subtrees.flat(), new Map());
  return plan;
}

/** Separates the subtrees whose roots are `isMoved` from the other nodes. */
export function splitOff(
  nodes: readonly ExportedNode[],
  isMoved: (node: ExportedNode) => boolean,
): { inPlace: ExportedNode[]; moved: Displaced[] } {
  const inPlace: ExportedNode[] = [];
  const moved: Displaced[] = [];
  const subtrees = new Map<string, ExportedNode[]>();
  for (const node of nodes) {
    let subtree = subtrees.size === 0 ? undefined : subtrees.get(parentPath(node.path));
    if (subtree === undefined && isMoved(node)) moved.push({ path: node.path, nodes: (subtree = [node]) });
    else (subtree ?? inPlace).push(node);
    if (subtree !== undefined) subtrees.set(node.path, subtree);
  }
  return { inPlace, moved };
}

/** The nodes that can be imported, at their new paths. Lists the others. */
function relocate(plan: Plan, { root, nodes }: Export, destination: string, chroot: string): ExportedNode[] {
  const wanted: ExportedNode[] = [];
  const pathOf = ({ path }: ExportedNode): string => {
    const below = path === root ? "" : path.slice(root === "/" ? 0 : root.length);
    return destination === "/" ? below || "/" : destination + below;
  };
  for (const node of nodes) {
    const path = root === destination ? node.path : pathOf(node);
    if (isAtOrBelow(fullPath(chroot, path), ZOOKEEPER_PATH)) plan.reserved.push(path);
    else if (node.mode === "ephemeral") plan.ephemeral.push(path);
    else wanted.push(path === node.path ? node : { ...node, path });
  }
  return wanted;
}

function recordParents({ recorded }: Plan, subtrees: readonly ExportedNode[][]): void {
  for (const nodes of subtrees) {
    for (const { path } of nodes.slice(1)) recorded.set(parentPath(path), undefined);
    for (const { path, counter } of nodes) if (recorded.has(path)) recorded.set(path, counter);
  }
}

async function compareAll(session: Session, { recorded }: Plan, nodes: readonly ExportedNode[]): Promise<Found> {
  const found: Found = new Map();
  const absent = new Set<string>();
  let asked: Promise<void>[] = [];
  const ask = async (node: ExportedNode): Promise<void> => {
    const existing = await inspect(session, node.path);
    if (existing !== undefined) found.set(node, compare(node, existing, recorded.get(parentPath(node.path))));
    else if (recorded.has(node.path)) absent.add(node.path);
  };
  for (const node of nodes) {
    if (!absent.has(parentPath(node.path))) asked.push(ask(node));
    else if (recorded.has(node.path)) absent.add(node.path);
    if (asked.length < NODES_IN_FLIGHT) continue;
    await Promise.all(asked);
    asked = [];
  }
  await Promise.all(asked);
  return found;
}

function compare(node: ExportedNode, existing: Existing, parentCounter: number | undefined): Compared {
  const { data, acl, stat } = existing;
  const isUnfinished = acl !== undefined && stat?.aversion === 0 && isProvisional(acl, node.acl);
  return {
    node,
    version: stat?.version,
    aversion: stat?.aversion,
    counter: stat && counterOf(stat),
    hasOtherData: data === undefined ? (isUnfinished ? false : undefined) : !isSameData(data, node.data),
    hasOtherAcl: acl && !isUnfinished && !isSameAcl(acl, node.acl),
    hasNarrowerAcl: acl && grantsMore(node.acl, acl),
    isDisplaced: !isUnfinished && isSequential(node, parentCounter) && isDisplaced(node, existing),
    isOriginal: stat !== undefined && stat.czxid === node.czxid,
    isEphemeral: stat !== undefined && stat.ephemeralOwner !== 0n,
    isUnfinished,
  };
}

/** What the export says of a parent's children. */
interface Children {
  /** The highest sequence number, or -1. Only for a parent without a recorded counter. */
  highest: number;
  created: number;
  /** Those that exist, most likely from an earlier import. */
  present: number;
}
const NO_CHILDREN: Readonly<Children> = { highest: -1, created: 0, present: 0 };

function childrenByParent(plan: Plan, nodes: readonly ExportedNode[], found: Found): Map<string, Children> {
  const parents = new Map<string, Children>();
  for (const node of nodes) {
    if (node.path === "/") continue;
    const parent = parentPath(node.path);
    let children = parents.get(parent);
    if (children === undefined) parents.set(parent, (children = { ...NO_CHILDREN }));
    if (found.has(node)) children.present++;
    else if (plan.choices.creates) children.created++;
    const number = plan.recorded.get(parent) === undefined ? sequenceOf(node.path) : NaN;
    // A counter has 31 bits, so a greater number is part of an ordinary name.
    if (number < 2 ** 31 - 1) children.highest = Math.max(children.highest, number);
  }
  return parents;
}

function addNodes(plan: Plan, nodes: readonly ExportedNode[], found: Found): void {
  const { creates, counters, versions } = plan.choices;
  const parents = childrenByParent(plan, nodes, found);
  for (const node of nodes) {
    const live = found.get(node);
    const children = parents.get(node.path) ?? NO_CHILDREN;
    if (live === undefined) plan.missing.push(node);
    else addExisting(plan, live);
    if (live === undefined ? !creates : live.counter === undefined) continue;
    addCounter(plan, node, live, children);
    if (versions && live?.isEphemeral !== true) addVersion(plan, node, live);
    const needed =
      (children.created > 0 || (counters && Boolean(node.counter)) ? Perms.CREATE | Perms.DELETE : 0) |
      (counters && (node.counter ?? 0) > children.created ? Perms.READ : 0) |
      (versions && node.version !== 0 ? Perms.READ | Perms.WRITE : 0);
    if (live === undefined && needed !== 0 && !isOpenToAll(node.acl, needed)) plan.guarded.add(node);
  }
}

function addExisting(plan: Plan, live: Compared): void {
  const { node, hasOtherData, hasOtherAcl, isUnfinished } = live;
  const { data, acls, counters, versions, displaced } = plan.choices;
  const needsStat = data || acls || (counters && Boolean(node.counter)) || (versions && node.version !== 0);
  if (
    (live.version === undefined && needsStat) ||
    (live.isDisplaced === undefined && (displaced === "renumber" || displaced === "fail"))
  )
    plan.unchecked.add(node.path);
  if (isUnfinished) plan.unfinished.push(node);
  if (hasOtherData === undefined) plan.unreadable.push(live);
  if (plan.unchecked.has(node.path)) return;
  const isRecreatedAlike = hasOtherData === false && !live.isOriginal && !isUnfinished;
  if (displaced === "renumber" && isRecreatedAlike && plan.isSequential(node)) plan.ambiguous.push(node.path);
  // A client with ADMIN may put back an ACL that has taken its READ away.
  if (hasOtherData === true || hasOtherAcl === true) plan.differing.push(live);
  else if (hasOtherData === false && !isUnfinished) plan.same++;
  else if (hasOtherData === undefined && data) plan.unchecked.add(node.path);
}

function addCounter(plan: Plan, { path, counter }: ExportedNode, live: Compared | undefined, children: Children): void {
  const [wanted, next] = [counter ?? children.highest + 1, (live?.counter ?? 0) + children.created];
  if (live?.isOriginal === false && Boolean(counter) && live.counter! > children.present) plan.restarted.push(path);
  if (wanted <= next) return;
  if (counter === undefined && plan.isOverLimit({ path, wanted, next })) plan.farNames.push(path);
  else plan.counters.push({ path, wanted, next });
}

function addVersion(plan: Plan, { path, version }: ExportedNode, live: Compared | undefined): void {
  // With other data at the exported version, a conditional write from before the mistake would succeed.
  const keepsOtherData = version !== 0 && live?.hasOtherData === true && !plan.replacesData(live);
  const [wanted, next] = [(version >>> 0) + Number(keepsOtherData), (live?.version ?? 0) >>> 0];
  if (wanted > next) plan.versions.push({ path, wanted, next });
}
