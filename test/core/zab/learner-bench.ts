/**
 * A Learner with a host of memory around it and the ends of its connections in the test's hands: the test is the leader
 * and says bytes. The database, the epochs and the log are real and lie on a disk that loses what was not synced. Disk
 * operations complete one by one, when told to, so that a test can stop between any two. `trace` has what can be seen
 * from outside, in order: disk operations asked for, packets said, facts, calls of the host.
 */
import { NO_FACTS } from "../../../core/actor.ts";
import type { Address, CloseCause, ConnId, Context, Facts } from "../../../core/actor.ts";
import { formatZxid } from "../../../core/base/zxid.ts";
import type { Zxid } from "../../../core/base/zxid.ts";
import { DEFAULT_ENSEMBLE_CONFIG } from "../../../core/config.ts";
import type { EnsembleConfig, ServerConfig } from "../../../core/config.ts";
import { PacketStream, packetName } from "../../../core/protocol/quorum-packets.ts";
import { QuorumConfig } from "../../../core/quorum/config.ts";
import type { Recovered } from "../../../core/storage/startup/recovery.ts";
import { Learner } from "../../../core/zab/learner/learner.ts";
import { configFrom } from "../election/members.ts";
import { RoleBench } from "./role-bench.ts";

export const MEMBERS: string = ["1", "2", "3"]
  .map((id) => `server.${id}=10.0.0.${id}:2888:3888:participant;0.0.0.0:2181`)
  .join("\n");
const LEADER = 3;

export interface BenchOptions {
  readonly observer?: boolean;
  readonly config?: Partial<ServerConfig>;
  readonly ensemble?: Partial<EnsembleConfig>;
}

/** A packet of the learner's. */
export interface Said {
  readonly type: string;
  readonly zxid: Zxid;
  readonly data: Uint8Array | null;
}

/** {@link MEMBERS}, this server in that role. */
export function membersWith(role: "participant" | "observer", version = "0"): QuorumConfig {
  return configFrom(`${MEMBERS.replace("participant", role)}\nversion=${version}`);
}

export class LearnerBench extends RoleBench {
  #observer: boolean;
  learner!: Learner;

  /** Where the learner tried to connect. */
  readonly dialled: Address[] = [];
  conn: ConnId | undefined;
  paused = false;
  closed = false;
  readonly #said: Uint8Array[] = [];
  sends = 0;

  constructor({ observer = false, config = {}, ensemble }: BenchOptions = {}) {
    let journal: string[] = [];
    super(
      factsInto((line) => journal.push(line)),
      {
        myId: 1,
        members: membersWith(observer ? "observer" : "participant"),
        ensemble: {
          ...DEFAULT_ENSEMBLE_CONFIG,
          verifyMembers: false,
          members: MEMBERS,
          initLimit: 10,
          syncLimit: 5,
          ...ensemble,
        },
        config,
      },
    );
    journal = this.trace;
    this.#observer = observer;
    this.boot();
  }

  protected override get role(): Learner {
    return this.learner;
  }
  protected override note(line: string): void {
    this.trace.push(line);
  }

  // A server's life

  /** The process ends and another begins on what the disk has. `power`: what was not synced is lost. */
  restart(power: boolean): void {
    if (power) this.crash();
    else this.kill();
    this.halted = undefined;
    this.#forgetRole();
    this.boot();
  }

  /** No configuration has `stranger`. */
  makeStranger(stranger: number = this.myId): void {
    const others = new Map([...this.view.current.members].filter(([id]) => id !== stranger));
    this.view.current = new QuorumConfig(others, 0 as Zxid);
    this.view.lastSeen = this.view.current;
  }

  /** From the next role on: one that keeps a log. */
  becomeFollower(): void {
    this.#observer = false;
    this.view.current = this.view.lastSeen = membersWith("participant");
  }

  /** Elected: follow or observe server 3. */
  begin(): void {
    this.#forgetRole();
    this.event((cx) => {
      this.database.sessions.beginRole("learner", cx.now);
      this.newState();
      this.learner = new Learner(this, { leader: LEADER, zxid: 0 as Zxid, round: 1, peerEpoch: 0 }, this.#observer);
      this.learner.start(cx);
      this.learner.flush(cx);
    });
  }

  /** What a server does between two roles: the log durable, everything in it applied. */
  settleRole(): void {
    const log = this.log;
    const done = { onDiskDone: log.onDiskDone.bind(log) };
    while (log.syncing) this.completeOne(done);
    if (log.unsynced) this.event((cx) => log.sync(cx));
    while (log.syncing) this.completeOne(done);
    this.event((cx) => {
      for (const proposal of this.unapplied) this.database.fastForward(cx, proposal);
    });
    this.unapplied = [];
  }

  #forgetRole(): void {
    this.conn = undefined;
    this.paused = false;
    this.closed = false;
    this.left = undefined;
    this.serving = false;
    this.unapplied = [];
    this.#said.length = 0;
    this.dialled.length = 0;
  }

  get lastZxid(): string {
    return formatZxid(this.tree.lastProcessedZxid);
  }

  // Events for the learner

  #event(body: (cx: Context) => void): void {
    this.event((cx) => {
      body(cx);
      if (this.left === undefined) this.learner.flush(cx);
    });
  }

  connected(): void {
    this.#event((cx) => this.learner.onConnected(cx, this.conn!));
  }
  cut(cause: CloseCause = "peer"): void {
    this.#event((cx) => this.learner.onClosed(cx, this.conn!, cause));
  }
  /** The leader says all of it at once. */
  say(...packets: Uint8Array[]): void {
    const bytes = joined(packets);
    this.#event((cx) => this.learner.onReceived(cx, this.conn!, bytes));
    // Lent for that call only.
    bytes.fill(0xee);
  }
  ask(body: (cx: Context, learner: Learner) => void): void {
    this.#event((cx) => body(cx, this.learner));
  }

  override step(): boolean {
    if (this.left !== undefined || this.halted !== undefined) return false;
    if (this.learner.deadline() <= this.now + 1) {
      this.#event((cx) => this.learner.onDeadline(cx));
      return true;
    }
    if (this.pendingCount === 0) return false;
    this.completeDisk();
    return true;
  }
  /** Lets time pass until the learner's next deadline, and tells it. */
  toDeadline(): number {
    const at = this.learner.deadline();
    this.advance(Math.max(0, at - this.now - 1));
    this.#event((cx) => this.learner.onDeadline(cx));
    return at;
  }

  // What the learner does

  /** Its packets since the last call. */
  heard(): Said[] {
    const stream = new PacketStream(1 << 24);
    stream.accept(joined(this.#said.splice(0)));
    const said: Said[] = [];
    for (let status = stream.next(); status !== "partial"; status = stream.next()) {
      if (status === "malformed") throw new Error("the learner sent what is not a packet");
      said.push({ type: packetName(stream.type), zxid: stream.zxid, data: stream.data?.slice() ?? null });
    }
    return said;
  }
  /** The same as lines: type and zxid. */
  heardLines(): string[] {
    return this.heard().map(({ type, zxid }) => `${type} ${formatZxid(zxid)}`);
  }
  heardBytes(): string {
    return Buffer.from(joined(this.#said.splice(0))).toString("hex");
  }

  override connect(...args: readonly unknown[]): void {
    const [conn, to] = args as [ConnId, Address];
    this.conn = conn;
    this.closed = false;
    this.paused = false;
    this.dialled.push(to);
  }
  override send(conn: ConnId, bytes: Uint8Array, start: number, end: number): void {
    if (conn !== this.conn || this.closed) throw new Error("sent on a connection that is not there");
    this.sends++;
    const copy = bytes.slice(start, end);
    this.#said.push(copy);
    const stream = new PacketStream(1 << 24);
    stream.accept(copy);
    while (stream.next() === "packet") this.trace.push(`said ${packetName(stream.type)} ${formatZxid(stream.zxid)}`);
  }
  override close(conn: ConnId): void {
    if (conn === this.conn) this.closed = true;
  }
  override pause(): void {
    this.paused = true;
  }
  override resume(): void {
    this.paused = false;
  }

  override replaceDatabase(cx: Context, recovered: Recovered): void {
    super.replaceDatabase(cx, recovered);
    this.note(`database ${formatZxid(recovered.lastZxid)}`);
  }
}

function factsInto(note: (line: string) => unknown): Facts {
  return {
    ...NO_FACTS,
    log: (level, message) => {
      if (level === "error") note(`error: ${message}`);
    },
    synced: (how, zxid) => void note(`synced by ${how} ${formatZxid(zxid as Zxid)}`),
    adopted: (epoch) => void note(`adopted ${epoch}`),
    promised: (epoch) => void note(`promised ${epoch}`),
  };
}

const joined = (parts: readonly Uint8Array[]): Uint8Array => new Uint8Array(Buffer.concat(parts));
