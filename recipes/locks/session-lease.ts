/**
 * A lower bound on the session's lifetime, so that a lock's holder stops before another client can take over.
 *
 * A reply from one server proves nothing: a partitioned server keeps answering while the leader expires the session. A
 * committed transaction does. So while anything is held, a heartbeat transaction checks the held nodes every sixth of
 * the session timeout. Each extends the lease to a third of the timeout from when it was sent, even if a check fails.
 * The next is due a sixth from that same instant, which leaves a sixth for its round trip.
 *
 * Why a third is safe with Apache's servers: a connected client contacts its server every third of the timeout, and the
 * leader learns of that within half a tick. At the commit, the session therefore has two thirds left, less half a tick
 * (at most a quarter). The margin for late pings and clock drift is a twelfth of the timeout at the default minimum of
 * two ticks, and three tenths with the defaults. A new leader restarts every timeout. A Vivarium leader restarts it on
 * the transaction itself.
 *
 * After a "silence", a long time without a packet from the server, a client may find its session alive just before it
 * expires. Commits then prove nothing until the leader has heard from the client again.
 */
import { AHEAD } from "../../core/client/calls.ts";
import { isConnectionLost } from "../../core/client/errors.ts";
import { recognizeCopies } from "../../core/client/copies.ts";
import { isFinal } from "../../core/client/events.ts";
import { isZooKeeperError } from "../../core/client/index.ts";
import type { ZooKeeper } from "../../core/client/index.ts";
import { retry } from "../base/retry.ts";
import { currentOwner, now, since } from "../base/instants.ts";
import type { Instant, Owner } from "../base/instants.ts";

/**
 * The reason of `Lock.signal`: the lock may now have another holder. Release it anyway, because its session may live on
 * and its node would block the others.
 */
export class LostError extends Error {
  /** The lost lock's node. */
  readonly path: string;

  constructor(path: string, why: string) {
    super(`${path} is lost: ${why}`);
    this.name = "LostError";
    this.path = path;
  }
}
recognizeCopies(LostError, "LostError");

/** Fractions of the session timeout. */
const LEASE = 1 / 3;
const HEARTBEAT = 1 / 6;
const RETRY = 1 / 48;
/** After a long silence: the time until the leader has certainly heard from the client. */
const AFTER_SILENCE = 1 / 3;
/** Nodes per heartbeat, and characters of their paths, to stay below the request size limit. The rest go in the next. */
const CHECKS_MAX = 500;
const CHARACTERS_MAX = 100_000;
/** After a reconnection, the lease must not run out while the application's calls are retried. */
const CHECK_OPTIONS = { retry: false, [AHEAD]: true };

const LEASES: WeakMap<ZooKeeper, SessionLease> = new WeakMap();

export class SessionLease {
  readonly #zk: ZooKeeper;
  readonly #owner: Owner | undefined = currentOwner();
  readonly #held: Map<string, (why: string) => void> = new Map();
  /** When the latest committed transaction was sent. */
  #confirmedAt: Instant | undefined;
  /** The client's count of silences at the last check, and a monotonic time by which the latest had ended. */
  #silences = 0;
  #silentUntil = -Infinity;
  #inFlight = false;
  #timer: ReturnType<typeof setTimeout> | undefined;
  /** The listeners on the client, while anything is held. */
  #subscriptions: (() => void)[] = [];

  /** One lease per session. */
  static of(zk: ZooKeeper): SessionLease {
    let lease = LEASES.get(zk);
    if (lease === undefined) LEASES.set(zk, (lease = new SessionLease(zk)));
    return lease;
  }

  private constructor(zk: ZooKeeper) {
    this.#zk = zk;
  }

  /**
   * Resolves with false if the node is already deleted. Otherwise, until `drop`, calls `lost` once if the node is
   * deleted or the lease runs out. `sentAt`: when its create was sent.
   */
  async hold(path: string, sentAt: Instant, lost: (why: string) => void): Promise<boolean> {
    this.#confirm(sentAt);
    for (let fresh = HEARTBEAT; this.#age() >= fresh; fresh = LEASE) {
      await this.#untilHeard();
      if (!(await retry(() => this.#check([path])))) return false;
    }
    // The node is gone with the session, or is about to go.
    if (this.#zk.over) return false;
    this.#held.set(path, lost);
    if (this.#held.size === 1) this.#start();
    return true;
  }

  /** Whether a transaction that was sent at this instant, and was committed, proves that the session lives now. */
  isProvenBy(sentAt: Instant): boolean {
    return !this.#zk.over && since(sentAt) / this.#zk.sessionTimeout < LEASE && this.#unheardAt(sentAt) <= 0;
  }

  /** Asks a quorum whether the session lives and the node exists. Resolves with when it asked, or undefined if not. */
  async prove(path: string): Promise<Instant | undefined> {
    await this.#untilHeard();
    return retry(async () => {
      const sentAt = now();
      // The leader checks the session before the ACL, which may forbid reads.
      const exists = await this.#check([path]).catch((error: unknown) => {
        if (!isZooKeeperError(error, "NOAUTH")) throw error;
        return true;
      });
      return exists ? sentAt : undefined;
    });
  }

  drop(path: string): void {
    this.#held.delete(path);
    if (this.#held.size > 0) return;
    clearTimeout(this.#timer);
    for (const unsubscribe of this.#subscriptions.splice(0)) unsubscribe();
  }

  /** Checks the clock, because the timer may not have run during a pause. */
  isHeld(path: string): boolean {
    const owner = this.#owner;
    // A simulated test reads the lock from outside the process that owns it. That must not end the lease or run
    // listeners.
    if (owner?.isRunning === false) return owner.alive && this.#held.has(path) && this.#age(owner.instant) < LEASE;
    this.#expire();
    return this.#held.has(path);
  }

  #start(): void {
    this.#subscriptions = [
      this.#zk.onClosing(() => this.#loseAll("its client is being closed")),
      this.#zk.onState((state) => {
        if (isFinal(state)) this.#loseAll(`the session ended (${state})`);
      }),
    ];
    this.#arm(HEARTBEAT - this.#age());
  }

  #onTimer(): void {
    this.#expire();
    if (this.#held.size === 0) return;
    if (this.#inFlight) this.#arm(LEASE);
    else void this.#heartbeat();
  }

  async #heartbeat(): Promise<void> {
    this.#inFlight = true;
    this.#arm(LEASE);
    const paths = this.#nextToCheck();
    const share = paths.length / this.#held.size;
    const sentAt = now();
    let next: number;
    try {
      // The search must not delay the next heartbeat. If it fails, a later heartbeat repeats it.
      if (!(await this.#check(paths))) this.#loseMissing(paths).catch(() => {});
      for (const path of paths) this.#moveToEnd(path);
      // Check every node once per heartbeat interval, however many there are.
      next = HEARTBEAT * share - since(sentAt) / this.#zk.sessionTimeout;
    } catch (error) {
      // Without a connection, the next request waits in the client.
      next = isConnectionLost(error) ? 0 : RETRY;
    }
    this.#inFlight = false;
    this.#arm(next);
  }

  #nextToCheck(): string[] {
    const paths: string[] = [];
    let characters = 0;
    for (const path of this.#held.keys()) {
      characters += path.length;
      if (paths.length === CHECKS_MAX || (paths.length > 0 && characters > CHARACTERS_MAX)) break;
      paths.push(path);
    }
    return paths;
  }

  /** Whether all nodes exist. A quorum confirms either answer. */
  async #check(paths: readonly string[]): Promise<boolean> {
    const sentAt = now();
    let exist = true;
    try {
      await this.#zk.multi(
        paths.map((path) => ({ type: "check", path })),
        CHECK_OPTIONS,
      );
    } catch (error) {
      if (!isZooKeeperError(error, "NONODE")) throw error;
      exist = false;
    }
    this.#confirm(sentAt);
    return exist;
  }

  /** A failed multi names only one missing node. The server that answered has applied all earlier deletes. */
  async #loseMissing(paths: readonly string[]): Promise<void> {
    const stats = await Promise.all(paths.map((path) => this.#zk.exists(path)));
    for (const [index, path] of paths.entries()) {
      if (stats[index] === null) this.#lose(path, "its node was deleted");
    }
  }

  #confirm(sentAt: Instant): void {
    // A late confirmation must not revive an expired lease.
    this.#expire();
    if (this.#unheardAt(sentAt) > 0) return;
    if (this.#confirmedAt === undefined || sentAt.monotonic > this.#confirmedAt.monotonic) this.#confirmedAt = sentAt;
  }

  /** The fraction of the timeout from this instant until the leader has heard from the client again. */
  #unheardAt({ monotonic }: Instant): number {
    const { silences, sessionTimeout } = this.#zk;
    // A client from an older copy of the package has no `sinceSilence`.
    if (silences !== this.#silences) this.#silentUntil = now().monotonic - (this.#zk.sinceSilence ?? 0);
    this.#silences = silences;
    return AFTER_SILENCE - (monotonic - this.#silentUntil) / sessionTimeout;
  }

  async #untilHeard(): Promise<void> {
    const missing = this.#unheardAt(now());
    if (missing <= 0) return;
    await new Promise<void>((resolve) => {
      const end = (): void => {
        clearTimeout(timer);
        unsubscribe();
        resolve();
      };
      const timer = setTimeout(end, Math.ceil(missing * this.#zk.sessionTimeout));
      // The timer would keep the process running.
      const unsubscribe = this.#zk.onClosing(end);
    });
  }

  #age(at?: Instant): number {
    return this.#confirmedAt === undefined ? Infinity : since(this.#confirmedAt, at) / this.#zk.sessionTimeout;
  }

  #expire(): void {
    if (this.#age() < LEASE) return;
    this.#loseAll("no quorum has confirmed the session in time; others wait until it is released or the session ends");
  }

  #loseAll(why: string): void {
    for (const path of this.#held.keys()) this.#lose(path, why);
  }

  #lose(path: string, why: string): void {
    const lost = this.#held.get(path);
    this.drop(path);
    if (lost !== undefined && !this.#zk.over) this.#owner?.noteLoss?.();
    lost?.(why);
  }

  #moveToEnd(path: string): void {
    const lost = this.#held.get(path);
    if (lost === undefined) return;
    this.#held.delete(path);
    this.#held.set(path, lost);
  }

  /** After `delay`, or when the lease ends if that is sooner. */
  #arm(delay: number): void {
    clearTimeout(this.#timer);
    if (this.#held.size === 0) return;
    const parts = Math.max(Math.min(delay, LEASE - this.#age()), 0);
    this.#timer = setTimeout(() => this.#onTimer(), Math.ceil(parts * this.#zk.sessionTimeout));
  }
}
