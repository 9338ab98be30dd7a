/**
 * The wait queue of a lock: sequential nodes under one parent (Curator: LockInternals).
 *
 * Turns come in the order of the nodes, so of a client's contenders only the first needs a watch. It watches the nearest
 * node that blocks it, which avoids the herd effect. All of them share one listing.
 */
import { isZooKeeperError } from "../../core/client/index.ts";
import type { ZooKeeper } from "../../core/client/index.ts";
import { byCreation, contendersOf, Listing } from "./listing.ts";
import type { Contender } from "./listing.ts";
import { orNone } from "./own-node.ts";
import type { OwnNode } from "./own-node.ts";
import { childPath, nodeName } from "../base/paths.ts";
import { perClient, shared } from "../base/per-client.ts";
import { retry } from "../base/retry.ts";
import { Signal, unlessAborted, waitForChange } from "../base/waiting.ts";

export interface WaitQueue {
  readonly parent: string;
  /** The name prefixes of all contenders' nodes. */
  readonly prefixes: readonly string[];
  /** The prefixes of readers, which do not wait for each other. */
  readonly readers?: readonly string[] | undefined;
}

/** Even a lagging server lists every earlier contender, because this client has seen its own node's creation. */
export async function contendersIn(zk: ZooKeeper, { parent, prefixes }: WaitQueue): Promise<Contender[]> {
  return byCreation(zk, parent, contendersOf(await orNone(retry(() => zk.getChildren(parent))), prefixes));
}

/** Whether no contender blocks the node at `path`. */
export async function hasTurn(zk: ZooKeeper, queue: WaitQueue, path: string): Promise<boolean> {
  const holders = await shared(zk, `holders ${keyOf(queue)}`, async () => {
    const all = await contendersIn(zk, queue);
    const writer = all.findIndex((contender) => !isReaderIn(queue, contender));
    return new Set(all.slice(0, writer < 0 ? undefined : Math.max(writer, 1)).map(({ name }) => name));
  });
  return holders.has(nodeName(path));
}

/** Resolves with true when no contender blocks `own`, or with false if it was deleted. */
export function untilTurn(zk: ZooKeeper, queue: WaitQueue, own: OwnNode, signal?: AbortSignal): Promise<boolean> {
  return (waitersOf(zk).get(keyOf(queue)) ?? new Waiters(zk, queue)).add(own, signal);
}

function isReaderIn({ readers }: WaitQueue, contender: Contender | undefined): boolean {
  return contender !== undefined && readers !== undefined && readers.includes(contender.prefix);
}

function keyOf({ parent, prefixes }: WaitQueue): string {
  return `${prefixes.join()} ${parent}`;
}

interface Waiter {
  readonly czxid: number;
  readonly resolve: (hasTurn: boolean) => void;
  readonly reject: (error: unknown) => void;
}

const waitersOf = perClient<Waiters>();

/** The contenders of one client that wait in one queue. */
class Waiters {
  readonly #zk: ZooKeeper;
  readonly #queue: WaitQueue;
  /** By the name of the node. */
  readonly #waiting: Map<string, Waiter> = new Map();
  #listing: Listing;
  #isRunning = false;
  /** The waiter whose blocker is watched. */
  #first: Waiter | undefined;
  #wakeup: Signal = new Signal();
  readonly #wake = (): void => this.#wakeup.notify();

  constructor(zk: ZooKeeper, queue: WaitQueue) {
    this.#zk = zk;
    this.#queue = queue;
    this.#listing = new Listing(zk, queue.parent);
  }

  async add({ path, czxid }: OwnNode, signal: AbortSignal | undefined): Promise<boolean> {
    const name = nodeName(path);
    const turn = new Promise<boolean>((resolve, reject) => this.#waiting.set(name, { czxid, resolve, reject }));
    // After a lost reply, an earlier node can arrive here later.
    if (czxid < (this.#first?.czxid ?? 0)) this.#wakeup.notify();
    if (!this.#isRunning) void this.#run();
    try {
      return await unlessAborted(turn, signal);
    } finally {
      if (this.#waiting.delete(name) && czxid === this.#first?.czxid) this.#wakeup.notify();
    }
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    waitersOf(this.#zk).set(keyOf(this.#queue), this);
    try {
      while (this.#waiting.size > 0) {
        const blocker = this.#grant(await this.#refresh());
        if (blocker === undefined) continue;
        this.#wakeup = new Signal();
        await waitForChange(this.#zk, childPath(this.#queue.parent, blocker.name), { wakeup: this.#wakeup });
      }
    } catch (error) {
      for (const { reject } of this.#waiting.values()) reject(error);
    }
    waitersOf(this.#zk).delete(keyOf(this.#queue));
  }

  /** Brings the listing up to date as far as the next turns depend on it. Resolves with the length of that part. */
  async #refresh(): Promise<number> {
    const listing = this.#listing;
    const isReader = (index: number): boolean => isReaderIn(this.#queue, listing.at(index));
    let last = 0;
    while (last < listing.length && !this.#waiting.has(listing.at(last)!.name)) last++;
    while (isReader(last) && isReader(last + 1)) last++;
    const deleted = await listing.confirm(last + 1);
    if (deleted !== undefined) {
      for (const { name } of deleted) this.#settle(name, false);
      return last + 1 - deleted.length;
    }
    const missing = new Set(this.#waiting.keys());
    const contenders = await contendersIn(this.#zk, this.#queue);
    for (const { name } of contenders) missing.delete(name);
    for (const name of missing) this.#settle(name, false);
    this.#listing = new Listing(this.#zk, this.#queue.parent, contenders);
    return contenders.length;
  }

  /** Gives turns among the first `confirmed` contenders. Returns the blocker of the first waiter that has one. */
  #grant(confirmed: number): Contender | undefined {
    let previous: Contender | undefined;
    let writer: Contender | undefined;
    for (let index = 0; index < this.#listing.length; index++) {
      const contender = this.#listing.at(index)!;
      const isReader = isReaderIn(this.#queue, contender);
      this.#first = this.#waiting.get(contender.name);
      if (this.#first !== undefined) {
        const blocker = isReader ? writer : previous;
        if (blocker !== undefined && writer === undefined) this.#watchOwn(contender);
        if (blocker !== undefined || index >= confirmed) return blocker;
        this.#settle(contender.name, true);
      }
      previous = contender;
      if (!isReader) writer = contender;
    }
    return undefined;
  }

  /** For a writer that waits only for readers: if its node is deleted, the readers behind it have their turn. */
  #watchOwn({ name }: Contender): void {
    retry(() => this.#zk.getData(childPath(this.#queue.parent, name), { watch: this.#wake })).catch(
      (error) => isZooKeeperError(error, "NONODE") && this.#wake(),
    );
  }

  #settle(name: string, hasTurn: boolean): void {
    this.#waiting.get(name)?.resolve(hasTurn);
    this.#waiting.delete(name);
  }
}
