/** What became of the requests that a scenario's clients sent. Each retry counts. */
import type { Micros } from "../../base/time.ts";
import type { Scenario } from "../../scenario/scenario.ts";
import { clientsOf } from "../../scenario/scenario.ts";
import type { Call, ClientHistory } from "../../workload/history.ts";
import type { Act, Step } from "../../workload/steps.ts";
import { errorIn } from "./outcomes.ts";

/** A recipe learns from these what the other clients have done. */
const RECIPE_REPLIES: ReadonlySet<string> = new Set(["NONODE", "NODEEXISTS", "BADVERSION"]);

interface Attempts {
  readonly sent: number;
  readonly unanswered: readonly Call[];
  readonly errors: Readonly<Record<string, number>>;
}

/** Of the requests before `end`. In a run that `isCutShort`, those that are still pending have not failed. */
export function attemptsOf(scenario: Scenario, history: ClientHistory, end: Micros, isCutShort: boolean): Attempts {
  const leftAt = new Map(history.connections.map(({ client, began }) => [client, began]));
  for (const { client, at } of history.disconnects) leftAt.set(client, Math.max(at, leftAt.get(client) ?? 0));
  const isOver = (client: string, since: Micros): boolean => !isCutShort || since < (leftAt.get(client) ?? 0);
  // Clients repeat their credentials on every connection.
  const calls = history.calls.filter(({ asked, request }) => asked < end && request.op !== "addAuth");
  const errors: Record<string, number> = {};
  const withRecipe = new Set(clientsOf(scenario).filter((_, i) => scenario.clients[i]?.plays !== undefined));
  for (const call of calls) {
    const error = errorIn(call.request, call);
    if (error === undefined || expects(call.request, error)) continue;
    if (withRecipe.has(call.client) && RECIPE_REPLIES.has(error)) continue;
    errors[error] = (errors[error] ?? 0) + 1;
  }
  const unanswered = calls.filter(({ client, asked, answered }) => answered === Infinity && isOver(client, asked));
  return { sent: calls.length, unanswered, errors };
}

function expects(act: Act, error: string): boolean {
  return [(act as Step).expect].flat().some((result) => result === error);
}
