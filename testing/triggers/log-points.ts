/** Holds faults until their trigger (`LogPoint`) fires: the nth time that a process logs a line with a given prefix. */
import type { Fault } from "../../sim/faults/table.ts";
import type { LogPoint } from "../../sim/faults/when.ts";

export class LogPoints {
  #waiting: { readonly when: LogPoint; readonly fault: Fault; left: number }[] = [];

  arm(when: LogPoint, fault: Fault): void {
    this.#waiting.push({ when, fault, left: when.nth });
  }
  disarm(): void {
    this.#waiting = [];
  }

  /** Returns the faults that this line triggers. */
  reached(process: string, text: string): readonly Fault[] {
    const matching = this.#waiting.filter(({ when }) => when.process === process && text.startsWith(when.logs));
    return matching.filter((one) => --one.left === 0).map(({ fault }) => fault);
  }
}
