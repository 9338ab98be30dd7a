/**
 * Ends work before it fills the heap, because V8 then aborts the process. Code announces what it is about to allocate,
 * and that decides only when the heap is measured, so rough numbers suffice. Without a gauge, as in the simulator's own
 * checks, an announcement has no effect.
 */

/** Whether `bytes` more would be too much. */
export type Gauge = (bytes: number) => boolean;

/** A measurement takes about a microsecond. */
const BYTES_UNMEASURED = 256 * 1024;
/** How V8 refuses a table or a string above its own limits, and memory outside the heap that the system denies. */
const TOO_LARGE = /^(Map|Set) maximum size|^Invalid (string|typed array) length|^Array buffer allocation failed/;

interface Watch {
  readonly isFull: Gauge;
  wasFull: boolean;
}

let watch: Watch | undefined;
let bytesLeft = BYTES_UNMEASURED;

/** Throws if the memory is full. Call it before a change to a table that outlasts the work, and not during one. */
export function willAllocate(bytes: number): void {
  if ((bytesLeft -= bytes) > 0) return;
  if (watch !== undefined && (watch.wasFull ||= watch.isFull(bytes))) throw new RangeError("the memory is full");
  bytesLeft = BYTES_UNMEASURED;
}

/** The result of `work`, which must be synchronous. Undefined if the memory does not suffice for it. */
export function withGauge<Result>(isFull: Gauge, work: () => Result): Result | undefined {
  const outer = watch;
  const own: Watch = { isFull, wasFull: false };
  [watch, bytesLeft] = [own, BYTES_UNMEASURED];
  try {
    const result = work();
    // A caller's model may have caught the error, and taken it for an impossible output.
    return own.wasFull ? undefined : result;
  } catch (error) {
    if (own.wasFull || TOO_LARGE.test(String((error as Error | undefined)?.message))) return undefined;
    throw error;
  } finally {
    watch = outer;
  }
}
