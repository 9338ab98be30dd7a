/**
 * Bounds the requests that the server has taken and not answered (Java: ZooKeeperServer.shouldThrottle,
 * checkRequestSizeWhenReceivingMessage). A connection over a limit is held: its input is not parsed, and nothing of it
 * is lost or reordered. Only a large request can be refused. write-admission.ts bounds the bytes of writes.
 */
import type { Context } from "../../actor.ts";
import type { ServerConfig } from "../../config.ts";
import type { Limits } from "../../limits.ts";
import type { Request } from "../../pipeline/request.ts";
import type { ServerStats } from "../../pipeline/stats.ts";
import type { Throttle } from "../../pipeline/throttle.ts";
import { releaseWrite } from "../../pipeline/write-budget.ts";
import { Code } from "../../protocol/codes.ts";
import { WRITES } from "../../protocol/op-codes.ts";
import type { Audit } from "../../verify.ts";
import type { ClientLink, ConnectionControl } from "./connection.ts";
import { Hold } from "./connection.ts";
import type { WriteAdmission } from "./write-admission.ts";

/** globalOutstandingLimit is divided among the connections, and into at least so many shares. */
const SHARES_MIN = 16;

export class FlowControl {
  readonly #config: ServerConfig;
  readonly #stats: ServerStats;
  readonly #connections: ConnectionControl;
  readonly #writes: WriteAdmission;
  /** Invariant: an open connection is here exactly while it has `Hold.outstanding`. */
  readonly #heldBack = new Set<ClientLink>();
  readonly #largeRequests = new Map<Request, number>();
  /** Invariant: the sum of the sizes in `#largeRequests`. */
  #largeBytes = 0;
  /** Set once the server serves. No connection needs them before. */
  #limits!: Limits;
  #throttle: Throttle | undefined;

  constructor(config: ServerConfig, stats: ServerStats, connections: ConnectionControl, writes: WriteAdmission) {
    this.#config = config;
    this.#stats = stats;
    this.#connections = connections;
    this.#writes = writes;
  }

  serve(limits: Limits, throttle: Throttle | undefined): void {
    this.#limits = limits;
    this.#throttle = throttle;
  }

  /** Pending requests get no reply, so they stop counting. */
  unserve(): void {
    this.#throttle = undefined;
    this.#heldBack.clear();
    this.#largeRequests.clear();
    this.#largeBytes = 0;
    this.#stats.inProcess = 0;
  }

  forget(link: ClientLink): void {
    this.#heldBack.delete(link);
  }

  /** `request` no longer counts as in process. */
  finish(request: Request): void {
    this.#stats.inProcess--;
    this.releaseBytes(request);
  }

  // The bytes of requests

  admitLarge(size: number): boolean {
    const { largeRequestThreshold, largeRequestMaxBytes } = this.#config;
    if (largeRequestThreshold < 0 || size <= largeRequestThreshold) return true;
    return this.#largeBytes + size <= largeRequestMaxBytes;
  }

  /** A write counts towards its budget, and a large request towards largeRequestMaxBytes, in the throttle and in process. */
  countBytes(request: Request, size: number): void {
    if (WRITES.has(request.type) && request.refusal === Code.OK) this.#writes.charge(request, size);
    const { largeRequestThreshold } = this.#config;
    if (largeRequestThreshold < 0 || size <= largeRequestThreshold) return;
    this.#largeRequests.set(request, size);
    this.#largeBytes += size;
  }

  releaseBytes(request: Request): void {
    releaseWrite(request);
    const size = this.#largeRequests.get(request);
    if (size === undefined) return;
    this.#largeRequests.delete(request);
    this.#largeBytes -= size;
  }

  // Held connections

  /** globalOutstandingLimit: stop reading a connection that has requests in process. */
  limitOutstanding(link: ClientLink): void {
    if (!this.#isOverLimit(link)) return;
    const limits = this.#limits;
    if (link.queuedBytes > limits.queuedRequestBytes) limits.crossed?.("queuedRequestBytes");
    else limits.crossed?.(link.parkedBytes > limits.parkedReplyBytes ? "parkedReplyBytes" : "globalOutstandingLimit");
    link.holds |= Hold.outstanding;
    this.#heldBack.add(link);
  }

  /** Ends the hold of a connection that is within the limits again. The caller parses its input. */
  reconsider(link: ClientLink): void {
    if ((link.holds & Hold.outstanding) === 0 || this.#isOverLimit(link)) return;
    this.#heldBack.delete(link);
    link.holds &= ~Hold.outstanding;
  }

  /** Parses the input of each held connection that is within the limits again. */
  resumeHeld(cx: Context): void {
    if (this.#heldBack.size === 0) return;
    // Copied, because a released connection may be held again at once.
    const held = [...this.#heldBack];
    for (const link of held) {
      if (this.#isOverLimit(link)) continue;
      this.#heldBack.delete(link);
      this.#connections.release(cx, link, Hold.outstanding);
    }
  }

  /** Large parked reads also stop the parsing, so that no write queues behind them and they can wait for a turn. */
  #isOverLimit(link: ClientLink): boolean {
    const { parkedReplyBytes, queuedRequestBytes } = this.#limits;
    if (link.parkedBytes > parkedReplyBytes || link.queuedBytes > queuedRequestBytes) return true;
    const limit = this.#config.globalOutstandingLimit;
    if (this.#inProcess <= limit) return false;
    // A connection may always have its share of the limit outstanding, and one request, so others cannot starve it.
    return link.outstanding >= Math.max(1, Math.floor(limit / Math.max(SHARES_MIN, this.#connections.connectionCount)));
  }

  get #inProcess(): number {
    return Math.max(this.#stats.inProcess, this.#throttle?.length ?? 0);
  }

  verify(
    audit: Audit,
    links: ReadonlySet<ClientLink>,
    inProcess: ReadonlySet<Request>,
    throttled: readonly Request[],
  ): void {
    audit.equal("the number of requests in process", this.#stats.inProcess, inProcess.size);
    audit.equal(
      "the bytes of large requests",
      this.#largeBytes,
      sumOf(this.#largeRequests.values(), (size) => size),
    );
    for (const request of this.#largeRequests.keys())
      audit.holds(
        inProcess.has(request) || throttled.includes(request),
        "a large request counts only until it is answered",
      );
    for (const link of this.#heldBack) audit.holds(links.has(link), "a connection that is held back is open");
    for (const link of links)
      if (link.phase !== "closing")
        audit.equal("whether a connection is held back", link.isHeldFor(Hold.outstanding), this.#heldBack.has(link));
  }
}

/** Sets what `request` adds to the queued bytes of its connection. */
export function setQueued(link: ClientLink, request: Request, bytes: number): void {
  link.queuedBytes += bytes - request.queuedBytes;
  request.queuedBytes = bytes;
}

export function sumOf<T>(items: Iterable<T>, valueOf: (item: T) => number): number {
  let sum = 0;
  for (const item of items) sum += valueOf(item);
  return sum;
}
