/** Measures a command's time for its timeout. The clock stops while an injected fault may be delaying the command. */
import type { Millis } from "../../core/actor.ts";
import type { ControlFault } from "../control/records.ts";
import type { Schedule } from "./schedule.ts";

/** For an election and a reconnect after a fault. Apache's client waits up to 2 s between two attempts. */
const RECOVERY_MS = 2000;
/** A command that hangs in a loop of requests for faults still has to time out. */
const REQUESTED_TIMEOUTS = 10;

export class RunClock {
  elapsed: Millis = 0;
  underFaults: Millis = 0;
  /** The longest {@link silence} that has ended. */
  longestSilence: Millis = 0;
  readonly #underFaultsMax: Millis;
  #now: Millis;
  #faultsEnd: Millis = -Infinity;
  #activeAt: Millis = 0;

  constructor({ faults, timeout, sessionTimeout }: Schedule, now: Millis) {
    this.#now = now;
    this.#underFaultsMax = faults.reduce(
      (sum, { fault }) => sum + durationOf(fault) + (fault.kind === "expire" ? 3 * sessionTimeout : 0),
      REQUESTED_TIMEOUTS * timeout * 1000,
    );
  }

  /** The time since the latest request, reply or line of output. */
  get silence(): Millis {
    return this.elapsed - this.#activeAt;
  }

  /** `isExpiring`: a session is kept from reconnecting until it expires. `struck` notes an injected fault. */
  advance(now: Millis, isExpiring: boolean): void {
    if (isExpiring) this.#faultsEnd = Math.max(this.#faultsEnd, now + RECOVERY_MS);
    const overlap = Math.max(0, Math.min(now, this.#faultsEnd) - this.#now);
    const underFaults = Math.min(overlap, this.#underFaultsMax - this.underFaults);
    this.underFaults += underFaults;
    this.elapsed += now - this.#now - underFaults;
    this.#now = now;
  }

  struck(fault: ControlFault, now: Millis): void {
    this.advance(now, false);
    this.#faultsEnd =
      fault.kind === "heal"
        ? Math.min(this.#faultsEnd, now + RECOVERY_MS)
        : Math.max(this.#faultsEnd, now + durationOf(fault));
  }

  active(): void {
    this.longestSilence = Math.max(this.longestSilence, this.silence);
    this.#activeAt = this.elapsed;
  }
}

/** A fault's duration plus recovery. A fault that never ends counts as 0, or the run could never time out. */
function durationOf(fault: ControlFault): Millis {
  const times = Object.entries(fault).filter(([key]) => ["lasts", "down", "stale", "age"].includes(key));
  const total = times.reduce((sum, [, time]) => sum + (time as Millis), RECOVERY_MS);
  return total === Infinity ? 0 : total;
}
