import type { Violation } from "../base/violation.ts";

/**
 * A failed test. `message` holds the violation, the timeline and the replay command.
 *
 * `violation.property` is the id of the violated property, and stays the same in every release. Reports give the id in
 * brackets. For example, the id of liveness is `everybody gets done`.
 *
 * "Causes" has at most 12 entries:
 *
 * - what happened just before the condition failed: a write, or a step of a process;
 * - the earlier requests for the same nodes. The kit learns which nodes matter from the condition's calls of
 *   `world.tree`;
 * - the last faults, each with the requests and watch events of its process just before and after it;
 * - the writes that lost their reply, or that failed before the client could send them;
 * - the last request of a process that hangs or fails, and the writes that decided its result;
 * - the commit of a listed write, if it came more than 50 ms after the call, or after the client had reconnected;
 * - up to two watches whose node came and went before the watch was restored or set again;
 * - the error of a process or a condition, `at` its line. If its stack has no line of your code, as with a thrown
 *   string, it comes `after` the line at which the process last resumed.
 *
 * A request of a recipe has the line that called or started the recipe. With another client library, a request has no
 * line if the library kept it in a queue until it had a connection.
 *
 * Requests show the data that they wrote or read: UTF-8 as text with its control characters escaped, and other data in
 * hexadecimal. A value of more than 80 bytes is shortened to its beginning and the parts in which it differs from the
 * node's previous and next value.
 *
 * The kit collects data and lines only when it repeats a failed run, so they do not slow down the runs that pass.
 *
 * Where a run makes many requests, the timeline counts them instead of listing them. It still lists the requests that
 * the violation names, and up to 8 writes to the subtrees that the test last read with `world.tree`.
 */
export class SimulationError extends Error {
  override readonly name = "SimulationError";
  /** The violated property. */
  readonly violation: Violation;
  /** The seed of the failing run. */
  readonly seed: number;
  /** The path of the saved run, for `VIVARIUM_REPLAY`; undefined if no single run failed. */
  readonly file: string | undefined;

  constructor(message: string, violation: Violation, seed: number, file: string | undefined) {
    super(message, violation.error === undefined ? {} : { cause: violation.error });
    this.violation = violation;
    this.seed = seed;
    this.file = file;
  }
}
