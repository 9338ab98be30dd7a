/**
 * No session expires early (E2). The timeout counts from the latest of: the start of the leader's epoch, the
 * session's creation, and the last request that this leader answered or proposed for it.
 */
import type { Millis } from "../../../core/actor.ts";
import { epochOf } from "../../../core/base/zxid.ts";
import type { Zxid } from "../../../core/base/zxid.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import type { TxnEntry } from "../../../core/protocol/txns.ts";
import type { Blame } from "../checker.ts";
import { showZxid } from "../checker.ts";
import type { Micros } from "../../events.ts";
import { MICROS_PER_MILLI } from "../../events.ts";
import type { FactListener, FactName } from "../../facts.ts";
import { nameOf } from "../../session-name.ts";
import type { Call } from "../../workload/history.ts";

/** The leader and start of each epoch, and the time of each proposal. */
export class Terms implements FactListener {
  readonly hears: readonly FactName[] = ["established", "proposed"];
  readonly leaders: Map<number, { readonly host: string; readonly since: Micros }> = new Map();
  readonly proposed: Map<number, Micros> = new Map();
  readonly #now: () => Micros;

  constructor(now: () => Micros) {
    this.#now = now;
  }
  fact(host: string, name: FactName, a: number | bigint): void {
    if (name === "established") this.leaders.set(Number(a), { host, since: this.#now() });
    else if (name === "proposed") this.proposed.set(Number(a), this.#now());
  }
}

/** `pace`: how much faster than the world's a server's clock may run. Returns how many sessions ended like that. */
export function checkExpiry(
  txns: readonly TxnEntry[],
  calls: readonly Call[],
  { leaders, proposed }: Terms,
  pace: number,
  blame: Blame,
): number {
  const sessions = new Map<bigint, { readonly timeout: Millis; since: Micros }>();
  let expired = 0;
  for (const { header, txn } of txns) {
    const { clientId, zxid, cxid } = header;
    const at = proposed.get(zxid);
    if (at === undefined) continue;
    if (txn.type === OpCode.createSession) sessions.set(clientId, { timeout: txn.timeOut, since: at });
    const session = sessions.get(clientId);
    const epoch = epochOf(zxid as Zxid);
    const leader = leaders.get(epoch);
    if (session === undefined || leader === undefined) continue;
    // Servers number the requests that they make for a session with 0. What failed may have come from where the client was.
    if (cxid !== 0 && txn.type !== OpCode.error) session.since = at;
    if (txn.type !== OpCode.closeSession) continue;
    // While that is on its way, its time may run out as well.
    sessions.delete(clientId);
    if (cxid !== 0) continue;
    expired++;
    let heard = Math.max(session.since, leader.since);
    for (const call of calls) {
      if (call.session !== clientId || call.server !== leader.host || call.epoch !== epoch) continue;
      // As in Java, an auth packet does not keep a session alive.
      if (call.request.op === "addAuth") continue;
      if (call.answered < at) heard = Math.max(heard, call.asked);
    }
    const had = ((at - heard) / MICROS_PER_MILLI) * pace;
    if (Math.ceil(had) >= session.timeout) continue;
    const what = `session ${nameOf(clientId)} with a timeout of ${session.timeout} ms expired (${showZxid(zxid)})`;
    blame("E2", `${what} only ${Math.floor(had)} ms after ${leader.host} became leader or last heard from it`, at);
  }
  return expired;
}
