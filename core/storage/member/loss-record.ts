/**
 * The record of an ensemble's last accepted loss of data. It is a line of the lineage (lineage-file.ts), so the leader and
 * each of its learners have it on disk before they serve. Apache and releases before 0.9.0 neither keep nor send it.
 */
import type { Millis } from "../../actor.ts";
import type { Zxid } from "../../base/zxid.ts";
import { epochOf, parseZxidHex, zxidHex } from "../../base/zxid.ts";
import { LOSS_EPOCH_JUMP } from "./epochs.ts";
import type { Spans } from "./lineage.ts";

export interface LossRecord {
  /** When the next leader was elected. */
  readonly time: Millis;
  /** The last txn that was kept. */
  readonly zxid: Zxid;
}

export function formatLoss(loss: LossRecord | undefined): string {
  return loss === undefined ? "" : `loss ${loss.time.toString(16)} ${zxidHex(loss.zxid)}\n`;
}

export function parseLoss(text: string): LossRecord | undefined {
  const [, time = "", hex = ""] = /^loss ([0-9a-f]{1,13}) ([0-9a-f]+)$/m.exec(text) ?? [];
  const zxid = parseZxidHex(hex);
  return zxid === undefined ? undefined : { time: Number.parseInt(time, 16), zxid };
}

/**
 * The record that a learner keeps: its leader's, unless the leader's history shows a later loss that only the learner has
 * recorded. `leader` is undefined for a leader that sends no lineage.
 */
export function lossUnder(
  leader: { readonly spans: Spans; readonly loss?: LossRecord | undefined } | undefined,
  own: LossRecord | undefined,
): LossRecord | undefined {
  if (leader === undefined) return own;
  const isLater = own !== undefined && (leader.loss === undefined || own.zxid > leader.loss.zxid);
  return isLater && showsLoss(leader.spans, own.zxid) ? own : leader.loss;
}

/** Whether the epochs jump after the txn `zxid`, as they do after an accepted loss. */
function showsLoss(spans: Spans, zxid: Zxid): boolean {
  return spans.some(({ from, after }) => after === zxid && epochOf(from) - epochOf(zxid) >= LOSS_EPOCH_JUMP / 2);
}
