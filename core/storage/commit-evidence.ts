/** A log does not record commits, but later txns show them. This finds the last txn that was certainly committed. */
import type { Millis } from "../actor.ts";
import type { Zxid } from "../base/zxid.ts";
import { counterOf, epochOf, ZXID_ZERO } from "../base/zxid.ts";
import type { ServerConfig } from "../config.ts";
import { OpCode } from "../protocol/op-codes.ts";
import type { TxnHeader } from "../protocol/txns.ts";

/** A leader that cannot commit gives up after syncLimit. This allows for a long pause of its process as well. */
const UNCOMMITTED_AGE_MAX: Millis = 120_000;

export class CommitEvidence {
  /** The last txn known to be committed, or 0. */
  zxid: Zxid;
  readonly #sessionsWait: boolean;
  readonly #ageMax: Millis;
  #previous: Zxid;
  #newestSession: TxnHeader | undefined;
  #ageing: TxnHeader | undefined;

  /** A server takes snapshots only of committed txns. */
  constructor({ ensemble, tickTime }: ServerConfig, snapshot: Zxid) {
    this.zxid = counterOf(snapshot) > 0 ? snapshot : ZXID_ZERO;
    this.#previous = this.zxid;
    // With local sessions a createSession proves nothing: the request that caused an upgrade follows it at once.
    this.#sessionsWait = ensemble?.localSessionsEnabled !== true;
    this.#ageMax = UNCOMMITTED_AGE_MAX + (ensemble?.syncLimit ?? 0) * tickTime;
  }

  /** Call it for each txn, in zxid order. */
  onLogged(header: TxnHeader): void {
    const { zxid, type } = header;
    // Epoch 0 is a standalone server's. A leader proposes only after all earlier epochs are committed.
    if (epochOf(zxid) === 0) this.zxid = zxid;
    else if (epochOf(zxid) > epochOf(this.#previous)) this.zxid = this.#previous;
    this.#previous = zxid;
    if (type === OpCode.createSession) this.#newestSession = this.#sessionsWait ? header : undefined;
    // A client sends requests only after its session is committed.
    else if (type !== OpCode.closeSession && header.clientId === this.#newestSession?.clientId) {
      this.#raise(this.#newestSession.zxid);
      this.#newestSession = undefined;
    }
    this.#ageing ??= header;
    if (header.time - this.#ageing.time <= this.#ageMax) return;
    this.#raise(this.#ageing.zxid);
    this.#ageing = header;
  }

  #raise(zxid: Zxid): void {
    if (zxid > this.zxid) this.zxid = zxid;
  }
}
