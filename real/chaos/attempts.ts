/**
 * A run that fails after a stall says nothing about the command, so it is repeated.
 *
 * It is saved, and repeated up to three times. A session that expires because its command has stopped sending is no
 * stall, and a violation of mutual exclusion always fails the run.
 */
import { describeIncident, stallsOf } from "../account.ts";
import { Refusal } from "./refusal.ts";
import type { Outcome } from "./run.ts";
import { RANGES } from "./schedule.ts";

const ATTEMPTS = 4;

/**
 * Returns the first outcome that counts, and throws a {@link Refusal} if there is none. An overlap always counts,
 * because a lock must exclude whatever the servers do.
 */
export async function withoutStall(
  run: () => Promise<Outcome>,
  onStall: (outcome: Outcome, stall: string, isFirst: boolean) => void = () => {},
): Promise<Outcome> {
  for (let attempt = 1; ; attempt++) {
    const outcome = await run();
    const [{ failure, schedule }, stalls] = [outcome, stallsOf(outcome.account)];
    if (failure === undefined || failure.invariant === "mutual exclusion is violated" || stalls.length === 0)
      return outcome;
    const stall = describeIncident(stalls.find(({ kind }) => kind === "election") ?? stalls[0]!);
    onStall(outcome, stall, attempt === 1);
    const longer = Math.min(3 * schedule.sessionTimeout, RANGES.sessionTimeout[1]);
    if (attempt === ATTEMPTS)
      throw new Refusal(
        `there is no verdict: a run failed ${ATTEMPTS} times, each time after a stall that no fault explains. This machine may be too busy. Try --session-timeout ${longer}.`,
      );
  }
}
