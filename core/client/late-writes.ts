/**
 * Decides whether a write that a connection has lost may still be applied, although a `sync` has not shown it.
 *
 * Once a session has moved, the leader refuses the writes that its old server forwards. But Apache lets a handshake
 * overtake them. So if a handshake waits at a stalled server behind such a write, it moves the session back, and the write
 * is accepted. A server forwards nothing to a later leader, so a new epoch ends that risk.
 */
import type { Address } from "../actor.ts";
import type { Zxid } from "../base/zxid.ts";
import { epochOf } from "../base/zxid.ts";

/** What the client knows of one connection's server. */
export class LateWrites {
  /** The name that was dialled, and what it was resolved to. */
  readonly #path: readonly Address[];
  /** A reply with a higher zxid shows a txn that was committed during this connection. */
  #firstZxid: number | undefined;
  /** The server's epoch is at most this. Until an epoch's first txn, replies have a zxid of an earlier one. */
  #epoch = Infinity;
  #mayHaveHandshake = false;

  /** A new session is a txn itself. */
  constructor(path: readonly Address[], isNewSession: boolean) {
    this.#path = path;
    this.#firstZxid = isNewSession ? 0 : undefined;
  }

  /** `isTxn`: the reply is that of a write that was applied. */
  onReply(zxid: Zxid, isTxn: boolean): void {
    if (zxid <= 0 || this.#epoch < Infinity) return;
    this.#firstZxid ??= zxid;
    if (isTxn || zxid > this.#firstZxid) this.#epoch = epochOf(zxid);
  }

  /**
   * A later handshake has got no answer. A stalled server is silent, so a timeout counts at any address, which may be a
   * second load balancer's. Servers that elect a leader close handshakes, so a close counts only at the same one.
   */
  onUnanswered(path: readonly Address[], hasTimedOut: boolean): void {
    this.#mayHaveHandshake ||= hasTimedOut || path.some((address) => this.#path.includes(address));
  }

  /** For a client that has seen `zxid`. Only a standalone server has the epoch 0, and it forwards nothing. */
  arePossible(zxid: Zxid): boolean {
    return this.#mayHaveHandshake && epochOf(zxid) > 0 && epochOf(zxid) <= this.#epoch;
  }
}
