import type { Acl, ZooKeeper } from "../../core/client/index.ts";
import { AtomicValue } from "./atomic-value.ts";
import type { AcquireOptions } from "../base/require.ts";
import { lenientSignalOf, requireClient, warnOfBadAcl } from "../base/require.ts";
import { requirePath } from "../../core/client/paths.ts";
import { requireOptionNames } from "../../core/client/errors.ts";
import { warnOnce } from "../../core/client/options.ts";

/**
 * A shared integer, compatible with Curator's DistributedAtomicLong.
 *
 * Each `add` is applied exactly once, despite lost replies and concurrent writers. If the session ends before the reply
 * arrives, the error has `outcomeUnknown` set. Writers must be allowed to create `<path>-receipts` and to create and
 * write its children, or changes reject with `NOAUTH`.
 *
 * Concurrent calls of one client share a write, and contending clients take turns. A change that rejects with its
 * signal's reason was not applied: once its write is sent, it waits for the outcome.
 *
 * The changes of one client apply in the order of the calls. Readers see only the last value of a shared write.
 */
export class Counter {
  readonly #path: string;
  readonly #value: AtomicValue;

  /** `path`: the node that holds the number, created with 0 when it is missing. */
  constructor(zk: ZooKeeper, path: string, options: { readonly acl?: readonly Acl[] | undefined } = {}) {
    requireClient(zk);
    requireOptionNames("Counter", options, { acl: true });
    requirePath(path);
    warnOfBadAcl("Counter", options.acl, path);
    this.#path = path;
    this.#value = new AtomicValue(zk, path, encode(0), options.acl);
  }

  /** Reads the value after a `sync`. Rejects with a RangeError if the node does not hold a safe integer. */
  async get(options?: AcquireOptions): Promise<number> {
    const { data } = await this.#value.read(lenientSignalOf("Counter.get", options));
    return this.#numberIn(data);
  }

  /** Adds `delta` and resolves with the new value. Rejects with a RangeError if that is not a safe integer. */
  async add(delta: number = 1, options?: AcquireOptions): Promise<number> {
    if (typeof delta === "object" && "signal" in Object(delta))
      throw new RangeError("add takes a number first: add(1, { signal })");
    if (typeof delta === "bigint" || typeof delta === "string")
      throw new RangeError(`add takes a number, not a ${typeof delta}`);
    // No safe integer has a safe sum with such a number.
    if (!Number.isInteger(0 + delta) || Math.abs(delta) >= 2 ** 54) throw this.#cannotHold(delta);
    if (typeof delta !== "number") warnOnce("Counter.add takes a number, and has converted its argument to one.");
    let sum = 0;
    await this.#value.change(
      (data) => this.#dataOf((sum = this.#numberIn(data) + delta)),
      lenientSignalOf("Counter.add", options),
    );
    return sum;
  }

  /** Replaces the value. Resolves with the previous one, or undefined if the node did not hold a safe integer. */
  async set(value: number, options?: AcquireOptions): Promise<number | undefined> {
    const encoded = this.#dataOf(value);
    let previous: number | undefined;
    const replace = (data: Uint8Array | null): Uint8Array => {
      previous = decode(data);
      return encoded;
    };
    await this.#value.change(replace, lenientSignalOf("Counter.set", options));
    return previous;
  }

  #dataOf(value: number): Uint8Array {
    if (!Number.isSafeInteger(value)) throw this.#cannotHold(value);
    return encode(value);
  }

  #cannotHold(value: number): RangeError {
    return new RangeError(`${this.#path} cannot hold ${value}: not a safe integer`);
  }

  #numberIn(data: Uint8Array | null): number {
    const value = decode(data);
    if (value !== undefined) return value;
    const what = data!.length < 8 ? `${data!.length} bytes, which is not a counter` : "a number beyond 2^53";
    throw new RangeError(`${this.#path} holds ${what}`);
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
