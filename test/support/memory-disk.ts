/**
 * A fake host with only a disk. It runs handlers, and completes operations when the test asks. Its files are the
 * simulator's, so {@link MemoryDisk.crash} loses what a simulated power loss does.
 */
import { NO_FACTS } from "../../core/actor.ts";
import type {
  ConnId,
  Context,
  DirectoryName,
  DiskError,
  DiskOp,
  DiskOutcome,
  Facts,
  FileName,
} from "../../core/actor.ts";
import { Prng } from "../../core/base/prng.ts";
import { Outbox } from "../../core/outbox.ts";
import type { EffectSink } from "../../core/outbox.ts";
import { DiskFile } from "../../sim/world/disk/file-image.ts";

interface Pending {
  readonly op: DiskOp;
  readonly run: () => DiskOutcome;
  /** For a sync: its file, and the later writes to it. Those wait, so that the sync does not cover them. */
  readonly file: DiskFile | undefined;
  readonly writes: (() => void)[];
}
export interface DiskUser {
  onDiskDone(cx: Context, op: DiskOp, outcome: DiskOutcome): unknown;
}

export class MemoryDisk implements EffectSink {
  files: Map<string, DiskFile> = new Map();
  #durableNames: Map<string, DiskFile> = new Map();
  #pending: Pending[] = [];
  #now = 0;
  /** The wall clock at the start of the current process. */
  #wallOrigin = 1_700_000_000_000;
  #outbox: Outbox;
  /** How long an event takes. */
  protected eventTakes = 1;
  /** Without it, a server draws its key from the system. */
  protected randomBytes: Context["randomBytes"];
  /** Bytes that may be stored; beyond it appends fail. */
  capacity: number = Infinity;
  /** A file whose reads fail. */
  unreadable: string | undefined;
  /** The requested operations, such as `sync log/version-2/log.1`. */
  readonly trace: string[] = [];
  halted: string | undefined;
  #appendedBytes = 0;
  #syncedBytes = 0;
  /** The most bytes that were appended and not yet synced. */
  unsyncedBytesMax = 0;
  readonly #facts: Facts;

  constructor(facts: Facts = NO_FACTS) {
    this.#facts = facts;
    this.#outbox = this.#newOutbox();
  }

  get now(): number {
    return this.#now;
  }

  /** A new connection id, for subclasses with a network. */
  protected nextConn(): ConnId {
    return this.#outbox.nextConn();
  }
  protected queued(_conn: ConnId): number {
    return 0;
  }
  #newOutbox(): Outbox {
    return new Outbox(this.#facts, (conn) => this.queued(conn));
  }

  /** One event. */
  event<T>(body: (cx: Context) => T): T {
    this.#now += this.eventTakes;
    this.#outbox.randomBytes = this.randomBytes;
    this.#outbox.begin(this.#now, this.#wallOrigin + this.#now);
    let result: T;
    try {
      result = body(this.#outbox);
    } catch (error) {
      this.#outbox.discard();
      throw error;
    }
    this.#outbox.drain(this);
    return result;
  }

  advance(milliseconds: number): void {
    this.#now += milliseconds;
  }

  get pendingCount(): number {
    return this.#pending.length;
  }

  /** Completes the oldest operation and delivers it. */
  completeOne(user: DiskUser): unknown {
    const next = this.#pending.shift();
    if (next === undefined) throw new Error("nothing is pending");
    const outcome = next.run();
    // As on the simulator's disk, writes are dropped until the process is notified of a failure.
    if (outcome.kind !== "failed") for (const write of next.writes) write();
    return this.event((cx) => user.onDiskDone(cx, next.op, outcome));
  }

  /** Completes operations, also those that completions ask for, until none is left. */
  settle(user: DiskUser): void {
    while (this.#pending.length > 0) this.completeOne(user);
  }

  /** Kills the process. Its writes stay, synced or not. */
  kill(): void {
    for (const { writes } of this.#pending.splice(0)) for (const write of writes) write();
    this.#outbox = this.#newOutbox();
    this.#wallOrigin += this.#now + 1;
    this.#now = 0;
  }

  /** A power loss. `keep` returns how many of a file's unsynced bytes survive. */
  crash(keep: (name: string, unsynced: number) => number = () => 0): void {
    this.kill();
    this.files = new Map();
    for (const [name, file] of this.#durableNames) {
      const survivor = file.fork();
      survivor.losePower("nothing", new Prng(0));
      survivor.append(file.read(survivor.size, keep(name, Math.max(0, file.size - survivor.size))));
      survivor.sync();
      this.files.set(name, survivor);
    }
    this.#durableNames = new Map(this.files);
    this.#syncedBytes = this.#appendedBytes;
  }

  read(name: string): Uint8Array {
    const file = this.files.get(name);
    if (file === undefined) throw new Error(`no file ${name}`);
    // A copy with a buffer of its own: small reads share one.
    return file.read(0, file.size).slice();
  }

  /** Puts a durable file there. */
  write(name: string, bytes: Uint8Array): void {
    const file = new DiskFile();
    file.append(new Uint8Array(bytes));
    file.sync();
    this.files.set(name, file);
    this.#durableNames.set(name, file);
  }

  delete(name: string): void {
    this.files.delete(name);
    this.#durableNames.delete(name);
  }

  names(): string[] {
    return [...this.files.keys()].sort((a, b) => (a < b ? -1 : 1));
  }

  /** Without the marker files of history-marks.ts. */
  historyNames(): string[] {
    return this.names().filter((name) => !isMark(name));
  }
  /** Removes the marker files, as in Apache's directories or before the newest log's first txn was durable. */
  withoutMarks(): this {
    for (const name of this.names()) if (isMark(name)) this.delete(name);
    return this;
  }

  append(name: FileName, bytes: Uint8Array, start: number, end: number): void {
    const copy = new Uint8Array(bytes.subarray(start, end));
    this.#change(name, (file) => {
      const room = this.#room();
      if (copy.length > room) file.failure = "full";
      file.append(copy.subarray(0, room));
    });
    this.#appendedBytes += copy.length;
    this.unsyncedBytesMax = Math.max(this.unsyncedBytesMax, this.#appendedBytes - this.#syncedBytes);
  }

  reserve(name: FileName, length: number): void {
    this.#change(name, (file) => file.reserve(length));
  }

  sync(op: DiskOp, name: FileName): void {
    const file = this.files.get(name);
    const covered = this.#appendedBytes;
    const run = (): DiskOutcome => {
      if (file === undefined || !this.files.has(name)) return failed("missing");
      const { failure } = file;
      file.failure = undefined;
      if (failure !== undefined) return failed(failure);
      file.sync();
      this.#syncedBytes = covered;
      return { kind: "synced" };
    };
    this.#queue(op, `sync ${name}`, run, file);
  }

  syncDirectory(op: DiskOp, directory: DirectoryName): void {
    this.#queue(op, `syncDirectory ${directory}`, () => {
      for (const name of this.#durableNames.keys()) {
        if (directoryOf(name) === directory && !this.files.has(name)) this.#durableNames.delete(name);
      }
      for (const [name, file] of this.files) if (directoryOf(name) === directory) this.#durableNames.set(name, file);
      return { kind: "synced" };
    });
  }

  readAt(op: DiskOp, name: FileName, offset: number, length: number): void {
    this.#queue(op, `readAt ${name}`, () => {
      if (name === this.unreadable) return failed("io");
      const file = this.files.get(name);
      if (file === undefined) return failed("missing");
      return { kind: "read", bytes: file.read(offset, length), endOfFile: offset + length >= file.size };
    });
  }

  list(op: DiskOp, directory: DirectoryName): void {
    this.#queue(op, `list ${directory}`, () => {
      const names = this.names().filter((name) => directoryOf(name) === directory);
      return {
        kind: "listed",
        files: names.map((name) => ({ name: name.slice(directory.length + 1), size: this.files.get(name)!.size })),
      };
    });
  }

  rename(op: DiskOp, from: FileName, to: FileName): void {
    this.#queue(op, `rename ${from} ${to}`, () => {
      const file = this.files.get(from);
      if (file === undefined) return failed("missing");
      this.files.delete(from);
      this.files.set(to, file);
      return { kind: "renamed" };
    });
  }

  remove(op: DiskOp, name: FileName): void {
    this.#queue(op, `remove ${name}`, () => {
      return this.files.delete(name) ? { kind: "removed" } : failed("missing");
    });
  }

  truncate(op: DiskOp, name: FileName, length: number): void {
    this.#queue(op, `truncate ${name} ${length}`, () => {
      const file = this.files.get(name);
      if (file === undefined) return failed("missing");
      file.truncate(length);
      return { kind: "truncated" };
    });
  }

  halt(code: number, reason: string): void {
    this.halted = `${code} ${reason}`;
  }

  connect(): void {}
  send(_conn: ConnId, _bytes: Uint8Array, _start: number, _end: number): void {}
  close(_conn: ConnId): void {}
  pause(_conn: ConnId): void {}
  resume(_conn: ConnId): void {}

  #queue(op: DiskOp, what: string, run: () => DiskOutcome, file?: DiskFile): void {
    this.trace.push(what);
    this.#pending.push({ op, run, file, writes: [] });
  }

  /** Creates the file now, and changes it after its pending syncs. */
  #change(name: string, change: (file: DiskFile) => void): void {
    const file = this.files.get(name) ?? new DiskFile();
    this.files.set(name, file);
    const sync = this.#pending.findLast((pending) => pending.file === file);
    if (sync === undefined) change(file);
    else sync.writes.push(() => change(file));
  }

  #room(): number {
    let room = this.capacity;
    for (const file of this.files.values()) room -= file.filled;
    return Math.max(0, room);
  }
}

function failed(error: DiskError): DiskOutcome {
  return { kind: "failed", error, detail: `the disk said: ${error}` };
}

function directoryOf(name: string): string {
  return name.slice(0, name.lastIndexOf("/"));
}

function isMark(name: string): boolean {
  return /\/(newestLog|reached)\./.test(name);
}
