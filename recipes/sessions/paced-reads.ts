/**
 * The reads of the recipes that follow nodes in the background, paced so that they do not cost a session its locks.
 *
 * A connection's replies arrive in order, so a lock's heartbeat waits behind all that was asked for before it. It has a
 * sixth of the session timeout. So once a session has asked for a lock, all such reads share one queue, which is sent in
 * rounds that should take half of that time. A round learns the sizes of its nodes with `exists`, and then reads as many as
 * fit. A size is used only at once, because a node can grow at any time. If nodes grow between the two steps, and their
 * replies take too long, the client reconnects. That discards those replies, and keeps the session.
 */
import type { AbortSignalLike } from "../../core/client/aborting.ts";
import { EXPECTS } from "../../core/client/calls.ts";
import { isZooKeeperError } from "../../core/client/index.ts";
import type { NodeData, ZooKeeper } from "../../core/client/index.ts";
import { asRead } from "../base/bytes.ts";
import { ONCE } from "../base/retry.ts";
import { ABORTS, throwIfAborted } from "../base/waiting.ts";

/** The time for a round, as a fraction of the session timeout. */
const ROUND = 1 / 12;
/** Bytes per millisecond. The pace begins at 1 Mbit/s. It stays below 10 Mbit/s, because a fast link can become slow. */
const RATE_MIN = 125;
const RATE_MAX = 1250;
/** These keep a multiRead below the servers' limits on its length, and on its number of reads. */
const ROUND_BYTES_MAX = 256 * 1024;
const ROUND_READS_MAX = 512;
/** A reply's header and stat, and an estimate for a child's name. */
const REPLY_BYTES = 100;
const NAME_BYTES = 100;
/** How much a reply may exceed its measured length without being a reason to reconnect. */
const GROWTH_BYTES = 2048;

interface ReadOptions {
  readonly signal: AbortSignalLike;
  readonly watch?: () => void;
}

/** As `zk.getData`. */
export function readData<Bytes extends Uint8Array>(
  zk: ZooKeeper<Bytes>,
  path: string,
  options: ReadOptions,
): Promise<NodeData<Bytes>> {
  const paced = PacedReads.of(zk);
  if (paced === undefined) return zk.getData(path, options);
  const send = (more: object): Promise<NodeData<Bytes>> => zk.getData(path, { ...options, ...more });
  return paced.add(options.watch === undefined ? "data" : "watched data", path, 0, send, options.signal);
}

/** As `zk.getChildren`, for a node that has `count` children. */
export function readChildren(zk: ZooKeeper, path: string, count: number, signal: AbortSignalLike): Promise<string[]> {
  const send = (): Promise<string[]> => zk.getChildren(path, { signal, ...ONCE });
  return PacedReads.of(zk)?.add("children", path, count * NAME_BYTES, send, signal) ?? zk.getChildren(path, { signal });
}

interface Read {
  readonly kind: "data" | "watched data" | "children";
  readonly path: string;
  /** The expected length of the data or names. */
  bytes: number;
  readonly send: (options: object) => Promise<unknown>;
  readonly resolve: (result: unknown) => void;
  readonly reject: (error: unknown) => void;
}

const PACED: WeakMap<ZooKeeper, PacedReads> = new WeakMap();

export class PacedReads {
  readonly #zk: ZooKeeper;
  /** The reads that have not been sent, oldest first. */
  readonly #waiting: Set<Read> = new Set();
  #isRunning = false;
  /** The latest round's rate in bytes per millisecond, and when that round ended. */
  #rate = RATE_MIN;
  #ratedAt = -Infinity;

  /** Paces the client's reads from now on. The replies to earlier reads arrive before that to its next request. */
  static start(zk: ZooKeeper): void {
    if (!PACED.has(zk)) PACED.set(zk, new PacedReads(zk));
  }

  static of(zk: ZooKeeper): PacedReads | undefined {
    return PACED.get(zk);
  }

  private constructor(zk: ZooKeeper) {
    this.#zk = zk;
  }

  add<T>(
    kind: Read["kind"],
    path: string,
    bytes: number,
    send: (options: object) => Promise<T>,
    signal: AbortSignalLike,
  ): Promise<T> {
    return new Promise((resolve, reject) => {
      throwIfAborted(signal);
      const read: Read = {
        kind,
        path,
        bytes,
        send,
        resolve(result) {
          stop();
          resolve(result as T);
        },
        reject: (error) => {
          stop();
          this.#waiting.delete(read);
          reject(error as Error);
        },
      };
      const stop = ABORTS.on(signal, () => read.reject(signal.reason));
      this.#waiting.add(read);
      if (!this.#isRunning) void this.#run();
    });
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    // The caller may be about to add more.
    await Promise.resolve();
    while (this.#waiting.size > 0) {
      const bytesMax = this.#bytesMax();
      let round = this.#fitting(this.#waiting, bytesMax);
      // A single node has to be read whatever its size is.
      if (round.length > 1) {
        await Promise.all(round.filter(({ kind }) => kind !== "children").map((read) => this.#measure(read)));
        round = this.#fitting(round, bytesMax);
      }
      for (const read of round) this.#waiting.delete(read);
      if (round.length > 0) await this.#send(round);
    }
    this.#isRunning = false;
  }

  #bytesMax(): number {
    const time = ROUND * this.#zk.sessionTimeout;
    const rate = performance.now() - this.#ratedAt > time ? RATE_MIN : this.#rate;
    const bytes = time * Math.min(Math.max(rate, RATE_MIN), RATE_MAX);
    return Math.min(bytes, ROUND_BYTES_MAX, this.#zk.replyBytesMax);
  }

  /** The oldest of `reads` that are still waiting and fit in a round, and at least one. */
  #fitting(reads: Iterable<Read>, bytesMax: number): Read[] {
    const round: Read[] = [];
    let bytes = 0;
    for (const read of reads) {
      if (!this.#waiting.has(read)) continue;
      bytes += costOf(read);
      if (round.length === ROUND_READS_MAX || (round.length > 0 && bytes > bytesMax)) break;
      round.push(read);
    }
    return round;
  }

  #measure(read: Read): Promise<unknown> {
    return this.#zk.exists(read.path, ONCE).then(
      (stat) => (read.bytes = stat?.dataLength ?? 0),
      // The read itself says which nodes are forbidden.
      (error: unknown) => isZooKeeperError(error, "NOAUTH") || read.reject(error),
    );
  }

  async #send(round: readonly Read[]): Promise<void> {
    const sentAt = performance.now();
    // One request for all plain reads makes up for the cost of `exists`.
    const bundle = round.filter(({ kind }) => kind === "data");
    const others = round.filter(({ kind }) => kind !== "data");
    if (round.length === 1) await sendAlone(round[0]!, ONCE);
    else await Promise.all([...others.map((read) => sendAlone(read)), this.#sendBundle(bundle)]);
    this.#ratedAt = performance.now();
    this.#rate = totalCostOf(round) / Math.max(this.#ratedAt - sentAt, 1);
  }

  async #sendBundle(reads: readonly Read[]): Promise<void> {
    if (reads.length === 0) return;
    try {
      const operations = reads.map(({ path }) => ({ type: "getData", path }) as const);
      for (const [index, result] of (await this.#zk.multiRead(operations, expecting(reads))).entries()) {
        if (result.type === "getData") reads[index]!.resolve({ data: this.#detached(result.data), stat: result.stat });
        else if (result.type === "error") reads[index]!.reject(result.error);
      }
    } catch (error) {
      // The request may be too long for the client's limit.
      if (isZooKeeperError(error, "BADARGUMENTS")) await Promise.all(reads.map((read) => sendAlone(read)));
      else for (const read of reads) read.reject(error);
    }
  }

  /** A view of the reply would keep all of it in memory for as long as one node is cached. */
  #detached(data: Uint8Array | null): Uint8Array | null {
    return data === null || data.length === data.buffer.byteLength ? data : asRead(this.#zk, new Uint8Array(data));
  }
}

function sendAlone(read: Read, options: object = expecting([read])): Promise<void> {
  return read.send(options).then(read.resolve, read.reject);
}

/** The options of a request for these measured reads. It is sent only once. */
function expecting(reads: readonly Read[]): object {
  return { [EXPECTS]: totalCostOf(reads) + GROWTH_BYTES };
}

function totalCostOf(reads: readonly Read[]): number {
  return reads.reduce((bytes, read) => bytes + costOf(read), 0);
}

function costOf({ path, bytes }: Read): number {
  return REPLY_BYTES + path.length + bytes;
}
