/** Compares an export with a running ensemble, to find what an import has to do. It only reads. */
import { isZooKeeperError } from "../../core/client/errors.ts";
import type { ZooKeeper } from "../../core/client/zookeeper.ts";
import type { Acl, Stat } from "../../core/protocol/data.ts";
import { Perms } from "../../core/protocol/data.ts";
import type { ExportedNode } from "../../core/storage/past/nodes.ts";
import { isAtOrBelow, parentPath, ZOOKEEPER_PATH } from "../../core/tree/paths.ts";
import { CommandError } from "../shell/types.ts";
import type { Export } from "./read.ts";

/**
 * A parent whose ACL may keep the importing client out is created with one more entry, which has these permissions. The
 * import removes it at its end.
 */
export const PROVISIONAL: number = Perms.CREATE | Perms.DELETE | Perms.ADMIN;
/** It follows that entry, so that a repeated import knows its own unfinished nodes. No client has this address. */
export const UNFINISHED: Acl = { scheme: "ip", id: "0.0.0.0/32", perms: PROVISIONAL };
/** Each step of a counter is a create and a delete in the log. A greater number is most likely a time in a name. */
export const COUNTER_STEPS_MAX = 10_000_000;
/** Each reply may have a megabyte. */
export const NODES_IN_FLIGHT = 200;
const SEQUENTIAL = /\d{10}$/;

export interface Session {
  readonly zk: ZooKeeper;
  readonly signal: AbortSignal;
}

/** A node that exists with other data or another ACL. */
export interface Differing {
  readonly node: ExportedNode;
  readonly stat: Stat;
  readonly hasOtherData: boolean;
  readonly hasOtherAcl: boolean;
}

/** A parent of sequential nodes, whose next sequential child could get a number that it has had before. */
export interface Counter {
  readonly path: string;
  /** The lowest number that is above those of all its exported children. */
  readonly wanted: number;
  /** The number that the next child would get after the import. */
  readonly next: number;
}

/** All paths are those of the destination. */
export class Plan {
  /** Parents first. */
  readonly missing: ExportedNode[] = [];
  readonly differing: Differing[] = [];
  /** They exist, and this client may not read their data. */
  readonly unreadable: string[] = [];
  /** Parents that an interrupted import has left with a provisional ACL. */
  readonly unfinished: ExportedNode[] = [];
  /** The missing nodes that will get a provisional ACL. */
  readonly guarded: Set<ExportedNode> = new Set();
  readonly counters: Counter[] = [];
  /** The parents whose counter is too far behind to advance it. */
  readonly farCounters: string[] = [];
  same = 0;
  ephemeral = 0;
  reserved = 0;
}

/** What the export says of a parent's children. */
interface Children {
  /** The highest sequence number, or -1. */
  highest: number;
  missing: number;
}

export async function planImport(session: Session, exported: Export, destination: string): Promise<Plan> {
  const { zk, signal } = session;
  const plan = new Plan();
  await zk.sync("/", { signal, retry: true });
  const parent = parentPath(destination);
  if ((await zk.exists(parent, { signal, retry: true }).catch(unlessDenied)) === null)
    throw new CommandError(`${parent} does not exist. Create it first, or export from a higher path`);
  const wanted = relocate(plan, exported, destination, zk.chroot);
  const parents = parentsAmong(wanted);
  const absent = new Set<string>();
  const counters = new Map<string, number>();
  for (let at = 0; at < wanted.length; at += NODES_IN_FLIGHT) {
    const some = wanted.slice(at, at + NODES_IN_FLIGHT);
    const asked = some.filter(({ path }) => {
      if (!absent.has(parentPath(path))) return true;
      if (parents.has(path)) absent.add(path);
      return false;
    });
    const answers = await Promise.all(asked.map(({ path }) => inspect(session, path)));
    const found = new Map(asked.map((node, i) => [node, answers[i]]));
    for (const node of some) {
      const isParent = parents.has(node.path);
      const existing = found.get(node);
      if (existing !== undefined) {
        if (isParent && existing.stat !== undefined) counters.set(node.path, counterOf(existing.stat));
        classify(plan, node, existing);
        continue;
      }
      plan.missing.push(node);
      const siblings = parents.get(parentPath(node.path));
      if (siblings !== undefined) siblings.missing++;
      if (!isParent) continue;
      absent.add(node.path);
      counters.set(node.path, 0);
      if (!isOpenToAll(node.acl)) plan.guarded.add(node);
    }
  }
  for (const [path, counter] of counters) {
    const { highest, missing } = parents.get(path)!;
    const behind = highest + 1 - (counter + missing);
    if (behind > COUNTER_STEPS_MAX) plan.farCounters.push(path);
    else if (behind > 0) plan.counters.push({ path, wanted: highest + 1, next: counter + missing });
  }
  return plan;
}

/** The nodes that can be imported, at their new paths. Counts the others. */
function relocate(plan: Plan, { root, nodes }: Export, destination: string, chroot: string): ExportedNode[] {
  const wanted: ExportedNode[] = [];
  for (const node of nodes) {
    const below = node.path === root ? "" : node.path.slice(root === "/" ? 0 : root.length);
    const path = destination === "/" ? below || "/" : destination + below;
    if (isAtOrBelow(chroot + path, ZOOKEEPER_PATH)) plan.reserved++;
    else if (node.mode === "ephemeral") plan.ephemeral++;
    else wanted.push(path === node.path ? node : { ...node, path });
  }
  return wanted;
}

/** The first node is the root. */
function parentsAmong(nodes: readonly ExportedNode[]): Map<string, Children> {
  const parents = new Map<string, Children>();
  for (const { path } of nodes.slice(1)) {
    const children = parents.get(parentPath(path)) ?? { highest: -1, missing: 0 };
    const number = Number(SEQUENTIAL.exec(path)?.[0] ?? -1);
    // A counter has 31 bits, so a greater number is part of an ordinary name.
    if (number < 2 ** 31 - 1) children.highest = Math.max(children.highest, number);
    parents.set(parentPath(path), children);
  }
  return parents;
}

/** The number of the next sequential child. A stat's cversion counts creates and deletes. */
export function counterOf({ cversion, numChildren }: Stat): number {
  return ((cversion + numChildren) >>> 0) / 2;
}

interface Existing {
  /** Each is undefined if this client may not read it. */
  readonly data: Uint8Array | null | undefined;
  readonly acl: readonly Acl[] | undefined;
  readonly stat: Stat | undefined;
}

/** Undefined if there is no such node. */
async function inspect({ zk, signal }: Session, path: string): Promise<Existing | undefined> {
  const options = { signal, retry: true };
  try {
    const [content, access] = await Promise.all([
      zk.getData(path, options).catch(unlessDenied),
      zk.getACL(path, options).catch(unlessDenied),
    ]);
    return { data: content?.data, acl: access?.acl, stat: content?.stat ?? access?.stat };
  } catch (error) {
    if (isZooKeeperError(error, "NONODE")) return undefined;
    throw error;
  }
}

function unlessDenied(error: unknown): undefined {
  if (!isZooKeeperError(error, "NOAUTH")) throw error;
  return undefined;
}

function classify(plan: Plan, node: ExportedNode, { data, acl, stat }: Existing): void {
  if (acl !== undefined && stat?.aversion === 0 && isProvisional(acl, node.acl)) return void plan.unfinished.push(node);
  if (data === undefined) plan.unreadable.push(node.path);
  // A client with ADMIN may put back an ACL that has taken its READ away.
  if (acl === undefined || stat === undefined) return;
  const hasOtherData =
    data !== undefined &&
    (data === null || node.data === null ? data !== node.data : Buffer.compare(data, node.data) !== 0);
  const hasOtherAcl = !isSameAcl(acl, node.acl);
  if (hasOtherData || hasOtherAcl) plan.differing.push({ node, stat, hasOtherData, hasOtherAcl });
  else if (data !== undefined) plan.same++;
}

/** A server shows only the user's name of a digest to a client without ADMIN. */
export function isMasked({ scheme, id }: Acl): boolean {
  return scheme === "digest" && id.endsWith(":x");
}

function isSameAcl(live: readonly Acl[], exported: readonly Acl[]): boolean {
  return (
    live.length === exported.length &&
    live.every((entry, i) => {
      const { scheme, id, perms } = exported[i]!;
      const isSameId = entry.id === id || (isMasked(entry) && id.startsWith(entry.id.slice(0, -1)));
      return entry.scheme === scheme && entry.perms === perms && isSameId;
    })
  );
}

export function isProvisional(live: readonly Acl[], exported: readonly Acl[]): boolean {
  const added = live.slice(exported.length);
  return (
    added.length > 0 &&
    isSameAcl(added.slice(-1), [UNFINISHED]) &&
    added.every(({ perms }) => perms === PROVISIONAL) &&
    isSameAcl(live.slice(0, exported.length), exported)
  );
}

function isOpenToAll(acl: readonly Acl[]): boolean {
  const needed = Perms.CREATE | Perms.DELETE;
  return acl.some(({ scheme, id, perms }) => scheme === "world" && id === "anyone" && (perms & needed) === needed);
}
