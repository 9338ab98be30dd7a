/**
 * Checks that no session expires early (invariant E2). The timeout counts from the latest of: the start of the leader's
 * epoch, the session's creation, the last packet that this leader answered or proposed for it, the last resume that it
 * validated, and the last packet that a healthy learner answered and had time to report. Packets are requests, pings
 * and setWatches; each was sent at `asked`.
 */
import type { Millis, RoleName } from "../../../core/actor.ts";
import { epochOf } from "../../../core/base/zxid.ts";
import type { Zxid } from "../../../core/base/zxid.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import type { TxnEntry } from "../../../core/protocol/txns.ts";
import { nameOf } from "../../base/names.ts";
import type { Micros } from "../../base/time.ts";
import { MICROS_PER_MILLI } from "../../base/time.ts";
import { clockRateOf, sessionTimeoutsOf, touchDelayOf } from "../../scenario/bounds.ts";
import type { Scenario } from "../../scenario/scenario.ts";
import { clientsOf } from "../../scenario/scenario.ts";
import type { Health } from "../health.ts";
import type { ClientHistory } from "../../workload/history.ts";
import { isSessionRefusal } from "./txns.ts";
import type { Observer } from "../../faults/fact-listener.ts";
import type { ReportViolation } from "../../base/finding.ts";
import { finding } from "../../base/finding.ts";

/** A server's attempt to become a learner of `leader`, which began `at`. */
interface Join {
  readonly leader: string;
  readonly at: Micros;
}

/** The server that orders the txns, and since when it has. */
export interface Term {
  readonly host: string;
  readonly since: Micros;
}

/** Records each epoch's leader, who tried to join it, and when each txn was proposed and committed. */
export class Terms implements Observer {
  readonly leaders: Map<number, Term> = new Map();
  readonly proposed: Map<number, Micros> = new Map();
  readonly committed: Map<number, Micros> = new Map();
  /** The txns that their own leader committed. The others were in a later leader's initial history. */
  readonly committedByProposer: Set<number> = new Set();
  /** The attempts after which the server has not served. */
  readonly unfinishedJoins: Set<Join> = new Set();
  readonly #lastJoins: Map<string, Join> = new Map();
  protected readonly now: () => Micros;

  constructor(now: () => Micros) {
    this.now = now;
  }
  /** The term in which this txn was proposed. */
  termOf(zxid: number): Term | undefined {
    return this.leaders.get(epochOf(zxid as Zxid));
  }
  onEstablished(host: string, epoch: number): void {
    this.leaders.set(epoch, { host, since: this.now() });
  }
  onProposed(_host: string, zxid: number): void {
    this.proposed.set(zxid, this.now());
  }
  onCommitted(host: string, zxid: number): void {
    if (this.committed.has(zxid)) return;
    this.committed.set(zxid, this.now());
    if (this.leaders.get(epochOf(zxid as Zxid))?.host === host) this.committedByProposer.add(zxid);
  }
  onElected(host: string, leader: number): void {
    const join = { leader: nameOf(leader), at: this.now() };
    this.#lastJoins.set(host, join);
    if (join.leader !== host) this.unfinishedJoins.add(join);
  }
  onRole(host: string, role: RoleName, epoch: number): void {
    const join = this.#lastJoins.get(host);
    const servesAsLearner = epoch > 0 && (role === "following" || role === "observing");
    if (join !== undefined && servesAsLearner) this.unfinishedJoins.delete(join);
  }
}

/**
 * A standalone server reports no epoch, proposal or commit. It proposes a txn when it logs it, and commits it when it
 * applies it. Each start and each restore begins a term, because it gives every session its whole timeout again.
 */
export class StandaloneTerms extends Terms {
  current: Term | undefined;
  readonly #terms: Map<number, Term | undefined> = new Map();

  override termOf(zxid: number): Term | undefined {
    return this.#terms.get(zxid);
  }
  onRecovered(host: string): void {
    this.current = { host, since: this.now() };
  }
  /** The zxids that a crash or a full disk has lost are used again. */
  onLogged(host: string, zxid: number): void {
    this.onProposed(host, zxid);
    this.committed.delete(zxid);
    this.#terms.set(zxid, this.current);
  }
  onApplied(host: string, zxid: number): void {
    this.onCommitted(host, zxid);
  }
}

/** Returns how many sessions expired. `Terms` and `Health` must have watched the whole run. */
export function checkExpiry(
  txns: readonly TxnEntry[],
  { calls, keepAlives, connections }: Pick<ClientHistory, "calls" | "keepAlives" | "connections">,
  terms: Terms,
  health: Health,
  scenario: Scenario,
  report: ReportViolation,
): number {
  const { leaders, proposed } = terms;
  const sessions = new Map<bigint, { readonly timeout: Millis; since: Micros }>();
  const clockRate = clockRateOf(scenario);
  const touchReportTakes = touchDelayOf(scenario) * MICROS_PER_MILLI;
  // As in Java, an auth packet does not keep a session alive.
  const packets = [...calls.filter(({ request }) => request.op !== "addAuth"), ...keepAlives];
  // A learner resumes a global session only after the leader has renewed it.
  const leaderValidates = scenario.ensemble.localSessionsEnabled !== true;
  /**
   * A resume may lower the timeout, and servers that do not hear of it keep the earlier one. So either may apply
   * (limit: changed-timeout).
   */
  const resumedTimeoutOf = (session: bigint, by: Micros): Millis => {
    if (!keepAlives.some((one) => one.kind === "resume" && one.session === session && one.asked <= by)) return Infinity;
    const client = connections.find((one) => one.session === session)?.client ?? "";
    const asked = scenario.clients[clientsOf(scenario).indexOf(client)]?.dialect?.resumeTimeout ?? Infinity;
    return Math.max(asked, sessionTimeoutsOf(scenario)[0]);
  };
  let expired = 0;
  for (const entry of txns) {
    const { header, txn } = entry;
    const { clientId, zxid, cxid } = header;
    const at = proposed.get(zxid);
    if (at === undefined) continue;
    if (txn.type === OpCode.createSession) sessions.set(clientId, { timeout: txn.timeOut, since: at });
    const session = sessions.get(clientId);
    const epoch = epochOf(zxid as Zxid);
    const leader = terms.termOf(zxid);
    if (session === undefined || leader === undefined) continue;
    // Server-generated requests have cxid 0. A failed request may have come over a connection that the client had left.
    if (cxid !== 0 && txn.type !== OpCode.error && !isSessionRefusal(entry)) session.since = at;
    if (txn.type !== OpCode.closeSession) continue;
    // The session may also expire while its own closeSession is in flight, so only the first close is checked.
    sessions.delete(clientId);
    if (cxid !== 0) continue;
    expired++;
    let heard = Math.max(session.since, leader.since);
    // After that, another leader may have validated a resume.
    const nextTerm = Math.min(...Array.from(leaders, ([other, { since }]) => (other > epoch ? since : Infinity)));
    for (const packet of packets) {
      if (packet.session !== clientId || packet.epoch !== epoch) continue;
      const touchReport = { from: packet.asked, to: packet.answered + touchReportTakes };
      const isValidated = leaderValidates && "kind" in packet && packet.kind === "resume";
      // A packet that the leader may not have heard of does not count (limit: unheard-session).
      const isHeard =
        packet.server === leader.host || (isValidated && packet.answered < nextTerm)
          ? packet.answered < at
          : touchReport.to < at && health.isHealthy(packet.server, leader.host, epoch, touchReport, false);
      if (isHeard) heard = Math.max(heard, packet.asked);
    }
    const silentFor = ((at - heard) / MICROS_PER_MILLI) * clockRate;
    const timeout = Math.min(session.timeout, resumedTimeoutOf(clientId, at));
    if (Math.ceil(silentFor) >= timeout) continue;
    const what = finding`session ${{ session: clientId }} with a timeout of ${timeout} ms expired (${{ zxid }})`;
    report(
      "E2",
      finding`${what} only ${Math.floor(silentFor)} ms after ${{ host: leader.host }} became leader or last heard from it`,
      at,
    );
  }
  return expired;
}
