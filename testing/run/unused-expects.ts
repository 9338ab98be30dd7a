/** Reports each `expect` that has checked nothing: it has no matcher, or the run has ended before it. */
import type { Runner } from "../world/runner.ts";
import { FINAL } from "../findings/excuses.ts";
import { placeIn } from "../runtime/origin.ts";
import { mayBeCalledAt } from "../syntax/calls.ts";
import type { Expectation } from "../runners/expectation.ts";
import { openExpectations } from "../runners/expectation.ts";
import { warning } from "../warnings/warning.ts";

/** Call it at the end of a run that has passed so far. */
export function checkExpectations(runner: Runner): void {
  for (const expectation of openExpectations(runner.backend.runtime.id)) {
    const { process, matcher, pollChecks = [], isPending } = expectation;
    try {
      for (const check of pollChecks) check();
    } catch (error) {
      runner.fail(`${process.name} fails`, error, FINAL);
    }
    if (isPending) reportPending(runner, expectation);
    if (isPending || pollChecks.length > 0) continue;
    const place = placeOf(expectation);
    // In `expect(a).toBe(await b)` the matcher is not called if the argument throws, or if the process is killed
    // meanwhile. Only the source tells that from a matcher without parentheses.
    if (matcher !== undefined && mayBeCalledAt(place, matcher)) continue;
    const where = `of ${process.name}${place === undefined ? "" : ` at ${place}`}`;
    process.warnings.raise(
      matcher ? "uncalled-matcher" : "no-matcher",
      { where, matcher },
      `expect ${place ?? process.name}`,
    );
  }
}

/** A process that was killed, or a service, may have been awaiting the assertion. */
function reportPending(runner: Runner, expectation: Expectation): void {
  const { process, promise = "soft", matcher, isDetached } = expectation;
  const supervisor = runner.supervisorOf(process.name);
  if (!process.alive || !supervisor.process.ended || supervisor.isService) return;
  const place = placeOf(expectation);
  const pending = warning("pending-expect", { promise, matcher, place }, `expect ${place ?? process.name}`);
  // Such a test fails under vitest without the kit too, but passes under jest.
  if (isDetached) runner.fail(`${process.name} fails`, new Error(pending.text), FINAL);
  else process.warnings.add(pending);
}

/** `file:line:column` of the call. */
function placeOf({ origin }: Expectation): string | undefined {
  return placeIn(origin?.stack ?? "");
}
