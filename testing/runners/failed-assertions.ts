/** Records each assertion that fails in a simulated process, before the code under test can catch its error. */
import { chainOf, describeError, isError } from "../base/errors.ts";
import { running } from "../runtime/process-actor.ts";
import { isInAttempt } from "./attempts.ts";
import { placeIn } from "../runtime/origin.ts";

const PER_RUN_MAX = 10_000;
const byRun = new WeakMap<object, Map<Error, string>>();

/** The errors of a run's failed assertions, each with the name of its process. */
export function failedAssertions(runId: object): Map<Error, string> {
  if (!byRun.has(runId)) byRun.set(runId, new Map());
  return byRun.get(runId)!;
}

export function noteFailure(error: unknown): void {
  const process = running();
  if (process?.alive !== true || !isError(error) || isInAttempt()) return;
  const failed = failedAssertions(process.runId);
  if (failed.size < PER_RUN_MAX) failed.set(error, process.name);
}

/** The test examines this error with another assertion, such as `rejects`, so the error has not been dropped. */
export function noteExpected(error: unknown): void {
  const process = running();
  if (process !== undefined && isError(error)) forgetFailure(process.runId, error);
}

export function forgetFailure(runId: object, error: unknown): void {
  for (const one of chainOf(error)) failedAssertions(runId).delete(one);
}

/** A `rejects` has passed, or has met a `loss` that it does not expect. One that never passes may be wrong about that loss. */
export function noteRejects({ stack = "" }: { readonly stack?: string } = {}, loss?: unknown): void {
  const place = placeIn(stack)?.replace(/:\d+$/, "");
  if (loss === undefined) running()?.warnings.refute(`rejects ${place}`);
  else running()?.warnings.raise("rejects-never-passed", { place, error: describeError(loss) }, `rejects ${place}`);
}
