/**
 * For how long a session certainly lives, for recipes whose holders must stop believing before anybody else can take
 * over (failure modes 3, 4, 35).
 *
 * Answers of one server prove nothing: one that is cut off from the leader goes on answering while the leader lets the
 * session expire. What a quorum has committed for the session does. So as long as something is held, a transaction that
 * only checks that the held nodes exist goes to the leader every sixth of the session's timeout, and each is good for a
 * third, from when it was sent: also one that finds a node gone is committed before it is answered.
 *
 * Why a third is safe: a client that is connected is heard by its server every third of the timeout, and the leader
 * hears of it with its next ping, half a tick later. When the leader commits the transaction, the session therefore has
 * two thirds of its timeout left, less half a tick, which is at most a quarter. What remains is for pings between
 * servers that come late, and for clocks that do not run at one rate: a twelfth of the timeout if that is two ticks, which
 * is the least that servers allow by default, and three tenths with the defaults. A new leader gives every session its
 * whole timeout again. That is so with Apache's servers. To a leader of ours the transaction itself says that the client is
 * there: however slow it is, the session has its whole timeout left.
 *
 * A client that has been silent for longer, because its process stood still, may find the session alive just before it
 * ends. What is committed then proves nothing about what comes next, until the leader has heard of the client again.
 */
import { isFinal, isZooKeeperError } from "../core/client/index.ts";
import type { ZooKeeper } from "../core/client/index.ts";
import { insist } from "./insist.ts";
import { currentOwner, now, since } from "./instants.ts";
import type { Instant, Owner } from "./instants.ts";

/**
 * What was held is not held any more, and somebody else may hold it. Reason of the signals of what is held. It is still to
 * be released: its session may live on, and with it the node that keeps the others out.
 */
export class LostError extends Error {
  /** The node that stood for what was held. */
  readonly path: string;

  constructor(path: string, why: string) {
    super(`${path} is lost: ${why}`);
    this.name = "LostError";
    this.path = path;
  }
}

/** All in parts of the session's timeout. */
const LEASE = 1 / 3;
const BEAT = 1 / 6;
const RETRY = 1 / 48;
/** After a long silence, until the leader has heard for certain that the client is back. */
const RETURN = 1 / 3;
/** Nodes in one transaction, so that it is never larger than servers accept; the others have their turn next. */
const CHECKS_MAX = 500;

const LEASES: WeakMap<ZooKeeper, SessionLease> = new WeakMap();

export class SessionLease {
  readonly #zk: ZooKeeper;
  readonly #owner: Owner | undefined = currentOwner();
  readonly #held: Map<string, (error: LostError) => void> = new Map();
  /** Before the newest transaction that a quorum has committed for the session was sent. */
  #proof: Instant | undefined;
  /** As many as were known of when the lease was last looked at, and when the last of them was noticed. */
  #silences = 0;
  #silentUntil: Instant | undefined;
  #beating = false;
  #timer: ReturnType<typeof setTimeout> | undefined;

  /** One for everything that a session holds. */
  static of(zk: ZooKeeper): SessionLease {
    let lease = LEASES.get(zk);
    if (lease === undefined) LEASES.set(zk, (lease = new SessionLease(zk)));
    return lease;
  }

  private constructor(zk: ZooKeeper) {
    this.#zk = zk;
    zk.onClosing(() => this.#loseAll("its client is being closed"));
    zk.onState((state) => {
      if (isFinal(state)) this.#loseAll(`the session ended (${state})`);
    });
  }

  /**
   * From when this resolves with true until `drop`, `lost` is called once if the node is gone, or if the session may be
   * over. Resolves with false when the node is gone already. `sentAt`: before the request that created it.
   */
  async hold(path: string, sentAt: Instant, lost: (error: LostError) => void): Promise<boolean> {
    this.#prove(sentAt);
    for (let fresh = BEAT; this.#age() >= fresh; fresh = LEASE) {
      await this.#untilHeard();
      if (!(await insist(() => this.#check([path])))) return false;
    }
    // The node is gone with the session, or is about to go.
    if (this.#zk.over) return false;
    this.#held.set(path, lost);
    if (this.#held.size === 1) this.#arm(BEAT);
    return true;
  }

  drop(path: string): void {
    this.#held.delete(path);
    if (this.#held.size === 0) clearTimeout(this.#timer);
  }

  /** Also when nothing could run at the time at which it ended. */
  isHeld(path: string): boolean {
    const owner = this.#owner;
    // A test's condition must not end the lease, or run the owner's listeners.
    if (owner?.isRunning === false) return owner.alive && this.#held.has(path) && this.#age(owner.instant) < LEASE;
    this.#expire();
    return this.#held.has(path);
  }

  #onTimer(): void {
    this.#expire();
    if (this.#held.size === 0) return;
    if (this.#beating) this.#arm(LEASE);
    else void this.#beat();
  }

  async #beat(): Promise<void> {
    this.#beating = true;
    this.#arm(LEASE);
    const paths = [...this.#held.keys()].slice(0, CHECKS_MAX);
    let next: number;
    try {
      if (!(await this.#check(paths))) await this.#loseMissing(paths);
      for (const path of paths) this.#moveToEnd(path);
      // Each node has its turn once in a beat, however many there are.
      next = BEAT * Math.min(CHECKS_MAX / this.#held.size, 1);
    } catch {
      next = RETRY;
    }
    this.#beating = false;
    this.#arm(next);
  }

  /** Whether all nodes exist. Either answer is a quorum's. */
  async #check(paths: readonly string[]): Promise<boolean> {
    const sentAt = now();
    let exist = true;
    try {
      await this.#zk.multi(paths.map((path) => ({ type: "check", path })));
    } catch (error) {
      if (!isZooKeeperError(error, "NONODE")) throw error;
      exist = false;
    }
    this.#prove(sentAt);
    return exist;
  }

  /** A check names one missing node only. Whoever has answered it knows of all that were deleted before. */
  async #loseMissing(paths: readonly string[]): Promise<void> {
    const stats = await Promise.all(paths.map((path) => this.#zk.exists(path)));
    for (const [index, path] of paths.entries()) {
      if (stats[index] === null) this.#lose(path, "its node was deleted");
    }
  }

  #prove(sentAt: Instant): void {
    // What is over stays over, whatever becomes known of it later.
    this.#expire();
    if (this.#unheardAt(sentAt) > 0) return;
    if (this.#proof === undefined || sentAt.monotonic > this.#proof.monotonic) this.#proof = sentAt;
  }

  /** How much is missing at an instant until the leader has heard of the client again. */
  #unheardAt({ monotonic }: Instant): number {
    const { silences, sessionTimeout } = this.#zk;
    if (silences !== this.#silences) this.#silentUntil = now();
    this.#silences = silences;
    return this.#silentUntil === undefined ? 0 : RETURN - (monotonic - this.#silentUntil.monotonic) / sessionTimeout;
  }

  async #untilHeard(): Promise<void> {
    const missing = this.#unheardAt(now());
    if (missing <= 0) return;
    await new Promise((resolve) => setTimeout(resolve, Math.ceil(missing * this.#zk.sessionTimeout)));
  }

  #age(at?: Instant): number {
    return this.#proof === undefined ? Infinity : since(this.#proof, at) / this.#zk.sessionTimeout;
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
    lost?.(new LostError(path, why));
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
