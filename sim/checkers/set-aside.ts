/**
 * A server moves its data files to a `set-aside` directory when they belong to another history. While there is only one
 * history, it may do so only if its snapshot contains txns that were never committed (H6).
 *
 * A second history can also begin without a loss, before the first txn is committed. A learner takes an epoch's lineage
 * before it adopts the epoch. If its role ends in between, and it then leads without a txn, it draws a new identity,
 * because the lineage may be another ensemble's.
 */
import type { RoleName } from "../../core/actor.ts";
import type { Zxid } from "../../core/base/zxid.ts";
import { counterOf, epochOf } from "../../core/base/zxid.ts";
import type { DiskRequest } from "../world/disk/disk.ts";
import type { Observer } from "../faults/fact-listener.ts";
import type { ReportViolation } from "../base/finding.ts";
import { finding } from "../base/finding.ts";

const MOVED_SNAPSHOT = /\/(set-aside\.[^/]+)\/version-2\/snapshot\.([0-9a-f]+)/;

interface Epochs {
  promised: number;
  adopted: number;
  /** The promised epoch when the member last received a leader's lineage. */
  ofLineage: number;
}

interface MovedHistory {
  readonly host: string;
  /** Of its newest snapshot. */
  readonly zxid: number;
  readonly adopted: number;
}

export class SetAside implements Observer {
  readonly #moved = new Map<string, MovedHistory>();
  readonly #established = new Set<number>([0]);
  readonly #epochs = new Map<string, Epochs>();
  /** The epochs whose lineage a member had taken when it began to lead, and which it had not adopted. */
  readonly #unadopted: number[] = [];

  onEstablished(_host: string, epoch: number): void {
    this.#established.add(epoch);
  }

  onPromised(host: string, epoch: number): void {
    this.#epochsOf(host).promised = epoch;
  }

  onAdopted(host: string, epoch: number): void {
    this.#epochsOf(host).adopted = epoch;
  }

  onSynced(host: string): void {
    const epochs = this.#epochsOf(host);
    epochs.ofLineage = epochs.promised;
  }

  onRole(host: string, role: RoleName): void {
    const { ofLineage, adopted } = this.#epochsOf(host);
    if (role === "leading" && ofLineage > adopted) this.#unadopted.push(ofLineage);
  }

  onDiskOp(host: string, { verb, otherName }: DiskRequest): void {
    const moved = verb === "rename" ? MOVED_SNAPSHOT.exec(otherName) : null;
    if (moved === null) return;
    const key = `${host} ${moved[1]}`;
    const zxid = Math.max(Number.parseInt(moved[2]!, 16), this.#moved.get(key)?.zxid ?? 0);
    this.#moved.set(key, { host, zxid, adopted: this.#epochsOf(host).adopted });
  }

  /** `chain`: the zxids of the committed history. */
  check(chain: readonly number[], report: ReportViolation): void {
    for (const { host, zxid, adopted } of this.#moved.values()) {
      const epoch = Math.max(adopted, epochOf(zxid as Zxid));
      if (this.#hasBegunAnewAfter(epoch, chain)) continue;
      const isCommitted =
        counterOf(zxid as Zxid) === 0 ? this.#established.has(epochOf(zxid as Zxid)) : chain.includes(zxid);
      if (isCommitted)
        report("H6", finding`${{ server: host }} set its history aside, with the committed snapshot ${{ zxid }}`);
    }
  }

  #hasBegunAnewAfter(last: number, chain: readonly number[]): boolean {
    const isBeforeAllTxns = (epoch: number): boolean => chain.every((zxid) => epochOf(zxid as Zxid) > epoch);
    return this.#unadopted.some((epoch) => last <= epoch && isBeforeAllTxns(epoch));
  }

  #epochsOf(host: string): Epochs {
    const epochs = this.#epochs.get(host) ?? { promised: 0, adopted: 0, ofLineage: 0 };
    this.#epochs.set(host, epochs);
    return epochs;
  }
}
