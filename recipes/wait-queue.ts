/**
 * The wait queue of a lock: sequential nodes under one parent (Curator: LockInternals). Each waiter watches only the
 * nearest node that blocks it, which avoids the herd effect.
 */
import type { ZooKeeper } from "../core/client/index.ts";
import { retry } from "./retry.ts";
import { orNone } from "./own-node.ts";
import { childPath, nodeName, parentPath } from "./paths.ts";

export interface Contender {
  readonly name: string;
  /** The text before the sequence number. */
  readonly prefix: string;
  readonly sequence: number;
}

/** Sorts the names that have one of `prefixes`, such as `lock-`, and ignores the others. */
export function contendersOf(names: readonly string[], prefixes: readonly string[]): Contender[] {
  return names.flatMap((name) => contender(name, prefixes) ?? []).sort(bySequence);
}

function contender(name: string, prefixes: readonly string[]): Contender | undefined {
  for (const prefix of prefixes) {
    const at = name.lastIndexOf(prefix);
    const digits = at < 0 ? "" : name.slice(at + prefix.length);
    if (/^-?\d+$/.test(digits)) return { name, prefix, sequence: Number(digits) };
  }
  return undefined;
}

/** Compares modulo 2^32, because some servers wrap from 2147483647 to -2147483648. */
function bySequence(a: Contender, b: Contender): number {
  return (a.sequence - b.sequence) | 0 || (a.name < b.name ? -1 : 1);
}

/** Picks the earlier contender to wait for, if any. */
export type Blocker = (before: readonly Contender[]) => Contender | undefined;

/** An exclusive contender waits for its predecessor. */
export const nearest: Blocker = (before) => before.at(-1);

/** `after`: the node to wait for. `gone`: the contender's own node was deleted. */
export type Turn = "now" | "gone" | { readonly after: string };

/** Even a lagging server lists every earlier contender, because this client has seen its own node's creation. */
export async function turnOf(
  zk: ZooKeeper,
  path: string,
  prefixes: readonly string[],
  blocker: Blocker,
): Promise<Turn> {
  const parent = parentPath(path);
  const waitQueue = await byCreation(
    zk,
    parent,
    contendersOf(await orNone(retry(() => zk.getChildren(parent))), prefixes),
  );
  const own = waitQueue.findIndex(({ name }) => name === nodeName(path));
  if (own < 0) return "gone";
  const next = blocker(waitQueue.slice(0, own));
  return next === undefined ? "now" : { after: childPath(parent, next.name) };
}

const SEQUENCE_MAX = 2 ** 31 - 1;

/**
 * Orders by czxid once the sequence has overflowed, and drops deleted nodes. Some servers stay at 2147483647; Apache's
 * also hand out -2147483648 while an earlier create is in flight.
 */
async function byCreation(
  zk: ZooKeeper,
  parent: string,
  waitQueue: readonly Contender[],
): Promise<readonly Contender[]> {
  if (!waitQueue.some(({ sequence }) => sequence < 0 || sequence === SEQUENCE_MAX)) return waitQueue;
  const aged = waitQueue.map(async (contender) => {
    const stat = await retry(() => zk.exists(childPath(parent, contender.name)));
    return stat === null ? [] : [{ contender, czxid: stat.czxid }];
  });
  const present = (await Promise.all(aged)).flat();
  return present.sort((a, b) => a.czxid - b.czxid).map(({ contender }) => contender);
}
