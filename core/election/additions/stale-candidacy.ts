/**
 * An addition to FastLeaderElection: a vote outlives the data of its candidate, which may return damaged in the same
 * round. After an accepted loss that server votes again, and the other damaged voters would follow it without its
 * history. So it counts no vote for itself, and begins a later round, in which the others vote anew.
 */
import type { ElectionHost } from "../host.ts";
import type { Vote } from "../vote.ts";

export class StaleCandidacy {
  /** The latest round of such a vote. The next begins at a timeout, because the others may repeat the vote at once. */
  round: number | undefined;

  /** Whether `vote` is for this server, although it votes for another's copy. */
  note(host: ElectionHost, vote: Vote): boolean {
    if (vote.leader !== host.myId || host.proxyVote?.() === undefined) return false;
    this.round = Math.max(this.round ?? 0, vote.round);
    return true;
  }
}
