/** Planted bugs in the phases of a follower or an observer. */
import type { Context, Millis } from "../actor.ts";
import type { Zxid } from "../base/zxid.ts";
import type { Vote } from "../election/vote.ts";
import type { Bugs } from "../mutants.ts";
import type { Request } from "../pipeline/request.ts";
import type { PacketStream } from "../protocol/quorum-packets.ts";
import { PacketType } from "../protocol/quorum-packets.ts";
import type { LeaderLineage } from "../zab/learner/learner.ts";
import { Learner } from "../zab/learner/learner.ts";
import type { Applier } from "../zab/learner/log.ts";
import type { Proposal, RoleHost } from "../zab/role.ts";

export function plantedLearner(host: RoleHost, vote: Vote, observer: boolean): Learner | undefined {
  const { bugs } = host.state;
  const isPlanted =
    bugs.servedBeforeApplied ||
    bugs.commitsDroppedInSyncWindow ||
    bugs.memoryZxidFromDiff ||
    bugs.epochBeforeLog ||
    bugs.syncIsLocal ||
    bugs.learnerOutlastsSession;
  return isPlanted ? new FaultyLearner(host, vote, observer) : undefined;
}

class FaultyLearner extends Learner {
  readonly #host: RoleHost;
  readonly #bugs: Bugs;
  readonly #late: LateApplier | undefined;

  constructor(host: RoleHost, vote: Vote, observer: boolean) {
    const late = host.state.bugs.servedBeforeApplied ? new LateApplier(host) : undefined;
    super(host, vote, observer, late);
    this.#host = host;
    this.#bugs = host.state.bugs;
    this.#late = late;
  }

  protected override beginDiff(cx: Context, zxid: Zxid, theirs: LeaderLineage): void {
    if (this.#bugs.memoryZxidFromDiff) {
      this.#host.state.tree.lastProcessedZxid = zxid;
      this.resetLog();
    }
    super.beginDiff(cx, zxid, theirs);
  }

  protected override onHistoryPacket(cx: Context, packet: PacketStream): void {
    if (this.phase === "broadcasting") this.#late?.release(cx);
    const isInWindow = this.phase === "adopting" || this.phase === "adopted";
    if (this.#bugs.commitsDroppedInSyncWindow && isInWindow && packet.type === PacketType.commit) return;
    super.onHistoryPacket(cx, packet);
  }

  // The two writes before the ACK of NEWLEADER change places.
  protected override storeHistory(cx: Context, then: (cx: Context) => void): void {
    return this.#bugs.epochBeforeLog ? super.storeEpoch(cx, then) : super.storeHistory(cx, then);
  }
  protected override storeEpoch(cx: Context, then: (cx: Context) => void): void {
    return this.#bugs.epochBeforeLog ? super.storeHistory(cx, then) : super.storeEpoch(cx, then);
  }

  override submitSync(cx: Context, request: Request): void {
    if (this.#bugs.syncIsLocal && this.outstanding === 0) this.#host.answerSync(cx, request);
    else super.submitSync(cx, request);
  }

  override confirmedAt(now: Millis): Millis {
    return this.#bugs.learnerOutlastsSession ? now : super.confirmedAt(now);
  }

  override stop(cx: Context): readonly Proposal[] {
    const uncommitted = super.stop(cx);
    return this.keepsLog ? [...(this.#late?.waiting ?? []), ...uncommitted] : uncommitted;
  }
}

/** Holds back the committed txns of the synchronization until the server already serves. */
class LateApplier implements Applier {
  readonly #host: RoleHost;
  /** Undefined once released. */
  waiting: Proposal[] | undefined = [];

  constructor(host: RoleHost) {
    this.#host = host;
  }

  apply(cx: Context, proposal: Proposal): void {
    if (this.waiting === undefined) this.#host.apply(cx, proposal);
    else this.waiting.push(proposal);
  }

  release(cx: Context): void {
    const late = this.waiting ?? [];
    this.waiting = undefined;
    for (const proposal of late) this.#host.apply(cx, proposal);
  }
}
