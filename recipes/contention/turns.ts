/**
 * Fairness for optimistic writes, which a distant client would always lose to near ones.
 *
 * A client that keeps losing queues under `<path>-receipts/turns`, and the others leave every 16th write to the first
 * in that queue. No other guarantee depends on this: a client that cannot take or see turns writes without them.
 */
import { isZooKeeperError, Perms } from "../../core/client/index.ts";
import type { Acl, ZooKeeper } from "../../core/client/index.ts";
import { now, since } from "../base/instants.ts";
import { createOwnNode, removeOwnNode } from "./own-node.ts";
import { childPath } from "../base/paths.ts";
import { contendersIn, untilTurn } from "./wait-queue.ts";
import type { WaitQueue } from "./wait-queue.ts";
import { Signal, unlessAborted, watchFor } from "../base/waiting.ts";

const PREFIX = "turn-";
const LOSSES_MAX = 8;
const WRITES_PER_TURN = 16;
/** Milliseconds for which the others wait. A client asks for as long as it has been losing, and may have crashed since. */
const TURN_MIN = 1000;
const TURN_MAX = 5000;

/** A write that is about to be sent. */
export interface Write {
  /** Its place among all writes: the node's version, or the sequence numbers of elements. */
  readonly numbers: readonly number[];
  /** The contested node, and a zxid after which it has not changed. */
  readonly path: string;
  readonly zxid: number;
}

/** False if the writer has backed off, and must read again. */
export type MayWrite = (write: Write) => Promise<boolean>;

/** Repeats `attempt`, a read and a write, while it resolves with false because it lost or backed off. */
export async function inTurns(
  zk: ZooKeeper,
  path: string,
  acl: readonly Acl[] | undefined,
  signal: AbortSignal,
  attempt: (mayWrite: MayWrite) => Promise<boolean>,
): Promise<void> {
  const queue = { parent: `${path}-receipts/turns`, prefixes: [PREFIX] };
  const mayWrite: MayWrite = async (write) =>
    write.numbers.every((number) => (number + 1) % WRITES_PER_TURN !== 0) ||
    (await backOff(zk, queue, write, signal).catch(ignoreRefusal)) !== true;
  for (;;) {
    const began = now();
    for (let losses = 0; losses < LOSSES_MAX; losses++) if (await attempt(mayWrite)) return;
    const node = { data: `${Math.ceil(since(began))}`, acl: acl?.map(forTurns) };
    const own = await createOwnNode(zk, queue.parent, PREFIX, node, signal).catch(ignoreRefusal);
    if (own === undefined) continue;
    const leaving = new AbortController();
    try {
      const turn = untilTurn(zk, queue, own, leaving.signal).catch(() => {});
      // A client ahead may have crashed.
      for (let pause = TURN_MIN; !(await resolvesWithin(turn, pause, signal)); pause *= 2)
        if (await attempt(mayWrite)) return;
      // Curator's writers do not back off, so a turn can pass without a win.
      for (let losses = 0; losses < 2 * WRITES_PER_TURN; losses++)
        if (await attempt(() => Promise.resolve(true))) return;
    } finally {
      leaving.abort();
      void removeOwnNode(zk, own.path).catch(() => {});
    }
  }
}

/** If a client has its turn, waits until that ends or the node changes, and resolves with true. */
async function backOff(zk: ZooKeeper, queue: WaitQueue, write: Write, signal: AbortSignal): Promise<boolean> {
  const turns = (await contendersIn(zk, queue)).map(({ name }) => childPath(queue.parent, name));
  if (turns[0] === undefined) return false;
  const wakeup = new Signal();
  const [onTurn, onNode] = [watchFor(zk, turns[0], wakeup), watchFor(zk, write.path, wakeup)];
  const reads = [
    zk.getData(turns[0], { watch: onTurn.watch, encoding: "utf8" }),
    zk.getData(write.path, { watch: onNode.watch }),
  ] as const;
  try {
    await Promise.allSettled(reads);
    const [{ data }, { stat }] = await Promise.all(reads);
    const limit = Math.min(Math.max(Number(data) || 0, TURN_MIN), TURN_MAX);
    if (stat.mzxid > write.zxid || (await resolvesWithin(wakeup.wait(undefined), limit, signal))) return true;
  } finally {
    onTurn.remove();
    onNode.remove();
  }
  // All of them, because several clients may have crashed together.
  await Promise.all(turns.map((turn) => removeOwnNode(zk, turn)));
  return false;
}

async function resolvesWithin(promise: Promise<unknown>, delay: number, signal: AbortSignal): Promise<boolean> {
  let timer: ReturnType<typeof setTimeout> | undefined;
  const late = new Promise<boolean>((resolve) => (timer = setTimeout(() => resolve(false), delay)));
  try {
    return await unlessAborted(Promise.race([promise.then(() => true), late]), signal);
  } finally {
    clearTimeout(timer);
  }
}

/** A client that may take a turn must be able to wait for it, and to end it. */
function forTurns(entry: Acl): Acl {
  return entry.perms & Perms.CREATE ? { ...entry, perms: entry.perms | Perms.READ | Perms.DELETE } : entry;
}

/** If the session is over, the next request says so. */
function ignoreRefusal(error: unknown): undefined {
  if (!isZooKeeperError(error)) throw error;
}
