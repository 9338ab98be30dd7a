/**
 * Fairness for optimistic writes, which a distant client would always lose to near ones.
 *
 * A client that keeps losing queues under `<path>-receipts/turns`. Before every 16th write to the node or queue, the
 * writer looks there, and backs off by queuing too if a client waits. So the first in the queue wins within 16 writes.
 * No guarantee depends on a turn: a client that cannot take one writes without it.
 */
import { isZooKeeperError, Perms } from "../core/client/index.ts";
import type { Acl, ZooKeeper } from "../core/client/index.ts";
import { createOwnNode, removeOwnNode } from "./own-node.ts";
import type { OwnNode } from "./own-node.ts";
import { childPath, nodeName } from "./paths.ts";
import { contendersIn, untilTurn } from "./wait-queue.ts";
import type { WaitQueue } from "./wait-queue.ts";

const PREFIX = "turn-";
const LOSSES_MAX = 3;
const WRITES_PER_LOOK = 16;
/** Milliseconds after which a turn is taken away: its client may have crashed, and its session lasts much longer. */
const TURN_MAX = 1000;

/** False if the writer must back off. `numbers` count the writes: the node's version, or sequence numbers. */
export type MayWrite = (numbers: readonly number[]) => Promise<boolean>;

/** Repeats `attempt`, a read and a write, while it resolves with false because it lost or backed off. */
export async function inTurns(
  zk: ZooKeeper,
  path: string,
  acl: readonly Acl[] | undefined,
  signal: AbortSignal,
  attempt: (mayWrite: MayWrite) => Promise<boolean>,
): Promise<void> {
  const queue = { parent: `${path}-receipts/turns`, prefixes: [PREFIX] };
  let othersWait = false;
  const mayWrite = async (numbers: readonly number[]): Promise<boolean> => {
    if (numbers.some((number) => (number + 1) % WRITES_PER_LOOK === 0))
      othersWait = ((await zk.exists(queue.parent).catch(ignoreRefusal))?.numChildren ?? 0) > 0;
    return !othersWait;
  };
  for (let losses = 0; losses < LOSSES_MAX; losses++) {
    if (await attempt(mayWrite)) return;
    if (othersWait) break;
  }
  // Curator's writers do not back off, so a turn can pass without a win.
  for (;;) {
    const own = await createOwnNode(zk, queue.parent, PREFIX, { acl: acl?.map(forTurns) }, signal).catch(ignoreRefusal);
    try {
      if (own !== undefined) await untilTurnOrStall(zk, queue, own, signal).catch(ignoreRefusal);
      for (let losses = 0; losses <= WRITES_PER_LOOK; losses++) if (await attempt(() => Promise.resolve(true))) return;
    } finally {
      if (own !== undefined) void removeOwnNode(zk, own.path).catch(() => {});
    }
  }
}

/** If one turn lasts too long, deletes all turns before `own`: several clients may have crashed together. */
async function untilTurnOrStall(zk: ZooKeeper, queue: WaitQueue, own: OwnNode, signal: AbortSignal): Promise<void> {
  const turn = untilTurn(zk, queue, own, signal);
  let first: string | undefined;
  for (let pause = TURN_MAX / 10; !(await resolvesWithin(turn, pause)); pause = TURN_MAX) {
    const names = (await contendersIn(zk, queue)).map(({ name }) => name);
    if (names[0] === first) {
      const earlier = names.slice(0, Math.max(names.indexOf(nodeName(own.path)), 0));
      return void (await Promise.all(earlier.map((name) => removeOwnNode(zk, childPath(queue.parent, name)))));
    }
    first = names[0];
  }
}

function resolvesWithin(promise: Promise<unknown>, delay: number): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => resolve(false), delay);
    promise.finally(() => clearTimeout(timer)).then(() => resolve(true), reject);
  });
}

/** A client that may take a turn must be able to wait for it, and to end it. */
function forTurns(entry: Acl): Acl {
  return entry.perms & Perms.CREATE ? { ...entry, perms: entry.perms | Perms.READ | Perms.DELETE } : entry;
}

/** If the session is over, the next attempt says so. */
function ignoreRefusal(error: unknown): undefined {
  if (!isZooKeeperError(error)) throw error;
}
