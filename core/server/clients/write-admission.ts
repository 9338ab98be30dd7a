/**
 * Bounds the bytes of the writes that a server has taken from its clients. A write asks for room as soon as its header
 * has arrived. Without room its connection is held, so the rest of the write stays in the network, and the client waits.
 * Connections take turns, one write each. Small and large writes have separate budgets and queues, so a small write
 * never waits here for the large ones of other clients.
 *
 * A large write counts while it arrives. If that takes long and others wait, it gives up its share, is read to its end
 * outside the bound, and is then the next to get room. The time that it may take grows with the unparsed input of all
 * connections, so that many slow senders are let in ever more slowly.
 */
import type { Context, Millis } from "../../actor.ts";
import type { Limits } from "../../limits.ts";
import { REQUEST_WORK } from "../../limits.ts";
import type { InFlight, Request } from "../../pipeline/request.ts";
import type { ServerStats } from "../../pipeline/stats.ts";
import { WriteBudget } from "../../pipeline/write-budget.ts";
import { WRITES } from "../../protocol/op-codes.ts";
import type { Audit } from "../../verify.ts";
import type { ClientLink, ConnectionControl } from "./connection.ts";
import { Hold } from "./connection.ts";

const LENGTH_BYTES = 4;
/** A frame begins with its length, the xid and the type. */
const TYPE_AT = 8;
const HEADER_BYTES = 12;

/** The small or the large writes. */
class Lane {
  readonly budget: WriteBudget;
  /** The connections that wait for room, with the size of their write. Those with a complete, slow write go first. */
  readonly slow = new Map<ClientLink, number>();
  readonly others = new Map<ClientLink, number>();
  /** The writes that have room and are not parsed yet, oldest first. The budget counts them. */
  readonly admitted = new Map<ClientLink, { readonly bytes: number; readonly since: Millis }>();

  constructor(max: number) {
    this.budget = new WriteBudget(max);
  }

  get waiting(): number {
    return this.slow.size + this.others.size;
  }
  get hasRoom(): boolean {
    return !this.budget.isFull && this.waiting === 0;
  }

  admit(link: ClientLink, size: number, since: Millis): void {
    const bytes = REQUEST_WORK + size;
    this.admitted.set(link, { bytes, since });
    this.budget.bytes += bytes;
    link.nextWrite = "admitted";
  }

  withdraw(link: ClientLink): void {
    this.budget.bytes -= this.admitted.get(link)?.bytes ?? 0;
    this.admitted.delete(link);
  }
}

export class WriteAdmission {
  readonly #limits: Limits;
  readonly #stats: ServerStats;
  readonly #connections: ConnectionControl;
  readonly #frameMax: number;
  #small!: Lane;
  #large!: Lane;
  /** Invariant: the sum of {@link ClientLink.unparsedBytes}. */
  #unparsedBytes = 0;

  constructor(limits: Limits, frameMax: number, stats: ServerStats, connections: ConnectionControl) {
    this.#limits = limits;
    this.#frameMax = frameMax;
    this.#stats = stats;
    this.#connections = connections;
    this.reset();
  }

  /** The server no longer serves. Its pending writes stay with the old budgets, which nothing reads. */
  reset(): void {
    this.#small = new Lane(this.#limits.writesInFlightBytes);
    this.#large = new Lane(this.#limits.writesInFlightBytes);
  }

  /** The connections that wait for room. */
  get waiting(): number {
    return this.#small.waiting + this.#large.waiting;
  }

  /** Whether the connections together have so much unparsed input that a held one must not be read. */
  get hasMuchInput(): boolean {
    return this.#unparsedBytes > this.#limits.unparsedBytes;
  }

  /** Call it whenever the input of `link` has changed. */
  countInput(link: ClientLink): void {
    const { buffered } = link.frames;
    this.#unparsedBytes += buffered - link.unparsedBytes;
    link.unparsedBytes = buffered;
  }

  /** Whether the next frame of `link` may be read to its end and parsed. If not, `link` is held. */
  admits(cx: Context, link: ClientLink): boolean {
    const { frames, nextWrite } = link;
    if (nextWrite === "admitted" || frames.buffered < HEADER_BYTES) return true;
    const size = frames.intAt(frames.at);
    const lane = this.#laneOf(size);
    const isComplete = frames.buffered - LENGTH_BYTES >= size;
    if (isComplete ? lane.hasRoom : lane === this.#small || nextWrite === "slow") return true;
    // A frame of another length closes the connection.
    if (size < HEADER_BYTES - LENGTH_BYTES || size > this.#frameMax) return true;
    if (!WRITES.has(frames.intAt(frames.at + TYPE_AT))) return true;

    if (lane.hasRoom) {
      lane.admit(link, size, cx.now);
      return true;
    }
    this.#limits.crossed?.("writesInFlightBytes");
    if (lane === this.#large) this.#limits.crossed?.("largeWriteBytes");
    this.#stats.count("write_waits_count");
    (nextWrite === "slow" ? lane.slow : lane.others).set(link, size);
    link.holds |= Hold.write;
    return false;
  }

  /** The frame at the head of the input is being parsed. If it becomes a request, {@link charge} counts it from now on. */
  onParsed(link: ClientLink, size: number): void {
    if (link.nextWrite === undefined) return;
    link.nextWrite = undefined;
    this.#laneOf(size).withdraw(link);
  }

  charge(request: Request, size: number): void {
    this.#laneOf(size).budget.charge(request, size);
  }

  /** No more input of `link` is parsed. */
  forget(link: ClientLink): void {
    this.countInput(link);
    for (const lane of [this.#small, this.#large]) {
      lane.withdraw(link);
      lane.slow.delete(link);
      lane.others.delete(link);
    }
  }

  deadline(): Millis {
    return this.waiting === 0 ? Infinity : Math.min(this.#deadlineOf(this.#small), this.#deadlineOf(this.#large));
  }

  #deadlineOf({ waiting, budget, admitted }: Lane): Millis {
    if (waiting === 0) return Infinity;
    if (!budget.isFull) return 0;
    return (admitted.values().next().value?.since ?? Infinity) + this.#arrivalTime;
  }

  get #arrivalTime(): Millis {
    const { writeArrivalTime, unparsedBytes } = this.#limits;
    return Math.ceil(writeArrivalTime * (1 + this.#unparsedBytes / unparsedBytes));
  }

  /** Parses the writes for which there is room again. Call it after writes were released, and at the deadline. */
  resume(cx: Context): void {
    if (this.#small.waiting > 0) this.#resume(cx, this.#small);
    if (this.#large.waiting > 0) this.#resume(cx, this.#large);
  }

  #resume(cx: Context, lane: Lane): void {
    this.#withdrawSlow(cx, lane);
    while (lane.waiting > 0 && !lane.budget.isFull) {
      const queue = lane.slow.size > 0 ? lane.slow : lane.others;
      const [link, size] = queue.entries().next().value!;
      queue.delete(link);
      lane.admit(link, size, cx.now);
      this.#connections.release(cx, link, Hold.write);
    }
  }

  #withdrawSlow(cx: Context, lane: Lane): void {
    const admittedBy = cx.now - this.#arrivalTime;
    for (const [link, { bytes, since }] of lane.admitted) {
      if (since > admittedBy || !lane.budget.isFull) return;
      lane.withdraw(link);
      // The wait for a turn of the event loop is this server's delay, and not the sender's.
      if (link.isHeldFor(Hold.turn)) lane.admit(link, bytes - REQUEST_WORK, cx.now);
      else {
        this.#limits.crossed?.("writeArrivalTime");
        link.nextWrite = "slow";
      }
    }
  }

  #laneOf(size: number): Lane {
    return size < this.#limits.largeWriteBytes ? this.#small : this.#large;
  }

  /** `requests`: those in the pipeline and in the throttle. */
  verify(audit: Audit, links: ReadonlySet<ClientLink>, { requests, unsynced }: Omit<InFlight, "revalidations">): void {
    const all = [...links];
    const open = all.filter(({ phase }) => phase !== "closing");
    const lanes = [this.#small, this.#large];
    audit.equal(
      "the unparsed input of all connections",
      this.#unparsedBytes,
      all.reduce((sum, { frames }) => sum + frames.buffered, 0),
    );
    audit.sameItems(
      "the connections whose write waits",
      lanes.flatMap(({ slow, others }) => [...slow.keys(), ...others.keys()]),
      open.filter((link) => link.isHeldFor(Hold.write)),
    );
    audit.sameItems(
      "the connections whose next write has room",
      lanes.flatMap(({ admitted }) => [...admitted.keys()]),
      open.filter(({ nextWrite }) => nextWrite === "admitted"),
    );
    for (const { budget, admitted } of lanes) {
      const arriving = admitted.values().reduce((sum, { bytes }) => sum + bytes, 0);
      audit.equal("the bytes of writes in flight", budget.bytes, arriving + budget.bytesOf([...requests, ...unsynced]));
    }
  }
}
