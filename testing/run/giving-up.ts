/**
 * Version 0.5 generated no outage for a `setTimeout` in a module that the kit loads, so correct tests of such modules lack
 * `restartAfter`. If a process gives up in such an outage, its run ends with a warning. Bugs and violated properties fail it.
 */
import { isBug } from "../base/errors.ts";
import type { Runner } from "../world/runner.ts";

/** True if the run's violation is such an error, and has become a warning. */
export function reportGivingUp(runner: Runner): boolean {
  const { violation, clients, coverage } = runner;
  const outage = runner.timeouts.moduleOutage;
  if (outage === undefined || violation === undefined || !("error" in violation)) return false;
  const name = clients.find((one) => violation.property === `${one} fails`);
  if (name === undefined || isBug(violation.error)) return false;
  const facts = { name, timer: `${outage.passes} in ${outage.process}`, error: violation.what };
  coverage.warnings.raise("gave-up-at-timeout", facts, `${runner.supervisorOf(name).role} gave up`);
  return true;
}
