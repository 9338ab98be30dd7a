/**
 * Exactly-once transactions, despite lost replies.
 *
 * Each transaction also bumps the version of a receipt, an ephemeral node of this session. A retry that finds the
 * version changed proves that an earlier attempt was applied. The outcome is unknown only if the session ends first.
 *
 * An idle receipt is kept for the next transaction, until a call of its recipe is aborted or the recipe is closed.
 *
 * Its deletion then waits until the client has no other call on the path.
 */
import { isZooKeeperError, TransactionError, ZooKeeperError } from "../../core/client/index.ts";
import type { Acl, WriteOperation, WriteResult, ZooKeeper } from "../../core/client/index.ts";
import { isRetryable, retry } from "../base/retry.ts";
import { createOwnNode, removeOwnNode } from "./own-node.ts";
import { Slots } from "../base/slots.ts";
import { unlessAborted } from "../base/waiting.ts";

export type Commit = Receipts["commit"];
/** The results of a transaction's writes. Undefined if its reply was lost. */
type Results = readonly WriteResult[] | undefined;

interface Receipt {
  readonly path: string;
  /** The recipe path and ACL for which the receipt can be reused. */
  readonly purpose: string;
  version: number;
}

/** Versions wrap to negative after this, and -1 matches any version. */
const VERSION_MAX = 0x7fff_ffff;

/** Concurrent transactions per client; each needs a receipt. */
const USERS_MAX = 64;
/**
 * Receipts per client, in use or idle. Closing a session is one transaction that names all its ephemeral nodes, and
 * with tens of thousands Apache's servers write a log that they cannot read. Beyond this limit, each change creates and
 * deletes a receipt.
 */
const RECEIPTS_MAX = 512;

const POOLS: WeakMap<ZooKeeper, Pool> = new WeakMap();

/** The receipts of one client. */
class Pool {
  readonly #zk: ZooKeeper;
  /** Transactions that have a receipt or are about to. */
  readonly users: Slots = new Slots(USERS_MAX);
  /** Least recently used first. */
  #unused: Receipt[] = [];
  /** By purpose: the calls under way, and whether the last of them deletes the idle receipts. */
  readonly #calls: Map<string, { count: number; releases: boolean }> = new Map();

  static of(zk: ZooKeeper): Pool {
    let pool = POOLS.get(zk);
    if (pool === undefined) POOLS.set(zk, (pool = new Pool(zk)));
    return pool;
  }

  private constructor(zk: ZooKeeper) {
    this.#zk = zk;
  }

  /** An idle receipt, or undefined after making room for a new one. */
  take(purpose: string): Receipt | undefined {
    const index = this.#unused.findLastIndex((receipt) => receipt.purpose === purpose);
    if (index >= 0) return this.#unused.splice(index, 1)[0];
    if (this.users.used + this.#unused.length > RECEIPTS_MAX) this.#delete(this.#unused.shift()!);
    return undefined;
  }

  put(receipt: Receipt): void {
    this.#unused.push(receipt);
  }

  beginCall(purpose: string): void {
    const calls = this.#calls.get(purpose);
    if (calls === undefined) this.#calls.set(purpose, { count: 1, releases: false });
    else calls.count++;
  }

  /** Only the last call deletes, or a stream of aborted calls would keep the others from ever having a receipt. */
  endCall(purpose: string, releases: boolean): void {
    const calls = this.#calls.get(purpose)!;
    calls.releases ||= releases;
    if (--calls.count > 0) return;
    this.#calls.delete(purpose);
    if (!calls.releases) return;
    for (const receipt of this.#unused) if (receipt.purpose === purpose) this.#delete(receipt);
    this.#unused = this.#unused.filter((receipt) => receipt.purpose !== purpose);
  }

  #delete(receipt: Receipt): void {
    // A receipt that cannot be deleted stays until the session ends, so reuse it.
    void removeOwnNode(this.#zk, receipt.path).catch(() => this.put(receipt));
  }
}

export class Receipts {
  readonly #zk: ZooKeeper;
  readonly #parent: string;
  readonly #acl: readonly Acl[] | undefined;
  readonly #pool: Pool;
  /** Recipes with the same path and ACL share receipts. */
  readonly purpose: string;

  /** Receipts are stored next to `path`, so that they are not mistaken for its children. */
  constructor(zk: ZooKeeper, path: string, acl: readonly Acl[] | undefined) {
    this.#zk = zk;
    this.#parent = `${path}-receipts`;
    this.#acl = acl;
    this.#pool = Pool.of(zk);
    this.purpose = JSON.stringify([path, acl]);
  }

  /** Runs one call of the recipe, and then a `release` if `signal` has aborted. */
  async during<T>(signal: AbortSignal | undefined, call: () => Promise<T>): Promise<T> {
    this.#pool.beginCall(this.purpose);
    try {
      return await call();
    } finally {
      this.#pool.endCall(this.purpose, signal?.aborted === true);
    }
  }

  /** Starts to delete the idle receipts, as soon as no call is under way. */
  release(): void {
    this.#pool.beginCall(this.purpose);
    this.#pool.endCall(this.purpose, true);
  }

  /** Applies `writes` exactly once. If it rejects, nothing was applied, unless the error has `outcomeUnknown` set. */
  commit(writes: readonly WriteOperation[], signal?: AbortSignal): Promise<Results> {
    return this.whenReady(signal, (commit) => commit(writes, signal));
  }

  /** Waits for a connection and for room among the client's transactions. `use` may then choose its writes, and commit once. */
  async whenReady<T>(signal: AbortSignal | undefined, use: (commit: Commit) => Promise<T>): Promise<T> {
    // Unlike the transaction, a read can be given up at any time, so it does the waiting for a connection.
    if (this.#zk.state === "connecting") {
      await retry(() => this.#zk.exists(this.#parent, { signal })).catch(() => signal?.throwIfAborted());
    }
    await this.#pool.users.enter(signal);
    try {
      return await use((writes, each) => this.#commit(writes, each));
    } finally {
      this.#pool.users.leave();
    }
  }

  async #commit(writes: readonly WriteOperation[], signal: AbortSignal | undefined): Promise<Results> {
    const onLate = (receipt: Receipt): void => {
      this.#pool.put(receipt);
      this.release();
    };
    for (;;) {
      const receipt = this.#pool.take(this.purpose) ?? (await unlessAborted(this.#newReceipt(signal), signal, onLate));
      const results = await this.#attempt(receipt, writes, signal);
      if (results !== false) return results;
    }
  }

  /** False if another client deleted or changed the receipt; nothing was applied. */
  async #attempt(
    receipt: Receipt,
    writes: readonly WriteOperation[],
    signal: AbortSignal | undefined,
  ): Promise<Results | false> {
    const { path, version } = receipt;
    const transaction: WriteOperation[] = [{ type: "setData", path, data: null, version }, ...writes];
    let results: Results;
    for (let maybeApplied = false; ;) {
      try {
        results = (await this.#zk.multi(transaction)).slice(1);
        break;
      } catch (error) {
        if (!isZooKeeperError(error)) throw error;
        maybeApplied ||= error.outcomeUnknown;
        if (await isRetryable(error)) {
          if (maybeApplied || signal?.aborted !== true) continue;
          this.#pool.put(receipt);
          throw signal.reason as Error;
        }
        const atReceipt = error instanceof TransactionError && error.index === 0;
        if (atReceipt && maybeApplied && error.code === "BADVERSION") break;
        // Only a receipt with the expected version proves that no earlier attempt was applied.
        if (maybeApplied && (atReceipt || !(error instanceof TransactionError))) throw unknown(error);
        if (atReceipt && isZooKeeperError(error, "NONODE", "BADVERSION")) return false;
        if (maybeApplied && (await this.#fence(receipt)) === "applied") break;
        if (receipt.version <= VERSION_MAX) this.#pool.put(receipt);
        throw atReceipt ? this.#explained(error) : error;
      }
    }
    receipt.version++;
    if (receipt.version <= VERSION_MAX) this.#pool.put(receipt);
    return results;
  }

  /**
   * Settles an attempt that got no reply, after its retry was refused. Apache's servers could still apply it, once the
   * cause of the refusal is gone. The fence adds two to the receipt's version, where the attempt would add one.
   */
  async #fence(receipt: Receipt): Promise<"applied" | "fenced"> {
    const { path, version } = receipt;
    const bump = { type: "setData", path, data: null } as const;
    try {
      await retry(() => this.#zk.multi([{ ...bump, version }, bump]));
    } catch (error) {
      if (!isZooKeeperError(error, "BADVERSION")) throwUnknown(error);
      const { stat } = await retry(() => this.#zk.getData(path)).catch(throwUnknown);
      if (stat.version === ((version + 1) | 0)) return "applied";
    }
    receipt.version += 2;
    return "fenced";
  }

  async #newReceipt(signal: AbortSignal | undefined): Promise<Receipt> {
    try {
      const { path } = await createOwnNode(this.#zk, this.#parent, "receipt-", { acl: this.#acl }, signal);
      return { path, purpose: this.purpose, version: 0 };
    } catch (error) {
      throw this.#explained(withKnownOutcome(error));
    }
  }

  /** Explains NOAUTH on a path that the application never named. */
  #explained(error: unknown): unknown {
    if (!isZooKeeperError(error, "NOAUTH") || error.path === "/") return error;
    const detail =
      "this recipe stores receipts there: its ACL must allow creating the node, and creating and writing its children";
    return new ZooKeeperError(error.errno, this.#parent, detail);
  }
}

function unknown({ errno, path }: ZooKeeperError): ZooKeeperError {
  return new ZooKeeperError(errno, path, "the session ended before the reply arrived", true);
}

function throwUnknown(error: unknown): never {
  throw isZooKeeperError(error) ? unknown(error) : error;
}

/** For the error of a request that only prepared a transaction, which therefore was not applied. */
export function withKnownOutcome(error: unknown): unknown {
  return isZooKeeperError(error) && error.outcomeUnknown ? new ZooKeeperError(error.errno, error.path) : error;
}
