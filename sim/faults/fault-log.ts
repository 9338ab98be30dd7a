/** Records when each fault struck, what it affected and when it ended. It schedules nothing, so it changes no run. */
import type { Millis } from "../../core/actor.ts";
import type { Micros } from "../base/time.ts";
import { MICROS_PER_MILLI } from "../base/time.ts";
import type { Effect } from "./fault-kind.ts";
import type { Fault } from "./table.ts";
import { traitsOf } from "./table.ts";

/** One injection. A fault that names a role has one for each server in that role. */
export interface Strike {
  readonly fault: Fault;
  /** The record before its roles were resolved. */
  readonly scheduled: Fault;
  readonly at: Micros;
  /** When it should end, as written. */
  readonly dueUntil: Micros;
  /** When it has ended, or will end if nothing intervenes. */
  until: Micros;
  /** The fault, such as a `heal`, that has ended it early. */
  endedBy?: Strike;
  /** For a pause: the fault by which its host was already paused or down. */
  readonly during: Strike | undefined;
  /** Undefined on real hosts, where effects are not measured. */
  effect: Effect | undefined;
}

/** How long a fault lasts as written; 0 if it has no duration. */
export function writtenLengthOf(fault: Fault): Millis {
  if ("lasts" in fault) return fault.lasts;
  if (!("down" in fault)) return 0;
  return fault.down + ("age" in fault ? fault.age : "stale" in fault ? fault.stale : 0);
}

export class FaultLog {
  readonly strikes: Strike[] = [];
  readonly #now: () => Micros;
  #lasting: Strike[] = [];
  /** The strikes that may still have an effect. */
  readonly #measured = new Map<Strike, Effect>();

  constructor(now: () => Micros) {
    this.#now = now;
  }

  /** The strikes that have not ended. */
  get active(): readonly Strike[] {
    const now = this.#now();
    return (this.#lasting = this.#lasting.filter(({ until }) => until > now));
  }
  /** The strikes that a heal would end. */
  get healable(): readonly Strike[] {
    const waiting = [...this.#measured.keys()].filter(({ fault }) => traitsOf(fault).isDeferred);
    return [...this.active.filter((one) => !this.#endsAtStart(one)), ...waiting];
  }

  /** When the last strike has ended, or will end if nothing intervenes. */
  get endsAt(): Micros {
    return this.strikes.reduce((latest, { until }) => Math.max(latest, until), 0);
  }

  /** Call it just before the injection. */
  struck(fault: Fault, scheduled: Fault, effect?: Effect): Strike {
    const at = this.#now();
    const dueUntil = at + writtenLengthOf(fault) * MICROS_PER_MILLI;
    const during = fault.kind === "pause" ? this.#haltsOf(fault.host).sort((a, b) => b.until - a.until)[0] : undefined;
    const strike: Strike = {
      fault,
      scheduled,
      at,
      dueUntil,
      until: during === undefined ? dueUntil : at,
      during,
      effect,
    };
    if (fault.kind === "heal") {
      for (const one of this.healable) this.#end(one, strike);
      for (const one of this.#measured.keys()) this.settle(one);
    }
    if (fault.kind === "twin" || ("down" in fault && !("age" in fault))) this.exited(fault.host, strike);
    this.strikes.push(strike);
    this.#lasting.push(strike);
    if (effect !== undefined) this.#measured.set(strike, effect);
    return strike;
  }

  /** The fault no longer acts, so later interference is that of other faults. */
  settle(strike: Strike): void {
    const affected = this.#measured.get(strike)?.();
    if (affected !== undefined) strike.effect = () => affected;
    this.#measured.delete(strike);
  }

  /** The start of a process ends the faults that have kept it down. */
  started(host: string): void {
    for (const one of this.#haltsOf(host)) if (one.fault.kind !== "pause") this.#end(one);
  }
  /** The end of a process ends its pause. */
  exited(host: string, by?: Strike): void {
    for (const one of this.#haltsOf(host)) if (one.fault.kind === "pause") this.#end(one, by);
  }

  #haltsOf(host: string): Strike[] {
    return this.active.filter(
      (one) => "host" in one.fault && one.fault.host === host && (one.fault.kind === "pause" || this.#endsAtStart(one)),
    );
  }

  /** All that is left of the fault is that its host is down. */
  #endsAtStart({ fault, at }: Strike): boolean {
    if ("age" in fault) return this.#now() > at + fault.age * MICROS_PER_MILLI;
    return "down" in fault && !("stale" in fault);
  }

  #end(strike: Strike, by?: Strike): void {
    strike.until = Math.min(strike.until, this.#now());
    if (by !== undefined) strike.endedBy = by;
  }
}
