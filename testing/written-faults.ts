/** Follows the faults that the test itself injects in one run, and says when the healing ends one early. */
import type { Millis } from "../core/actor.ts";
import type { Fault } from "../sim/faults/table.ts";
import { kindOf } from "../sim/faults/table.ts";

/** How long a fault lasts unless it is healed. The healing starts the servers that are down, but not `processes`. */
export function durationOf(fault: Fault, processes: readonly string[]): Millis {
  if ("lasts" in fault) return fault.lasts;
  return "down" in fault && !processes.includes(fault.host) ? fault.down : 0;
}

export class WrittenFaults {
  #active: { readonly fault: Fault; readonly at: Millis; readonly until: Millis }[] = [];

  struck(fault: Fault, at: Millis, processes: readonly string[]): void {
    this.#active = fault.kind === "heal" ? [] : this.#active.filter(({ until }) => until > at);
    this.#active.push({ fault, at, until: at + durationOf(fault, processes) });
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
        : `with the fault period. To let it last, set faultPeriod: ${Math.ceil((last.until - from + 1) / 1000) * 1000}`;
    return `"${kindOf(last.fault).format(last.fault)}" ended after ${now - last.at} ms, ${why}. If it should last until the healing, give it the length Infinity.`;
  }
}
