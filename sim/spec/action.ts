/**
 * The form of the specification: an action is enabled if all its guards hold, and then its effect changes the state.
 * Read state.ts next, then election, discovery, synchronization, broadcast, confirmation, storage and sessions.
 */
type Invariant = "A3" | "C3" | "D2" | "D3" | "D4" | "D5" | "D8" | "E2" | "E4" | "I1" | "I2" | "I6" | "I9" | "Q1" | "Q2" | "R1" | "S1" | "W10" | "W5" | "Z1";

export interface Guard<Args, State> {
  /** The id under which a violation is reported (docs/reference/invariants.md). */
  readonly invariant: Invariant;
  readonly rule: string;
  /** A guarantee breaks without it, which test/sim/spec shows. */
  readonly isNecessary: boolean;
  /** It counts the members of a quorum, which is all that Q2 states. */
  readonly countsQuorum?: true;
  readonly holds: (args: Args, state: State) => boolean;
}

export interface Action<Args, State> {
  readonly name: string;
  readonly guards: readonly Guard<Args, State>[];
  readonly effect?: (args: Args, state: State) => void;
}

/** A guard that the guarantees depend on. */
export function needs<A, S>(invariant: Invariant, rule: string, holds: (args: A, state: S) => boolean): Guard<A, S> {
  return { invariant, rule, isNecessary: true, holds };
}

export function needsQuorum<A, S>(rule: string, holds: (args: A, state: S) => boolean): Guard<A, S> {
  return { ...needs("Q2", rule, holds), countsQuorum: true };
}

/** A guard for the order of messages or for progress, or one that other guards back up. */
export function expects<A, S>(invariant: Invariant, rule: string, holds: (args: A, state: S) => boolean): Guard<A, S> {
  return { invariant, rule, isNecessary: false, holds };
}
