/**
 * A Leader with a host of memory around it; the test is its learners and says bytes. Database, epochs and log are real
 * and lie on a disk whose operations complete one by one, when told to. Every txn of the prepared history creates a node
 * named after its zxid, so a tree shows which txns are in it.
 */
import { NO_FACTS } from "../../../core/actor.ts";
import type { Address, ConnId, Context, Facts } from "../../../core/actor.ts";
import type { SessionId } from "../../../core/base/ids.ts";
import type { Zxid } from "../../../core/base/zxid.ts";
import { counterOf, epochOf, packZxid } from "../../../core/base/zxid.ts";
import { DEFAULT_ENSEMBLE_CONFIG } from "../../../core/config.ts";
import type { EnsembleConfig, ServerConfig } from "../../../core/config.ts";
import { Reader } from "../../../core/jute/reader.ts";
import { Writer } from "../../../core/jute/writer.ts";
import { QUEUED_HIGH_WATER } from "../../../core/outbox.ts";
import { Request } from "../../../core/pipeline/request.ts";
import { OPEN_ACL_UNSAFE, writeAclVector } from "../../../core/protocol/data.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import type { LearnerInfo } from "../../../core/protocol/quorum-packets.ts";
import {
  PROTOCOL_VERSION,
  PacketStream,
  PacketType,
  packetName,
  writeAckEpoch,
  writeLearnerInfo,
  writePacket,
  writePingReply,
} from "../../../core/protocol/quorum-packets.ts";
import type { TxnEntry } from "../../../core/protocol/txns.ts";
import { emptyTree } from "../../../core/storage/snapshot/empty-tree.ts";
import { SnapshotStreamReader } from "../../../core/storage/snapshot/snapshot-stream.ts";
import type { DataTree } from "../../../core/tree/data-tree.ts";
import { Leader } from "../../../core/zab/leader/leader.ts";
import { configFrom } from "../election/members.ts";
import { RoleBench, show, TICK } from "./role-bench.ts";
import { bytesOf } from "./scripted-leader.ts";
import { writeTxnEntry } from "../../support/codecs.ts";

export { show, TICK } from "./role-bench.ts";

const DATA_MAX = 1 << 24;
/** Of the client that is connected to the leader. */
export const LOCAL_SESSION = 0x0300_0000_0000_0001n as SessionId;

export interface BenchOptions {
  /** Ids of voters; the leader's is 3. */
  readonly voters?: readonly number[];
  readonly observers?: readonly number[];
  /** Further lines of the configuration, such as groups and weights. */
  readonly lines?: readonly string[];
  /** `epoch:counter` of every txn the leader begins with; see {@link z}. */
  readonly history?: readonly Zxid[];
  /** Both epochs at the beginning; the history's by default. */
  readonly epoch?: number;
  readonly config?: Partial<ServerConfig>;
  readonly ensemble?: Partial<EnsembleConfig>;
  /** Of every node in the history. */
  readonly bytesOfData?: number;
}

/** `z("1:5")` */
export function z(text: string): Zxid {
  const [epoch, counter] = text.split(":");
  return packZxid(Number(epoch), Number(counter));
}
export function stretch(epoch: number, from: number, to: number): Zxid[] {
  return Array.from({ length: to - from + 1 }, (_, i) => packZxid(epoch, from + i));
}

export class LeaderBench extends RoleBench {
  leader!: Leader;
  readonly learners = new Map<ConnId, ScriptedLearner>();
  #over: ConnId[] = [];
  #drained: ConnId[] = [];
  diskHeld = false;
  /** Facts, calls of the host, warnings. */
  readonly journal: string[];

  constructor(options: BenchOptions = {}) {
    const { voters = [1, 2, 3], observers = [], history = [] } = options;
    const lines = [
      ...voters.map((id) => `server.${id}=10.0.0.${id}:2888:3888:participant;0.0.0.0:2181`),
      ...observers.map((id) => `server.${id}=10.0.0.${id}:2888:3888:observer;0.0.0.0:2181`),
      ...(options.lines ?? []),
    ];
    const text = lines.join("\n");
    const members = configFrom(`${text}\nversion=0`);
    const ensemble = {
      ...DEFAULT_ENSEMBLE_CONFIG,
      verifyMembers: false,
      members: text,
      initLimit: 10,
      syncLimit: 5,
      snapshotSizeFactor: 0,
      ...options.ensemble,
    };
    const journal: string[] = [];
    const config = { digestEnabled: false, ...options.config };
    super(factsInto(journal), { myId: 3, members, ensemble, config });
    this.journal = journal;
    this.boot();
    this.#log(history, options.bytesOfData ?? 0);
    this.#reachEpoch(options.epoch ?? epochOf(history.at(-1) ?? (0 as Zxid)));
    journal.length = 0;
  }

  protected override get role(): Leader {
    return this.leader;
  }
  protected override note(line: string): void {
    this.journal.push(line);
  }

  override boot(): void {
    super.boot();
    this.event((cx) => this.database.sessions.add(LOCAL_SESSION, 60_000, cx.now));
  }

  #log(history: readonly Zxid[], bytes: number): void {
    if (history.length === 0) return;
    // Epochs first, as for any server that logs.
    this.#reachEpoch(epochOf(history.at(-1)!));
    this.event((cx) => {
      for (const zxid of history) {
        const { request, payload } = txnOf(zxid, bytes);
        this.log.append(cx, zxid, payload);
        this.database.fastForward(cx, { request, payload });
      }
      this.log.sync(cx);
    });
    this.settle({ onDiskDone: (cx, op, outcome) => this.log.onDiskDone(cx, op, outcome) });
  }

  #reachEpoch(epoch: number): void {
    this.event((cx) => {
      this.epochs.setAccepted(cx, epoch, () => {});
      this.epochs.setCurrent(cx, epoch, () => {});
    });
    this.settle(this.disk);
  }

  // Events for the leader

  /** Elected. */
  lead(): this {
    this.happen((cx) => {
      this.database.sessions.beginRole("leader", cx.now);
      this.leader = new Leader(this, []);
      this.leader.start(cx);
    });
    return this;
  }

  happen(body: (cx: Context) => void): void {
    if (this.left !== undefined || this.halted !== undefined) return;
    this.event((cx) => {
      body(cx);
      if (this.left === undefined) this.leader.flush(cx);
    });
  }

  override step(): boolean {
    const over = this.#over.shift();
    if (over !== undefined) {
      this.happen((cx) => this.leader.onClosed(cx, over, "local"));
      return true;
    }
    if (this.left !== undefined || this.halted !== undefined) return false;
    const drained = this.#drained.shift();
    if (drained !== undefined) {
      this.happen((cx) => this.leader.onDrained(cx, drained));
      return true;
    }
    if (this.leader.deadline() <= this.now) {
      this.happen((cx) => this.leader.onDeadline(cx));
      return true;
    }
    if (this.pendingCount === 0 || this.diskHeld) return false;
    this.completeDisk();
    return true;
  }
  /** Time passes, with everything that falls due on the way. */
  pass(milliseconds: number): void {
    const until = this.now + milliseconds;
    this.run();
    while (this.left === undefined && this.leader.deadline() <= until) {
      this.advance(Math.max(0, this.leader.deadline() - this.now));
      this.run();
    }
    this.advance(Math.max(0, until - this.now));
  }

  /** A connection to the quorum port. */
  accept(id: number): ScriptedLearner {
    const learner = new ScriptedLearner(this, this.nextConn(), id);
    this.learners.set(learner.conn, learner);
    this.happen((cx) => this.leader.onAccepted(cx, learner.conn, `10.0.0.${id}:5000` as Address));
    return learner;
  }

  /** One that goes the usual way as far as it can. */
  join(id: number, info: Partial<JoinOptions> = {}): ScriptedLearner {
    const learner = this.accept(id);
    learner.join(info);
    return learner;
  }

  /** A client's write here. */
  create(path: string, data: Uint8Array | null = null): Request {
    const request = new Request(undefined, LOCAL_SESSION, ++this.#xid, OpCode.create, this.now);
    this.happen((cx) => this.leader.submitWrite(cx, request, new Reader(createBody(path, data))));
    return request;
  }
  #xid = 0;

  drained(conn: ConnId): void {
    this.#drained.push(conn);
  }

  protected override queued(conn: ConnId): number {
    return this.learners.get(conn)?.unread ?? 0;
  }
  override send(conn: ConnId, bytes: Uint8Array, start: number, end: number): void {
    this.learners.get(conn)?.arrive(bytes.slice(start, end));
  }
  override close(conn: ConnId): void {
    const learner = this.learners.get(conn);
    if (learner === undefined || learner.closed) return;
    learner.closed = true;
    if (this.left === undefined) this.#over.push(conn);
  }
}

/** Established in epoch 1 with servers 1 and 2. */
export function established(options?: BenchOptions) {
  const bench = new LeaderBench(options).lead();
  const [one, two] = [bench.join(1), bench.join(2)];
  for (const learner of [one, two]) learner.takeHeard();
  bench.journal.length = 0;
  return { bench, one, two };
}

/** Ticks pass, and `learners` send a ping after each. */
export function chat(bench: LeaderBench, ticks: number, ...learners: ScriptedLearner[]): void {
  for (let i = 0; i < ticks; i++) {
    bench.pass(TICK);
    for (const learner of learners) learner.say((w) => writePingReply(w, learner.pinged, []));
  }
}

export interface JoinOptions {
  readonly accepted: number;
  readonly current: number;
  readonly last: Zxid;
  readonly observer: boolean;
  readonly info: Partial<LearnerInfo>;
  /** How far it goes by itself. */
  readonly until: "announced" | "promised" | "acknowledged";
}

/** The other end of a connection: says what it is told to, keeps what it hears. */
export class ScriptedLearner {
  readonly bench: LeaderBench;
  readonly conn: ConnId;
  readonly id: number;
  closed = false;
  /** Reads nothing: what it is sent piles up at the leader. */
  stalled = false;
  unread = 0;
  #stream = new PacketStream(DATA_MAX);
  /** Packets heard, as `TYPE epoch:counter`, since {@link takeHeard}. */
  #heard: string[] = [];
  #tree: SnapshotStreamReader | undefined;
  /** Its history, as a learner of ours keeps it: zxids, and how many of them are committed. */
  history: Zxid[] = [];
  committed: Zxid = 0 as Zxid;
  /** The zxid of the last ping, which an answer repeats. */
  pinged: Zxid = z("1:0");
  lastData: Uint8Array | null = null;
  wasCut = false;
  #waiting: Uint8Array[] = [];

  constructor(bench: LeaderBench, conn: ConnId, id: number) {
    this.bench = bench;
    this.conn = conn;
    this.id = id;
  }

  say(write: (w: Writer) => void): void {
    this.sayBytes(bytesOf(write));
  }
  sayBytes(bytes: Uint8Array): void {
    if (this.closed) return;
    const lent = bytes.slice();
    this.bench.happen((cx) => this.bench.leader.onReceived(cx, this.conn, lent));
    lent.fill(0xee);
  }
  announce(accepted: number, { observer = false, info = {} }: Partial<JoinOptions> = {}): void {
    const type = observer ? PacketType.observerInfo : PacketType.followerInfo;
    const w = new Writer();
    const usual = { serverId: this.id, protocolVersion: PROTOCOL_VERSION, configVersion: 0 as Zxid, isVivarium: true };
    writeLearnerInfo(w, { ...usual, ...info });
    this.say((out) => writePacket(out, type, packZxid(accepted, 0), w.take()));
  }
  promise(last: Zxid, current: number): void {
    this.say((w) => writeAckEpoch(w, last, current));
  }
  ack(zxid: Zxid): void {
    this.say((w) => writePacket(w, PacketType.ack, zxid, null));
  }
  cut(): void {
    this.closed = true;
    this.bench.happen((cx) => this.bench.leader.onClosed(cx, this.conn, "peer"));
  }

  join(options: Partial<JoinOptions> = {}): void {
    const last = options.last ?? this.history.at(-1) ?? (0 as Zxid);
    const { accepted = epochOf(last), current = epochOf(last), until = "acknowledged" } = options;
    this.announce(accepted, options);
    this.bench.run();
    if (until === "announced") return;
    this.promise(last, current);
    this.bench.run();
    if (until === "promised") return;
    if (this.#newLeader !== undefined) this.ack(this.#newLeader);
    this.bench.run();
  }
  #newLeader: Zxid | undefined;

  arrive(bytes: Uint8Array): void {
    if (this.stalled) {
      this.unread += bytes.length;
      this.#waiting.push(bytes);
      return;
    }
    this.#read(bytes);
  }
  /** Reads what has piled up, and whatever comes. */
  resume(): void {
    this.stalled = false;
    const owed = this.unread > QUEUED_HIGH_WATER;
    this.unread = 0;
    for (const bytes of this.#waiting.splice(0)) this.#read(bytes);
    if (owed) this.bench.drained(this.conn);
  }

  #read(bytes: Uint8Array): void {
    if (this.#tree !== undefined) {
      if (!this.#readTree(this.#tree, bytes)) return;
    } else this.#stream.accept(bytes);
    for (;;) {
      const status = this.#stream.next();
      if (status === "malformed") throw new Error(`learner ${this.id} was sent what is no packet`);
      if (status === "partial") break;
      this.#onPacket();
      if (this.#tree !== undefined && !this.#readTree(this.#tree, this.#stream.takeRest().slice())) break;
    }
    this.#stream.keep();
  }

  #readTree(reader: SnapshotStreamReader, bytes: Uint8Array): boolean {
    const step = bytes.length === 0 ? "more" : reader.accept(bytes);
    if (step === "malformed") throw new Error(`learner ${this.id} was sent a malformed tree: ${reader.failure}`);
    if (step === "more") return false;
    this.#tree = undefined;
    this.history = historyIn(reader.tree);
    this.#heard.push(`tree of ${this.history.length}`);
    this.#stream = new PacketStream(DATA_MAX);
    this.#stream.accept(reader.rest);
    return true;
  }

  #onPacket(): void {
    const { type, zxid, data } = this.#stream;
    this.#heard.push(`${packetName(type)} ${show(zxid)}`);
    this.lastData = data?.slice() ?? null;
    switch (type) {
      case PacketType.trunc:
        this.wasCut = true;
        this.history = this.history.filter((one) => one <= zxid);
        return;
      case PacketType.snap:
        this.#tree = new SnapshotStreamReader(() => emptyTree(this.bench.config), this.bench.config);
        return;
      case PacketType.proposal:
      case PacketType.inform:
        // A tree may hold what follows it already.
        if (!this.history.includes(zxid)) this.history.push(zxid);
        return;
      case PacketType.commit:
        this.committed = zxid;
        return;
      case PacketType.ping:
        this.pinged = Math.max(this.pinged, zxid) as Zxid;
        return;
      case PacketType.newLeader:
        this.#newLeader = zxid;
        return;
      default:
    }
  }

  takeHeard(): string[] {
    return this.#heard.splice(0);
  }
}

/** The txns that a tree shows, in zxid order. */
function historyIn(tree: DataTree): Zxid[] {
  const found: Zxid[] = [];
  for (const name of tree.children(tree.find("/"))) {
    const match = /^z(\d+:\d+)$/.exec(name);
    if (match !== null) found.push(z(match[1]!));
  }
  return found.sort((a, b) => a - b);
}

function txnOf(zxid: Zxid, bytes = 0): { request: Request; payload: Uint8Array } {
  const data = bytes > 0 ? new Uint8Array(bytes).fill(counterOf(zxid)) : null;
  const txn = {
    type: OpCode.create,
    path: `/z${show(zxid)}`,
    data,
    acl: OPEN_ACL_UNSAFE,
    ephemeral: false,
    parentCVersion: -1,
  } as const;
  const entry: TxnEntry = {
    header: { clientId: 0n as SessionId, cxid: 0, zxid, time: 0, type: txn.type },
    txn,
    digest: undefined,
  };
  const w = new Writer();
  writeTxnEntry(w, entry);
  const request = Request.internal(OpCode.create, 0);
  request.zxid = zxid;
  request.txn = txn;
  return { request, payload: w.take() };
}

export function createBody(path: string, data: Uint8Array | null = null): Uint8Array {
  const w = new Writer();
  w.string(path);
  w.buffer(data);
  writeAclVector(w, OPEN_ACL_UNSAFE);
  w.int(0);
  return w.take();
}

function text(value: unknown): string {
  return typeof value === "string" ? value : "";
}

function factsInto(journal: string[]): Facts {
  return {
    ...NO_FACTS,
    log: (level, message, fields) => {
      if (level === "warn" || level === "error") journal.push(`${message}: ${text(fields?.["why"])}`);
    },
    promised: (epoch) => void journal.push(`promised ${epoch}`),
    adopted: (epoch) => void journal.push(`adopted ${epoch}`),
    established: (epoch, zxid) => void journal.push(`established ${epoch} with ${show(zxid as Zxid)}`),
    proposed: (zxid) => void journal.push(`proposed ${show(zxid as Zxid)}`),
    committed: (zxid) => void journal.push(`committed ${show(zxid as Zxid)}`),
    durable: (zxid) => void journal.push(`durable ${show(zxid as Zxid)}`),
  };
}
