/**
 * A leader's learners, and the sending of packets to them (Java: Leader.learners, forwardingFollowers,
 * observingLearners, LearnerHandler.queuedPackets). Packets for all followers, or all observers, are encoded once into
 * a shared buffer, which is sent at the end of the event. A packet for one learner is sent at once, after the shared
 * packets so far. A learner whose send queue is full lags: lag-feed.ts sends it the same packets later.
 */
import type { ConnId, Context, Millis } from "../../actor.ts";
import type { Zxid } from "../../base/zxid.ts";
import { ZXID_ZERO } from "../../base/zxid.ts";
import { Writer } from "../../jute/writer.ts";
import type { Limits } from "../../limits.ts";
import { PacketType, writeActivate, writePacket } from "../../protocol/quorum-packets.ts";
import type { FeedHost, Outstanding } from "./lag-feed.ts";
import { LagFeed } from "./lag-feed.ts";
import type { LearnerLink } from "./learner-link.ts";
import { SharedPackets } from "./shared-packets.ts";
import { invariant } from "../../invariant.ts";
import type { Audit } from "../../verify.ts";

export class LearnerTable {
  readonly #queueMax: number;
  readonly #limits: Limits;
  readonly #byConn = new Map<ConnId, LearnerLink>();
  /** The same, in order of arrival. */
  #links: readonly LearnerLink[] = [];
  readonly #forFollowers = new SharedPackets();
  readonly #forObservers = new SharedPackets();
  readonly #scratch = new Writer(1024);
  #observersLive = 0;
  #followersLive = 0;
  /** The last proposal and commit that were passed to this table. */
  readonly #position = { lastProposed: ZXID_ZERO, lastCommitted: ZXID_ZERO };
  /** Set once the leader broadcasts. No learner lags before. */
  #newFeed: ((link: LearnerLink) => LagFeed) | undefined;
  /** Invariant: the links with a feed. */
  #lagging: readonly LearnerLink[] = [];

  /** A learner lags once more than `queueMax` bytes are queued for it. */
  constructor(queueMax: number, limits: Limits) {
    this.#limits = limits;
    this.#queueMax = queueMax;
  }

  beginBroadcast(host: FeedHost, leader: Outstanding): void {
    this.#position.lastProposed = leader.lastProposed;
    this.#position.lastCommitted = leader.lastCommitted;
    this.#newFeed = (link) => new LagFeed(host, leader, link, this.#position);
  }

  get lagging(): readonly LearnerLink[] {
    return this.#lagging;
  }

  /** Includes closed links until the host's close event. */
  get links(): readonly LearnerLink[] {
    return this.#links;
  }
  find(conn: ConnId): LearnerLink | undefined {
    return this.#byConn.get(conn);
  }
  withId(id: number): LearnerLink | undefined {
    return this.#links.find((link) => link.id === id && link.state !== "closed");
  }

  add(link: LearnerLink): void {
    this.#byConn.set(link.conn, link);
    this.#links = [...this.#links, link];
  }

  remove(link: LearnerLink): void {
    this.#byConn.delete(link.conn);
    this.#links = this.#links.filter((other) => other !== link);
  }

  /** `link` gets the shared packets from now on. */
  goLive(link: LearnerLink): void {
    invariant(link.state === "catching-up", "a learner gets proposals from the end of its synchronization");
    link.state = "forwarding";
    if (link.observer) this.#observersLive++;
    else this.#followersLive++;
    link.sharedSent = this.#shared(link).length;
  }

  /** Sends its buffered packets, for at most `within`. It stays in the table until the host's close event. */
  close(cx: Context, link: LearnerLink, within: Millis | undefined): void {
    this.#leave(cx, link);
    cx.close(link.conn, within);
  }

  onClosed(cx: Context, link: LearnerLink): void {
    this.#leave(cx, link);
    this.remove(link);
  }

  #leave(cx: Context, link: LearnerLink): void {
    if (link.isLive) {
      this.#sendShared(cx, link);
      if (link.feed !== undefined) this.#endLag(link);
      if (link.observer) this.#observersLive--;
      else this.#followersLive--;
    }
    link.state = "closed";
  }

  // Packets for all learners

  propose(cx: Context, zxid: Zxid, payload: Uint8Array): void {
    this.#position.lastProposed = zxid;
    if (this.#followersLive === 0) return;
    this.#forFollowers.addTxn(cx, PacketType.proposal, zxid, payload);
    if (this.#forFollowers.length > this.#limits.learnerBatchBytes) this.sendShared(cx);
  }

  commit(cx: Context, zxid: Zxid, payload: Uint8Array): void {
    this.#position.lastCommitted = zxid;
    if (this.#followersLive > 0) writePacket(this.#forFollowers.writer, PacketType.commit, zxid, null);
    if (this.#observersLive === 0) return;
    this.#forObservers.addTxn(cx, PacketType.inform, zxid, payload);
    if (this.#forObservers.length > this.#limits.learnerBatchBytes) this.sendShared(cx);
  }

  /** The commit of a reconfig: `designated` leads from now on. */
  commitAndActivate(zxid: Zxid, payload: Uint8Array, designated: number): void {
    for (const { feed, observer } of this.#lagging) {
      writeActivate(this.#scratch.clear(), zxid, designated, observer ? payload : null);
      feed!.hold(this.#scratch, this.#position, true);
    }
    this.#position.lastCommitted = zxid;
    if (this.#followersLive > 0) writeActivate(this.#forFollowers.writer, zxid, designated, null);
    if (this.#observersLive > 0) writeActivate(this.#forObservers.writer, zxid, designated, payload);
  }

  ping(cx: Context, lastProposed: Zxid): void {
    for (const link of this.#lagging) {
      cx.facts.mark?.("pingHeld", String(link.id));
      this.sendPacket(cx, link, PacketType.ping, lastProposed);
    }
    if (this.#followersLive > 0) writePacket(this.#forFollowers.writer, PacketType.ping, lastProposed, null);
    if (this.#observersLive > 0) writePacket(this.#forObservers.writer, PacketType.ping, lastProposed, null);
  }

  /** Sends the shared buffers. Called at the end of every event. */
  sendShared(cx: Context): void {
    if (this.#forFollowers.length === 0 && this.#forObservers.length === 0) return;
    for (const link of this.#links) {
      if (link.isLive) this.#sendShared(cx, link);
      link.sharedSent = 0;
      if (link.sentSinceCheck >= this.#limits.learnerBatchBytes) this.#checkQueue(cx, link);
    }
    this.#forFollowers.clear();
    this.#forObservers.clear();
  }

  // Learners that lag

  /** Checks the queue length only once per batch, because `cx.queued` is not free. */
  #checkQueue(cx: Context, link: LearnerLink): void {
    this.#limits.crossed?.("learnerBatchBytes");
    link.sentSinceCheck = 0;
    if (!link.isLive || this.#newFeed === undefined || cx.queued(link.conn) <= this.#queueMax) return;
    this.#limits.crossed?.("learnerQueueBytes");
    link.feed = this.#newFeed(link);
    this.#lagging = [...this.#lagging, link];
  }

  /** Sends the learners that lag what their queues have room for, or else all that memory has. Call it after {@link sendShared}. */
  feedLagging(cx: Context, isLast: boolean = false): void {
    for (const link of this.#lagging) {
      const feed = link.feed!;
      if (feed.isBlocked && !isLast) continue;
      if (feed.send(cx, isLast ? Infinity : this.#queueMax, this.#lagging.length)) this.#endLag(link);
    }
  }

  #endLag(link: LearnerLink): void {
    link.feed!.close();
    link.feed = undefined;
    this.#lagging = this.#lagging.filter((other) => other !== link);
  }

  // Packets for one learner

  /** An empty scratch writer for {@link send}. It is valid until the next call of any method here. */
  packet(): Writer {
    return this.#scratch.clear();
  }
  sendPacket(cx: Context, link: LearnerLink, type: number, zxid: Zxid): void {
    writePacket(this.#scratch.clear(), type, zxid, null);
    this.send(cx, link, this.#scratch);
  }

  /** Bytes of whole packets (or, during a SNAP, of the tree) for one learner. */
  send(cx: Context, link: LearnerLink, w: Writer): void {
    if (link.feed !== undefined) return link.feed.hold(w, this.#position, false);
    if (link.isLive) this.#sendShared(cx, link);
    link.sentSinceCheck += w.length;
    cx.send(link.conn, w.bytes, 0, w.length);
  }

  #shared(link: LearnerLink): SharedPackets {
    return link.observer ? this.#forObservers : this.#forFollowers;
  }

  #sendShared(cx: Context, link: LearnerLink): void {
    const shared = this.#shared(link);
    const from = link.sharedSent;
    if (shared.length === from || link.feed !== undefined) return;
    link.sharedSent = shared.length;
    link.sentSinceCheck += shared.length - from;
    shared.send(cx, link.conn, from);
  }

  verify(audit: Audit): void {
    const live = this.#links.filter(({ isLive }) => isLive);
    audit.sameItems("the learners by connection", this.#byConn.values(), this.#links);
    audit.equal("the number of live observers", this.#observersLive, live.filter(({ observer }) => observer).length);
    audit.equal("the number of live followers", this.#followersLive, live.filter(({ observer }) => !observer).length);
    audit.equal("the unsent bytes for all learners", this.#forFollowers.length + this.#forObservers.length, 0);
    audit.sameItems(
      "the learners that lag",
      this.#lagging,
      live.filter(({ feed }) => feed !== undefined),
    );
    for (const link of this.#links) {
      audit.owns(link.conn, link.state === "closed" ? "closed" : "open");
      audit.equal("whether a learner has a synchronization", link.catchUp !== undefined, link.state === "catching-up");
      if (link.state === "closed") continue;
      audit.equal("a learner's place in the empty shared buffer", link.sharedSent, 0);
      audit.holds(link.state === "arriving" || this.withId(link.id) === link, "a learner has one connection");
      link.stream.verify(audit);
      link.catchUp?.verify(audit);
      link.feed?.verify(audit);
    }
  }
}
