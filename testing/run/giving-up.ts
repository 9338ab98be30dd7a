/**
 * Correct code may give up in a generated outage of the ensemble, so its run then ends with a warning. So it does in the
 * outage for a `setTimeout` of a module, which tests from before 0.6 do not expect. Bugs and violated properties fail the run.
 */
import type { Runner } from "../world/runner.ts";
import { TEST } from "../process/simulated-process.ts";
import { Circumstances } from "../findings/circumstances.ts";
import { chainOf, isBug, isTimeoutOfWait } from "../base/errors.ts";
import { unexplainedIn } from "../findings/explained.ts";
import { reportDroppedAssertions } from "./dropped-assertions.ts";

/** True if the run's violation is such an error, and has become a warning. */
export function reportGivingUp(runner: Runner): boolean {
  const { violation, supervisors, coverage, timeouts } = runner;
  const failed = supervisors.find(({ process }) => violation?.property === `${process.name} fails`);
  if (violation === undefined || failed === undefined || !("error" in violation)) return false;
  const { error, what, at } = violation;
  const { name, actor } = failed.process;
  const circumstances = new Circumstances(runner, actor!, false);
  const isExplained = isBug(error)
    ? circumstances.isCutOff && chainOf(error).some(isTimeoutOfWait)
    : unexplainedIn(error, circumstances).length === 0;
  const timer = timeouts.moduleOutage && `${timeouts.moduleOutage.passes} in ${timeouts.moduleOutage.process}`;
  if (coverage.timing.outage !== undefined && at <= coverage.timing.outageUntil && isExplained)
    coverage.warnings.raise("gave-up", { name, error: what }, `${failed.role} gave up`);
  else if (timer !== undefined && name !== TEST && !isBug(error))
    coverage.warnings.raise("gave-up-at-timeout", { name, timer, error: what }, `${failed.role} gave up`);
  else return false;
  reportDroppedAssertions(runner);
  return true;
}
