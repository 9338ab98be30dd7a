/** What sync-plan.test.ts and sync-plan.slow.test.ts share. */
import type { Zxid } from "../../../core/base/zxid.ts";
import { CommittedLog } from "../../../core/zab/committed-log.ts";

export const PAYLOAD = new Uint8Array(1);

/** A leader whose committed log has `zxids`, after `base`. */
export function leader(base: Zxid, zxids: readonly Zxid[]): CommittedLog {
  const log = new CommittedLog({ committedTxns: 500, committedBytes: Infinity }, [], base);
  for (const zxid of zxids) log.add(zxid, PAYLOAD);
  return log;
}
