/** What an election needs of its server. */
import type { Context } from "../actor.ts";
import type { Zxid } from "../base/zxid.ts";
import type { EnsembleConfig } from "../config.ts";
import type { MemberReport, Notification } from "../protocol/election-messages.ts";
import type { QuorumConfig } from "../quorum/config.ts";
import type { QuorumView } from "../quorum/view.ts";
import type { Vote } from "./vote.ts";
import type { Contacts } from "../quorum/contacts.ts";

export interface ElectionHost {
  readonly myId: number;
  readonly ensemble: EnsembleConfig;
  readonly view: QuorumView;
  /** @internal Learns of each refusal of another server. */
  readonly contacts?: Contacts;
  /** The last zxid on disk. -1 if the data is damaged or missing, so that this server may not vote. */
  lastZxid(): Zxid;
  currentEpoch(): number;
  /** The vote that a server without data casts for the best remaining copy, once a loss of data is accepted. */
  proxyVote?(): Omit<Vote, "round"> | undefined;
  /** The server `id` is empty, and is not known to have had data. */
  mayBeNew?(id: number): boolean;
  /** The server is to take its role. Called from {@link Election.onDeadline} only. */
  onElected(cx: Context, vote: Vote): void;
  /** A voter is looking while this server has a role. */
  onVoterLooks(cx: Context): void;
  /**
   * The server that this one has chosen as its leader has begun a later election. `mayFollowAnother`: it shares its
   * quorum port, so the connection to that port may have reached another leader.
   */
  onLeaderLooks?(cx: Context, mayFollowAnother?: boolean): void;
  /** A notification carried a newer configuration. True if the server adopts it, which restarts the election. */
  onNewerConfig(cx: Context, config: QuorumConfig, n?: Notification): boolean;
  /** Failed attempts to follow `leader` since this server last served clients. */
  failedAttempts(leader: number): number;
  /** This election has lasted longer than any attempt to follow a leader can. */
  isElectionOverdue(cx: Context): boolean;
  /** This server abstains, and the others elect no leader without it. */
  onVoteNeeded(cx: Context): void;
  /** Sees each notification first. If absent, all of them count. */
  screen?(cx: Context, from: number, n: Notification): Screened;
  /** A description of this server's data, which is appended to each notification. */
  report?(): MemberReport;
}

/** `no-history`: the sender has lost its data, although it may not know yet. */
export type Screened = "counts" | "no-history" | "ignored";
