/**
 * Feeds a learner whose send queue was full, as fast as it reads, until it has caught up. The quorum does not wait for
 * it, and the leader keeps no copy of a txn for it: txns come from the outstanding proposals, from the committed log in
 * memory, or from the log on disk.
 *
 * Every other packet is held with the last proposal and commit that came before it. It is sent exactly after those, so
 * no SYNC or ping overtakes a commit, and no commit overtakes a SYNC. The learner sees only a slow connection.
 */
import type { Context } from "../../actor.ts";
import { Deque } from "../../base/deque.ts";
import type { Zxid } from "../../base/zxid.ts";
import { formatZxid, nextZxid } from "../../base/zxid.ts";
import type { Writer } from "../../jute/writer.ts";
import { PacketType, writePacket } from "../../protocol/quorum-packets.ts";
import type { RunningJob } from "../../storage/disk/disk-runner.ts";
import { StorageError, verifyRunning } from "../../storage/disk/disk-runner.ts";
import { ReadStretch } from "../../storage/log/log-index.ts";
import type { Audit } from "../../verify.ts";
import type { Proposal, RoleHost } from "../role.ts";
import type { LearnerLink } from "./learner-link.ts";
import { SharedPackets } from "./shared-packets.ts";

/**
 * The stretches of the log that all learners which lag hold together. A read waits for the sync that is under way, so it
 * must return more than the writers add during one sync. Otherwise the learner would never catch up.
 */
const STRETCHES_READ = 24;

/** A point in the leader's broadcast. */
export interface Position {
  readonly lastProposed: Zxid;
  readonly lastCommitted: Zxid;
}

export interface Outstanding extends Position {
  /** Oldest first. */
  proposalAt(index: number): Proposal;
}

interface HeldPacket extends Position {
  readonly bytes: Uint8Array;
  /** It takes the place of the next commit. */
  readonly commits: boolean;
}

export type FeedHost = Pick<RoleHost, "state" | "committedLog" | "log" | "disk">;

export class LagFeed {
  readonly #host: FeedHost;
  readonly #leader: Outstanding;
  readonly #link: LearnerLink;
  /** The last proposal and the last commit that were sent. An observer gets both in one packet. */
  #proposed: Zxid;
  #committed: Zxid;
  readonly #held = new Deque<HeldPacket>();
  readonly #batch = new SharedPackets();
  #read: ReadStretch | undefined;
  /** How many learners lag, this one included. */
  #peers = 1;
  #reading: RunningJob | undefined;
  /** The send queue is full. The host reports when it has drained. */
  isBlocked = true;
  /** Why the learner cannot be fed any more. */
  failure: string | undefined;

  /** `link` has been sent everything up to `sent`. */
  constructor(host: FeedHost, leader: Outstanding, link: LearnerLink, sent: Position) {
    this.#host = host;
    this.#leader = leader;
    this.#link = link;
    this.#committed = sent.lastCommitted;
    this.#proposed = link.observer ? sent.lastCommitted : sent.lastProposed;
  }

  /** The last txn that the learner was sent. */
  get sent(): Zxid {
    return this.#proposed;
  }

  /** Copies the packet in `w`, which belongs after `at`. */
  hold(w: Writer, { lastProposed, lastCommitted }: Position, commits: boolean): void {
    this.#held.push({ bytes: w.bytes.slice(0, w.length), lastProposed, lastCommitted, commits });
  }

  /** Fills the send queue up to `queueMax`. Returns whether the learner has been sent everything. */
  send(cx: Context, queueMax: number, lagging: number): boolean {
    this.#peers = lagging;
    const { conn } = this.#link;
    let room = queueMax - cx.queued(conn);
    let step: "written" | "waits" | "done" = "written";
    while (step === "written" && room >= 0) {
      step = this.#writeNext(cx);
      const { length } = this.#batch;
      if (step === "written" && length <= Math.min(room, this.#host.state.limits.learnerBatchBytes)) continue;
      if (length > 0) this.#batch.send(cx, conn, 0);
      this.#batch.clear();
      room -= length;
    }
    this.isBlocked = step === "written";
    return step === "done";
  }

  close(): void {
    this.#reading?.cancel();
    this.#read?.free();
  }

  #writeNext(cx: Context): "written" | "waits" | "done" {
    const held = this.#held.peek();
    const { lastProposed, lastCommitted } = held ?? this.#leader;
    const { observer } = this.#link;
    const { writer } = this.#batch;
    // Each commit goes as early as it may, so the learner holds no more txns than the leader did.
    if (this.#committed < Math.min(this.#proposed, lastCommitted)) {
      writePacket(writer, PacketType.commit, (this.#committed = nextZxid(this.#committed)), null);
    } else if (this.#proposed < (observer ? lastCommitted : lastProposed)) {
      const zxid = nextZxid(this.#proposed);
      const payload = this.#payloadOf(cx, zxid);
      if (payload === undefined) return "waits";
      this.#batch.addTxn(cx, observer ? PacketType.inform : PacketType.proposal, zxid, payload);
      this.#proposed = zxid;
      if (observer) this.#committed = zxid;
    } else if (held !== undefined) {
      this.#held.shift();
      writer.raw(held.bytes);
      if (held.commits) this.#committed = nextZxid(this.#committed);
      if (observer) this.#proposed = this.#committed;
    } else return "done";
    return "written";
  }

  /** Undefined until the disk has synced the txn, and has returned it. */
  #payloadOf(cx: Context, zxid: Zxid): Uint8Array | undefined {
    const { committedLog, log } = this.#host;
    const { lastCommitted } = this.#leader;
    if (zxid > lastCommitted) return this.#leader.proposalAt(zxid - lastCommitted - 1).payload;
    if (zxid >= committedLog.min) return committedLog.payloadAt(committedLog.indexAfter(this.#proposed));
    if (this.failure !== undefined) return undefined;
    if (this.#read !== undefined && zxid <= this.#read.last)
      return this.#read.payloadOf(zxid) ?? this.#fail(zxid, "that txn is missing or damaged");
    this.#read?.free();
    this.#read = undefined;
    if (this.#reading === undefined && zxid <= log.durableZxid) this.#readLog(cx, zxid);
    return undefined;
  }

  #readLog(cx: Context, zxid: Zxid): void {
    const { log, disk, state } = this.#host;
    const stretch = log.index.find(zxid, Math.ceil(STRETCHES_READ / this.#peers));
    if (stretch === undefined) return this.#fail(zxid, "the place of that txn is no longer known");
    state.limits.crossed?.("learnerFedFromLog");
    const { durableZxid } = log;
    this.#reading = disk.run(
      cx,
      (io) => ReadStretch.read(io, stretch, durableZxid),
      (_then, result) => {
        this.#reading = undefined;
        if (result instanceof StorageError) this.#fail(zxid, result.message);
        else this.#read = result;
      },
    );
  }

  #fail(zxid: Zxid, why: string): undefined {
    this.failure = `it lags, and the log cannot be read from ${formatZxid(zxid)} on: ${why}`;
  }

  verify(audit: Audit): void {
    verifyRunning(audit, "a read of the log for a learner that lags", this.#reading);
    audit.holds(this.failure === undefined, "a learner that cannot be fed is dropped");
    audit.holds(this.#committed <= this.#proposed, "a learner that lags gets each commit after its proposal");
    const waitsForDisk = this.#reading !== undefined || this.#host.log.durableZxid <= this.#proposed;
    audit.holds(
      this.isBlocked ? audit.willDrain(this.#link.conn) : waitsForDisk,
      "a learner that lags waits for its socket or for the disk",
    );
  }
}
