/**
 * Finds the fault period in which the sessions of a test can expire. An expiry matters once a session owns an ephemeral
 * node, so the time counts from the first such node of each role.
 */
import type { Millis } from "../../core/actor.ts";
import { FAULT_PERIOD, scaled } from "../faults/faults.ts";
import { periodWithoutOutage } from "./long-outage.ts";

export interface Owner {
  /** Undefined for a session without a known node. */
  readonly role: string | undefined;
  /** The time of the node in the fault period. */
  readonly at: Millis;
  readonly session: Millis;
}

/** Whether a fault that lasts until the end of the period can expire the session. Servers do that at their next tick. */
export function allowsExpiry(period: Millis, { at, session }: Owner, tickTime: Millis): boolean {
  return period - at > session + tickTime;
}

/** A round period in which all the sessions can expire, with time for the harm to show. */
export function periodFor(owners: readonly Owner[], tickTime: Millis): Millis {
  const ofOne = ({ at, session }: Owner): Millis =>
    Math.round(at / 1000) * 1000 + Math.max(scaled(FAULT_PERIOD, { sessionTimeout: session }), session + 2 * tickTime);
  return Math.max(...owners.map(ofOne));
}

/** A `faultPeriod` that leaves out the long outage, and in which all the sessions can expire. Undefined if there is none. */
export function periodWithExpiry(owners: readonly Owner[], tickTime: Millis): Millis | undefined {
  const period = periodWithoutOutage(periodFor(owners, tickTime));
  return owners.every((owner) => allowsExpiry(period, owner, tickTime)) ? period : undefined;
}

export function withoutNode(session: Millis): Owner {
  return { role: undefined, at: 0, session };
}

/** The sessions and first ephemeral nodes of the processes, in one run or in all runs of a test. */
export class Owners {
  /** The timeouts that servers have granted, in the order of their first use. */
  readonly sessions: Set<Millis> = new Set();
  readonly #firstNodes = new Map<string | undefined, Owner>();

  /** Call it only before any fault, which could delay the node. */
  addNode(owner: Owner): void {
    const first = this.#firstNodes.get(owner.role);
    if (first === undefined || owner.at < first.at) this.#firstNodes.set(owner.role, owner);
  }
  addAll(other: Owners): void {
    for (const session of other.sessions) this.sessions.add(session);
    for (const owner of other.#firstNodes.values()) this.addNode(owner);
  }

  get longestSession(): Owner {
    return withoutNode(Math.max(0, ...this.sessions));
  }
  /** The one whose session would expire last. */
  get last(): Owner {
    return this.all.reduce((last, one) => (one.at + one.session > last.at + last.session ? one : last));
  }
  get all(): Owner[] {
    return [this.longestSession, ...this.#firstNodes.values()];
  }
}
