/**
 * Elapsed time for leases: the larger of what two clocks report. The monotonic clock stops while a machine sleeps, and
 * the wall clock can be set back.
 */
import type { RecipeListener } from "../../core/client/recipe-listener.ts";

export interface Instant {
  readonly monotonic: number;
  readonly wall: number;
}

export function now(): Instant {
  return { monotonic: performance.now(), wall: Date.now() };
}

/** The milliseconds from `instant` to `until`. */
export function since(instant: Instant, until: Instant = now()): number {
  return Math.max(until.monotonic - instant.monotonic, until.wall - instant.wall);
}

/**
 * A simulated process of `vivarium/testing`. Such processes share their memory but not their clocks, so a recipe that
 * is read from outside the process that created it (its owner) must use the owner's clocks.
 */
export interface Owner {
  readonly isRunning: boolean;
  readonly alive: boolean;
  readonly instant: Instant;
  /** Tells the kit why the process may now give up. An older kit lacks it. */
  noteLoss?(): void;
  /** Tells the kit that the process may now have a watch or a request for which it does not wait. */
  noteCleanup?(): void;
  /** Set while the kit records a run for its report. */
  readonly recorder?: RecipeListener | undefined;
}

/** Undefined outside a simulation. */
export function currentOwner(): Owner | undefined {
  return (Reflect.get(globalThis, Symbol.for("vivarium.process")) as (() => Owner | undefined) | undefined)?.();
}
