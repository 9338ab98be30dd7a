/** A virtual time since the start of the run, or a duration, in whole microseconds. */
export type Micros = number;

export const MICROS_PER_MILLI = 1000;
