/** Follows the faults that the test itself injects in one run, and says when one does not last as written. */
import type { Millis } from "../core/actor.ts";
import type { Fault } from "../sim/faults/table.ts";
import { kindOf } from "../sim/faults/table.ts";

/** How long a fault lasts unless it is healed. The healing starts the servers that are down, but not `processes`. */
export function durationOf(fault: Fault, processes: readonly string[]): Millis {
  if ("lasts" in fault) return fault.lasts;
  return "down" in fault && !processes.includes(fault.host) ? fault.down : 0;
}

/** A fault that keeps a host paused or down. */
interface Halt {
  readonly fault: Fault;
  readonly until: Millis;
  readonly isWritten: boolean;
}

const quote = (fault: Fault): string => `"${kindOf(fault).format(fault)}"`;

export class WrittenFaults {
  readonly #halts = new Map<string, Halt>();
  #active: { readonly fault: Fault; readonly at: Millis; readonly until: Millis }[] = [];

  struck(fault: Fault, at: Millis, processes: readonly string[]): void {
    this.#active = fault.kind === "heal" ? [] : this.#active.filter(({ until }) => until > at);
    this.#active.push({ fault, at, until: at + durationOf(fault, processes) });
  }

  /** Takes every fault, also a generated one. Returns a warning if it overlaps with another at the cost of a written one. */
  noteOverlap(fault: Fault, at: Millis, isWritten: boolean, servers: readonly string[]): string | undefined {
    if (fault.kind === "heal") {
      for (const [host, halt] of this.#halts)
        if (halt.fault.kind === "pause" || servers.includes(host)) this.#halts.delete(host);
    }
    if (fault.kind !== "pause" && fault.kind !== "crash") return undefined;
    const until = at + durationOf(fault, []);
    const earlier = this.#halts.get(fault.host);
    if (fault.kind === "pause" && earlier !== undefined && earlier.until > at) {
      if (!isWritten || until <= earlier.until) return undefined;
      return `${quote(fault)} had no effect, because it struck during ${quote(earlier.fault)}. Only a running host can be paused.`;
    }
    // A host that is down restarts at the later of the two times.
    if (earlier?.fault.kind === "crash" && earlier.until > until) return undefined;
    this.#halts.set(fault.host, { fault, until, isWritten });
    if (isWritten || earlier?.isWritten !== true || earlier.until <= until) return undefined;
    return `${quote(earlier.fault)} was ended early by the generated fault ${quote(fault)}. To let it last, leave "crash" out of faults.`;
  }

  /** The warning for a run that ends at `now`, if one of `services` has yet to restart or resume. */
  describeUnfinished(now: Millis, from: Millis, services: readonly string[]): string | undefined {
    for (const [host, { fault, until, isWritten }] of this.#halts) {
      if (isWritten && until > now && until < Infinity && services.includes(host))
        return `The run ended during ${quote(fault)}, so ${host} never ran again. To test its recovery, set faultPeriod: ${periodFor(from, until)}.`;
    }
    return undefined;
  }

  isAnyActive(now: Millis): boolean {
    return this.#active.some(({ until }) => until > now);
  }

  /**
   * The warning for a healing at `now`. A fault of infinite length is meant to last until then. `from`: the start of
   * the fault period, if its end is the reason.
   */
  describeCutShort(now: Millis, from: Millis | undefined): string | undefined {
    const [last] = this.#active
      .filter(({ until }) => until > now && until < Infinity)
      .sort((a, b) => b.until - a.until);
    if (last === undefined) return undefined;
    const why =
      from === undefined
        ? "because all processes had finished. To let it last, sleep in the body until it ends, within faultPeriod"
        : `with the fault period. To let it last, set faultPeriod: ${periodFor(from, last.until)}`;
    return `${quote(last.fault)} ended after ${now - last.at} ms, ${why}. If it should last until the healing, give it the length Infinity.`;
  }
}

/** The shortest fault period, in whole seconds, that begins at `from` and includes `until`. */
function periodFor(from: Millis, until: Millis): Millis {
  return Math.ceil((until - from + 1) / 1000) * 1000;
}
