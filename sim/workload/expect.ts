/** Compares the result of a step with its `expect`, `within` and `notWithin`. */
import { Reader } from "../../core/jute/reader.ts";
import { Code } from "../../core/protocol/codes.ts";
import { readStat, readStringVector } from "../../core/protocol/data.ts";
import { errorOf, pathsOf } from "./history.ts";
import type { Call, ClientHistory } from "./history.ts";
import type { Program } from "./program.ts";
import type { Act, ExpectedReply, Request, Step } from "./steps.ts";
import { formatAct, isRequest } from "./steps.ts";
import type { Finding } from "../base/finding.ts";
import { finding } from "../base/finding.ts";
import { WRITTEN_INDEX } from "../base/repeat.ts";
import type { Micros } from "../base/time.ts";
import { MICROS_PER_MILLI } from "../base/time.ts";

export type StepResult = Pick<Call, "request" | "answered" | "err" | "body">;

/** Used in place of an invariant's id. The expectation belongs to the scenario, so it applies whatever the faults. */
export const EXPECTED_RESULT = "unexpected result";

export const NO_REPLY: Omit<StepResult, "request"> = { answered: Infinity, err: Code.OK, body: new Uint8Array(0) };

export function hasExpectation(act: Act): boolean {
  const { expect, within, notWithin } = act as Step;
  return (expect ?? within ?? notWithin) !== undefined && isRequest(act);
}

/** A step that allows a reply too goes on in the new session, because later steps may rely on its effect. */
export function expectsExpiry(act: Act): boolean {
  const { expect } = act as Step;
  if (expect === undefined || !isRequest(act)) return false;
  const replies = [expect].flat().filter((one) => one !== "CONNECTIONLOSS");
  return replies.length > 0 && replies.every((one) => one === "SESSIONEXPIRED");
}

/** The result of a call that the client itself rejects, because its session has expired. */
export function expiredResult(request: Request, at: Micros): StepResult {
  return { ...NO_REPLY, request, answered: at, err: Code.SESSIONEXPIRED };
}

/** Undefined if the call went as its step expects. A call without a reply has lost its connection. */
export function unmetExpectation(call: StepResult, program: Program): Finding | undefined {
  const step = call.request as Step;
  const wrong = wrongResult(call, step) ?? wrongTime(call, step);
  return wrong === undefined ? undefined : findingOf(call, `gets ${wrong}`, program);
}

/** Explains why a step that expects an expiry was sent, if an earlier session of its client has ended. */
export function noteOnSession(request: Request, client: string, { calls, connections }: ClientHistory): string {
  if (!expectsExpiry(request)) return "";
  const sent = calls.findLast((call) => call.client === client && call.request === request);
  const first = connections.find((one) => one.client === client);
  return sent === undefined || sent.session === first?.session ? "" : "; the client had already moved to a new session";
}

/** For a request that never ends. Undefined if its step needs no reply. */
export function unmetWithoutResult(
  step: Step,
  program: Pick<Program, "steps">,
  wasSent: () => boolean,
): Finding | undefined {
  const call = { ...NO_REPLY, request: step as Request };
  if ((wrongResult(call, step) ?? wrongTime(call, step)) === undefined) return undefined;
  const { expect = "a reply", within } = step;
  const expected = `${formatResults(expect)}${within === undefined ? "" : ` within ${within} ms`}`;
  return findingOf(
    call,
    `the request is never ${wasSent() ? "answered" : "sent"}, but the step expects ${expected}`,
    program,
  );
}

function findingOf(call: StepResult, wrong: string, program: Pick<Program, "steps">): Finding {
  const step = call.request as Step;
  const place = `steps.${WRITTEN_INDEX.get(step) ?? program.steps?.indexOf(step)}, due at ${step.at} ms`;
  return finding`${{ paths: pathsOf(call), as: formatAct(call.request) }} and ${wrong} (${place})`;
}

function wrongTime({ answered }: StepResult, { at, expect, within, notWithin }: Step): string | undefined {
  if (within === undefined && notWithin === undefined) return undefined;
  // `wrongResult` has found that the step allows a lost connection.
  if (answered === Infinity && expect !== undefined) return undefined;
  const took = answered / MICROS_PER_MILLI - at;
  const got = answered === Infinity ? "no reply" : `its reply after ${Math.ceil(took)} ms`;
  if (took > (within ?? Infinity)) return `${got}, but the step expects one within ${within} ms`;
  return took <= (notWithin ?? -Infinity) ? `${got}, but the step expects none within ${notWithin} ms` : undefined;
}

function wrongResult(call: StepResult, { expect }: Step): string | undefined {
  if (expect === undefined) return undefined;
  const status = call.answered === Infinity ? "CONNECTIONLOSS" : (errorOf(call)?.split(" ", 1)[0] ?? "OK");
  const reply = status === "OK" ? replyOf(call) : undefined;
  const allowed = [expect].flat();
  if (allowed.some((one) => (typeof one === "string" ? one === status : matches(one, reply)))) return undefined;
  const got = reply !== undefined && allowed.some((one) => typeof one !== "string") ? reply : status;
  return `${formatResults(got)}, but the step expects ${formatResults(allowed)}`;
}

function formatResults(results: NonNullable<Step["expect"]>): string {
  return [results]
    .flat()
    .map((one) => (typeof one === "string" ? one : JSON.stringify(one)))
    .join(" or ");
}

function matches(expected: ExpectedReply, reply: ExpectedReply | undefined): boolean {
  if (reply === undefined) return false;
  const sorted = { ...expected, ...(expected.children && { children: sort(expected.children) }) };
  return Object.entries(sorted).every(
    ([field, value]) => JSON.stringify(value) === JSON.stringify(reply[field as keyof ExpectedReply]),
  );
}

/** The reply's fields that a step may expect: those of `REPLIES` in steps.ts. Other ops have none. */
export function replyOf({ request, body }: StepResult): ExpectedReply {
  const r = new Reader(body);
  switch (request.op) {
    case "create":
      return { path: r.string() ?? "" };
    case "getData":
      return { data: r.string(), version: readStat(r).version };
    case "exists":
    case "setData":
      return { version: readStat(r).version };
    case "getChildren":
    case "getChildren2":
      return { children: sort((readStringVector(r) ?? []).map(String)) };
    default:
      return {};
  }
}

function sort(names: readonly string[]): string[] {
  return names.toSorted((a, b) => (a < b ? -1 : 1));
}
