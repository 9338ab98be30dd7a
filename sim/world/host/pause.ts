/** Queues the events of a paused or slow process and delivers them later, in order. */
import type { Agenda, Subject } from "../kernel/agenda.ts";
import type { Micros } from "../../base/time.ts";

const Kind = { proceed: 0, free: 1, late: 2 } as const;

interface Late {
  readonly subject: Subject;
  readonly kind: number;
  readonly n: number;
  readonly what: object | undefined;
}

export class PauseQueue implements Subject {
  readonly #agenda: Agenda;
  readonly #resumed: () => void;
  #waiting: Late[] = [];
  #stopped = false;
  /** An event is taking its time. */
  #busy = false;
  #toil: Micros = 0;
  /** When it last went on after it was stopped. */
  resumedAt: Micros = -Infinity;
  /** Of the process; events of earlier ones are void. */
  #run = 0;

  /** `resumed` is called when a pause ends. */
  constructor(agenda: Agenda, resumed: () => void) {
    this.#agenda = agenda;
    this.#resumed = resumed;
  }

  /** Whatever comes now has to wait. */
  get still(): boolean {
    return this.#stopped || this.#busy;
  }
  get stopped(): boolean {
    return this.#stopped;
  }

  stop(lasts: Micros): void {
    this.#stopped = true;
    this.#schedule(lasts, Kind.proceed);
  }
  proceed(): void {
    if (!this.#stopped) return;
    this.#stopped = false;
    this.resumedAt = this.#agenda.now;
    if (this.#toil === 0) this.#release();
    this.#resumed();
    if (!this.#busy) this.#catchUp();
  }

  /** From now on each event takes this much longer, or again less. */
  slow(by: Micros): void {
    this.#toil += by;
  }
  /** An event is over, or would be if it were quicker. */
  passed(): void {
    if (this.#toil <= 0) return;
    this.#busy = true;
    this.#schedule(this.#toil, Kind.free);
  }

  wait(subject: Subject, kind: number, n: number, what?: object): void {
    this.#waiting.push({ subject, kind, n, what });
  }
  /** The process is gone, and what waited with it. */
  end(): void {
    this.#run++;
    this.#waiting = [];
    this.#stopped = this.#busy = false;
  }
  /** Nothing is slow or stopped any more. */
  heal(): void {
    this.#toil = 0;
    this.proceed();
  }

  happen(kind: number, run: number, what: object | undefined): void {
    if (run !== this.#run) return;
    if (kind === Kind.proceed) return this.proceed();
    if (kind === Kind.free) {
      this.#busy = false;
      return this.#stopped ? undefined : this.#catchUp();
    }
    const late = what as Late;
    if (this.still) this.#waiting.push(late);
    else late.subject.happen(late.kind, late.n, late.what);
  }

  /** One after the other as long as each takes its time: nothing may overtake what waits. */
  #catchUp(): void {
    const run = this.#run;
    while (this.#toil > 0 && this.#waiting.length > 0) {
      const late = this.#waiting.shift()!;
      late.subject.happen(late.kind, late.n, late.what);
      if (this.still || run !== this.#run) return;
    }
    this.#release();
  }
  #release(): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const late of waiting) this.#schedule(0, Kind.late, late);
  }

  #schedule(after: Micros, kind: number, what?: object): void {
    this.#agenda.schedule(this.#agenda.now + after, this, kind, this.#run, what);
  }
}
