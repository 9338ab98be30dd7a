/** One end of a connection. It runs its script, and checks the bytes that arrive. */
import type { CloseCause, ConnId, Context, Millis } from "../../../core/actor.ts";
import { Prng } from "../../../core/base/prng.ts";
import { QUEUED_HIGH_WATER } from "../../../core/outbox.ts";
import type { Journal } from "./journal.ts";
import type { Check } from "./monitor.ts";
import type { Script, Step } from "./program.ts";

/** Each stream repeats these bytes from an offset of its own. The length is prime, so no buffer's size divides it. */
const PATTERN = new Prng(1).bytes(100_003);

/** The parts of the pattern that make up `length` bytes from `offset`. */
function* patternAt(offset: number, length: number): Generator<Uint8Array> {
  let done = 0;
  do {
    const start = (offset + done) % PATTERN.length;
    const part = PATTERN.subarray(start, start + length - done);
    yield part;
    done += part.length;
  } while (done < length);
}

export interface EndPlan {
  readonly script: Script;
  /** What the peer's script sends. */
  readonly expected: number;
  /** Where the two streams begin in the pattern. */
  readonly offsets: { readonly out: number; readonly in: number };
}

export class End {
  sent = 0;
  received = 0;
  wasConnected = false;
  hasClosed = false;
  cause: CloseCause | undefined;
  readonly conn: ConnId;
  readonly #plan: EndPlan;
  readonly #journal: Journal;
  readonly #check: Check;
  readonly #steps: Step[];
  #awaited: Step["kind"] | "nothing" = "nothing";
  #wakeAt: Millis = Infinity;
  #resumeAt: Millis = Infinity;

  constructor(conn: ConnId, plan: EndPlan, journal: Journal, check: Check) {
    this.conn = conn;
    this.#plan = plan;
    this.#journal = journal;
    this.#check = check;
    this.#steps = [...plan.script.steps];
  }

  get deadline(): Millis {
    return Math.min(this.#wakeAt, this.#resumeAt);
  }
  /** The step that the script waits in. */
  get awaited(): string {
    return this.#awaited;
  }

  onConnected(cx: Context): void {
    this.wasConnected = true;
    this.#wake(cx, "awaitConnected");
  }
  onReceived(cx: Context, bytes: Uint8Array): void {
    const expected = Buffer.concat([...patternAt(this.#plan.offsets.in + this.received, bytes.length)]);
    this.#check(expected.equals(bytes), `rule 4: wrong bytes after ${this.received}`);
    this.received += bytes.length;
    // Acknowledgements of acknowledgements must end.
    if (this.#plan.script.acknowledges && this.received <= this.#plan.expected) this.#send(cx, 1);
    if (this.received >= this.#plan.expected) this.#wake(cx, "awaitBytes");
  }
  onDrained(cx: Context): void {
    this.#wake(cx, "awaitDrained");
  }
  onClosed(cause: CloseCause): void {
    this.cause = cause;
    this.#steps.length = 0;
  }
  onDeadline(cx: Context): void {
    if (cx.now >= this.#resumeAt) {
      this.#resumeAt = Infinity;
      cx.resume(this.conn);
    }
    if (cx.now < this.#wakeAt) return;
    this.#wakeAt = Infinity;
    this.#wake(cx, "sleep");
  }

  /** Takes steps until one has to wait. */
  advance(cx: Context): void {
    for (let step = this.#steps.shift(); step !== undefined; step = this.#steps.shift()) {
      if (this.#take(cx, step) === "done") continue;
      this.#awaited = step.kind;
      return;
    }
  }

  #wake(cx: Context, awaited: Step["kind"]): void {
    if (this.#awaited !== awaited) return;
    this.#awaited = "nothing";
    this.advance(cx);
  }

  #take(cx: Context, step: Step): "done" | "waiting" {
    switch (step.kind) {
      case "send":
        this.#send(cx, step.size);
        return "done";
      case "pause":
        cx.pause(this.conn);
        this.#resumeAt = cx.now + step.lasts;
        return "done";
      case "resume":
        cx.resume(this.conn);
        return "done";
      case "close":
        cx.close(this.conn, step.within);
        this.hasClosed = true;
        // A closed connection must end without a resume.
        this.#resumeAt = Infinity;
        return "done";
      case "sleep":
        this.#wakeAt = cx.now + step.lasts;
        return "waiting";
      case "persist":
        this.#journal.persist(cx, (later) => this.#wake(later, "persist"));
        return "waiting";
      case "awaitDrained":
        return cx.queued(this.conn) > QUEUED_HIGH_WATER ? "waiting" : "done";
      case "awaitConnected":
        return this.wasConnected ? "done" : "waiting";
      case "awaitBytes":
        return this.received >= this.#plan.expected ? "done" : "waiting";
    }
  }

  #send(cx: Context, size: number): void {
    for (const part of patternAt(this.#plan.offsets.out + this.sent, size)) cx.send(this.conn, part);
    this.sent += size;
  }
}
