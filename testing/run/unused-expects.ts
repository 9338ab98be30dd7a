/** Reports each `expect` that has checked nothing: it has no matcher, or the run has ended before it. */
import type { RunFindings } from "../warnings/findings.ts";
import type { Runner } from "../world/runner.ts";
import { mapStack } from "../runtime/modules/compile.ts";
import { placeIn } from "../runtime/origin.ts";
import { mayBeCalledAt } from "../syntax/calls.ts";
import type { Expectation } from "../runners/expectation.ts";
import { openExpectations } from "../runners/expectation.ts";

const REMEDY = "so it checks nothing. Call a matcher, as in expect(value).toBe(true).";

/** For a condition that has returned. `matcher`: the one that it has read and not called. */
export function reportInCondition(findings: RunFindings, property: string, matcher?: string): void {
  const text = `An expect in the condition of "${property}" ${describeLack(matcher)}, ${REMEDY}`;
  findings.raise(`expect in ${property}`, text);
}

/** Call it at the end of a run that has passed so far. */
export function checkExpectations(runner: Runner): void {
  for (const expectation of openExpectations(runner.backend.runtime.id)) {
    const { process, matcher, pollChecks = [], isPending } = expectation;
    try {
      for (const check of pollChecks) check();
    } catch (error) {
      runner.fail(`${process.name} fails`, error);
    }
    if (isPending) reportPending(runner, expectation);
    if (isPending || pollChecks.length > 0) continue;
    const place = placeOf(expectation);
    // In `expect(a).toBe(await b)` the matcher is not called if the argument throws, or if the process is killed
    // meanwhile. Only the source tells that from a matcher without parentheses.
    if (matcher !== undefined && mayBeCalledAt(place, matcher)) continue;
    const text = `An expect of ${process.name}${at(place)} ${describeLack(matcher)}, ${REMEDY}`;
    runner.coverage.findings.raise(`expect ${place ?? process.name}`, text);
  }
}

/** A process that was killed, or a service, may have been awaiting the assertion. */
function reportPending(runner: Runner, expectation: Expectation): void {
  const { process, promise = "soft", matcher, isDetached } = expectation;
  const supervisor = runner.supervisorOf(process.name);
  if (!process.alive || !supervisor.process.ended || supervisor.isService) return;
  const place = placeOf(expectation);
  const text = `expect(…).${promise}.${matcher}(…)${at(place)} was not awaited, and the run ended before its promise settled. Await it.`;
  // Such a test fails under vitest without the kit too, but passes under jest.
  if (isDetached) runner.fail(`${process.name} fails`, new Error(text));
  else runner.coverage.findings.raise(`expect ${place ?? process.name}`, text);
}

function describeLack(matcher: string | undefined): string {
  return matcher === undefined ? "has no matcher" : `does not call its matcher ${matcher}`;
}

function at(place: string | undefined): string {
  return place === undefined ? "" : ` at ${place}`;
}

/** `file:line:column` of the call. */
function placeOf({ origin }: Expectation): string | undefined {
  return placeIn(mapStack(origin?.stack ?? ""));
}
