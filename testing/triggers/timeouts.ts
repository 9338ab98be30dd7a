/**
 * Finds the timeouts among the timers that the processes of one run set, and injects the faults that wait for one. A
 * timer is taken for a timeout if its process cancels it, or makes a call just after setting it. Its trigger is
 * `{ process, passes: "timer of 10000 ms", nth }`, where `nth` counts from the start of the run. A `setTimeout` in
 * a module that the kit loads is a "module timer". It is counted apart, because the saved runs of 0.5 do not count it.
 */
import type { Millis } from "../../core/actor.ts";
import type { Fault } from "../../sim/faults/table.ts";
import type { CallPoint } from "../../sim/faults/when.ts";
import type { Passed } from "../runtime/points.ts";
import { kindOfText } from "../runtime/points.ts";
import type { Timeout } from "../state/timing.ts";
import type { RunView } from "../state/run-view.ts";
import type { RunCoverage } from "../state/run-coverage.ts";

type NewTimer = Omit<Timeout, "call" | "peers">;

const MODULE_TIMER = "module timer";
const TIMER = /^(module )?timer of \d+ ms$/;
/** The time from setting a timeout to the call, which may have to connect first. */
const CALL_WITHIN: Millis = 20;
const CALLS: ReadonlySet<Passed["type"]> = new Set(["connected", "request", "written", "read", "send", "close"]);

export function isTimerPoint({ passes }: CallPoint): boolean {
  return TIMER.test(passes);
}

type Run = RunView & { readonly coverage: RunCoverage };

export class Timeouts {
  /** The module timer that has triggered a generated outage. */
  moduleOutage: CallPoint | undefined;
  readonly #runner: Run;
  readonly #counts = new Map<string, number>();
  /** By process, the timers that it has set since its last call. */
  readonly #unmatched = new Map<string, Set<NewTimer>>();
  #waiting: { readonly when: CallPoint; readonly fault: Fault }[] = [];

  constructor(runner: Run) {
    this.#runner = runner;
  }

  arm(when: CallPoint, fault: Fault): void {
    this.#waiting.push({ when, fault });
    // The first process sets its first timers just before the schedule is armed.
    this.#strikeDue();
  }
  disarm(): void {
    this.#waiting = [];
  }

  /** Returns the function to call if the timer is cancelled. */
  timerSet(process: string, delay: Millis, isOfModule: boolean): () => void {
    const runner = this.#runner;
    const passes = `${isOfModule ? MODULE_TIMER : "timer"} of ${delay} ms`;
    const when = { process, nth: this.#countOf({ process, passes }) + 1, passes };
    this.#counts.set(`${process} ${passes}`, when.nth);
    this.#strikeDue();
    if (runner.healedAt !== Infinity) return () => {};
    const { role } = runner.supervisorOf(process);
    const timer = { when, role, delay, at: runner.now, isAfterFault: runner.coverage.hasFaults };
    const unmatched = this.#unmatched.get(process) ?? new Set();
    this.#unmatched.set(process, unmatched.add(timer));
    return () => void (runner.now < timer.at + delay && this.#found(timer, "", undefined));
  }

  reached(process: string, { type, text, peer }: Passed): void {
    if (!CALLS.has(type)) return;
    for (const timer of this.#unmatched.get(process) ?? [])
      if (this.#runner.now - timer.at <= CALL_WITHIN) this.#found(timer, kindOfText(text), peer);
    this.#unmatched.delete(process);
  }

  #found(timer: NewTimer, call: string, peer: string | undefined): void {
    const { servers, coverage } = this.#runner;
    const peers = peer === undefined || servers.includes(peer) ? servers : [peer];
    if (peer !== timer.when.process && !coverage.timing.timeouts.has(timer.when))
      coverage.timing.timeouts.set(timer.when, { ...timer, call, peers });
  }
  #countOf({ process, passes }: Omit<CallPoint, "nth">): number {
    return this.#counts.get(`${process} ${passes}`) ?? 0;
  }
  #strikeDue(): void {
    const runner = this.#runner;
    for (const due of this.#waiting.filter(({ when }) => this.#countOf(when) >= when.nth)) {
      const { when, fault } = due;
      this.#waiting = this.#waiting.filter((other) => other !== due);
      if (runner.coverage.generated.has(fault) && "lasts" in fault) {
        runner.coverage.timing.outageEnds(runner.now + fault.lasts);
        if (when.passes.startsWith(MODULE_TIMER)) this.moduleOutage = when;
      }
      if (when.after === undefined) runner.testActor.later(() => runner.strike(fault));
      else runner.backend.strikeAfter(when.after, fault);
    }
  }
}
