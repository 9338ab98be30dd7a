/**
 * Logs requests that took long, with the time in each stage, at a limited rate. Not in Apache.
 *
 * The time begins when the request is parsed. A line never has data or credentials. A read that waits for nothing is
 * not logged, nor is a write that is lost with its leader. On a learner, a failed write may have no path.
 */
import type { Context, Facts, Millis } from "../actor.ts";
import { formatSession } from "../base/ids.ts";
import { printable } from "../base/printable.ts";
import { Reader } from "../jute/reader.ts";
import { Code, codeName } from "../protocol/codes.ts";
import { beginsWithPath, OpCode, opName, READS, requestType } from "../protocol/op-codes.ts";
import type { Request } from "./request.ts";
import { NOT_REACHED } from "./request.ts";

const INTERVAL: Millis = 10_000;
const LINES_PER_INTERVAL = 10;
const PATH_LENGTH_MAX = 256;
const MULTI_HEADER_BYTES = 9;

type Mode = "standalone" | "leader" | "follower" | "observer" | "read-only";

export class SlowLog {
  /** Slow requests since the start or `srst`, logged or not. */
  count = 0;
  /** 0 for none. */
  readonly #threshold: Millis;
  #intervalEnd: Millis = -Infinity;
  #lines = 0;
  #omitted = 0;
  #slowestOmitted: Millis = 0;

  constructor(threshold: Millis) {
    this.#threshold = threshold;
  }

  isSlow(took: Millis): boolean {
    return took >= this.#threshold && this.#threshold > 0;
  }

  /** `request` was slow, and is being answered. It has no origin if a learner forwarded it. */
  request(cx: Context, request: Request, mode: Mode): void {
    const milliseconds = cx.now - request.receivedAt;
    this.count++;
    if (!this.#admit(cx.facts, cx.now, milliseconds)) return;
    const code = codeOf(request);
    const path = pathOf(request);
    cx.facts.log("warn", "slow request", {
      milliseconds,
      queued: request.queuedFor,
      ...stagesOf(request, mode, milliseconds),
      operation: opName(request.type),
      ...(code !== Code.OK && { code: codeName(code) }),
      session: formatSession(request.session),
      xid: request.xid,
      remote: request.origin?.remote ?? "a learner",
      // Last, so that in a line of text it cannot pass for another field.
      ...(path !== undefined && { path: printable(shorten(path)) }),
    });
  }

  /** Called regularly by a host whose timer was `lag` late. Requests wait unread meanwhile, so no stage has that time. */
  tick(facts: Facts, now: Millis, lag: Millis): void {
    this.#reportOmitted(facts, now);
    if (this.isSlow(lag) && this.#admit(facts, now, lag))
      facts.log("warn", "slow event loop: all requests waited", { milliseconds: lag });
  }

  #admit(facts: Facts, now: Millis, took: Millis): boolean {
    if (now >= this.#intervalEnd) {
      this.#reportOmitted(facts, now);
      this.#intervalEnd = now + INTERVAL;
      this.#lines = 0;
    }
    if (this.#lines++ < LINES_PER_INTERVAL) return true;
    this.#omitted++;
    this.#slowestOmitted = Math.max(this.#slowestOmitted, took);
    return false;
  }

  #reportOmitted(facts: Facts, now: Millis): void {
    if (this.#omitted === 0 || now < this.#intervalEnd) return;
    facts.log("warn", "slow requests were left out of the log", {
      lines: this.#omitted,
      slowest: this.#slowestOmitted,
    });
    this.#omitted = this.#slowestOmitted = 0;
  }
}

/** The stages after the throttle's queue. With that they add up to `total`. */
function stagesOf(request: Request, mode: Mode, total: Millis): Readonly<Record<string, Millis>> {
  const { queuedFor, proposedAfter, readyAfter } = request;
  const isReady = readyAfter !== NOT_REACHED;
  if (request.refusal !== Code.OK || request.ending || READS.has(request.type)) {
    const ready = isReady ? readyAfter : total;
    return { earlierRequests: ready - queuedFor, reply: total - ready };
  }
  if (mode === "standalone") return { logSync: total - queuedFor };
  const isLearner = mode !== "leader";
  // An observer hears of a txn once it is committed, and a sync has none.
  if (isLearner && (mode === "observer" || proposedAfter === NOT_REACHED)) return { forwarded: total - queuedFor };
  const proposed = isLearner ? proposedAfter : queuedFor;
  return {
    ...(isLearner && { forwarded: proposed - queuedFor }),
    // The other servers may form a quorum before this one has synced its log.
    ...(isReady && { logSync: readyAfter - proposed }),
    quorum: total - (isReady ? readyAfter : proposed),
  };
}

/** The path of a request, or of a multi's first operation. Consumes `body`. */
export function readFirstPath(type: number, body: Reader): string | undefined {
  if (requestType(type)?.body === "multi") body.offset += MULTI_HEADER_BYTES;
  else if (!beginsWithPath(type)) return undefined;
  return body.string() ?? undefined;
}

function codeOf({ txn, refusal }: Request): number {
  const error = (txn?.type === OpCode.multi ? txn.txns : [txn]).find((each) => each?.type === OpCode.error);
  return error?.err ?? refusal;
}

function pathOf({ txn, type, body, failedPath }: Request): string | undefined {
  const first = txn?.type === OpCode.multi ? txn.txns[0] : txn;
  if (first !== undefined && "path" in first) return first.path;
  return body === undefined ? failedPath : readFirstPath(type, new Reader(body));
}

function shorten(path: string): string {
  return path.length > PATH_LENGTH_MAX ? `${path.slice(0, PATH_LENGTH_MAX)}…` : path;
}
