/** Whether a leader has a quorum that can acknowledge a write. It knows of a fault before the servers notice it. */
import type { Millis } from "../../../core/actor.ts";
import type { Zxid } from "../../../core/base/zxid.ts";
import { counterOf, epochOf } from "../../../core/base/zxid.ts";
import { Voters } from "../../checkers/voters.ts";
import { separatedPairs } from "../../faults/kinds/partition.ts";
import type { Fault } from "../../faults/table.ts";
import { silenceLimitOf, slownessOf } from "../../scenario/bounds.ts";
import type { Scenario } from "../../scenario/scenario.ts";
import { serversOf } from "../../scenario/scenario.ts";
import type { Disks, RunEvent } from "../event-log.ts";
import { WAIT_MIN } from "./outcomes.ts";

/** "delayed": there is a quorum only with disks, links or processes that a long delay holds up. */
export type QuorumState = "present" | "delayed" | "absent";

/** A write that waits for less than this is only slow. */
export function stallLimitOf(scenario: Scenario): Millis {
  return WAIT_MIN + 2 * slownessOf(scenario);
}

export class WriteQuorum {
  /** The server that has established the newest epoch, while it leads; or a standalone server that runs. */
  leader: string | undefined;
  #epoch = 0;
  /** The epoch that each learner has joined. */
  readonly #joined = new Map<string, number>();
  /** How many faults hold up each part: "host", "host disk" or "from>to". */
  readonly #blocked = new Map<string, number>();
  readonly #delayed = new Map<string, number>();
  readonly #voters: Voters;
  readonly #scenario: Scenario;

  constructor(scenario: Scenario, { payloads }: Disks) {
    this.#scenario = scenario;
    this.#voters = new Voters(serversOf(scenario).slice(0, scenario.voters), (zxid) => payloads.get(zxid), scenario);
  }

  get state(): QuorumState {
    if (this.#canCommitWithout([this.#blocked, this.#delayed])) return "present";
    return this.#canCommitWithout([this.#blocked]) ? "delayed" : "absent";
  }

  #canCommitWithout(heldUp: readonly ReadonlyMap<string, number>[]): boolean {
    const { leader } = this;
    const isFree = (part: string): boolean => heldUp.every((parts) => (parts.get(part) ?? 0) === 0);
    if (leader === undefined || !isFree(leader)) return false;
    const canLog = (host: string): boolean => isFree(host) && isFree(`${host} disk`);
    if (this.#scenario.standalone === true) return canLog(leader);
    const follows = (host: string): boolean =>
      this.#joined.get(host) === this.#epoch && isFree(`${leader}>${host}`) && isFree(`${host}>${leader}`);
    const { current } = this.#voters;
    return current.isQuorum(
      new Set(current.voters.filter((host) => canLog(host) && (host === leader || follows(host)))),
    );
  }

  /** A fault begins (1) or ends (-1). */
  onFault(fault: Fault, change: number): void {
    for (const part of this.#blockedBy(fault)) this.#blocked.set(part, (this.#blocked.get(part) ?? 0) + change);
    for (const part of this.#delayedBy(fault)) this.#delayed.set(part, (this.#delayed.get(part) ?? 0) + change);
  }

  on(event: RunEvent): void {
    switch (event.kind) {
      case "established":
        this.leader = event.host;
        this.#epoch = event.epoch;
        return;
      case "recovered":
        if (this.#scenario.standalone === true) this.leader = event.host;
        return;
      case "txn":
        // A follower counts from its ACK of NEWLEADER, before it serves clients.
        if (event.step === "acknowledged" && counterOf(event.zxid as Zxid) === 0)
          this.#joined.set(event.host, epochOf(event.zxid as Zxid));
        return;
      case "role":
        if (event.epoch === 0 || event.role === "readonly") this.#leave(event.host);
        else this.#joined.set(event.host, event.epoch);
        return;
      case "left":
      case "ended":
        return this.#leave(event.host);
      case "fault":
        if (event.fault.kind === "cut" && event.fault.from === this.leader) this.#joined.delete(event.fault.to);
        return;
      case "activated":
        return this.#voters.onActivated(event.host, event.zxid);
      default:
    }
  }

  #leave(host: string): void {
    this.#joined.delete(host);
    if (host === this.leader) this.leader = undefined;
  }

  #blockedBy(fault: Fault): string[] {
    switch (fault.kind) {
      case "pause":
        return [fault.host];
      case "block":
        return [`${fault.from}>${fault.to}`];
      case "partition":
        return separatedPairs(fault).map(([from, to]) => `${from}>${to}`);
      case "diskFull":
        return fault.room === 0 ? [`${fault.host} disk`] : [];
      default:
        return [];
    }
  }

  #delayedBy(fault: Fault): string[] {
    switch (fault.kind) {
      case "slowDisk":
        return this.#stalls(fault) ? [`${fault.host} disk`] : [];
      case "late":
        return fault.event === "disk" && this.#stalls(fault) ? [`${fault.host} disk`] : [];
      case "slowProcess":
        return this.#stalls(fault) ? [fault.host] : [];
      case "slow":
        return this.#stalls(fault) ? [`${fault.from}>${fault.to}`] : [];
      default:
        return [];
    }
  }

  /** What such a delay holds up does not finish before the fault ends, or before the other servers time out. */
  #stalls({ by, lasts }: { readonly by: Millis; readonly lasts: Millis }): boolean {
    const patience = this.#scenario.standalone === true ? Infinity : silenceLimitOf(this.#scenario);
    return by >= stallLimitOf(this.#scenario) && by >= Math.min(lasts, patience);
  }
}
