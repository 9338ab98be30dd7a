/**
 * What a correct ensemble still owes under a schedule of faults, and what it gives up and why. Zab is made for servers that
 * stop, come back with their disks and cannot always reach each other: all of that costs nothing. It is not made for
 * servers that forget. The rules are plain, and give up rather too much than too little.
 */
import type { Millis } from "../../core/actor.ts";
import type { Waivable } from "./fault-kind.ts";
import type { ScheduledFault } from "./table.ts";
import { kindOf } from "./table.ts";

export interface Waiver {
  /** Also `durability`: what was committed may be gone, and with it everything that rests on that. */
  readonly what: Waivable | "durability";
  /** A clause about this schedule. */
  readonly because: string;
  /** Whom it strikes. */
  readonly hosts: readonly string[];
  /** The first violation of each invariant that it covers, as far as the run had any. */
  readonly excused?: readonly WaivedViolation[];
}

export interface WaivedViolation {
  readonly invariant: string;
  readonly what: string;
}

export interface Waivers {
  readonly givesUp: readonly Waiver[];
}

/** With ticks of a tenth of a second. */
const AGREED_WITHIN: Millis = 2000;

const BECAUSE: Readonly<Record<Waivable, string>> = {
  uptime: "a server may exit",
  memory: "a server may lose durable data",
  agreement: "a server may have an undetected gap in its history",
  truth: "messages are corrupted",
};

/**
 * `voters`: whose disks count. Observers may forget what they like. `agreedWithin`: how long the others may take to agree on
 * what there is when one is gone, which is a matter of their configuration.
 */
export function waiversOf(
  schedule: readonly ScheduledFault[],
  voters: readonly string[],
  agreedWithin: Millis = AGREED_WITHIN,
  tookEffect: (one: ScheduledFault) => boolean = () => true,
): Waivers {
  const givesUp: Waiver[] = [];
  for (const one of schedule.filter(tookEffect)) {
    const kind = kindOf(one.fault);
    const told = kind.format(one.fault);
    const hosts = struckBy(one);
    for (const cost of kind.waives?.(one.fault, schedule) ?? []) {
      givesUp.push({ what: cost, because: `${BECAUSE[cost]}: ${told}`, hosts });
      if (cost !== "memory" || !hosts.some((host) => voters.includes(host))) continue;
      if (!isSafeDataLoss(one, schedule, agreedWithin)) {
        givesUp.push({
          what: "durability",
          because: `a quorum may have depended on a server that loses data: ${told}`,
          hosts,
        });
      }
    }
  }
  return { givesUp };
}

/** Without the host that its trigger waits for. */
function struckBy({ fault }: ScheduledFault): readonly string[] {
  return kindOf(fault).hostsOf(fault);
}

/** `of`: by that host; absent: by any. */
export function isWaived(budget: Waivers, what: Waiver["what"], of?: string): boolean {
  return budget.givesUp.some((one) => one.what === what && (of === undefined || one.hosts.includes(of)));
}

/** Whether a server may lose by it what it has promised. */
export function losesDurableData({ fault }: ScheduledFault, schedule: readonly ScheduledFault[]): boolean {
  return kindOf(fault).waives?.(fault, schedule).includes("memory") ?? false;
}

/**
 * The others are left alone, all of them, and have agreed on what there is before it comes back to vote. It forgets once: it
 * may have been told again by one of them only.
 */
function isSafeDataLoss(forgets: ScheduledFault, schedule: readonly ScheduledFault[], agreedWithin: Millis): boolean {
  const { fault } = forgets;
  if (!("down" in fault) || fault.down < agreedWithin) return false;
  const [host] = struckBy(forgets);
  return schedule.every((other) => {
    if (other === forgets) return true;
    return !losesDurableData(other, schedule) && struckBy(other).every((name) => name === host);
  });
}
