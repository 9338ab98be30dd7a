import { usableSignal } from "../core/client/aborting.ts";
import { decoderOf } from "../core/client/decoding.ts";
import { requireOptions } from "../core/client/errors.ts";
import type { Acl, AsText, Data, EncodingOption, ZooKeeper } from "../core/client/index.ts";
import { bytesOf } from "../core/client/operations.ts";
import { warnOfUnknownOptions } from "../core/client/options.ts";
import { Calls } from "./calls.ts";
import type { AcquireOptions } from "./lock.ts";
import { childPath } from "./paths.ts";
import { copyOf, createIfMissing } from "./plain-node.ts";
import { ELEMENT_PREFIX, QueueConsumer } from "./queue-consumer.ts";
import { Receipts } from "./receipts.ts";
import { closeSignalOf, requireClient } from "./require.ts";

/** The size of a transaction that combines offers: a quarter of what a server accepts by default. */
const BATCH_BYTES = 256 * 1024;
/** Counted for each element besides its data, path and ACL. It keeps a batch below 512 elements. */
const ELEMENT_BYTES = 512;

/**
 * A FIFO queue, compatible with Curator's SimpleDistributedQueue, but not with its DistributedQueue.
 *
 * Each offered element is added exactly once and returned by exactly one `take`, despite lost replies. If the session
 * ends before the reply arrives, the error has `outcomeUnknown` set. A taken element is lost if its consumer dies: to
 * avoid that, `peek` under a {@link Mutex} and take it after the work. A new element wakes every waiting client, so
 * use tens of clients, not thousands.
 *
 * Concurrent calls of one client share transactions and keep their order, and contending clients take turns. A call
 * that rejects with its signal's reason has changed nothing: once its write is sent, it waits for the outcome.
 *
 * Clients must be allowed to create `<path>-receipts` and to create and write its children, or offers and takes reject
 * with `NOAUTH`.
 */
export class Queue<Bytes extends Uint8Array = Uint8Array> {
  readonly #zk: ZooKeeper<Bytes>;
  readonly #path: string;
  readonly #acl: readonly Acl[] | undefined;
  readonly #receipts: Receipts;
  readonly #consumer: QueueConsumer<Bytes>;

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
    this.#consumer = new QueueConsumer(zk, path, options.acl);
  }

  /** Appends an element. Null is stored as empty. */
  async offer(data: Data, options?: AcquireOptions): Promise<void> {
    const signal = closeSignalOf("Queue.offer", options);
    // Copied, because the write may wait. Never null: Curator's consumers lose an element without data.
    const element = bytesOf(copyOf(data ?? ""))!;
    await Calls.submit<Uint8Array, void>(this.#zk, `offer ${this.#receipts.purpose}`, element, signal, (calls) =>
      this.#append(calls),
    );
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
    return (await this.#next("take", options))!;
  }

  /** Removes and returns the oldest element, or undefined if the queue is empty. */
  tryTake(options: AcquireOptions & AsText): Promise<string | undefined>;
  /** As above, with the element as bytes. */
  tryTake(options?: AcquireOptions): Promise<Bytes | undefined>;
  tryTake(options?: AcquireOptions & EncodingOption): Promise<Bytes | string | undefined> {
    return this.#next("tryTake", options);
  }

  /** The oldest element, which stays in the queue; undefined when there is none. */
  peek(options: AcquireOptions & AsText): Promise<string | undefined>;
  /** As above, with the element as bytes. */
  peek(options?: AcquireOptions): Promise<Bytes | undefined>;
  peek(options?: AcquireOptions & EncodingOption): Promise<Bytes | string | undefined> {
    return this.#next("peek", options);
  }

  async #next(
    method: "take" | "tryTake" | "peek",
    options: (AcquireOptions & EncodingOption) | undefined,
  ): Promise<Bytes | string | undefined> {
    warnOfUnknownOptions(`Queue.${method}`, options, { signal: true, encoding: true });
    const decode = decoderOf(options?.encoding);
    const element = await this.#consumer.next(method, usableSignal(`Queue.${method}`, options));
    return element && (decode?.(element) ?? element);
  }

  async #append(calls: Calls<Uint8Array, void>): Promise<void> {
    const batch = calls.batch(BATCH_BYTES, (data) => data.length + this.#receipts.purpose.length + ELEMENT_BYTES);
    const create = {
      type: "create",
      path: childPath(this.#path, ELEMENT_PREFIX),
      acl: this.#acl,
      mode: "persistent_sequential",
    } as const;
    const creates = batch.map(({ input }) => ({ ...create, data: input }));
    const outcome = await calls.send(batch, (signal) => this.#receipts.commit(creates, signal));
    if (outcome === "applied") for (const call of batch) call.resolve();
    if (outcome === "conflict") await createIfMissing(this.#zk, this.#path, null, this.#acl);
  }
}
