/** The repetition of a step or a fault, and the place in the scenario that each repetition comes from. */
import type { Schema } from "./schema.ts";
import { atMost, count, exactly, natural } from "./schema.ts";

/** Repeats a step or a fault. */
export interface Repeat {
  /** How often it happens in all. */
  readonly times: number;
  /** The interval in milliseconds. For a trigger with `nth`, it is a number of such events. */
  readonly every: number;
}

/** The most repetitions of all steps and faults of a scenario together. */
export const REPETITIONS_MAX = 100_000;
export const repeatSchema: Schema<Repeat> = exactly({ times: atMost(count, REPETITIONS_MAX), every: natural });

/** The index that a step or a fault had in its list before the repetitions were written out. */
export const WRITTEN_INDEX: WeakMap<object, number> = new WeakMap();
