/** Holds faults until their trigger (`LogPoint`) fires: the nth time that a process logs a line with a given prefix. */
import type { Fault } from "../../sim/faults/table.ts";
import type { LogPoint } from "../../sim/faults/when.ts";

interface Waiting {
  readonly when: LogPoint;
  readonly fault: Fault;
  left: number;
}

export class LogPoints {
  #waiting: readonly Waiting[] = [];

  arm(when: LogPoint, fault: Fault): void {
    this.#waiting = [...this.#waiting, { when, fault, left: when.nth }];
  }
  disarm(): void {
    this.#waiting = [];
  }

  /** Returns the faults that this line triggers. */
  reached(process: string, text: string): readonly Fault[] {
    const due: Fault[] = [];
    for (const waiting of this.#waiting) {
      const { when, fault } = waiting;
      if (when.process === process && text.startsWith(when.logs) && --waiting.left === 0) due.push(fault);
    }
    if (due.length > 0) this.#waiting = this.#waiting.filter(({ left }) => left > 0);
    return due;
  }
}
