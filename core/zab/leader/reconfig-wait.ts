/**
 * Holds a reconfig whose new quorum needs servers that it adds. Those are admitted only by that request (callers.ts), so
 * they cannot be synchronized before it. It is prepared once they are, or after initLimit, and then fails as in Apache.
 *
 * Only the requests that must not overtake it wait with it. Those of another session shorten the wait.
 */
import type { Context, Millis } from "../../actor.ts";
import type { SessionId } from "../../base/ids.ts";
import { Reader } from "../../jute/reader.ts";
import { REQUEST_WORK } from "../../limits.ts";
import type { InFlight, Request } from "../../pipeline/request.ts";
import { OpCode } from "../../protocol/op-codes.ts";
import type { QuorumConfig } from "../../quorum/config.ts";
import type { RoleHost } from "../role.ts";
import type { LearnerLink } from "./learner-link.ts";

export interface Joiners {
  mayReconfigure(request: Request): boolean;
  /** Admits the servers that `request` adds, and returns its configuration. Undefined if it fails for another cause. */
  expect(cx: Context, request: Request, body: Reader): QuorumConfig | undefined;
  /** Whether `wanted` has no quorum yet, and would have one with those servers, or a member's new address is being asked. */
  areAwaited(cx: Context, wanted: QuorumConfig): boolean;
}

interface Waiting {
  readonly request: Request;
  /** Undefined for a client of the leader itself. */
  readonly link: LearnerLink | undefined;
  readonly body: () => Reader;
  readonly bytes: number;
  until: Millis;
  readonly submit: (cx: Context, body: Reader) => void;
  /** Of a reconfig that is the oldest entry. */
  wanted?: QuorumConfig | undefined;
}

/** The entries count against the budgets of writes. Beyond this share of one, the wait ends, or others would wait too. */
const BUDGET_SHARE = 1 / 4;

export class ReconfigWait {
  readonly #host: RoleHost;
  readonly #joiners: Joiners;
  readonly #isOn: boolean;
  #queue: Waiting[] = [];
  #bytes = 0;

  constructor(host: RoleHost, joiners: Joiners) {
    this.#host = host;
    this.#joiners = joiners;
    this.#isOn = host.admission.isOn;
  }

  /** Whether `request` has to go through {@link add}. */
  concerns(asked: Request, link: LearnerLink | undefined): boolean {
    const { type, session } = asked;
    if (type === OpCode.reconfig && this.#isOn && this.#joiners.mayReconfigure(asked)) return true;
    if (this.#queue.length === 0) return false;
    // Apache's learners expect their requests to commit in order, and SYNC has no id.
    const isOrdered = ({ request }: Waiting): boolean =>
      !link!.isVivarium || (type === OpCode.sync && request.type === OpCode.sync);
    return this.#queue.some((one) => one.request.session === session || (link && one.link === link && isOrdered(one)));
  }

  /** Calls `submit`, perhaps at once. `body` is valid during this call only. */
  add(
    cx: Context,
    request: Request,
    link: LearnerLink | undefined,
    body: Reader | undefined,
    submit: Waiting["submit"],
  ): void {
    const { config, ensemble, state } = this.#host;
    const isOfSession = (one: Request): boolean => one.type === OpCode.reconfig && one.session === request.session;
    // The waiting requests of an expired session fail. Its end comes first, so that no log has only their failure.
    const isExpiry = request.type === OpCode.closeSession && link === undefined && request.origin === undefined;
    if (isExpiry) {
      submit(cx, body!);
      return this.#queue.some((one) => isOfSession(one.request)) ? this.end(cx) : undefined;
    }
    const [copy, lengthMax] = [new Uint8Array(body?.bytes.subarray(body.offset, body.end) ?? []), body?.lengthMax];
    const bytes = REQUEST_WORK + copy.length;
    const until = cx.now + ensemble.initLimit * config.tickTime;
    this.#queue.push({ request, link, body: () => new Reader(copy, 0, copy.length, lengthMax), bytes, until, submit });
    this.#bytes += bytes;
    const isOwn = this.#queue.some((one) => isOfSession(one.request));
    const isFull = this.#queue.length > 1 && this.#bytes > BUDGET_SHARE * state.limits.writesInFlightBytes;
    if (isFull || (isOwn && request.type === OpCode.closeSession)) return this.end(cx);
    // That client's pings wait too. With the shortest session timeout, it gives them two thirds of a tick.
    if (!isOwn) for (const one of this.#queue) one.until = Math.min(one.until, cx.now + Math.ceil(config.tickTime / 2));
    this.advance(cx);
  }

  /** Submits what need not wait any longer. Returns whether there was any. */
  advance(cx: Context): boolean {
    const oldest = this.#queue[0];
    for (let entry = oldest; entry !== undefined && !this.#waits(cx, entry); entry = this.#queue[0])
      this.#submit(cx, entry);
    return oldest !== this.#queue[0];
  }

  /** Submits everything now. */
  end(cx: Context): void {
    for (const entry of this.#queue) entry.until = cx.now;
    this.advance(cx);
  }

  /** A client resumes `session`. The requests of its last connection must not take effect after those of the next. */
  onResumed(cx: Context, session: SessionId): void {
    if (this.#queue.some(({ request }) => request.session === session)) this.end(cx);
  }

  /** The requests of a learner that has disconnected have had no effect. */
  forget(link: LearnerLink): void {
    this.#queue = this.#queue.filter((one) => one.link !== link);
    this.#bytes = this.#queue.reduce((sum, { bytes }) => sum + bytes, 0);
  }

  /** {@link advance} is due. */
  deadline(): Millis {
    return this.#queue[0]?.until ?? Infinity;
  }

  #waits(cx: Context, entry: Waiting): boolean {
    if (entry.request.type !== OpCode.reconfig) return false;
    const isNew = entry.wanted === undefined;
    entry.wanted ??= this.#joiners.expect(cx, entry.request, entry.body());
    // `expect` may have disconnected the learner that has forwarded it.
    if (entry !== this.#queue[0]) return false;
    const waits = entry.wanted !== undefined && cx.now < entry.until && this.#joiners.areAwaited(cx, entry.wanted);
    if (waits && isNew) {
      cx.facts.mark?.("reconfigHeld");
      cx.facts.log("info", "a reconfig waits for the servers that it adds", { milliseconds: entry.until - cx.now });
    }
    return waits;
  }

  #submit(cx: Context, entry: Waiting): void {
    if (entry !== this.#queue[0]) return;
    this.#queue.shift();
    this.#bytes -= entry.bytes;
    entry.submit(cx, entry.body());
  }

  verify({ requests }: InFlight): void {
    for (const { request } of this.#queue) requests.push(request);
  }
}
