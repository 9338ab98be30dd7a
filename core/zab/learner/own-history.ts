/**
 * Checks that a learner's history has not diverged from its leader's, and decides where a SNAP keeps the old
 * files. The leader chooses DIFF, TRUNC or SNAP by zxids alone, but two histories can use the same zxids. So the
 * learner compares their lineages: lists of `Spans`, each an epoch with a random id that its leader chose. By these, a
 * txn is `shared` with the leader, `dropped` by a later leader, or from an `other` history, where it may be committed.
 *
 * Without lineages, the last common txn is the newest write in the leader's tree, if the learner's log has the same
 * zxid with the same time. The learner keeps all its files if its log lacks that write, or if a later snapshot may have
 * txns that no log has.
 */
import type { Millis } from "../../actor.ts";
import type { Zxid } from "../../base/zxid.ts";
import { counterOf, epochOf, formatZxid, packZxid, ZXID_COUNTER_MAX } from "../../base/zxid.ts";
import type { Bugs } from "../../mutants.ts";
import type { Relation } from "../../storage/member/evidence.ts";
import { reachedEpoch, relate, spansWithTxns } from "../../storage/member/evidence.ts";
import type { Origin } from "../../storage/member/identity.ts";
import type { Spans } from "../../storage/member/lineage.ts";
import { agreeOn, lastTxnAt, spanOf } from "../../storage/member/lineage.ts";
import { hasData, hasNode, newestWrite, oldestNode } from "../../tree/data-age.ts";
import type { DataTree } from "../../tree/data-tree.ts";
import type { Keeping } from "../install.ts";
import type { RoleHost } from "../role.ts";

type Host = Pick<RoleHost, "epochs" | "lineage" | "state" | "repair" | "isOfOtherEnsemble">;

/** Whether a bug is planted (to test the simulator) that these checks would hide. They are then skipped. */
export function trustsZxids(bugs: Bugs): boolean {
  return bugs.otherHistoryMixed || bugs.diffWhenAbsent || bugs.diskLogTrusted;
}

/** Its methods must be called before the history changes. */
export class OwnHistory {
  readonly #host: Host;

  constructor(host: Host) {
    this.#host = host;
  }

  /**
   * Why a leader of `epoch`, whose history ends at `zxid`, is not followed yet. Only a server without a vote gets here with
   * a later epoch of its own. A leader that lacks its txns has then either been replaced, and notices that within
   * `patience` (`initLimit` plus `syncLimit` ticks), or leads another history. `lacksCommit`: one of them is known to be committed.
   */
  whyDoubted(now: Millis, epoch: number, zxid: Zxid, patience: Millis, lacksCommit: boolean): string | undefined {
    const { epochs, lineage, state } = this.#host;
    const last = state.tree.lastProcessedZxid;
    if (epoch >= reachedEpoch(epochs.current, last) || (zxid >= last && !lacksCommit) || lineage.isGivenUp)
      return undefined;
    const since = lineage.doubt(epoch, now);
    if (now - since > patience) return undefined;
    return `the leader of epoch ${epoch} lacks ${formatZxid(last)}, and may have been replaced`;
  }

  /** Why a DIFF, or a TRUNC to `cut`, cannot be accepted. `theirs` is undefined if the leader keeps no lineage. */
  whyNotContinued(theirs: Spans | undefined, cut: Zxid | undefined): string | undefined {
    const { lineage, state } = this.#host;
    const last = state.tree.lastProcessedZxid;
    if (last <= 0 || trustsZxids(state.bugs)) return undefined;
    const relation = this.#relate(theirs, last);
    const fits = relation === "dropped" ? cut !== undefined : relation !== "other";
    // Digests are no check in epoch 0, whose zxids every standalone server uses.
    const isCheckable = this.isProven(theirs) || (state.config.digestEnabled && epochOf(last) > 0);
    // If the leader keeps no lineage, one SNAP after each start is the only check.
    if (
      theirs === undefined
        ? isCheckable || lineage.hasServed
        : fits && isCheckable && agreeOn(lineage.spans, theirs, last)
    )
      return undefined;
    return `nothing shows that the leader has this server's history up to ${formatZxid(last)}`;
  }

  /** Whether the lineages prove that the histories agree. Otherwise the first txn's digest has to show it. */
  isProven(theirs: Spans | undefined): boolean {
    const { lineage, state } = this.#host;
    const last = lastTxnAt(lineage.spans, state.tree.lastProcessedZxid);
    if (last <= 0 || trustsZxids(state.bugs)) return true;
    const relation = this.#relate(theirs, last);
    return spanOf(lineage.spans, last) !== undefined && (relation === "shared" || relation === "dropped");
  }

  /**
   * For a SNAP at `zxid`: returns a function that says, given the received tree, what is kept of the old files. If the
   * lineages do not decide it, the leader continues this history if it is not behind, and has the old tree's oldest node.
   * Otherwise the files are set aside. If the old tree has no node, the identity decides.
   */
  keeping(
    theirs: Spans | undefined,
    zxid: Zxid,
    origin: Origin | undefined,
  ): (received: DataTree) => Keeping | undefined {
    const { lineage, state } = this.#host;
    const { tree, bugs } = state;
    if (bugs.otherHistoryDeleted) return () => undefined;
    if (lineage.isGivenUp) return () => "aside";
    const last = lastTxnAt(lineage.spans, tree.lastProcessedZxid);
    const isOtherEnsemble = origin !== undefined && this.#host.isOfOtherEnsemble(origin);
    if (tree.lastProcessedZxid < 0 && !isOtherEnsemble)
      return (received) => (this.#isRepairedBy(received, theirs) ? undefined : "aside");
    if (last <= 0 && !hasData(tree)) return () => (isOtherEnsemble ? "aside" : undefined);
    const relation = this.#relate(theirs, last);
    if (relation !== "other" && last > 0 && this.isProven(theirs)) {
      if (relation === "shared") return () => undefined;
      const [own, { after }] = [spanOf(lineage.spans, last)!, theirs!.find(({ from }) => from > last)!];
      // A snapshot from the start of the last epoch has none of its txns.
      return () => ({ zxid: own.after === after ? own.from : after });
    }
    // What a standalone server logs in epoch 0 is committed, so no fail-over drops it.
    const lacksCommits = relation === "other" || (relation === "dropped" && epochOf(last) === 0);
    if (lacksCommits || (zxid < last && counterOf(last) > 0)) return () => "aside";
    // The oldest node outweighs the identity: a leader that has lost its lineage draws another identity for the same data.
    const oldest = oldestNode(tree);
    return (received) =>
      (oldest === undefined ? !isOtherEnsemble : hasNode(received, oldest)) ? newestWrite(received, last) : "aside";
  }

  /**
   * Whether the leader is shown to continue the history in the damaged files, so that a purge may remove them. The
   * lineages show it, or without them the part that can be read, as for an intact history.
   */
  #isRepairedBy(received: DataTree, theirs: Spans = []): boolean {
    const { epochs, lineage, repair } = this.#host;
    if (repair.remains === undefined) return true;
    const { reached, oldestNode: oldest } = repair.remains;
    // The unreadable part may hold any txn of the last epoch, also those that an accepted loss has left behind.
    const latest = packZxid(reachedEpoch(epochs.current, reached), ZXID_COUNTER_MAX);
    const { spans } = lineage;
    const own = spansWithTxns(spans, reached, theirs);
    if ([reached, latest].some((zxid) => relate(own, theirs, zxid) === "other")) return false;
    if (spans.length > 0 && theirs.length > 0) return spans.some((own) => theirs.some(({ id }) => id === own.id));
    const isBehind = received.lastProcessedZxid < reached || relate([], theirs, reached) !== "unknown";
    return !isBehind && oldest !== undefined && hasNode(received, oldest);
  }

  #relate(theirs: Spans | undefined, zxid: Zxid): Relation {
    return theirs === undefined ? "unknown" : relate(this.#host.lineage.spans, theirs, zxid);
  }
}
