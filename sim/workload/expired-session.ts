/**
 * A client opens a new session after an expiry. The steps that expect SESSIONEXPIRED stay with the expired one, as the
 * calls on an expired handle do: they get that error, and are not sent.
 */
import type { Millis } from "../../core/actor.ts";
import { finding } from "../base/finding.ts";
import { EXPECTED_RESULT, expectsExpiry, expiredResult, unmetExpectation } from "./expect.ts";
import type { Program } from "./program.ts";
import type { ScenarioClientOptions } from "./scenario-client.ts";
import type { Request, Step } from "./steps.ts";

export class ExpiredSession {
  /** From an expiry until the client takes another kind of step, or restarts. */
  isInUse = false;
  readonly #client: ScenarioClientOptions;

  constructor(client: ScenarioClientOptions) {
    this.#client = client;
  }

  /** When the next step is rejected, on the program's clock. Infinity if it is not for the expired session. */
  dueAt(program: Program): Millis {
    const step = this.isInUse ? program.next() : undefined;
    return step !== undefined && expectsExpiry(step) ? step.at : Infinity;
  }

  /** Needs no connection. */
  rejectDueSteps(program: Program, now: Millis): void {
    const { name: client, history, report } = this.#client;
    while (this.dueAt(program) <= now) {
      const request = program.next() as Request & Step;
      program.taken(now);
      history.requests?.onTaken(client, request, now);
      history.requests?.onEnded(client, request);
      history.unsent.push({ client, request, at: history.now, isExpired: true });
      history.checkedSteps.of(client).add(request);
      const unmet = unmetExpectation(expiredResult(request, history.now), program);
      if (unmet !== undefined) report(EXPECTED_RESULT, finding`${{ host: client }} ${unmet}`);
    }
  }
}
