/**
 * Deletes empty containers and expired TTL nodes by submitting txns (Java: ContainerManager). The prepare stage checks
 * each node again, so a node that is back in use stays. The two kinds take turns, so that neither waits for a backlog
 * of the other. Within a kind, the oldest node goes first.
 */
import type { Context, Millis } from "../actor.ts";
import { EXPIRIES_PER_TURN, ITEMS_PAUSE } from "../limits.ts";
import type { ServerState } from "../pipeline/state.ts";
import type { NodeRef } from "../tree/data-tree.ts";
import { OwnerKind, isExpired } from "../tree/owner.ts";
import type { Audit } from "../verify.ts";

export class Reaper {
  readonly #state: ServerState;
  readonly #submit: (cx: Context, path: string) => void;
  #checkAt: Millis;
  /** The check in progress. */
  #scan: Iterator<NodeRef> | undefined;
  #scanAt: Millis = Infinity;
  /** The candidates, in the order of the tree's lists: newest first. */
  #containers: string[] = [];
  #ttls: string[] = [];
  #isTurnOfTtls = false;
  /** It has a fraction if several deletions fall into one millisecond. */
  #nextAt: Millis = Infinity;
  /** The earliest time of the next deletion (containerMaxPerMinute). */
  #allowedAt: Millis = -Infinity;

  constructor(state: ServerState, now: Millis, submit: (cx: Context, path: string) => void) {
    this.#state = state;
    this.#submit = submit;
    this.#checkAt = this.#nextCheck(now);
  }

  deadline(): Millis {
    return this.#scan === undefined ? Math.min(this.#checkAt, Math.ceil(this.#nextAt)) : this.#scanAt;
  }

  onDeadline(cx: Context): void {
    if (cx.now >= this.#checkAt && this.#scan === undefined) {
      this.#checkAt = this.#nextCheck(cx.now);
      if (this.#state.bugs.reaperRests) this.#checkAt = Infinity;
      this.#containers = [];
      this.#ttls = [];
      this.#nextAt = Infinity;
      this.#scan = this.#nodes();
    }
    if (this.#scan !== undefined) this.#scanSlice(cx, this.#scan);
    const pause = 60_000 / this.#state.config.containerMaxPerMinute;
    for (let i = 0; i < EXPIRIES_PER_TURN && cx.now >= this.#nextAt; i++) {
      const path = this.#takeCandidate();
      if (path === undefined) {
        this.#nextAt = Infinity;
        return;
      }
      this.#allowedAt = this.#nextAt += pause;
      if (this.#candidates > 0 && this.#nextAt > cx.now) this.#state.limits.crossed?.("containerMaxPerMinute");
      this.#submit(cx, path);
    }
  }

  get #candidates(): number {
    return this.#containers.length + this.#ttls.length;
  }

  #takeCandidate(): string | undefined {
    const isTtl = this.#ttls.length > 0 && (this.#isTurnOfTtls || this.#containers.length === 0);
    this.#isTurnOfTtls = !isTtl && this.#ttls.length > 0;
    return (isTtl ? this.#ttls : this.#containers).pop();
  }

  /** An interval of 0 means never; Java does not start with it. */
  #nextCheck(now: Millis): Millis {
    const { containerCheckInterval } = this.#state.config;
    return containerCheckInterval === 0 ? Infinity : now + containerCheckInterval;
  }

  *#nodes(): Iterator<NodeRef> {
    yield* this.#state.tree.containers();
    yield* this.#state.tree.ttls();
  }

  #scanSlice(cx: Context, scan: Iterator<NodeRef>): void {
    const { tree, limits } = this.#state;
    this.#scanAt = cx.now + ITEMS_PAUSE;
    for (let left = limits.itemsPerTurn; left > 0; left--) {
      const next = scan.next();
      if (next.done === true) {
        this.#scan = undefined;
        // A check that takes longer than the interval must leave time for its deletions.
        if (cx.now >= this.#checkAt) this.#checkAt = this.#nextCheck(cx.now);
        if (this.#candidates > 0) this.#nextAt = Math.max(cx.now, this.#allowedAt);
        return;
      }
      if (!this.#isNodeExpired(next.value, cx.wall)) continue;
      (tree.ownerKind(next.value) === OwnerKind.ttl ? this.#ttls : this.#containers).push(tree.path(next.value));
    }
    limits.crossed?.("itemsPerTurn");
  }

  #isNodeExpired(node: NodeRef, wall: Millis): boolean {
    const { tree, config } = this.#state;
    const kind = tree.ownerKind(node);
    if (tree.childCount(node) > 0) return false;
    const ttl = kind === OwnerKind.ttl ? tree.ttl(node) : 0;
    const idleness = { kind, cversion: tree.cversion(node), age: wall - tree.mtime(node), ttl };
    return isExpired(idleness, config.containerMaxNeverUsedInterval);
  }

  verify(audit: Audit): void {
    const isDue =
      this.#scan === undefined ? this.#candidates === 0 || this.#nextAt !== Infinity : this.#scanAt !== Infinity;
    audit.holds(isDue, "a check of containers, and the deletions after it, are due to go on");
  }
}
