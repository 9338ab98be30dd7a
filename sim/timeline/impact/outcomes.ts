/** How each request of a scenario's clients ended for its program, and how long the program waited. */
import type { Millis } from "../../../core/actor.ts";
import { Reader } from "../../../core/jute/reader.ts";
import { Code, codeName } from "../../../core/protocol/codes.ts";
import { readMultiResponse } from "../../../core/protocol/multi.ts";
import type { Micros } from "../../base/time.ts";
import { MICROS_PER_MILLI } from "../../base/time.ts";
import type { Scenario } from "../../scenario/scenario.ts";
import { clientsOf } from "../../scenario/scenario.ts";
import { isWrite } from "../../workload/history.ts";
import type { LoggedRequest, Reply, RequestLog } from "../../workload/request-log.ts";
import type { Request } from "../../workload/steps.ts";

/** A request has waited if it took longer than this. */
export const WAIT_MIN: Millis = 500;

/** A healthy ensemble gives these too: they follow from the request, the tree and the settings. */
const ANSWERS: ReadonlySet<string> = new Set<keyof typeof Code>([
  "NONODE",
  "NODEEXISTS",
  "BADVERSION",
  "NOTEMPTY",
  "NOCHILDRENFOREPHEMERALS",
  "NOWATCHER",
  "NOAUTH",
  "INVALIDACL",
  "BADARGUMENTS",
  "QUOTAEXCEEDED",
  "EPHEMERALONLOCALSESSION",
  "RECONFIGDISABLED",
  "UNIMPLEMENTED",
]);
/** The library decides which packets these need, so none is recorded as theirs. */
const LOCAL_OPS: ReadonlySet<string> = new Set(["addAuth", "removeWatches", "closeSession"]);

export interface Outcome {
  readonly client: string;
  /** Every request that is no write counts as a read. */
  readonly kind: "read" | "write";
  readonly due: Micros;
  /** For a pending request, the end of the scenario's own part of the run. */
  readonly ended: Micros;
  readonly result: "answered" | "refused" | "no reply" | "not sent" | "pending";
  /** The error in the reply, if it has one. */
  readonly error: string | undefined;
}

/** The fields `reads` and `writes` of an impact. */
export interface Totals {
  readonly answered: number;
  readonly failed: number;
  readonly pending: number;
  readonly waited: number;
  readonly longestWait: Millis;
}

/** Of the requests that fell due before `end`. */
export function outcomesOf({ clients }: Scenario, log: RequestLog, end: Micros): Outcome[] {
  const overdue = clientsOf({ clients })
    .flatMap((client, i) => log.notTaken(client, clients[i]?.plays === undefined ? (clients[i]?.steps ?? []) : []))
    .filter(({ due }) => due < end);
  return [...log.taken, ...overdue].map((entry) => {
    const { client, request, due, ended, reply } = entry;
    const error = reply && errorIn(request, reply);
    const kind = isWrite(request) ? "write" : "read";
    return { client, kind, due, ended: Math.min(ended, end), result: resultOf(entry, error), error };
  });
}

export function totalsOf(outcomes: readonly Outcome[]): Totals {
  return {
    answered: outcomes.filter(({ result }) => result === "answered").length,
    failed: outcomes.filter(hasFailed).length,
    pending: outcomes.filter(({ result }) => result === "pending").length,
    waited: outcomes.filter(hasWaited).length,
    longestWait: outcomes.reduce((longest, one) => Math.max(longest, waitOf(one)), 0),
  };
}

export function hasFailed({ result }: Outcome): boolean {
  return result !== "answered" && result !== "pending";
}

export function hasWaited(outcome: Outcome): boolean {
  return waitOf(outcome) > WAIT_MIN;
}

export function waitOf({ due, ended }: Outcome): Millis {
  return (ended - due) / MICROS_PER_MILLI;
}

/** A missing node is no error of `exists`, and a multi has its error in the body. */
export function errorIn({ op }: Request, { err, body }: Reply): string | undefined {
  if (op === "exists" && err === Code.NONODE) return undefined;
  if (err !== Code.OK) return codeName(err);
  if (op !== "multi" || body.length === 0) return undefined;
  const results = readMultiResponse(new Reader(body)) ?? [];
  return results.flatMap((result) => ("err" in result && result.err !== Code.OK ? codeName(result.err) : []))[0];
}

function resultOf({ request, ended, wasSent, reply }: LoggedRequest, error: string | undefined): Outcome["result"] {
  if (ended === Infinity) return "pending";
  if (reply === undefined) return wasSent || LOCAL_OPS.has(request.op) ? "no reply" : "not sent";
  return error === undefined || ANSWERS.has(error) ? "answered" : "refused";
}
