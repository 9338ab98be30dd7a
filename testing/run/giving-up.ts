/**
 * Correct code may give up in a generated outage, so its failure then becomes a warning. Each outage has its rule:
 *
 * - In the long outage, from the end of the ordinary fault period until the end of the recovery, time alone decides.
 * - At other times in an outage of the ensemble, the outage has to explain the error of a process.
 * - The outage for a `setTimeout` of a module excuses ordinary errors, because tests from before 0.6 do not expect it.
 *
 * An outage explains only an ordinary error or the timeout of a wait, and only until a server has answered the process.
 */
import { stripVTControlCharacters } from "node:util";
import type { Runner } from "../world/runner.ts";
import { TEST } from "../process/simulated-process.ts";
import { Circumstances } from "../findings/circumstances.ts";
import { chainOf, isAssertion, isBug, isTimeoutOfWait } from "../base/errors.ts";
import type { Violation } from "../base/violation.ts";
import { unexplainedIn } from "../findings/explained.ts";
import type { Facts, Warning } from "../warnings/warning.ts";
import { warning } from "../warnings/warning.ts";
import type { Supervisor } from "../world/supervisor.ts";
import { reportDroppedAssertions } from "./dropped-assertions.ts";

const ENDED = "ended without its final checks";

/** Reports the conditions that were false in the long outage. They have not ended the run. */
export function reportExcusedConditions(runner: Runner): void {
  for (const violation of runner.excusedConditions.values())
    runner.coverage.warnings.add(excusedCheck(runner, violation, runner.isViolationExcused ? ENDED : "went on"));
}

/** True if the run's violation is excused, and has become a warning. */
export function reportGivingUp(runner: Runner): boolean {
  const { violation, coverage } = runner;
  const excuse = violation && excuseFor(runner, violation);
  if (excuse === undefined) return false;
  coverage.warnings.add(excuse);
  reportDroppedAssertions(runner);
  return true;
}

function excuseFor(runner: Runner, violation: Violation): Warning | undefined {
  const { error, what } = violation;
  const failed = "error" in violation ? supervisorIn(runner, violation) : undefined;
  if (failed === undefined) return runner.isViolationExcused ? excusedCheck(runner, violation, ENDED) : undefined;

  const { name, options } = failed.process;
  const key = `${failed.role} gave up`;
  const restartAfter = name === TEST || isBug(error) || options.restartAfter !== undefined ? undefined : "restartAfter";
  const { coverage, timeouts } = runner;
  const faultPeriod = coverage.timing.period.isExplicit ? "a shorter faultPeriod" : "faultPeriod";
  const facts = { name, error: what, ended: ENDED, restartAfter, faultPeriod, needed: undefined, without: undefined };
  if (isExplainedByOutage(runner, failed, violation)) return gaveUp(facts, key);
  if (runner.isViolationExcused)
    return isAssertion(error)
      ? excusedCheck(runner, violation, ENDED)
      : gaveUp({ ...facts, ...periodsOf(runner) }, key);
  if (timeouts.moduleOutage === undefined || name === TEST || isBug(error)) return undefined;
  const timer = `${timeouts.moduleOutage.passes} in ${timeouts.moduleOutage.process}`;
  return warning("gave-up-at-timeout", { name, timer, error: what }, key);
}

function supervisorIn({ supervisors }: Runner, { property }: Violation): Supervisor | undefined {
  return supervisors.find(({ process }) => property === `${process.name} fails`);
}

function isExplainedByOutage(runner: Runner, { process }: Supervisor, { error, at }: Violation): boolean {
  const { outage, outageUntil } = runner.coverage.timing;
  if (outage === undefined || at > outageUntil) return false;
  const circumstances = new Circumstances(runner, process.actor!, false);
  return isBug(error)
    ? circumstances.isCutOff && chainOf(error).some(isTimeoutOfWait)
    : unexplainedIn(error, circumstances).length === 0;
}

/** An assertion or a property may have found a bug after all, so its warning fails `failOnWarning`. */
function excusedCheck(runner: Runner, violation: Violation, ended: string): Warning {
  const failed = supervisorIn(runner, violation);
  const name = failed?.process.name ?? `The check "${violation.property}"`;
  // The option `intended` matches the first line of a warning.
  const error = stripVTControlCharacters(violation.what).replace(/\s+/g, " ").trim();
  const facts = { name, error, ended, restartAfter: undefined, faultPeriod: "faultPeriod", ...periodsOf(runner) };
  return { ...gaveUp(facts, `${failed?.role ?? name} gave up`), level: "slip" };
}

/** The values of `faultPeriod` with which the failure counts, and with which there is no long outage. */
function periodsOf({ coverage }: Runner): Pick<Facts<"gave-up">, "needed" | "without"> {
  const { periodWith, periodWithout } = coverage.timing.longOutage!;
  return { needed: periodWith, without: periodWithout };
}

/** An entry of `intended` may quote advice that does not apply to this process. */
function gaveUp(facts: Facts<"gave-up">, key: string): Warning {
  const general = warning("gave-up", { ...facts, restartAfter: "restartAfter", faultPeriod: "faultPeriod" });
  return { ...warning("gave-up", facts, key), formerText: general.text };
}
