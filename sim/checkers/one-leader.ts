/**
 * Checks that an epoch has at most one leader, and that only this leader proposes, with consecutive zxids (TLA+:
 * Leadership1, Leadership2 and LocalPrimaryOrder are I1, I2 and I7).
 */
import { counterOf, epochOf } from "../../core/base/zxid.ts";
import type { Zxid } from "../../core/base/zxid.ts";
import type { Checker } from "./checker.ts";
import type { ReportViolation } from "../base/finding.ts";
import { finding } from "../base/finding.ts";

export class OneLeader implements Checker {
  readonly name = "I1 I2 I7 D5";
  readonly #report: ReportViolation;
  readonly #leaders: Map<number, string> = new Map();
  readonly #proposed: Map<number, number> = new Map();
  premises = 0; // The number of checks made.

  constructor(report: ReportViolation) {
    this.#report = report;
  }

  onEstablished(host: string, epoch: number): void {
    this.premises++;
    const before = this.#leaders.get(epoch);
    if (before !== undefined)
      this.#report("I2", finding`${{ server: host }} leads epoch ${epoch}, which ${{ host: before }} has led`);
    this.#leaders.set(epoch, host);
  }

  onProposed(host: string, zxid: number): void {
    this.premises++;
    const epoch = epochOf(zxid as Zxid);
    const leader = this.#leaders.get(epoch);
    if (leader !== host) {
      const who =
        leader === undefined ? "that epoch has no leader yet" : finding`${{ server: leader }} leads that epoch`;
      this.#report("I1", finding`${{ server: host }} proposed ${{ zxid }}, but ${who}`);
    }
    const last = this.#proposed.get(epoch);
    this.#proposed.set(epoch, zxid);
    if (last === undefined ? counterOf(zxid as Zxid) === 0 : zxid !== last + 1) {
      const after = last === undefined ? "first" : finding`after ${{ zxid: last }}`;
      this.#report("D5", finding`${{ server: host }} proposed ${{ zxid }} ${after}`);
    }
  }
}
