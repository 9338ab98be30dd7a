/**
 * A sequential node is displaced if a newer node has its name. It can come back as a copy with a new number.
 *
 * A repeated import must know the copies of an earlier one, and equal data does not tell them from new nodes. So a copy
 * is created with a provisional ACL. It either still has that, or has an ACL version above 0.
 */
import { createHash } from "node:crypto";
import type { ExportedNode } from "../../core/storage/past/nodes.ts";
import { parentPath } from "../../core/tree/paths.ts";
import { isSameAcl, UNFINISHED } from "./acls.ts";
import type { Existing, Session } from "./live.ts";
import { childPath, groupBy, inspect, isSameData, NODES_IN_FLIGHT, unlessDenied } from "./live.ts";

const DIGITS = 10;

/** NaN if the path does not end with ten digits. */
export function sequenceOf(path: string): number {
  // Most names end otherwise, and this is called for each node.
  const first = path.charCodeAt(path.length - DIGITS);
  if (!(first >= 0x30 && first <= 0x39)) return NaN;
  const suffix = path.slice(-DIGITS);
  return /^\d{10}$/.test(suffix) ? Number(suffix) : NaN;
}

export function prefixOf(path: string): string {
  return path.slice(0, -DIGITS);
}

/** `counter` is the recorded one of its parent. */
export function isSequential({ path, mode, czxid }: ExportedNode, counter: number | undefined): boolean {
  return counter !== undefined && czxid !== undefined && mode !== "container" && sequenceOf(path) < counter;
}

/** For a sequential node. Undefined if this client may not read enough to tell. */
export function isDisplaced(node: ExportedNode, { data, stat }: Existing): boolean | undefined {
  if (stat?.czxid === node.czxid) return false;
  return data === undefined ? undefined : !isSameData(data, node.data);
}

export function mayBeCopy({ stat, acl }: Existing): boolean {
  return stat?.aversion !== 0 || isSameAcl(acl?.slice(-1) ?? [], [UNFINISHED]);
}

export function bySequence(a: { readonly path: string }, b: { readonly path: string }): number {
  return sequenceOf(a.path) - sequenceOf(b.path);
}

/**
 * Adds the copies of `siblings` to `copies`, by their exported paths. Of nodes with equal data, the earlier ones get a
 * copy first. Returns false if this client may not read every node that could be a copy.
 */
export async function findCopies(
  session: Session,
  siblings: readonly ExportedNode[],
  counter: number,
  copies: Map<string, string>,
): Promise<boolean> {
  const parent = parentPath(siblings[0]!.path);
  const names = await session.zk.getChildren(parent, { signal: session.signal, retry: true }).catch(unlessDenied);
  if (names === undefined) return false;
  const known = new Set(copies.values());
  const prefixes = new Set(siblings.map(({ path }) => prefixOf(path)));
  const newer = names
    .map((name) => childPath(parent, name))
    .filter((path) => sequenceOf(path) >= counter && prefixes.has(prefixOf(path)) && !known.has(path))
    .sort();
  if (newer.length === 0) return true;
  const waiting = groupBy(siblings.toReversed(), ({ path, data }) => keyOf(path, data));
  let isComplete = true;
  for (let at = 0; at < newer.length; at += NODES_IN_FLIGHT) {
    const some = newer.slice(at, at + NODES_IN_FLIGHT);
    for (const [i, live] of (await Promise.all(some.map((path) => inspect(session, path)))).entries()) {
      if (live === undefined || !mayBeCopy(live)) continue;
      if (live.data === undefined) isComplete = false;
      const node = live.data === undefined ? undefined : waiting.get(keyOf(some[i]!, live.data))?.pop();
      if (node !== undefined) copies.set(node.path, some[i]!);
    }
  }
  return isComplete;
}

function keyOf(path: string, data: Uint8Array | null): string {
  return `${data === null ? "" : createHash("sha256").update(data).digest("base64")} ${prefixOf(path)}`;
}

/** `nodes` begins with the root of the subtree, which moves to `path`. */
export function movedTo(path: string, nodes: readonly ExportedNode[]): ExportedNode[] {
  return nodes.map((node) => ({ ...node, path: path + node.path.slice(nodes[0]!.path.length) }));
}
