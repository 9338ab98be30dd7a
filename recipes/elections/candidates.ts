/** Reads the ids that election candidates store in their nodes (Curator: Participant). */
import { isZooKeeperError } from "../../core/client/index.ts";
import type { ZooKeeper } from "../../core/client/index.ts";
import { retry } from "../base/retry.ts";
import { childPath } from "../base/paths.ts";
import { waitForChange } from "../base/waiting.ts";
import { contendersOf } from "../contention/listing.ts";
import { contendersIn } from "../contention/wait-queue.ts";
import type { WaitQueue } from "../contention/wait-queue.ts";

/** The candidate that leads an election, or is about to. */
export interface Leader {
  /** Its option `id`. */
  readonly id: string;
  /** The fencing token of its term. */
  readonly token: number;
}

export interface FirstCandidate extends Leader {
  readonly path: string;
}

/** In election order, as the connected server sees it. The first candidate leads or is about to. */
export async function candidatesAt(zk: ZooKeeper, path: string, prefix: string): Promise<string[]> {
  const contenders = await contendersIn(zk, { parent: path, prefixes: [prefix] });
  const ids = contenders.map(async ({ name }) => {
    const node = await orNothing(() => zk.getData(childPath(path, name)));
    return node === undefined ? [] : [new TextDecoder().decode(node.data ?? undefined)];
  });
  return (await Promise.all(ids)).flat();
}

export async function firstCandidate(zk: ZooKeeper, queue: WaitQueue): Promise<FirstCandidate | undefined> {
  for (;;) {
    const [first] = await contendersIn(zk, queue);
    if (first === undefined) return undefined;
    const path = childPath(queue.parent, first.name);
    const node = await orNothing(() => zk.getData(path));
    if (node !== undefined)
      return { id: new TextDecoder().decode(node.data ?? undefined), token: node.stat.czxid, path };
  }
}

/** Waits until `known` is no longer first, and reads its successor. Only its node is watched, so other candidates cost nothing. */
export async function nextFirstCandidate(
  zk: ZooKeeper,
  queue: WaitQueue,
  known: FirstCandidate | undefined,
  signal: AbortSignal | undefined,
): Promise<FirstCandidate | undefined> {
  for (;;) {
    if (known === undefined) await untilAnyCandidate(zk, queue, signal);
    else await waitForChange(zk, known.path, { signal, zxid: known.token });
    const first = await firstCandidate(zk, queue);
    if (first?.token !== known?.token || first?.path !== known?.path) return first;
  }
}

async function untilAnyCandidate(zk: ZooKeeper, queue: WaitQueue, signal: AbortSignal | undefined): Promise<void> {
  for await (const listed of zk.watchChildren(queue.parent, { signal })) {
    if (contendersOf(listed?.children ?? [], queue.prefixes).length > 0) return;
  }
}

async function orNothing<T>(read: () => Promise<T>): Promise<T | undefined> {
  try {
    return await retry(read);
  } catch (error) {
    if (isZooKeeperError(error, "NONODE")) return undefined;
    throw error;
  }
}
