/**
 * Load alone costs no role, learner, session or connection (L11), and the writes in flight stay bounded (L12). The checks
 * begin once all servers serve. They end at the first fault that is not a delay, or that takes the sum of the delays
 * too near a lease or a timeout.
 */
import type { Millis, RoleName, ServerMark } from "../../core/actor.ts";
import { Deque } from "../../core/base/deque.ts";
import type { Threshold } from "../../core/limits.ts";
import { REQUEST_WORK } from "../../core/limits.ts";
import { Reader } from "../../core/jute/reader.ts";
import { OpCode } from "../../core/protocol/op-codes.ts";
import { readTxnHeader } from "../../core/protocol/txns.ts";
import type { Finding, ReportViolation } from "../base/finding.ts";
import { finding } from "../base/finding.ts";
import type { Observer } from "../faults/fact-listener.ts";
import type { Fault } from "../faults/table.ts";

/** The documented limits at which a server closes the connection of a session. */
export const CLOSING_LIMITS: readonly Threshold[] = [
  "juteMaxBuffer",
  "largeRequestMaxBytes",
  "backlogMaxBytes",
  "replyQueueMaxBytes",
];

/** These faults can hold a packet up for as long as they last. */
const STALLS: readonly Fault["kind"][] = ["block", "pause", "narrow", "slowReader"];

export interface LoadSetup {
  readonly servers: readonly string[];
  readonly isStandalone: boolean;
  /** The most that all delays together may last. */
  readonly delayMax: Millis;
  /** The bound of a member's small writes, and that of its large ones. */
  readonly writesInFlightBytes: number;
  /** Undefined until the leader has sent or written the txn. */
  readonly payloadOf: (zxid: number) => Uint8Array | undefined;
  readonly timesCrossed: (threshold: Threshold) => number;
  readonly report: ReportViolation;
}

export class Load implements Observer {
  premises = 0;
  boundPremises = 0;
  /** Why the checks have ended early. */
  unchecked: string | undefined;
  isStopped = false;
  readonly #setup: LoadSetup;
  readonly #serving = new Set<string>();
  #delay: Millis = 0;
  #closesAtLimits = 0;
  /** The leader, its txns that are not both committed and durable there, and how far it has got with each. */
  #leader = "";
  readonly #inFlight = new Deque<number>();
  #committed = 0;
  #durable = 0;
  #largest = 0;

  constructor(setup: LoadSetup) {
    this.#setup = setup;
  }

  get isOn(): boolean {
    return !this.isStopped && this.unchecked === undefined && this.#serving.size === this.#setup.servers.length;
  }

  /** Reports a cost, unless the checks are off. */
  cost(what: Finding): void {
    if (this.isOn) this.#setup.report("L11", finding`${what}, although there were only load and short delays`);
  }

  onFault(fault: Fault): void {
    if (this.isStopped) return;
    this.#delay += delayOf(fault);
    if (this.#delay > this.#setup.delayMax) this.unchecked ??= "L11 and L12, after a fault that is no short delay";
  }

  onRecovered(host: string): void {
    if (this.#setup.isStandalone) this.#serving.add(host);
  }

  onRole(host: string, role: RoleName, epoch: number): void {
    if (epoch > 0 && role !== "readonly") this.#serving.add(host);
    else if (!this.isOn) this.#serving.delete(host);
  }

  onLeftRole(host: string, role: RoleName, reason: string): void {
    this.cost(finding`${{ server: host }} stopped ${role} (${reason})`);
  }

  onDroppedLearner(host: string, learner: number, reason: string): void {
    this.cost(finding`${{ server: host }} dropped learner ${learner} (${reason})`);
  }

  onMark(host: string, mark: ServerMark, session?: string): void {
    if (mark === "sessionExpired" || mark === "localSessionExpired")
      this.cost(finding`${{ server: host }} expired session ${session ?? ""}`);
  }

  onDroppedClient(host: string, session: string, reason: string): void {
    const crossed = CLOSING_LIMITS.reduce((sum, limit) => sum + this.#setup.timesCrossed(limit), 0);
    if (this.#closesAtLimits < crossed) this.#closesAtLimits++;
    else this.cost(finding`${{ server: host }} closed the connection of session ${session} (${reason})`);
  }

  onApplied(): void {
    if (this.isOn) this.premises++;
  }

  onEstablished(host: string): void {
    this.#leader = host;
    this.#inFlight.clear();
  }
  onCommitted(host: string, zxid: number): void {
    if (host === this.#leader) this.#committed = zxid;
  }
  onDurable(host: string, zxid: number): void {
    if (host === this.#leader) this.#durable = zxid;
  }

  onProposed(host: string, zxid: number): void {
    const { servers, writesInFlightBytes, payloadOf, report } = this.#setup;
    while ((this.#inFlight.peek() ?? Infinity) <= Math.min(this.#committed, this.#durable)) this.#inFlight.shift();
    this.#inFlight.push(zxid);
    if (!this.isOn) return;
    this.boundPremises++;
    const sizes = this.#inFlight.toArray().map((one) => sizeOf(payloadOf(one)));
    this.#largest = Math.max(this.#largest, ...sizes);
    const bytes = sizes.reduce((sum, size) => sum + size, 0);
    // Each of a member's two budgets may be exceeded by one write.
    const bound = 2 * servers.length * (writesInFlightBytes + REQUEST_WORK + this.#largest);
    if (bytes <= bound) return;
    const what = finding`${{ server: host }} proposes ${{ zxid }} with ${bytes} bytes of writes in flight`;
    report("L12", finding`${what}, and ${servers.length} members may have ${bound}`);
  }
}

/** Less than a server counts for the request of this txn, which may be shorter than the txn. */
function sizeOf(payload: Uint8Array | undefined): number {
  if (payload === undefined) return 0;
  const { type, cxid } = readTxnHeader(new Reader(payload));
  return cxid <= 0 || type === OpCode.closeSession ? 0 : REQUEST_WORK / 2 + payload.length;
}

/** The most by which a fault delays a packet or a sync. Infinity for a fault that does more than delay. */
function delayOf(fault: Fault): Millis {
  if (fault.kind === "heal") return 0;
  if (fault.kind === "slow") return fault.by + (fault.tail ?? 0);
  if (fault.kind === "slowDisk") return fault.by;
  return STALLS.includes(fault.kind) && "lasts" in fault ? fault.lasts : Infinity;
}
