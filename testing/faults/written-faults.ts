/** Reads the fault log of a run, and says when a fault that the test itself injects does not last as written. */
import type { Millis } from "../../core/actor.ts";
import type { Fault } from "../../sim/faults/table.ts";
import { formatEffect } from "../../sim/faults/table.ts";
import type { FaultLog, Strike } from "../../sim/faults/fault-log.ts";
import type { Micros } from "../../sim/base/time.ts";
import { MICROS_PER_MILLI } from "../../sim/base/time.ts";
import { warning } from "../warnings/warning.ts";
import type { Warning } from "../warnings/warning.ts";

/** How long a fault lasts unless it is healed. The healing starts the servers that are down, but not `processes`. */
export function durationOf(fault: Fault, processes: readonly string[]): Millis {
  if ("lasts" in fault) return fault.lasts;
  return "down" in fault && !processes.includes(fault.host) ? fault.down : 0;
}

const toMillis = (time: Micros): Millis => Math.floor(time / MICROS_PER_MILLI);

export class WrittenFaults {
  readonly #log: () => FaultLog;
  readonly #processes: () => readonly string[];
  readonly #written = new Set<Strike>();

  constructor(log: () => FaultLog, processes: () => readonly string[]) {
    this.#log = log;
    this.#processes = processes;
  }

  /** Call it at every fault. Returns a warning if the fault overlaps with another at the cost of a written one. */
  struck(isWritten: boolean): Warning | undefined {
    const strike = this.#log().strikes.at(-1)!;
    const { fault, during, dueUntil } = strike;
    if (isWritten) {
      this.#written.add(strike);
      if (during === undefined || dueUntil <= during.until) return undefined;
      return warning("pause-without-effect", { fault: formatEffect(fault), other: formatEffect(during.fault) });
    }
    if (fault.kind !== "crash") return undefined;
    const ended = [...this.#written].find((one) => one.endedBy === strike && one.dueUntil > dueUntil);
    return ended && warning("fault-ended-by-crash", { fault: formatEffect(ended.fault), crash: formatEffect(fault) });
  }

  /** The warning for a run that ends now, if one of `services` has yet to restart or resume. */
  describeUnfinished(from: Millis, services: readonly string[]): Warning | undefined {
    for (const { fault, until } of this.#active) {
      const needed = periodFor(from, toMillis(until));
      if ((fault.kind === "pause" || fault.kind === "crash") && until < Infinity && services.includes(fault.host))
        return warning("fault-outlasts-run", { fault: formatEffect(fault), host: fault.host, needed });
    }
    return undefined;
  }

  get isAnyActive(): boolean {
    return this.#healable.length > 0;
  }
  get #active(): Strike[] {
    return this.#log().active.filter((one) => this.#written.has(one));
  }
  get #healable(): Strike[] {
    return this.#active.filter(({ fault }) => durationOf(fault, this.#processes()) > 0);
  }

  /**
   * The warning for a healing at `now`. A fault of infinite length is meant to last until then. `from`: the start of
   * the fault period, if its end is the reason.
   */
  describeCutShort(now: Millis, from: Millis | undefined): Warning | undefined {
    const [last] = this.#healable
      .map(({ fault, at, until }) => ({ fault, at: toMillis(at), until: toMillis(until) }))
      .filter(({ until }) => until > now && until < Infinity)
      .sort((a, b) => b.until - a.until);
    if (last === undefined) return undefined;
    const facts = { fault: formatEffect(last.fault), time: now - last.at };
    if (from === undefined) return warning("fault-outlasts-work", facts);
    return warning("fault-outlasts-period", { ...facts, needed: periodFor(from, last.until) });
  }
}

/** The shortest fault period, in whole seconds, that begins at `from` and includes `until`. */
function periodFor(from: Millis, until: Millis): Millis {
  return Math.ceil((until - from + 1) / 1000) * 1000;
}
