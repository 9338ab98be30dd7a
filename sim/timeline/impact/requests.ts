/** What became of the requests of a scenario's clients. */
import { Code, codeName } from "../../../core/protocol/codes.ts";
import { readMultiResponse } from "../../../core/protocol/multi.ts";
import { Reader } from "../../../core/jute/reader.ts";
import type { Micros } from "../../base/time.ts";
import type { Scenario } from "../../scenario/scenario.ts";
import { clientsOf } from "../../scenario/scenario.ts";
import type { Call, ClientHistory } from "../../workload/history.ts";
import type { Act, Step } from "../../workload/steps.ts";
import { isRequest } from "../../workload/steps.ts";

/** The library may complete these without a packet. */
const LOCAL_OPS: ReadonlySet<string> = new Set(["addAuth", "removeWatches", "closeSession"]);
/** A recipe learns from these what the other clients have done. */
const RECIPE_REPLIES: ReadonlySet<string> = new Set(["NONODE", "NODEEXISTS", "BADVERSION"]);

export interface Outcomes {
  readonly total: number;
  readonly unanswered: readonly Call[];
  readonly unsent: number;
  readonly errors: Readonly<Record<string, number>>;
}

/** Of the requests before `end`. In a run that `isCutShort`, those that are still pending have not failed. */
export function outcomesOf(scenario: Scenario, history: ClientHistory, end: Micros, isCutShort: boolean): Outcomes {
  const leftAt = new Map(history.connections.map(({ client, began }) => [client, began]));
  for (const { client, to } of history.timeouts) leftAt.set(client, Math.max(to, leftAt.get(client) ?? 0));
  const isOver = (client: string, since: Micros): boolean => !isCutShort || since < (leftAt.get(client) ?? 0);
  // Clients repeat their credentials on every connection.
  const calls = history.calls.filter(({ asked, request }) => asked < end && request.op !== "addAuth");
  const errors: Record<string, number> = {};
  const withRecipe = new Set(clientsOf(scenario).filter((_, i) => scenario.clients[i]?.plays !== undefined));
  for (const call of calls) {
    const error = failureOf(call);
    if (error === undefined || expects(call.request, error)) continue;
    if (withRecipe.has(call.client) && RECIPE_REPLIES.has(error)) continue;
    errors[error] = (errors[error] ?? 0) + 1;
  }
  const unanswered = calls.filter(({ client, asked, answered }) => answered === Infinity && isOver(client, asked));
  const unsent = unsentSteps(scenario, history).filter(({ client, at }) => isOver(client, at)).length;
  return { total: calls.length + unsent, unanswered, unsent, errors };
}

function expects(act: Act, error: string): boolean {
  return [(act as Step).expect].flat().some((result) => result === error);
}

function failureOf(call: Call): string | undefined {
  if (call.request.op === "exists" && call.err === Code.NONODE) return undefined;
  if (call.err !== Code.OK) return codeName(call.err);
  if (call.request.op !== "multi" || call.body.length === 0) return undefined;
  const results = readMultiResponse(new Reader(call.body)) ?? [];
  return results.flatMap((result) => ("err" in result && result.err !== Code.OK ? codeName(result.err) : []))[0];
}

/** The requests that ended in the library's queue or in an expired session. */
function unsentSteps(scenario: Scenario, history: ClientHistory): { client: string; at: Micros }[] {
  // The library may send a copy of a step.
  const keyOf = (client: string, act: Act): string =>
    [client, act.op, "at" in act && act.at, "path" in act && act.path].join(" ");
  const sent = new Set(history.calls.map(({ client, request }) => keyOf(client, request)));
  return clientsOf({ clients: scenario.clients }).flatMap((client, i) =>
    (history.stepsTakenAt.get(client) ?? []).flatMap((at, k) => {
      const step = scenario.clients[i]!.steps[k]!;
      return isRequest(step) && !LOCAL_OPS.has(step.op) && !sent.has(keyOf(client, step)) ? [{ client, at }] : [];
    }),
  );
}
