/** Compares an export with a running ensemble, to find what an import has to do. It only reads. */
import { Perms } from "../../core/protocol/data.ts";
import type { ExportedNode } from "../../core/storage/past/nodes.ts";
import { isAtOrBelow, parentPath, ZOOKEEPER_PATH } from "../../core/tree/paths.ts";
import { CommandError } from "../shell/types.ts";
import { grantsMore, isOpenToAll, isProvisional, isSameAcl } from "./acls.ts";
import type { Choices } from "./choices.ts";
import { bySequence, findCopies, isDisplaced, isSequential, movedTo, sequenceOf } from "./displaced.ts";
import type { Existing, Session } from "./live.ts";
import { counterOf, fullPath, groupBy, inspect, inWindow, isSameData, NODES_IN_FLIGHT, unlessDenied } from "./live.ts";
import { findNewer } from "./newer.ts";
import type { Export } from "./read.ts";

/** How an existing node compares with the exported one. A field is undefined if this client may not read it. */
export interface Compared {
  readonly node: ExportedNode;
  readonly version: number | undefined;
  readonly aversion: number | undefined;
  readonly counter: number | undefined;
  readonly hasOtherData: boolean | undefined;
  readonly hasOtherAcl: boolean | undefined;
  readonly hasNarrowerAcl: boolean | undefined;
  readonly isDisplaced: boolean | undefined;
  /** It has the exported czxid. */
  readonly isOriginal: boolean;
  readonly isEphemeral: boolean;
  readonly isUnfinished: boolean;
}

/** A sequence counter or a version that is lower than it was. */
export interface Advance {
  readonly path: string;
  readonly wanted: number;
  /** Its value once the missing nodes are created. */
  readonly next: number;
}

export interface Displaced {
  readonly path: string;
  /** The node and its descendants, parents first. */
  readonly nodes: ExportedNode[];
}

/** All paths are those of the destination. */
export class Plan {
  readonly choices: Choices;
  /** Parents first. */
  readonly missing: ExportedNode[] = [];
  readonly differing: Compared[] = [];
  readonly displaced: Displaced[] = [];
  /** The new paths of the displaced nodes that are back, by their exported paths. */
  readonly copies: Map<string, string> = new Map();
  /** They exist, and this client may not read their data. */
  readonly unreadable: Compared[] = [];
  /** This client may not read enough of them to do what was asked. */
  readonly unchecked: Set<string> = new Set();
  /** Nodes that an interrupted import has left with a provisional ACL. */
  readonly unfinished: ExportedNode[] = [];
  /** The missing nodes that will get a provisional ACL. */
  readonly guarded: Set<ExportedNode> = new Set();
  /** The exported counter of each node that has children in the export. */
  readonly recorded: Map<string, number | undefined> = new Map();
  readonly counters: Advance[] = [];
  readonly versions: Advance[] = [];
  /** Parents without a recorded counter, with a child whose number is over the limit. That is most likely a time. */
  readonly farNames: string[] = [];
  /** Parents that were created again, and have had children since. Their counter has begun at 0. */
  readonly restarted: string[] = [];
  /** For -append: the exported counters of the parents that were created again, and the numbered nodes that stay. */
  readonly recreated: Map<string, number> = new Map();
  readonly restored: Set<string> = new Set();
  /** The nodes that -append moves. */
  readonly newer: string[] = [];
  /** Sequential nodes with the exported data and another czxid. Each is restored already, or is a newer node. */
  readonly ambiguous: string[] = [];
  readonly ephemeral: string[] = [];
  readonly reserved: string[] = [];
  same = 0;
  readonly #isOfDeletes: boolean;

  constructor(choices: Choices, isOfDeletes: boolean) {
    this.choices = choices;
    this.#isOfDeletes = isOfDeletes;
  }

  /** An ephemeral node belongs to a running client. */
  replacesData({ hasOtherData, isEphemeral, version }: Compared): boolean {
    return this.choices.data && hasOtherData !== false && !isEphemeral && version !== undefined;
  }

  /** The ACL of a parent that has survived a deletion is no part of that mistake, and may have been narrowed since. */
  replacesAcl({ hasOtherAcl, isEphemeral, isOriginal }: Compared): boolean {
    const { acls, overwrites } = this.choices;
    return acls && hasOtherAcl === true && !isEphemeral && (overwrites || !(isOriginal && this.#isOfDeletes));
  }

  isOverLimit({ wanted, next }: Advance): boolean {
    return wanted - next > this.choices.limit;
  }

  /** Those that the import carries out. */
  advances(kind: "counters" | "versions"): Advance[] {
    return this.choices[kind] ? this[kind].filter((one) => !this.isOverLimit(one)) : [];
  }
}

export async function planImport(
  session: Session,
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

/** Each subtree begins with its root. */
export async function addSubtrees(session: Session, plan: Plan, subtrees: readonly ExportedNode[][]): Promise<void> {
  const nodes = subtrees.length === 1 ? subtrees[0]! : subtrees.flat();
  recordParents(plan, subtrees);
  const found = await compareAll(session, plan, nodes);
  await findEarlierCopies(session, plan, nodes, found);
  const isMoved = (node: ExportedNode): boolean =>
    plan.copies.has(node.path) ||
    (found.get(node)?.isDisplaced === true && (plan.choices.displaced !== "overwrite" || found.get(node)!.isEphemeral));
  const { inPlace, moved } = found.size === 0 ? { inPlace: nodes, moved: [] } : splitOff(nodes, isMoved);
  addNodes(plan, inPlace, found);
  if (plan.choices.appends) await addNewer(session, plan, inPlace, found);
  const copied: ExportedNode[][] = [];
  for (const one of moved) {
    if (plan.copies.has(one.path)) copied.push(movedTo(plan.copies.get(one.path)!, one.nodes));
    else plan.displaced.push(one);
  }
  if (copied.length > 0) await addSubtrees(session, plan, copied);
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

/** Has only the nodes that exist. */
type Found = Map<ExportedNode, Compared>;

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

/** A missing node may have a copy too: the newer node that had displaced it may be gone by now. */
async function findEarlierCopies(
  session: Session,
  plan: Plan,
  nodes: readonly ExportedNode[],
  found: Found,
): Promise<void> {
  const ahead = new Map<string, number>();
  for (const { node, counter = Infinity } of found.values())
    if (counter > (plan.recorded.get(node.path) ?? Infinity)) ahead.set(node.path, node.counter!);
  if (ahead.size === 0) return;
  const away = nodes.filter(
    (node) =>
      isSequential(node, ahead.get(parentPath(node.path))) &&
      (!found.has(node) || found.get(node)!.isDisplaced === true),
  );
  for (const [parent, siblings] of groupBy(away, ({ path }) => parentPath(path))) {
    siblings.sort((a, b) => Number(found.has(b)) - Number(found.has(a)) || bySequence(a, b));
    if ((await findCopies(session, siblings, ahead.get(parent)!, plan.copies)) || plan.choices.displaced !== "renumber")
      continue;
    for (const node of siblings) if (found.has(node) && !plan.copies.has(node.path)) plan.unchecked.add(node.path);
  }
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
  if (displaced === "renumber" && isRecreatedAlike && isSequential(node, plan.recorded.get(parentPath(node.path))))
    plan.ambiguous.push(node.path);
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
