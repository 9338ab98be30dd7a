/**
 * The audit of derived state, after TigerBeetle's `verify`. A class that keeps a counter, an index, a cache or an "in
 * progress" flag has a method `verify`. It recomputes them from the primary state, or says what they must be while the
 * class is idle, and calls `verify` of its parts. Only the simulator calls it, between two events. It changes nothing.
 */
import type { ConnId } from "./actor.ts";

/** @internal Takes the statements of `verify` methods, and knows what the actor's host knows. */
export interface Audit {
  /** Whether to walk what grows with the data: the tree, the watches and the committed log. */
  readonly isDeep: boolean;
  /** The disk operations whose outcome the actor has yet to get. */
  readonly diskOperations: number;
  /** `fact` says, positively, what should be true. */
  holds(condition: boolean, fact: string): void;
  /** `kept` is the derived value, and `actual` what the primary state gives. */
  equal(what: string, kept: unknown, actual: unknown): void;
  /** The same for two collections, in any order. `kept` has no item twice. */
  sameItems<T>(what: string, kept: Iterable<T>, actual: Iterable<T>): void;
  /** The caller answers for `conn`, and believes it to be so. A server has an owner for each connection that it has not closed. */
  owns(conn: ConnId, state: "open" | "paused" | "closed"): void;
  /** Whether `onClosed` is still to come for `conn`. */
  willClose(conn: ConnId): boolean;
  /** Whether `onDrained` is still to come for `conn`, unless it closes first. */
  willDrain(conn: ConnId): boolean;
  /** The caller has work in progress that may hold a cursor into the tree or the watches. */
  mayIterate(): void;
  /** So many cursors are open. They are at most as many as the calls of {@link mayIterate}. */
  cursors(what: string, count: number): void;
}

/** @internal */
export interface Verifiable {
  verify(audit: Audit): void;
}
