/** Reads the nodes of a running ensemble, and bounds the requests that are in flight. */
import { isZooKeeperError } from "../../core/client/errors.ts";
import type { ZooKeeper } from "../../core/client/zookeeper.ts";
import type { Acl, Stat } from "../../core/protocol/data.ts";

/** Each reply may have a megabyte. */
export const NODES_IN_FLIGHT = 200;
/** A batch is one txn, which other clients wait for. It stays far below the default jute.maxbuffer. */
export const BATCH_NODES = 100;
export const BATCH_BYTES: number = 64 * 1024;
/** Of writes. Ctrl-C cannot take back the requests that are in flight. */
const IN_FLIGHT = 16;
export const ATTEMPTS = 10;

export interface Session {
  readonly zk: ZooKeeper;
  readonly signal: AbortSignal;
}

/** The number of the next sequential child. A stat's cversion counts creates and deletes. */
export function counterOf({ cversion, numChildren }: Stat): number {
  return ((cversion + numChildren) >>> 0) / 2;
}

export interface Existing {
  /** Each is undefined if this client may not read it. */
  readonly data: Uint8Array | null | undefined;
  readonly acl: readonly Acl[] | undefined;
  readonly stat: Stat | undefined;
}

/** Undefined if there is no such node. */
export async function inspect({ zk, signal }: Session, path: string): Promise<Existing | undefined> {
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

export function unlessDenied(error: unknown): undefined {
  if (!isZooKeeperError(error, "NOAUTH")) throw error;
  return undefined;
}

export function isSameData(a: Uint8Array | null, b: Uint8Array | null): boolean {
  return a === null || b === null ? a === b : Buffer.compare(a, b) === 0;
}

/** The path on the server. A client without a chroot has the chroot "/". */
export function fullPath(chroot: string, path: string): string {
  return chroot === "/" ? path : path === "/" ? chroot : chroot + path;
}

export function childPath(parent: string, name: string): string {
  return parent === "/" ? `/${name}` : `${parent}/${name}`;
}

export function groupBy<Item, Key>(items: Iterable<Item>, keyOf: (item: Item) => Key): Map<Key, Item[]> {
  const groups = new Map<Key, Item[]>();
  for (const item of items) {
    const key = keyOf(item);
    if (groups.has(key)) groups.get(key)!.push(item);
    else groups.set(key, [item]);
  }
  return groups;
}

/** Begins `act` for the items in order, with a limited number under way. The first error ends it. */
export async function inWindow<Item>(items: Iterable<Item>, act: (item: Item) => Promise<unknown>): Promise<void> {
  const iterator = items[Symbol.iterator]();
  const errors: unknown[] = [];
  const work = async (): Promise<void> => {
    try {
      for (let next; errors.length === 0 && (next = iterator.next()).done !== true;) await act(next.value);
    } catch (error) {
      errors.push(error);
    }
  };
  await Promise.all(Array.from({ length: IN_FLIGHT }, work));
  if (errors.length > 0) throw errors[0];
}
