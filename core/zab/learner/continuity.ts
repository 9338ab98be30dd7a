/**
 * Keeps a learner from applying txns across a gap in its history. Inside an epoch, the zxids show a gap. Between
 * epochs, the leader's `spans` do: they list each epoch with the last txn before it. If neither proves that a txn
 * continues the tree, the learner is "in doubt", and checks the txn's digest against its tree. Methods return a reason
 * if the server must stop following this leader.
 *
 * A learner in doubt applies the first txn of a DIFF before it logs it. If the digest differs, it forgets its spans,
 * keeps its vote, and returns to the same leader for a SNAP. After an empty DIFF that txn is logged already, and ends
 * up in the kept files.
 */
import type { Context, SyncMode } from "../../actor.ts";
import type { Zxid } from "../../base/zxid.ts";
import { counterOf, epochOf, formatZxid, nextZxid } from "../../base/zxid.ts";
import type { Request } from "../../pipeline/request.ts";
import { OpCode } from "../../protocol/op-codes.ts";
import type { Spans } from "../../storage/member/lineage.ts";
import { spanOf } from "../../storage/member/lineage.ts";
import type { RoleHost } from "../role.ts";
import { trustsZxids } from "./own-history.ts";
import { logRefusal } from "../../base/invalid.ts";

interface Synchronization {
  readonly how: SyncMode;
  /** The zxid in the DIFF, TRUNC or SNAP packet. */
  readonly zxid: Zxid;
  readonly spans: Spans | undefined;
  /** Apache's leader can use up a zxid on a malformed request, and propose nothing for it. Ours never does. */
  readonly maySkipZxids: boolean;
  /** The learner's history before the synchronization is known to be a prefix of the leader's. */
  readonly isProven: boolean;
}

type Host = Pick<RoleHost, "ensemble" | "state" | "repair" | "onOtherHistory">;

export class Continuity {
  readonly #host: Host;
  #sync: Synchronization | undefined;
  /** Txns now arrive as the leader proposes them, and no longer from its log, which may lack a file. */
  #isLive = false;
  /** While in doubt: the digest of each txn up to this zxid, and of at least one txn, must match the tree's. */
  #doubtUntil: number | undefined;

  constructor(host: Host) {
    this.#host = host;
  }

  get isInDoubt(): boolean {
    return this.#doubtUntil !== undefined;
  }

  begin(sync: Synchronization): void {
    this.#sync = sync;
    this.#isLive = sync.how === "snap";
    this.#doubtUntil = sync.isProven ? undefined : 0;
  }

  /** `digest` is below 0 if the txn has none that can be compared. */
  onProposed(cx: Context, last: Zxid, { zxid, digest }: Request): string | undefined {
    if (zxid === nextZxid(last) || this.#beginsEpoch(last, zxid)) return undefined;
    const gap = reportGap(cx, last, zxid);
    if (!this.#sync!.maySkipZxids || (!this.#isLive && digest < 0)) return this.#refuse(gap);
    this.#doubtUntil = zxid;
    return undefined;
  }

  /** Checks that the txns of a DIFF reached the zxid that it announced. */
  onNewLeader(cx: Context, last: Zxid): string | undefined {
    const { how, zxid } = this.#sync!;
    this.#isLive = true;
    if (how !== "diff" || counterOf(zxid) === 0 || last >= zxid) return undefined;
    return this.#refuse(reportGap(cx, last, nextZxid(zxid)));
  }

  /** Called while in doubt. A txn without a digest proves nothing. After an error txn, the next one is checked. */
  onApplied(cx: Context, { zxid, digest, txn }: Request): string | undefined {
    if (digest < 0 && txn?.type === OpCode.error) return undefined;
    if (zxid >= this.#doubtUntil!) this.#doubtUntil = undefined;
    if (digest < 0 || this.#host.state.tree.hasDigest53(digest)) return undefined;
    const evidence = `the tree lacks the leader's digest after ${formatZxid(zxid)}`;
    this.#host.onOtherHistory(cx, evidence);
    return evidence;
  }

  #beginsEpoch(last: Zxid, zxid: Zxid): boolean {
    // testingonly.initialZxid lets the first epoch begin elsewhere.
    const { initialCounter } = this.#host.ensemble;
    const isFirst = counterOf(zxid) === 1 || (initialCounter > 0 && counterOf(zxid) === initialCounter + 1);
    if (!isFirst || (epochOf(zxid) === epochOf(last) && counterOf(last) > 0)) return false;
    const after = spanOf(this.#sync!.spans ?? [], zxid)?.after ?? last;
    return after === last || counterOf(after) === 0 || counterOf(last) === 0 || trustsZxids(this.#host.state.bugs);
  }

  /** After a gap in a DIFF the learner asks for a snapshot, because the leader would send the same DIFF again. */
  #refuse(gap: string): string {
    if (!this.#isLive) this.#host.repair.needsSnapshot = true;
    return gap;
  }
}

function reportGap(cx: Context, last: Zxid, zxid: Zxid): string {
  const expected = formatZxid(nextZxid(last));
  logRefusal(cx.facts, "warn", "the leader skipped zxids", { zxid: formatZxid(zxid), expected, invalid: "order" });
  return `the leader's txns do not continue ${formatZxid(last)}`;
}
