/**
 * The event queue: a priority queue ordered by time, then by the order of scheduling, so that a run never depends on
 * how a heap breaks ties. Event objects are reused, because a run makes millions of them per second.
 */
import { invariant } from "../../../core/invariant.ts";
import type { Micros } from "../../base/time.ts";
import { Interference } from "./interference.ts";

/** The receiver of an event: a host, one side of a connection, a disk, or the simulator. */
export interface Subject {
  /** Handles an event. The receiver chose the meaning of the arguments when it scheduled the event. */
  happen(kind: number, n: number, what: object | undefined): void;
}

interface Event {
  at: Micros;
  sequence: number;
  subject: Subject;
  kind: number;
  n: number;
  what: object | undefined;
}

const NO_SUBJECT: Subject = {
  happen() {
    invariant(false, "a recycled event has no subject");
  },
};
const SPARE_EVENTS_MAX = 4096;

export class Agenda {
  readonly #heap: Event[] = [];
  readonly #spare: Event[] = [];
  #now: Micros = 0;
  #scheduled = 0;
  #happened = 0;
  /** When the last event is due that a fault has delayed. A heal does not bring it forward. */
  delayedUntil: Micros = 0;
  readonly interference: Interference = new Interference();

  /** The time of the current event, or of the last one. */
  get now(): Micros {
    return this.#now;
  }
  get length(): number {
    return this.#heap.length;
  }
  get happened(): number {
    return this.#happened;
  }
  noteDelay(until: Micros): void {
    this.delayedUntil = Math.max(this.delayedUntil, until);
  }
  /** The time of the next event; Infinity if there is none. */
  get next(): Micros {
    return this.#heap.length === 0 ? Infinity : this.#heap[0]!.at;
  }

  /** A time in the past means now, after everything that is already scheduled for now. */
  schedule(at: Micros, subject: Subject, kind: number, n = 0, what?: object): void {
    const event = this.#spare.pop() ?? { at: 0, sequence: 0, subject: NO_SUBJECT, kind: 0, n: 0, what: undefined };
    event.at = at > this.#now ? at : this.#now;
    event.sequence = this.#scheduled++;
    event.subject = subject;
    event.kind = kind;
    event.n = n;
    event.what = what;
    this.#siftUp(event);
  }

  step(): boolean {
    const heap = this.#heap;
    if (heap.length === 0) return false;
    const event = heap[0]!;
    const last = heap.pop()!;
    if (heap.length > 0) this.#siftDown(last);
    this.#now = event.at;
    this.#happened++;
    const { subject, kind, n, what } = event;
    event.subject = NO_SUBJECT;
    event.what = undefined;
    if (this.#spare.length < SPARE_EVENTS_MAX) this.#spare.push(event);
    subject.happen(kind, n, what);
    return true;
  }

  /** Advances time without an event, never past the next one. */
  idleUntil(at: Micros): void {
    invariant(at <= this.next, "time does not pass over an event");
    if (at > this.#now) this.#now = at;
  }

  #siftUp(event: Event): void {
    const heap = this.#heap;
    let hole = heap.length;
    heap.push(event);
    while (hole > 0) {
      const parentIndex = (hole - 1) >> 1;
      const parent = heap[parentIndex]!;
      // A newer event never precedes an older one of the same instant, so sequence needs no comparison here.
      if (parent.at <= event.at) break;
      heap[hole] = parent;
      hole = parentIndex;
    }
    heap[hole] = event;
  }

  #siftDown(event: Event): void {
    const heap = this.#heap;
    const length = heap.length;
    let hole = 0;
    for (;;) {
      let childIndex = 2 * hole + 1;
      if (childIndex >= length) break;
      let child = heap[childIndex]!;
      const right = childIndex + 1 < length ? heap[childIndex + 1]! : undefined;
      if (right !== undefined && precedes(right, child)) {
        child = right;
        childIndex++;
      }
      if (precedes(event, child)) break;
      heap[hole] = child;
      hole = childIndex;
    }
    heap[hole] = event;
  }
}

function precedes(a: Event, b: Event): boolean {
  return a.at < b.at || (a.at === b.at && a.sequence < b.sequence);
}
