/**
 * The record of an ensemble's last accepted loss of data. It is a line of the lineage (lineage-file.ts), so the leader and
 * each of its learners have it on disk before they serve. Apache and releases before 0.9.0 neither keep nor send it.
 */
import { parseZxidHex, zxidHex } from "../../base/zxid.ts";
import { wasLossAcceptedAfter } from "./evidence.ts";
import type { Spans } from "./lineage.ts";
import type { LossRecord } from "./recovery-state.ts";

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
  return isLater && wasLossAcceptedAfter(leader.spans, own.zxid) ? own : leader.loss;
}
