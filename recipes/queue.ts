import { isZooKeeperError } from "../core/client/index.ts";
import type { Acl, AsText, Data, EncodingOption, WriteOperation, ZooKeeper } from "../core/client/index.ts";
import { retry } from "./retry.ts";
import { now, since } from "./instants.ts";
import type { Instant } from "./instants.ts";
import { contendersOf } from "./listing.ts";
import type { AcquireOptions } from "./lock.ts";
import { childPath } from "./paths.ts";
import { childrenCurrent, copyOf, createIfMissing } from "./plain-node.ts";
import { Receipts } from "./receipts.ts";
import { requireClient } from "./require.ts";
import { Signal } from "./waiting.ts";
import { warnOfUnknownOptions } from "../core/client/options.ts";
import { decoderOf } from "../core/client/decoding.ts";
import { requireOptions } from "../core/client/errors.ts";
import { orEmpty } from "./bytes.ts";

const PREFIX = "qn-";
/** Milliseconds for which a listing is reused, because listing a long queue is slow. */
const LISTING_TTL = 1000;

/**
 * A FIFO queue, compatible with Curator's SimpleDistributedQueue, but not with its DistributedQueue.
 *
 * Each offered element is added exactly once and returned by exactly one `take`, despite lost replies. If the session
 * ends before the reply arrives, the error has `outcomeUnknown` set. A taken element is lost if its consumer dies: to
 * avoid that, `peek` under a {@link Mutex} and take it after the work. A new element wakes every waiting consumer, so
 * use tens of consumers, not thousands.
 *
 * Clients must be allowed to create `<path>-receipts` and to create and write its children, or offers and takes reject
 * with `NOAUTH`.
 */
export class Queue<Bytes extends Uint8Array = Uint8Array> {
  readonly #zk: ZooKeeper<Bytes>;
  readonly #path: string;
  readonly #acl: readonly Acl[] | undefined;
  readonly #receipts: Receipts;
  /** The last listing, newest first. Any element that it lacks is newer still. */
  #listed: { readonly names: string[]; readonly at: Instant } | undefined;

  /**
   * `path` is the parent of the elements, created if missing. Unlike Curator's, it is not a container: deleting it
   * would restart the sequence, and a slow consumer could delete another element than the one it read.
   */
  constructor(zk: ZooKeeper<Bytes>, path: string, options: { readonly acl?: readonly Acl[] | undefined } = {}) {
    requireClient(zk);
    warnOfUnknownOptions("Queue", options, { acl: true });
    this.#zk = zk;
    this.#path = path;
    this.#acl = options.acl;
    this.#receipts = new Receipts(zk, path, options.acl);
  }

  /** Appends an element. Null is stored as empty. */
  async offer(data: Data): Promise<void> {
    const path = childPath(this.#path, PREFIX);
    // Copied, because the write may wait. Never null: Curator's consumers lose an element without data.
    const kept = copyOf(data ?? "");
    const element: WriteOperation = { type: "create", path, data: kept, acl: this.#acl, mode: "persistent_sequential" };
    for (;;) {
      try {
        return await this.#receipts.commit([element]);
      } catch (error) {
        if (!isZooKeeperError(error, "NONODE")) throw error;
      }
      await createIfMissing(this.#zk, this.#path, null, this.#acl);
    }
  }

  /**
   * Removes and returns the oldest element, waiting until there is one. On abort it rejects with the signal's reason
   * and takes nothing. Rejects with `NOAUTH` if the oldest element is unreadable; it is not skipped.
   */
  take(options: AcquireOptions & AsText): Promise<string>;
  /** As above, with the element as bytes. */
  take(options?: AcquireOptions): Promise<Bytes>;
  async take(options?: AcquireOptions & EncodingOption): Promise<Bytes | string> {
    requireOptions(options);
    warnOfUnknownOptions("Queue.take", options, { signal: true, encoding: true });
    const signal = options?.signal;
    for (;;) {
      signal?.throwIfAborted();
      const wakeup = new Signal();
      try {
        const element = await this.#first(true, () => this.#names(wakeup.notify, signal), signal);
        if (element !== undefined) return decode(element, options);
        await wakeup.wait(signal);
      } catch (error) {
        this.#zk.removeWatches(this.#path, wakeup.notify).catch(() => {});
        throw error;
      }
    }
  }

  /** Removes and returns the oldest element, or undefined if the queue is empty. */
  tryTake(options: AsText): Promise<string | undefined>;
  /** As above, with the element as bytes. */
  tryTake(): Promise<Bytes | undefined>;
  tryTake(options?: EncodingOption): Promise<Bytes | string | undefined> {
    warnOfUnknownOptions("Queue.tryTake", options, { encoding: true });
    const first = this.#firstIfAny(true);
    return options?.encoding === undefined ? first : first.then((element) => element && decode(element, options));
  }

  /** The oldest element, which stays in the queue; undefined when there is none. */
  peek(options: AsText): Promise<string | undefined>;
  /** As above, with the element as bytes. */
  peek(): Promise<Bytes | undefined>;
  peek(options?: EncodingOption): Promise<Bytes | string | undefined> {
    warnOfUnknownOptions("Queue.peek", options, { encoding: true });
    const first = this.#firstIfAny(false);
    return options?.encoding === undefined ? first : first.then((element) => element && decode(element, options));
  }

  /** Confirms an empty result after a `sync`, because the server may lag. */
  async #firstIfAny(take: boolean): Promise<Bytes | undefined> {
    const first = await this.#first(take, () => this.#names());
    return first ?? this.#first(take, () => this.#namesNow());
  }

  async #first(take: boolean, list: () => Promise<string[]>, signal?: AbortSignal): Promise<Bytes | undefined> {
    if (this.#listed !== undefined && since(this.#listed.at) < LISTING_TTL) {
      const element = await this.#firstOf(this.#listed.names, take, signal);
      if (element !== undefined) return element;
    }
    const at = now();
    const names = contendersOf(await list(), [PREFIX]).map(({ name }) => name);
    this.#listed = { names: names.reverse(), at };
    return this.#firstOf(names, take, signal);
  }

  /** Tries `names` from the end, and pops those that are no longer in the queue. */
  async #firstOf(names: string[], take: boolean, signal?: AbortSignal): Promise<Bytes | undefined> {
    for (let name = names.at(-1); name !== undefined; name = names.at(-1)) {
      const path = childPath(this.#path, name);
      try {
        const { data } = await retry(() => this.#zk.getData(path, { signal }));
        if (take) await this.#receipts.commit([{ type: "delete", path }], signal);
        if (take && names.at(-1) === name) names.pop();
        return orEmpty(this.#zk, data);
      } catch (error) {
        // Another consumer took it.
        if (!isZooKeeperError(error, "NONODE")) throw error;
        if (names.at(-1) === name) names.pop();
      }
    }
    return undefined;
  }

  /** Lists after a `sync`. */
  async #namesNow(): Promise<string[]> {
    try {
      return await childrenCurrent(this.#zk, this.#path);
    } catch (error) {
      if (isZooKeeperError(error, "NONODE")) return [];
      throw error;
    }
  }

  /** `watch` fires on a new element, or when a missing queue is created. */
  async #names(watch?: () => void, signal?: AbortSignal): Promise<string[]> {
    for (;;) {
      try {
        return await retry(() => this.#zk.getChildren(this.#path, { watch, signal }));
      } catch (error) {
        if (!isZooKeeperError(error, "NONODE")) throw error;
      }
      if ((await retry(() => this.#zk.exists(this.#path, { watch, signal }))) === null) return [];
    }
  }
}

function decode<Bytes extends Uint8Array>(element: Bytes, options: EncodingOption | undefined): Bytes | string {
  return decoderOf(options?.encoding)?.(element) ?? element;
}
