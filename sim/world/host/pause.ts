/** Queues the events of a paused or slow process, and later delivers each, in order, to its `subject.happen`. */
import type { Agenda, Subject } from "../kernel/agenda.ts";
import type { Micros } from "../../base/time.ts";

const Kind = { resume: 0, free: 1, queued: 2 } as const;

interface Queued {
  readonly subject: Subject;
  readonly kind: number;
  readonly n: number;
  readonly what: object | undefined;
}

export class PauseQueue implements Subject {
  readonly #agenda: Agenda;
  readonly #resumed: () => void;
  #waiting: Queued[] = [];
  #stopped = false;
  /** A slow process is still handling an event. */
  #busy = false;
  #perEvent: Micros = 0;
  resumedAt: Micros = -Infinity;
  /** Counts restarts. Events of an earlier run of the process are dropped. */
  #run = 0;

  constructor(agenda: Agenda, resumed: () => void) {
    this.#agenda = agenda;
    this.#resumed = resumed;
  }

  /** Events must be queued now. */
  get isQueueing(): boolean {
    return this.#stopped || this.#busy;
  }
  get stopped(): boolean {
    return this.#stopped;
  }

  stop(lasts: Micros): void {
    this.#stopped = true;
    this.#schedule(lasts, Kind.resume);
  }
  resume(): void {
    if (!this.#stopped) return;
    this.#stopped = false;
    this.resumedAt = this.#agenda.now;
    if (this.#perEvent === 0) this.#release();
    this.#resumed();
    if (!this.#busy) this.#catchUp();
  }

  /** Adds `by`, which may be negative, to the time that each event takes. */
  slow(by: Micros): void {
    this.#perEvent += by;
  }
  /** Call it after each event: a slow process is then busy for a while. */
  passed(host: string): void {
    if (this.#perEvent <= 0) return;
    this.#agenda.interference.note("slow event", host);
    this.#busy = true;
    this.#agenda.noteDelay(this.#agenda.now + this.#perEvent);
    this.#schedule(this.#perEvent, Kind.free);
  }

  wait(subject: Subject, kind: number, n: number, what?: object): void {
    this.#waiting.push({ subject, kind, n, what });
  }
  /** The process has ended; its queued events are dropped. */
  end(): void {
    this.#run++;
    this.#waiting = [];
    this.#stopped = this.#busy = false;
  }
  heal(): void {
    this.#perEvent = 0;
    this.resume();
  }

  happen(kind: number, run: number, what: object | undefined): void {
    if (run !== this.#run) return;
    if (kind === Kind.resume) return this.resume();
    if (kind === Kind.free) {
      this.#busy = false;
      return this.#stopped ? undefined : this.#catchUp();
    }
    const queued = what as Queued;
    if (this.isQueueing) this.#waiting.push(queued);
    else queued.subject.happen(queued.kind, queued.n, queued.what);
  }

  /** A slow process handles its queue one event at a time, before any new event. */
  #catchUp(): void {
    const run = this.#run;
    while (this.#perEvent > 0 && this.#waiting.length > 0) {
      const queued = this.#waiting.shift()!;
      queued.subject.happen(queued.kind, queued.n, queued.what);
      if (this.isQueueing || run !== this.#run) return;
    }
    this.#release();
  }
  #release(): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const queued of waiting) this.#schedule(0, Kind.queued, queued);
  }

  #schedule(after: Micros, kind: number, what?: object): void {
    this.#agenda.schedule(this.#agenda.now + after, this, kind, this.#run, what);
  }
}
