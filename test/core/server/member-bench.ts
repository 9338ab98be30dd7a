/** A real member, server 1, on the in-memory host. The test plays the other members on its election port. */
import { NO_FACTS } from "../../../core/actor.ts";
import { packZxid as z } from "../../../core/base/zxid.ts";
import { DEFAULT_ENSEMBLE_CONFIG } from "../../../core/config.ts";
import { Reader } from "../../../core/jute/reader.ts";
import * as wire from "../../../core/protocol/election-messages.ts";
import * as zab from "../../../core/protocol/quorum-packets.ts";
import { ACCEPT_LOSS_ANSWER, ACCEPT_LOSS_REQUEST } from "../../../core/server/loss-request.ts";
import { Peer } from "../../../core/server/peer/peer.ts";
import { lineageWith } from "../../support/lineages.ts";
import { runJob } from "../../support/disk-jobs.ts";
import { Inbox } from "../../support/inbox.ts";
import { MemoryDisk } from "../../support/memory-disk.ts";
import { bytesFrom, bytesOf, RawClient } from "../../support/raw-client.ts";
import { ServerBench } from "../../support/server-bench.ts";

export const { following, leading } = wire.PeerState;
export const OURS = { id: 0xa, beganEmpty: true, since: 1000, hasData: true, acceptedId: 0, spanIds: [1] };
export const NO_DATA = { ...OURS, id: 0, beganEmpty: false, hasData: false, spanIds: [] };
/** What another member says of itself: fields of its vote, its report and its standing, in one object. */
export const intact = (lastZxid: number, more = {}) => ({ lastZxid, currentEpoch: 1, ensemble: OURS, ...more });
export const damaged = (lastZxid: number, more = {}) => intact(lastZxid, { lacksHistory: true, zxid: -1, ...more });
export const EMPTIED = damaged(0, { currentEpoch: 0, ensemble: NO_DATA });
export const NEW = intact(0, { currentEpoch: 0, ensemble: NO_DATA, joined: [] });
/** "1 2 3o": two voters and an observer. */
export const membersOf = (ids: string): string =>
  ids.replace(/(\d+)(o?) ?/g, (_, id, o) => `server.${id}=h${id}:2888:3888:${o ? "observer" : "participant"}\n`);
export const packet = (type: keyof typeof zab.PacketType, zxid: number, data: Uint8Array | null = null): Uint8Array =>
  bytesFrom((w) => zab.writePacket(w, zab.PacketType[type], zxid, data));

export class MemberBench extends ServerBench {
  member!: Peer;
  actor;
  readonly logged: string[];
  /** The connections that the member has asked for. */
  dials: { conn; to: string; sent: Inbox; closed?: boolean }[] = [];
  /** Files whose name contains this cannot be written. */
  failing: string | undefined;
  #links = new Map();
  #boot;

  constructor(logged: string[] = []) {
    const log = (_, message, fields) => logged.push(`${message} ${JSON.stringify(fields)}`);
    super({}, { asleep: true, facts: { ...NO_FACTS, log }, wrap: () => (this.actor = this.#boot()) });
    this.logged = logged;
  }

  /** Starts the member, or kills it and starts it again. */
  boot(ids = "1 2 3", more = {}, settings = {}, wrap = (peer) => peer): this {
    // The wait for all voters would hide every other reason why an empty member abstains.
    const ensemble = {
      ...DEFAULT_ENSEMBLE_CONFIG,
      emptyStartNeedsAllVoters: false,
      verifyMembers: false,
      members: membersOf(ids),
      ...more,
    };
    const config = { ...this.config, serverId: 1, tickTime: 100, fourLetterWords: ["*"], ensemble, ...settings };
    this.#boot = () => wrap((this.member = new Peer(config, 1)));
    [this.#links, this.dials] = [new Map(), []];
    this.restart();
    return this;
  }

  /** Gives the disk the txns 1:1 to 1:3, of an ensemble with the identity {@link OURS}. */
  withData(paths = ["/a", "/last"]): this {
    this.boot("1").pass(500);
    const client = new RawClient(this);
    for (const path of paths) client.created(path);
    const [{ spans }, disk] = [this.member.roleHost.lineage, new MemoryDisk()];
    runJob(disk, (io) => lineageWith({ spans, identity: OURS }).write(io));
    for (const name of disk.names()) this.write(name, disk.read(name));
    return this.put("joinedMembers", "1 2 3");
  }

  textOf(name: string): string | undefined {
    return this.files.has(name) ? new TextDecoder().decode(this.read(name)) : undefined;
  }
  put(file: string, text: string): this {
    this.write(`data/version-2/${file}`, bytesOf(text));
    return this;
  }

  /** Server `id` sends a notification. By default it votes for itself. */
  hear(id: number, { hasReport = true, ...said }): this {
    if (this.#links.get(id)?.closed !== false) {
      this.#links.set(id, this.accept(`h${id}:50000`, "election"));
      this.#links.get(id).send(bytesFrom((w) => wire.writeGreeting(w, id, `h${id}:3888`)));
    }
    const { lastZxid, currentEpoch } = said;
    const vote = {
      state: wire.PeerState.looking,
      leader: id,
      zxid: lastZxid,
      round: 1,
      peerEpoch: currentEpoch,
      config: "",
      ...said,
    };
    const message = bytesFrom((w) => wire.writeNotification(w, vote));
    const standing = { acceptsLossAfter: -1, servedSpanId: 0, ...said };
    const report = { acceptedEpoch: currentEpoch, joined: [1, 2, 3], ...said, standing };
    this.#links.get(id).send(hasReport ? bytesFrom((w) => wire.writeWithReport(w, message, report)) : message);
    return this;
  }
  /** The servers from 2 on say this. A server without an entry is down. Then the member has time to decide. */
  meet(...others): this {
    for (const [i, said] of others.entries()) if (said) this.hear(i + 2, said);
    this.pass(700);
    return this;
  }
  disconnect(id: number): this {
    this.#links.get(id).cut();
    return this;
  }

  /** The member's latest notification to a server that is connected, in one object. */
  get says() {
    const link = [...this.#links.values()].find(({ closed }) => !closed);
    link.last = link.takeFrames().at(-1) ?? link.last;
    const { report, ...vote } = wire.readNotification(link.last)!;
    return { ...vote, ...report, ...report!.standing };
  }
  /** How many notifications the member sends to server `id` in the next 700 ms. */
  countSentTo(id: number): number {
    this.#links.get(id).takeFrames();
    return this.meet().#links.get(id).takeFrames().length;
  }
  /** 0 if the member abstains. */
  get votesFor(): number {
    return this.says.zxid < 0 ? 0 : this.says.leader;
  }
  /** The servers that the member has tried to follow. */
  get followed(): string[] {
    return [...new Set(this.dials.flatMap(({ to }) => (to.endsWith(":2888") ? [to.split(":")[0]!] : [])))];
  }

  /** The leader that the member has dialled offers `epoch`. Returns the zxid and the epoch of an ACKEPOCH that comes at once. */
  offerEpoch(epoch: number): number[] | undefined {
    const { conn, sent } = this.#toLeader;
    this.act("onConnected", conn);
    sent.takeBytes();
    this.fromLeader(bytesFrom((w) => zab.writeLeaderInfo(w, z(epoch, 0))));
    if (sent.length === 0) return undefined;
    const r = new Reader(sent.takeBytes(), 4);
    const [zxid, , currentEpoch] = [r.zxid(), r.int(), r.int()];
    return [zxid, currentEpoch];
  }
  fromLeader(...packets: Uint8Array[]): this {
    for (const bytes of packets) this.act("onReceived", this.#toLeader.conn, bytes);
    return this;
  }
  get #toLeader() {
    return this.dials.findLast(({ to }) => to.endsWith(":2888"))!;
  }

  /** Server `id` elects the member, and follows it without a history. The member then serves for syncLimit. */
  electedBy(id: number, said = {}): this {
    const { zxid, peerEpoch, round } = this.says;
    this.hear(id, intact(0, { leader: 1, zxid, peerEpoch, round, ...said })).pass(300);
    const link = this.accept(`h${id}:50001`, "quorum");
    const info = { serverId: id, protocolVersion: zab.PROTOCOL_VERSION, configVersion: 0, isVivarium: true };
    link.send(
      packet(
        "followerInfo",
        0,
        bytesFrom((w) => zab.writeLearnerInfo(w, info)),
      ),
    );
    link.send(bytesFrom((w) => zab.writeAckEpoch(w, 0, 0)));
    link.send(packet("ack", z(this.member.epochs.accepted, 0)));
    return this;
  }

  /** Does what `vivarium data accept-loss` does, and returns the answer. */
  acceptLoss(copy = "", age = 0): string {
    this.delete(ACCEPT_LOSS_ANSWER);
    this.write(ACCEPT_LOSS_REQUEST, bytesOf(`${this.event((cx) => cx.wall) - age} ${copy}`));
    this.pass(400);
    return this.textOf(ACCEPT_LOSS_ANSWER) ?? (this.files.has(ACCEPT_LOSS_REQUEST) ? "unread" : "no answer");
  }

  /** An event of the host. */
  act(name: string, ...args): void {
    this.event((cx) => this.actor[name](cx, ...args));
    this.settle();
  }
  /** Lets an operation fail with an I/O error. */
  fail(op): void {
    this.unreadable = "nowhere";
    this.readAt(op, "nowhere", 0, 1);
  }
  override append(name, bytes, start, end): void {
    super.append(name, bytes, start, end);
    if (this.failing !== undefined && name.includes(this.failing)) this.files.get(name)!.failure = "io";
  }
  override connect(conn?, to?): void {
    this.dials.push({ conn, to, sent: new Inbox() });
  }
  override send(conn, bytes, start, end): void {
    this.dials.find((dial) => dial.conn === conn)?.sent.add(bytes.slice(start, end));
    super.send(conn, bytes, start, end);
  }
  override close(conn): void {
    for (const dial of this.dials) dial.closed ||= dial.conn === conn;
    super.close(conn);
  }
}

export const [LAST, AHEAD] = [z(1, 3), z(1, 9)];
export const emptied = (...args): MemberBench => new MemberBench().boot(...args);
export const withData = (...args): MemberBench => new MemberBench().withData().boot(...args);
/** The member's last txn is unreadable. */
export function withDamage(...args): MemberBench {
  const bench = new MemberBench().withData();
  new RawClient(bench).created("/after");
  const log = bench.names().find((name) => name.includes("/log."))!;
  const bytes = bench.read(log);
  bytes[Buffer.from(bytes).indexOf("/last")] ^= 1;
  bench.write(log, bytes);
  return bench.boot(...args);
}
