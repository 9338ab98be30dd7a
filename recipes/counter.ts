import { isZooKeeperError } from "../core/client/index.ts";
import type { Acl, NodeData, WriteOperation, ZooKeeper } from "../core/client/index.ts";
import { createIfMissing, readCurrent } from "./plain-node.ts";
import { Receipts } from "./receipts.ts";
import { requireClient } from "./require.ts";
import { warnOfUnknownOptions } from "../core/client/options.ts";

/**
 * A shared integer, compatible with Curator's DistributedAtomicLong.
 *
 * Each `add` is applied exactly once, despite lost replies and concurrent writers. If the session ends before the reply
 * arrives, the error has `outcomeUnknown` set. Writers must be allowed to create `<path>-receipts` and to create and
 * write its children, or changes reject with `NOAUTH`.
 */
export class Counter {
  readonly #zk: ZooKeeper;
  readonly #path: string;
  readonly #acl: readonly Acl[] | undefined;
  readonly #receipts: Receipts;

  /** `path`: the node that holds the number, created with 0 when it is missing. */
  constructor(zk: ZooKeeper, path: string, options: { readonly acl?: readonly Acl[] | undefined } = {}) {
    requireClient(zk);
    warnOfUnknownOptions("Counter", options, { acl: true });
    this.#zk = zk;
    this.#path = path;
    this.#acl = options.acl;
    this.#receipts = new Receipts(zk, path, options.acl);
  }

  /** Reads the value after a `sync`. Rejects with a RangeError if the node does not hold a safe integer. */
  async get(): Promise<number> {
    return this.#numberIn(await this.#read());
  }

  /** Adds `delta` and resolves with the new value. Rejects with a RangeError if that is not a safe integer. */
  add(delta: number = 1): Promise<number> {
    return this.#change((node) => this.#numberIn(node) + delta);
  }

  /** Replaces the value. Resolves with the previous one, or undefined if the node did not hold a safe integer. */
  async set(value: number): Promise<number | undefined> {
    let previous: number | undefined;
    await this.#change(({ data }) => {
      previous = decode(data);
      return value;
    });
    return previous;
  }

  async #change(next: (node: NodeData) => number): Promise<number> {
    for (;;) {
      const node = await this.#read();
      const sum = next(node);
      if (!Number.isSafeInteger(sum)) throw new RangeError(`${this.#path} cannot hold ${sum}: not a safe integer`);
      const write: WriteOperation = {
        type: "setData",
        path: this.#path,
        data: encode(sum),
        version: node.stat.version,
      };
      try {
        await this.#receipts.commit([write]);
        return sum;
      } catch (error) {
        if (!isZooKeeperError(error, "BADVERSION", "NONODE")) throw error;
      }
    }
  }

  #numberIn({ data }: NodeData): number {
    const value = decode(data);
    if (value !== undefined) return value;
    const what = data!.length < 8 ? `${data!.length} bytes, which is not a counter` : "a number beyond 2^53";
    throw new RangeError(`${this.#path} holds ${what}`);
  }

  async #read(): Promise<NodeData> {
    for (;;) {
      try {
        return await readCurrent(this.#zk, this.#path);
      } catch (error) {
        if (!isZooKeeperError(error, "NONODE")) throw error;
      }
      await createIfMissing(this.#zk, this.#path, encode(0), this.#acl);
    }
  }
}

/** A Java long: eight bytes, big-endian. */
function encode(value: number): Uint8Array {
  const bytes = new Uint8Array(8);
  new DataView(bytes.buffer).setBigInt64(0, BigInt(value));
  return bytes;
}

/** Undefined unless the data holds a safe integer. */
function decode(data: Uint8Array | null): number | undefined {
  if (data === null || data.length === 0) return 0;
  if (data.length < 8) return undefined;
  const value = Number(new DataView(data.buffer, data.byteOffset).getBigInt64(0));
  return Number.isSafeInteger(value) ? value : undefined;
}
