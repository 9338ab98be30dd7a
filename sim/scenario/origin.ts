/** Tells a scenario that someone has written from one that a seed has generated. */
import type { Scenario } from "./scenario.ts";

/** Every release has named a seed's scenario so, and `shrink` puts the invariant before that. */
const GENERATED_NAME = /(^|-)seed-\d+$/;

/** Version 1 of the file format recorded a failure only in its description: the invariant, and any planted bug. */
export const FAILURE_IN_DESCRIPTION: RegExp = /^Breaks (\w+|data model)(?: with --mutant ([a-z-]+))?: /;

/**
 * Someone has chosen each of its faults, so it does not pass without them. The faults of a seed are random, also in a
 * saved file. Those of a recorded failure may have nothing to act on once its bug is fixed.
 */
export function isWritten({ scenario, failure }: { readonly scenario: Scenario; readonly failure?: unknown }): boolean {
  const { name, about } = scenario;
  return failure === undefined && !GENERATED_NAME.test(name) && !FAILURE_IN_DESCRIPTION.test(about);
}
