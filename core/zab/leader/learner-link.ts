/** The leader's state for one learner's connection: its id, progress and timeouts (Java: LearnerHandler's fields). */
import type { Address, ConnId, Millis } from "../../actor.ts";
import type { Zxid } from "../../base/zxid.ts";
import { ZXID_ZERO } from "../../base/zxid.ts";
import { PacketStream } from "../../protocol/quorum-packets.ts";
import type { LearnerInfo } from "../../protocol/quorum-packets.ts";
import type { Offer } from "../../session/password-state.ts";
import type { CatchUp } from "./catch-up.ts";
import type { LagFeed } from "./lag-feed.ts";

/**
 * A learner's states, in order:
 * - `arriving`: has not sent its id, or is not admitted with it (callers.ts);
 * - `announced`: has sent it, and waits for LEADERINFO;
 * - `invited`: was sent LEADERINFO, and its ACKEPOCH is awaited;
 * - `promised`: has sent ACKEPOCH, and waits for a quorum;
 * - `catching-up`: is being sent a DIFF, TRUNC or SNAP;
 * - `forwarding`: was sent NEWLEADER, and gets every proposal;
 * - `acknowledged`: has acknowledged NEWLEADER, and waits for UPTODATE;
 * - `synced`: may serve clients;
 * - `closed`: closed by the leader, and the host's close event is still to come.
 */
export type LinkState =
  | "arriving"
  | "announced"
  | "invited"
  | "promised"
  | "catching-up"
  | "forwarding"
  | "acknowledged"
  | "synced"
  | "closed";

/** A learner as the owner of sessions. Compared by identity, so a learner that reconnects is a new owner. */
export interface SessionOwner {
  readonly learner: number;
}

export class LearnerLink {
  readonly conn: ConnId;
  readonly remote: Address;
  stream: PacketStream;
  state: LinkState = "arriving";
  hasSentId = false;

  // From FOLLOWERINFO or OBSERVERINFO
  id = -1;
  observer = false;
  /** A Vivarium server, which truncates its log at exactly the given zxid, unlike Apache's. */
  isVivarium = false;
  /** It understands the extra packets for restoring a backup. */
  takesExtensions = false;
  /** It wants the lineage: the list of random epoch ids by which it detects a diverged history. */
  takesLineage = false;
  /** The session passwords that it asks for. Undefined if it can check only public ones. */
  passwords: LearnerInfo["passwords"];
  owner: SessionOwner = { learner: -1 };
  /** From ACKEPOCH: its last zxid. */
  lastZxid: Zxid = ZXID_ZERO;
  /** From ACKEPOCH: it had already accepted this epoch. */
  isAgain = false;
  /** From ACKEPOCH: its state of the session passwords. */
  offer: Offer | undefined;

  catchUp: CatchUp | undefined;
  /** Set while a live learner lags. It then gets no shared packets. */
  feed: LagFeed | undefined;
  /** How far it has been sent, or must skip, the buffer of packets that all learners get (learner-table.ts). */
  sharedSent = 0;
  /** Bytes sent since its queue length was last checked. */
  sentSinceCheck = 0;

  /** How many of its REVALIDATEs wait for their answer (barriers.ts). */
  waitingRevalidations = 0;

  heardAt: Millis = 0;
  /** It is dropped if it sends nothing until then. */
  silentUntil: Millis;
  /** It counts towards the leader's quorum until then. */
  supportsUntil: Millis;
  /** Its last ACK. */
  acknowledged: Zxid = ZXID_ZERO;
  /** The zxid in the last ping that it has answered. An observer sends no ACKs, so this shows how far it has read. */
  pinged: Zxid = ZXID_ZERO;
  /** How far it had got at the last ping, the zxid that it must reach next within syncLimit, and since when. */
  reached: Zxid = ZXID_ZERO;
  awaited: Zxid = ZXID_ZERO;
  awaitedSince: Millis = Infinity;

  constructor(conn: ConnId, remote: Address, dataMax: number, silentUntil: Millis, supportsUntil: Millis) {
    this.conn = conn;
    this.remote = remote;
    this.stream = new PacketStream(dataMax);
    this.silentUntil = silentUntil;
    this.supportsUntil = supportsUntil;
  }

  /** Gets every proposal, or (observers) every commit. */
  get isLive(): boolean {
    return this.state === "forwarding" || this.state === "acknowledged" || this.state === "synced";
  }
}
