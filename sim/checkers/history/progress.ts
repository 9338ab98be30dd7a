/** Checks that a leader with a healthy quorum commits (invariant L7), and that a healthy ensemble answers (L8). */
import type { Millis } from "../../../core/actor.ts";
import type { Zxid } from "../../../core/base/zxid.ts";
import { epochOf } from "../../../core/base/zxid.ts";
import type { TxnEntry } from "../../../core/protocol/txns.ts";
import { DefaultMap } from "../../base/default-map.ts";
import type { Micros } from "../../base/time.ts";
import { MICROS_PER_MILLI } from "../../base/time.ts";
import type { Electorate } from "../../ensemble/electorate.ts";
import type { Observer } from "../../faults/fact-listener.ts";
import type { Call, ClientHistory, Timeout } from "../../workload/history.ts";
import { isWrite } from "../../workload/history.ts";
import type { Health } from "../health.ts";
import type { Terms } from "./expiry.ts";
import type { ReportViolation } from "../../base/finding.ts";
import { finding } from "../../base/finding.ts";

/** The time allowed for the oldest outstanding proposal. */
const COMMITS_WITHIN: Millis = 500;

type TxnStep = readonly [zxid: number, at: Micros];

/** `electorates`: every configuration of the run (limit: reconfig-quorums). Returns how many proposals were checked. */
export function checkProgress(
  { leaders, proposed, committed }: Terms,
  health: Health,
  electorates: readonly Electorate[],
  delay: Millis,
  report: ReportViolation,
): number {
  const within = COMMITS_WITHIN + delay;
  const servers = [...new Set(electorates.flatMap(({ voters }) => voters))];
  for (const [zxid, proposedAt] of proposed) {
    const from = Math.max(proposedAt, proposed.has(zxid - 1) ? (committed.get(zxid - 1) ?? Infinity) : 0);
    const period = { from, to: from + within * MICROS_PER_MILLI };
    const epoch = epochOf(zxid as Zxid);
    const leader = leaders.get(epoch)?.host;
    if (leader === undefined || (committed.get(zxid) ?? Infinity) <= period.to) continue;
    const healthy = servers.filter((host) => health.isHealthy(host, leader, epoch, period, true));
    if (!healthy.includes(leader) || !electorates.every((voters) => voters.isQuorum(new Set(healthy)))) continue;
    const quorum = finding`although no fault affected ${{ hosts: healthy }}`;
    report("L7", finding`${{ server: leader }} did not commit ${{ zxid }} within ${within} ms, ${quorum}`, period.to);
  }
  return proposed.size;
}

/** When each server took a step with a txn: it logged or applied it. */
export class TxnSteps implements Observer {
  readonly #steps = new DefaultMap<string, TxnStep[]>(() => []);
  readonly #now: () => Micros;

  constructor(now: () => Micros) {
    this.#now = now;
  }
  of(server: string): readonly TxnStep[] {
    return this.#steps.of(server);
  }
  onLogged(host: string, zxid: number): void {
    this.#steps.of(host).push([zxid, this.#now()]);
  }
  onApplied(host: string, zxid: number): void {
    this.#steps.of(host).push([zxid, this.#now()]);
  }
}

/** When the client sent the request of each txn, by zxid. */
function sendTimesOf(txns: readonly TxnEntry[], calls: readonly Call[]): Map<number, Micros> {
  const byXid = new Map(calls.map(({ session, xid, asked }) => [`${session} ${xid}`, asked]));
  return new Map(
    txns.flatMap(({ header: { clientId, cxid, zxid } }) => {
      const asked = byXid.get(`${clientId} ${cxid}`);
      return asked === undefined ? [] : [[zxid, asked]];
    }),
  );
}

/** `jitter`: by how much the latencies of two packets may differ. */
export function checkAnswers(
  { timeouts, calls, keepAlives }: Pick<ClientHistory, "timeouts" | "calls" | "keepAlives">,
  txns: readonly TxnEntry[],
  { terms, health, txnSteps }: { readonly terms: Terms; readonly health: Health; readonly txnSteps: TxnSteps },
  servers: readonly string[],
  jitter: Micros,
  report: ReportViolation,
): void {
  for (const timeout of timeouts) {
    const { client, server, from, to } = timeout;
    if (!health.isUndisturbed(servers, timeout)) continue;
    const ping = keepAlives.find(
      ({ session, asked, answered }) => session === timeout.session && from <= asked && asked < to && answered > to,
    );
    const pinged = Math.max((from + to) / 2, ping?.asked ?? 0);
    const steps = [...terms.committed, ...txnSteps.of(server)];
    const isBehind = isBehindBacklog(terms, steps, timeout, sendTimesOf(txns, calls));
    if (isBehind && !isOvertaken(timeout, pinged + jitter, calls)) continue;
    report(
      "L8",
      finding`${{ server }} left ${{ host: client }} without a reply for ${(to - from) / MICROS_PER_MILLI} ms, although nothing failed`,
      to,
    );
  }
}

/**
 * Whether the leader or the client's server still took `steps` with earlier requests in the last quarter of the wait: it
 * was only overloaded. A request can queue before it is proposed, so it is earlier if it was sent before the client's
 * ping, at half of the wait.
 */
function isBehindBacklog(
  terms: Terms,
  steps: readonly TxnStep[],
  { from, to }: Timeout,
  sent: ReadonlyMap<number, Micros>,
): boolean {
  const [pinged, late] = [to - (to - from) / 2, to - (to - from) / 4];
  const isEarlier = (zxid: number): boolean =>
    (terms.proposed.get(zxid) ?? Infinity) <= from || (sent.get(zxid) ?? Infinity) <= pinged;
  return steps.some(([zxid, at]) => late <= at && at <= to && isEarlier(zxid));
}

/** Whether its server took a write that was sent after the client's ping, and committed it while the client waited. */
function isOvertaken({ server, to }: Timeout, pinged: Micros, calls: readonly Call[]): boolean {
  const isLater = ({ asked, answered }: Call): boolean => asked > pinged && answered < to;
  return calls.some((call) => call.server === server && isLater(call) && isWrite(call.request) && call.err === 0);
}
