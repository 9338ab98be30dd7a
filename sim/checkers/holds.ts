/**
 * Checks what happens to a member's client connections from the end of its role until it serves again. A hold is silent
 * and bounded (S2), and a connection is closed only for one of the reasons in docs/internals/held-connections.md (L13).
 * Times are those of the member's own clock.
 */
import type { DiskOutcome, Millis, RoleName, ServerMark, SyncMode } from "../../core/actor.ts";
import type { SessionId } from "../../core/base/ids.ts";
import { formatSession } from "../../core/base/ids.ts";
import { Reader } from "../../core/jute/reader.ts";
import { OpCode } from "../../core/protocol/op-codes.ts";
import { readTxnEntry } from "../../core/protocol/txns.ts";
import type { Peer } from "../../core/server/peer/peer.ts";
import type { PasswordState } from "../../core/session/password-state.ts";
import { DefaultMap } from "../base/default-map.ts";
import type { Finding, ReportViolation } from "../base/finding.ts";
import { finding } from "../base/finding.ts";
import type { Micros } from "../base/time.ts";
import { MICROS_PER_MILLI } from "../base/time.ts";
import type { Observer } from "../faults/fact-listener.ts";
import { restoreNotedBy } from "../workload/admin.ts";
import type { DiskRequest } from "../world/disk/disk.ts";
import type { SimHost } from "../world/host/host.ts";
import type { Traced } from "../world/kernel/trace.ts";
import type { Inspector } from "./derived-state.ts";
import { isMove } from "./history/txns.ts";
import type { Contact, Contacts } from "./steps/contacts.ts";
import { grantedTo } from "./steps/contacts.ts";

export interface HoldSetup {
  readonly contacts: Contacts;
  /** Whether the contacts, and the answers to pings, are still being decoded. */
  readonly seesClients: () => boolean;
  readonly seesLinks: () => boolean;
  readonly now: () => Micros;
  readonly clockOf: (host: string) => Millis;
  readonly peerOf: (host: string) => Peer;
  readonly payloadOf: (zxid: number) => Uint8Array | undefined;
  /** How often a server has closed a connection at a documented limit. */
  readonly closesAtLimits: () => number;
  readonly report: ReportViolation;
}

/** What a member has done since its process started. */
class Member {
  /** 0 while it does not serve. */
  epoch = 0;
  role: RoleName = "looking";
  servedAt: Millis = 0;
  /** Its leases began no earlier. */
  confirmedAt: Millis = 0;
  /** The same for the last epoch. Those leases go on, in `keptFrom`, until the leader has confirmed the kept sessions. */
  lastLease: Millis = 0;
  keptFrom: Millis | undefined;
  /** Of a leader: when it made each proposal that is not committed. */
  readonly proposedAt = new Map<number, Millis>();
  readonly applied: { readonly at: Micros; readonly zxid: number }[] = [];
  /** The sessions that it has expired, or whose connections it has closed for a reason of their own, in this role. */
  readonly givenUp = new Map<string, Micros>();
  /** It has said that it leaves this role, and goes on running. */
  leaves = false;
  hasLostQuorum = false;
  /** The newest one, and earlier ones of the same event. */
  gaps: Gap[] = [];
}

/** The time between two of a member's epochs. */
interface Gap {
  readonly epoch: number;
  /** It has been an observer in that epoch or since, even one that has not served. */
  hasObserved: boolean;
  readonly since: Millis;
  /** How many txns the member had applied by then. */
  readonly applied: number;
  readonly confirmedAt: Millis;
  /** The leases may have begun later, because the wire does not show that time. */
  readonly isEstimate: boolean;
  readonly passwords: PasswordState;
  readonly givenUp: ReadonlyMap<string, Micros>;
  /** The connections that were open, with the packets that each had been sent after the event that ended the role. */
  readonly open: Map<Contact, number | undefined>;
  /** The latest time at which the leases may have begun. Set after that event. */
  confirmedBy: Millis | undefined;
  /** The newest configuration that the member has activated since. */
  activated: number | undefined;
  /** Something has happened that closes every connection. */
  closesAll: boolean;
  isOver: boolean;
}

export class Holds implements Observer, Inspector {
  /** The connections that were held, and those that were open at the end of a role. */
  held = 0;
  premises = 0;
  readonly #setup: HoldSetup;
  readonly #members = new DefaultMap<string, Member>(() => new Member());
  /** An end stays open until its late close arrives, even if its process has exited by then. */
  readonly #exitedAt = new Map<string, Micros>();
  /** Each close at a limit excuses one connection. */
  #closedAtLimits = 0;

  constructor(setup: HoldSetup) {
    this.#setup = setup;
    setup.contacts.onReported = (host) => void (this.#members.of(host).confirmedAt = setup.clockOf(host));
  }

  onRole(host: string, role: RoleName, epoch: number): void {
    const member = this.#members.of(host);
    const gap = member.gaps.at(-1);
    if (role === "readonly") return this.#excuse(host);
    if (role === "observing" && gap !== undefined) gap.hasObserved = true;
    if (epoch === 0) return member.epoch > 0 ? this.#begin(host, member) : undefined;
    const servedAt = this.#setup.clockOf(host);
    Object.assign(member, { epoch, role, servedAt, confirmedAt: servedAt, leaves: false, hasLostQuorum: false });
    if (gap === undefined) return;
    gap.isOver = true;
    const { ensemble, passwords } = this.#setup.peerOf(host);
    const [before, now] = [gap.passwords, passwords.state!];
    gap.closesAll ||= epoch !== gap.epoch + 1 || (role === "leading" && ensemble.leaderServes === false);
    gap.closesAll ||= gap.activated !== undefined && !member.applied.some(({ zxid }) => zxid === gap.activated);
    gap.closesAll ||= !now.isSettled || now.key !== before.key || now.isSecret !== before.isSecret;
  }

  #begin(host: string, member: Member): void {
    const { contacts, clockOf, peerOf } = this.#setup;
    const exitedAt = this.#exitedAt.get(host) ?? -1;
    const open = [...contacts.of(host)].filter((one) => one.isGranted && isOpen(one) && one.openedAt > exitedAt);
    member.gaps.push({
      epoch: member.epoch,
      hasObserved: member.role === "observing",
      since: clockOf(host),
      applied: member.applied.length,
      confirmedAt: member.keptFrom ?? member.confirmedAt,
      isEstimate: member.role === "leading" || member.keptFrom !== undefined,
      activated: undefined,
      passwords: peerOf(host).passwords.state!,
      givenUp: new Map(member.givenUp),
      open: new Map(open.map((one) => [one, undefined])),
      confirmedBy: undefined,
      closesAll:
        !member.leaves || member.hasLostQuorum || peerOf(host).ensemble.logsMoves === false || isExcluded(peerOf(host)),
      isOver: false,
    });
    this.premises += open.length;
    member.epoch = 0;
    member.lastLease = member.keptFrom ?? member.confirmedAt;
    member.keptFrom = undefined;
    member.givenUp.clear();
    member.proposedAt.clear();
  }

  #excuse(host: string): void {
    for (const gap of this.#members.of(host).gaps) gap.closesAll = true;
  }

  onLeftRole(host: string, role: RoleName): void {
    const member = this.#members.of(host);
    member.leaves = true;
    // A leader forgets when it last heard from a follower that disconnects.
    if (role === "leading" && !hasAllFollowers(this.#setup.peerOf(host))) member.confirmedAt = member.servedAt;
  }
  onMark(host: string, mark: ServerMark, session?: string): void {
    const member = this.#members.of(host);
    if (mark === "quorumLost") member.hasLostQuorum = true;
    if (mark === "connectionsKept" && member.role !== "leading") member.keptFrom = member.lastLease;
    if (mark === "keptSessionsReported") member.keptFrom = undefined;
    if (mark === "sessionExpired") this.onDroppedClient(host, session!);
  }
  onDroppedClient(host: string, session: string): void {
    const member = this.#members.of(host);
    if (member.epoch > 0) member.givenUp.set(session, this.#setup.now());
  }
  onSynced(host: string, how: SyncMode): void {
    if (how !== "diff") this.#excuse(host);
  }
  /** A running member recovers again after a salvage, or after it has given up its history. */
  onRecovered(host: string): void {
    this.#excuse(host);
  }
  onDiskOp(host: string, request: DiskRequest, _outcome: DiskOutcome): void {
    if (restoreNotedBy(request) !== undefined) this.#excuse(host);
  }
  onProposed(host: string, zxid: number): void {
    this.#members.of(host).proposedAt.set(zxid, this.#setup.clockOf(host));
  }
  /** A leader has heard from a quorum since it made the proposal. */
  onCommitted(host: string, zxid: number): void {
    const member = this.#members.of(host);
    member.confirmedAt = Math.max(member.confirmedAt, member.proposedAt.get(zxid) ?? 0);
    member.proposedAt.delete(zxid);
  }
  onApplied(host: string, zxid: number): void {
    this.#members.of(host).applied.push({ at: this.#setup.now(), zxid });
  }
  onActivated(host: string, version: number): void {
    for (const gap of this.#members.of(host).gaps) gap.activated = version;
  }
  onExit(host: string): void {
    this.#members.delete(host);
    this.#exitedAt.set(host, this.#setup.now());
  }

  afterEvent(host: SimHost, event: Traced): void {
    const member = this.#members.get(host.name);
    if (member === undefined || member.gaps.length === 0) return;
    if (event === "asked to stop") this.#excuse(host.name);
    for (const gap of this.#setup.seesClients() ? member.gaps : []) {
      // An answer to a ping is not sent if its event ends the role.
      const isKnown = !gap.isEstimate && event !== "received" && this.#setup.seesLinks();
      gap.confirmedBy ??= isKnown ? gap.confirmedAt : gap.since;
      for (const contact of gap.open.keys()) this.#check(host, event, gap, contact);
    }
    member.gaps = member.gaps.filter(({ isOver, open }) => !isOver && open.size > 0);
  }

  #check(host: SimHost, event: Traced, gap: Gap, contact: Contact): void {
    const { clockOf, report } = this.#setup;
    const now = clockOf(host.name);
    const packets = gap.open.get(contact) ?? contact.packets;
    const subject = (): Finding => finding`the connection of session ${{ session: contact.session }}`;
    const after = (): string => `${now - gap.since} ms after its role in epoch ${gap.epoch} ended`;
    const isClosed = contact.serverEnd.asked === "closed";
    if (contact.packets > packets && (isClosed || !gap.isOver))
      report("S2", finding`${{ server: host.name }} sent on ${subject()} without serving it, ${after()}`);
    if (!isOpen(contact)) {
      // One event may end a hold and the next role too, and does not show which of them has closed the connection.
      const gaps = this.#members.of(host.name).gaps.filter(({ open }) => open.has(contact));
      if (isClosed && !gaps.some((one) => this.#mayClose(host.name, one, contact)))
        report("L13", finding`${{ server: host.name }} closed ${subject()} without need, ${after()}`);
      for (const { open } of gaps) open.delete(contact);
      return;
    }
    // It may take a while to send the last replies before it closes.
    if (contact.closesSession || isGivenUp(gap, contact)) return void gap.open.delete(contact);
    if (gap.open.get(contact) === undefined) this.held++;
    gap.open.set(contact, packets);
    const until = this.#endOfHold(host.name, gap, contact, gap.confirmedBy!);
    const isOverdue = now >= until && (gap.isOver || event === "deadline");
    if (isOverdue || (!gap.isOver && host.actor!.deadline() > until))
      report("S2", finding`${{ server: host.name }} holds ${subject()} beyond ${until - gap.since} ms, ${after()}`);
  }

  /** Half of what is left of a lease that began at `confirmedAt`, and at most the setting. */
  #endOfHold(host: string, { since }: Gap, contact: Contact, confirmedAt: Millis): Millis {
    const { config, ensemble, database } = this.#setup.peerOf(host);
    // The next leader gives a session the timeout with which it was created.
    const created = database?.sessions.get(contact.session as SessionId)?.timeout;
    const timeout = Math.min(grantedTo(contact, config), created ?? Infinity);
    const lease = Math.max(Math.floor((2 * timeout) / 3), config.tickTime);
    return since + Math.max(0, Math.min(Math.floor((confirmedAt + lease - since) / 2), ensemble.electionHoldTime));
  }

  #mayClose(host: string, gap: Gap, contact: Contact): boolean {
    const { clockOf, now, peerOf, closesAtLimits } = this.#setup;
    const { config, ensemble, view, myId, role } = peerOf(host);
    if (gap.closesAll || clockOf(host) >= this.#endOfHold(host, gap, contact, gap.confirmedAt)) return true;
    // An observer that has to keep a log from now on begins it with a snapshot, as after SNAP.
    const keepsLog = view.isVoter(myId) || role?.kind === "following";
    if (gap.hasObserved && !ensemble.observerLogs && keepsLog) return true;
    if (contact.closesSession || isGivenUp(gap, contact) || (gap.isOver && contact.unrepeatable.size > 0)) return true;
    const wasNeverHeld = gap.open.get(contact) === undefined;
    if (wasNeverHeld && config.requestThrottleLimit > 0 && contact.unanswered > 0) return true;
    // The idle timeout still applies. The margin is for a fast clock.
    if (now() - contact.heardAt > (grantedTo(contact, config) * MICROS_PER_MILLI) / 2) return true;
    if (this.#hasLostSession(host, gap, contact)) return true;
    return this.#closedAtLimits < closesAtLimits() && ++this.#closedAtLimits > 0;
  }

  /** Whether the session is local or has moved, or has had a txn of another connection since the role ended. */
  #hasLostSession(host: string, gap: Gap, contact: Contact): boolean {
    let isGlobal = false;
    for (const [i, { at, zxid }] of this.#members.of(host).applied.entries()) {
      const payload = at < contact.openedAt ? undefined : this.#setup.payloadOf(zxid);
      const entry = payload && readTxnEntry(new Reader(payload));
      if (entry?.header.clientId !== contact.session || contact.xids.has(entry.header.cxid)) continue;
      const { type } = entry.header;
      // The first move or createSession has opened this connection.
      if (i >= gap.applied || type === OpCode.closeSession || (isGlobal && isMove(entry))) return true;
      isGlobal ||= isMove(entry) || type === OpCode.createSession;
    }
    return !isGlobal;
  }
}

function hasAllFollowers({ role, view, myId }: Peer): boolean {
  const connected = role!.describe().learners.map(({ id }) => id);
  return view.voters().every((id) => id === myId || connected.includes(id));
}

/** The next leader admits no server that a reconfig has removed. */
function isExcluded({ ensemble, view, myId }: Peer): boolean {
  return ensemble.verifyMembers && !view.has(myId);
}

function isOpen({ serverEnd }: Contact): boolean {
  return serverEnd.open === true && serverEnd.asked !== "closed";
}

function isGivenUp({ givenUp }: Gap, { session, openedAt }: Contact): boolean {
  return (givenUp.get(formatSession(session as SessionId)) ?? -1) >= openedAt;
}
