/**
 * Computes the waivers of a fault schedule: the guarantees that the checkers do not enforce because of its faults. Zab
 * tolerates crashes and partitions, but not a server that loses durable data. When in doubt, the rules waive too much
 * rather than raise a false alarm (limit: lost-data) (limit: corrupt-messages).
 */
import type { Millis } from "../../core/actor.ts";
import type { Waivable } from "./fault-kind.ts";
import type { ScheduledFault } from "./table.ts";
import { formatEffect, kindOf, targetsOf } from "./table.ts";
import type { Subjects } from "../base/finding.ts";

export interface Waiver {
  /** `durability`: committed txns may be lost, which breaks nearly every invariant. */
  readonly what: Waivable | "durability";
  readonly because: string;
  readonly hosts: readonly string[];
  /** The first violation of each invariant that the waiver has covered in this run. */
  readonly excused?: readonly WaivedViolation[];
}

export interface WaivedViolation {
  readonly invariant: string;
  readonly what: string;
  readonly subjects?: Subjects;
}

export interface Waivers {
  readonly givesUp: readonly Waiver[];
}

/** The default time that the other voters need to agree on a history, with a tick of 100 ms. */
const AGREED_WITHIN: Millis = 2000;

/** The names that people read. Reports and campaigns store the keys. */
export const WAIVER_NAMES: Readonly<Record<Waiver["what"], string>> = {
  uptime: "server exit",
  memory: "data loss",
  agreement: "history gap",
  durability: "lost commits",
  truth: "corrupt messages",
};
const BECAUSE: Readonly<Record<Waivable, string>> = {
  uptime: "a server may exit",
  memory: "a server may lose durable data",
  agreement: "a server may have an undetected gap in its history",
  truth: "messages are corrupted",
};

/**
 * Only data loss on `voters` endangers committed txns. `agreedWithin`: how long the other voters may need to agree on a
 * history without one of them.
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
    const text = formatEffect(one.fault);
    const hosts = targetsOf(one.fault);
    for (const what of kind.waives?.(one.fault, schedule) ?? []) {
      givesUp.push({ what, because: `${BECAUSE[what]}: ${text}`, hosts });
      if (what !== "memory" || !hosts.some((host) => voters.includes(host))) continue;
      const because = `a quorum may have depended on a server that loses data: ${text}`;
      if (!isSafeDataLoss(one, schedule, agreedWithin)) givesUp.push({ what: "durability", because, hosts });
    }
  }
  return { givesUp };
}

/** Whether `what` is waived for the host `of`, or for any host if `of` is absent. */
export function isWaived(waivers: Waivers, what: Waiver["what"], of?: string): boolean {
  return waivers.givesUp.some((one) => one.what === what && (of === undefined || one.hosts.includes(of)));
}

export function losesDurableData({ fault }: ScheduledFault, schedule: readonly ScheduledFault[]): boolean {
  return kindOf(fault).waives?.(fault, schedule).includes("memory") ?? false;
}

/**
 * A loss is safe if it is the only one, no fault affects another server, and the server stays down until the others
 * have agreed on a history without it.
 */
function isSafeDataLoss(loss: ScheduledFault, schedule: readonly ScheduledFault[], agreedWithin: Millis): boolean {
  const { fault } = loss;
  if (!("down" in fault) || fault.down < agreedWithin) return false;
  const [host] = targetsOf(loss.fault);
  const isHarmless = (other: ScheduledFault): boolean =>
    !losesDurableData(other, schedule) && targetsOf(other.fault).every((name) => name === host);
  return schedule.every((other) => other === loss || isHarmless(other));
}
