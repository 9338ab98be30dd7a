/** What the hosts of a simulation report, and the dispatch of those reports to observers such as the checkers. */
import type { DiskOutcome, Facts, Millis, Refusal, RoleName, ServerMark, SyncMode } from "../../../core/actor.ts";
import type { DiskRequest } from "../disk/disk.ts";
import type { Exit } from "./types.ts";

/** An observer has the methods that it needs. They run inside an actor's handler, so they must only read. */
export interface HostObserver {
  /** The server has handed a txn to its log. The txn is not durable yet. */
  onLogged?(host: string, zxid: number): void;
  /** The server knows that all its txns up to `zxid` are durable. */
  onDurable?(host: string, zxid: number): void;
  /** A learner may apply a txn before it logs it. `digest` is that of the tree after the txn, modulo 2^53. */
  onApplied?(host: string, zxid: number, digest: number): void;
  /** The server has applied the txn that creates a global session. */
  onSessionOpened?(host: string, session: bigint, timeout: Millis): void;
  /** The server has applied the txn that closes a session, also after an expiry. */
  onSessionClosed?(host: string, session: bigint): void;
  /** The server has read its disk after a start. `zxid` is -1 if it has found no history that it can use. */
  onRecovered?(host: string, zxid: number, digest: number): void;
  /** A member has taken a role (`epoch` is 0), or begins to serve in it. A standalone server reports no role. */
  onRole?(host: string, role: RoleName, epoch: number): void;
  /** An election has ended on this member. `leader` is the id of the server that it chose. */
  onElected?(host: string, leader: number, epoch: number): void;
  /** The member's acceptedEpoch is durable. A member also reports the one that it reads at a start. */
  onPromised?(host: string, epoch: number): void;
  /** The member's currentEpoch is durable. A member also reports the one that it reads at a start. */
  onAdopted?(host: string, epoch: number): void;
  /** A quorum has acknowledged this leader's NEWLEADER, which commits its history up to `zxid`. */
  onEstablished?(host: string, epoch: number, zxid: number): void;
  /** A learner has received DIFF, TRUNC or SNAP with this zxid. */
  onSynced?(host: string, how: SyncMode, zxid: number): void;
  /** A leader has proposed a txn. */
  onProposed?(host: string, zxid: number): void;
  /** A learner has sent the ACK of a txn. The ACK of NEWLEADER has a zxid with the counter 0. */
  onAcknowledged?(host: string, zxid: number): void;
  /**
   * A leader has a quorum for a txn, or a learner has received its COMMIT. The COMMITs of a DIFF can come before the
   * leader's `onEstablished`. A standalone server reports no commit.
   */
  onCommitted?(host: string, zxid: number): void;
  /** The configuration with this version has taken effect on the member. */
  onActivated?(host: string, version: number): void;
  /** A member stops leading, following or observing. `reason` is for people. */
  onLeftRole?(host: string, role: RoleName, reason: string): void;
  /** The server closes the connection of a session, given in hexadecimal, and goes on serving. `reason` is for people. */
  onDroppedClient?(host: string, session: string, reason: string): void;
  /** A leader closes a learner's connection. `reason` is for people. */
  onDroppedLearner?(host: string, learner: number, reason: string): void;
  /** The server has reached a rare branch. `detail` is the session of an expiry, and otherwise for people. */
  onMark?(host: string, mark: ServerMark, detail?: string): void;
  /** The server has refused a file or a message, or a write has failed. `detail` is for people. */
  onRefused?(host: string, what: Refusal, detail: string, zxid?: number): void;
  /** A log line. Its wording may change, so no check may depend on it. */
  onLog?(host: string, ...line: Parameters<Facts["log"]>): void;
  /** An operation has taken effect on the host's disk, or has failed. The actor does not know yet. */
  onDiskOp?(host: string, request: DiskRequest, outcome: DiskOutcome): void;
  /** The process of a server or a client has ended. `power`: by a power loss, which can lose unsynced writes. */
  onExit?(host: string, power: boolean, exit: Exit): void;
}

/** For each method, the observers that have it, in the order in which they were added. */
export type Observers = { readonly [Method in keyof HostObserver]-?: Required<Pick<HostObserver, Method>>[] };

export function observersOf(...observers: readonly HostObserver[]): Observers {
  // prettier-ignore
  const all: Observers = {
    onLogged: [], onDurable: [], onApplied: [], onSessionOpened: [], onSessionClosed: [], onRecovered: [], onRole: [],
    onElected: [], onPromised: [], onAdopted: [], onEstablished: [], onSynced: [], onProposed: [], onAcknowledged: [],
    onCommitted: [], onActivated: [], onLeftRole: [], onMark: [], onRefused: [], onLog: [], onDiskOp: [], onExit: [],
    onDroppedClient: [], onDroppedLearner: [],
  };
  for (const observer of observers) addObserver(all, observer);
  return all;
}

export const OBSERVER_METHODS = Object.keys(observersOf()) as readonly (keyof HostObserver)[];

export function addObserver(all: Observers, observer: HostObserver): void {
  for (const method of OBSERVER_METHODS) if (observer[method] !== undefined) all[method].push(observer as never);
}

/** Passes what one host's actor reports to the observers. It allocates nothing, since every txn passes through it. */
export class HostFacts implements Facts {
  hasRecovered = false;
  #txnsLogged = 0;
  /** Since the last start. To expire one session again and again is no progress. */
  readonly #expired = new Set<string | undefined>();
  readonly #host: string;
  readonly #all: Observers;

  constructor(host: string, observers: Observers) {
    this.#host = host;
    this.#all = observers;
  }

  /**
   * Grows with work that need not have an effect. The log gathers txns while a sync is in progress. A session without a
   * connection expires unseen if it is local, or if its closeSession has to wait.
   */
  get progress(): number {
    return this.#txnsLogged + this.#expired.size;
  }

  logged(zxid: number): void {
    this.#txnsLogged++;
    for (const one of this.#all.onLogged) one.onLogged(this.#host, zxid);
  }
  durable(zxid: number): void {
    for (const one of this.#all.onDurable) one.onDurable(this.#host, zxid);
  }
  applied(zxid: number, digest: number): void {
    for (const one of this.#all.onApplied) one.onApplied(this.#host, zxid, digest);
  }
  sessionOpened(session: bigint, timeout: Millis): void {
    for (const one of this.#all.onSessionOpened) one.onSessionOpened(this.#host, session, timeout);
  }
  sessionClosed(session: bigint): void {
    for (const one of this.#all.onSessionClosed) one.onSessionClosed(this.#host, session);
  }
  recovered(zxid: number, digest: number): void {
    this.hasRecovered = true;
    this.#expired.clear();
    for (const one of this.#all.onRecovered) one.onRecovered(this.#host, zxid, digest);
  }
  role(role: RoleName, epoch: number): void {
    for (const one of this.#all.onRole) one.onRole(this.#host, role, epoch);
  }
  elected(leader: number, epoch: number): void {
    for (const one of this.#all.onElected) one.onElected(this.#host, leader, epoch);
  }
  promised(epoch: number): void {
    for (const one of this.#all.onPromised) one.onPromised(this.#host, epoch);
  }
  adopted(epoch: number): void {
    for (const one of this.#all.onAdopted) one.onAdopted(this.#host, epoch);
  }
  established(epoch: number, zxid: number): void {
    for (const one of this.#all.onEstablished) one.onEstablished(this.#host, epoch, zxid);
  }
  synced(how: SyncMode, zxid: number): void {
    for (const one of this.#all.onSynced) one.onSynced(this.#host, how, zxid);
  }
  proposed(zxid: number): void {
    for (const one of this.#all.onProposed) one.onProposed(this.#host, zxid);
  }
  acknowledged(zxid: number): void {
    for (const one of this.#all.onAcknowledged) one.onAcknowledged(this.#host, zxid);
  }
  committed(zxid: number): void {
    for (const one of this.#all.onCommitted) one.onCommitted(this.#host, zxid);
  }
  activated(version: number): void {
    for (const one of this.#all.onActivated) one.onActivated(this.#host, version);
  }
  leftRole(role: RoleName, reason: string): void {
    for (const one of this.#all.onLeftRole) one.onLeftRole(this.#host, role, reason);
  }
  droppedClient(session: string, reason: string): void {
    for (const one of this.#all.onDroppedClient) one.onDroppedClient(this.#host, session, reason);
  }
  droppedLearner(learner: number, reason: string): void {
    for (const one of this.#all.onDroppedLearner) one.onDroppedLearner(this.#host, learner, reason);
  }
  mark(mark: ServerMark, detail?: string): void {
    if (mark === "sessionExpired" || mark === "localSessionExpired") this.#expired.add(detail);
    for (const one of this.#all.onMark) one.onMark(this.#host, mark, detail);
  }
  refused(what: Refusal, detail: string, zxid?: number): void {
    for (const one of this.#all.onRefused) one.onRefused(this.#host, what, detail, zxid);
  }
  log(...[level, message, fields]: Parameters<Facts["log"]>): void {
    for (const one of this.#all.onLog) one.onLog(this.#host, level, message, fields);
  }
}
