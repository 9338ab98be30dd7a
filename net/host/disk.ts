/**
 * Carries out the file operations that an actor (the server's state machine) requests through {@link Context}. Each
 * file has a queue, so that operations on one file complete in order and those on different files do not wait for each
 * other. File names and contents are up to the actor. Java: the streams inside FileTxnLog and FileSnap.
 *
 * Appends are gathered in memory until the end of the event loop's turn. A sync whose bytes are still in memory costs
 * one trip ("hop") through the thread pool: a write to a descriptor opened with O_DSYNC (on Linux) is durable when it
 * returns. Compared with a write and an fdatasync, that saves 15 % of the latency of a small commit and two thirds of
 * its time on the main thread.
 *
 * A file is closed when its use ends, because an open file keeps its space after another process has removed it.
 *
 * A dataDir without logs may stall while the log's volume works. So its files get no synchronous call, and share a
 * limited number of threads (in-turn.ts).
 *
 * Until a server first serves, no name is used in a directory that has appeared under it (own-directories.ts).
 */
import fs from "node:fs";
import path from "node:path";
import type { DirectoryName, DiskOp, DiskOutcome, FileEntry, FileName } from "../../core/actor.ts";
import { READ_BYTES_MAX, readTooLong } from "../../core/read-limit.ts";
import { BufferPool } from "../../core/base/buffer-pool.ts";
import { invariant } from "../../core/invariant.ts";
import { DATA_ROOT } from "../../core/storage/disk/listing.ts";
import { DATA_FILE_MODE, SECRET_FILE_MODE } from "../system/data-access.ts";
import { isWindows } from "../system/platform.ts";
import {
  closeFile,
  diskError,
  listInTurn,
  listOnce,
  moveFile,
  readAll,
  removeFile,
  syncDirectoryLater,
  writeAll,
} from "./disk-calls.ts";
import { DirectAppender } from "./disk-direct.ts";
import type { FileTree } from "./file-tree.ts";
import { onThreadOf } from "./in-turn.ts";
import type { Inventory } from "./inventory.ts";

export interface Volumes {
  /** The directory for file names that start with `data/` (dataDir). */
  readonly data: string;
  /** The directory for `log/` (dataLogDir). */
  readonly log: string;
  /** The directory for `conf/`: that of the configuration file, for a server that may change it. */
  readonly conf?: string | undefined;
  /** Permissions of the files that are made there. */
  readonly confMode?: number | undefined;
  /**
   * If false, appends to a transaction log count as synced once the kernel has them. As in Apache, they then survive a
   * crash of the process, but not of the machine. Truncations and all other files are still synced.
   */
  readonly forceSync?: boolean;
  /** If false, no write bypasses the page cache. */
  readonly directWrites?: boolean | undefined;
  /** For an actor that inspects its files. */
  readonly inventory?: Inventory | undefined;
  /** For a user's actor. It has all names, whatever their first part. */
  readonly tree?: FileTree | undefined;
}

type Done = (error: NodeJS.ErrnoException | undefined) => void;

/** One step in a file's queue. It must call `finish` exactly once, when it is done. */
type Step =
  | { readonly kind: "write"; bytes: Uint8Array; length: number }
  /** `dropError` is set if appends before this sync were dropped; see {@link Disk.#dropQueuedAppends}. */
  | { readonly kind: "sync"; readonly op: DiskOp; dropError?: NodeJS.ErrnoException }
  | { readonly kind: "run"; readonly run: (file: OpenFile, finish: () => void) => void }
  /** Holds the queue for an operation on several files. It makes no call, so it takes no thread. */
  | { readonly kind: "hold"; readonly onHeld: (finish: () => void) => void };

interface OpenFile {
  readonly name: FileName;
  readonly path: string;
  /** Permissions, if it has to be made. */
  readonly mode: number;
  isForced: boolean;
  readonly steps: Step[];
  busy: boolean;
  /** Ends the running step's use of one of dataDir's threads. */
  releaseThread: (() => void) | undefined;
  /** Descriptors: plain, and one whose writes are durable. -1 when not open. */
  fd: number;
  syncFd: number;
  /** For a file that was padded since it was opened. */
  direct: DirectAppender | undefined;
  /** `fd` can only read, for this process may not write the file. */
  readOnly: boolean;
  /** Where the next append goes; -1 until the file was opened for one. */
  position: number;
  /** Bytes were written that only an fdatasync makes durable. */
  unsynced: boolean;
  /** The first failure since the last sync, for the next one to report. */
  failure: NodeJS.ErrnoException | undefined;
}

/** The purpose of opening a file. Only appending creates it. */
type Purpose = "read" | "write" | "append";

const ONE_HOP = process.platform === "linux" && fs.constants.O_DSYNC !== undefined;
/** The most that is written synchronously to a new file. A header fits in it. */
const FIRST_BYTES = 64;
const WRITE_BUFFER = 64 * 1024;
/** The log's next batch begins in a buffer that would hold the last one, up to this size, so that it seldom grows. */
const EXPECTED_BATCH_MAX = 4 * 1024 * 1024;
/** The append position is remembered for this many closed files. A server's appends to any other go to its end. */
const POSITIONS_KEPT = 128;
const TXN_LOG_PREFIX = "log/version-2/log.";
/** The key of the session passwords. Unlike the data, it is in no backup, so the group does not need it. */
const SECRET_FILE = /\/sessionKey(\.tmp)?$/;
const SYNCED: DiskOutcome = { kind: "synced" };

export type OpenDisk = (
  done: (op: DiskOp, outcome: DiskOutcome) => void,
  wantFlush: () => void,
  pool: BufferPool,
) => Disk;

/** For a host whose actor has its files in `volumes`. Their `version-2` directories must exist. */
export function diskOn(volumes: Volumes): OpenDisk {
  return (done, wantFlush, pool) => new Disk(volumes, done, wantFlush, pool);
}

export class Disk {
  readonly #volumes: Volumes;
  readonly #done: (op: DiskOp, outcome: DiskOutcome) => void;
  readonly #wantFlush: () => void;
  readonly #files: Map<FileName, OpenFile> = new Map();
  /** Files whose queues wait for {@link flush}. */
  readonly #waiting: Set<OpenFile> = new Set();
  /** Files whose queues have become empty. {@link flush} closes those that the actor has not used again by then. */
  readonly #drained: Set<OpenFile> = new Set();
  /** Closed files with an append position, the longest unused first. */
  readonly #closed: Set<OpenFile> = new Set();
  /** Of the files that {@link Disk.#closed} has no room for. A user's actor may append to any that it has reserved. */
  readonly #olderPositions: Map<FileName, number> = new Map();
  /** The transaction log that was appended to last. No purge removes it. */
  #currentLog: OpenFile | undefined;
  readonly #pool: BufferPool;
  #expectedBatch = 0;
  #running = 0;
  #onIdle: (() => void) | undefined;

  /** `done` is called later, or during {@link flush}; `wantFlush` asks for a {@link flush} at the end of this turn. */
  constructor(
    volumes: Volumes,
    done: (op: DiskOp, outcome: DiskOutcome) => void,
    wantFlush: () => void,
    pool: BufferPool = new BufferPool(),
  ) {
    this.#pool = pool;
    this.#volumes = volumes;
    this.#done = done;
    this.#wantFlush = wantFlush;
  }

  append(name: FileName, bytes: Uint8Array, start: number, end: number): void {
    const file = this.#file(name);
    if (file !== this.#currentLog && name.startsWith(TXN_LOG_PREFIX)) this.#setCurrentLog(file);
    if (this.#volumes.forceSync === false && file === this.#currentLog) file.isForced = false;
    if (file !== this.#currentLog) this.#volumes.inventory?.sums.onAppended(name, bytes.subarray(start, end));
    const length = end - start;
    let step = file.steps.at(-1);
    if (step?.kind !== "write") {
      const expected = file === this.#currentLog ? this.#expectedBatch : 0;
      step = { kind: "write", bytes: this.#takeBuffer(Math.max(length, expected)), length: 0 };
      this.#push(file, step);
    }
    const needed = step.length + length;
    if (needed > step.bytes.length) {
      const bytes = this.#takeBuffer(needed);
      bytes.set(step.bytes.subarray(0, step.length));
      this.#pool.give(step.bytes);
      step.bytes = bytes;
    }
    step.bytes.set(bytes.subarray(start, end), step.length);
    step.length = needed;
    if (file === this.#currentLog) this.#expectedBatch = Math.min(needed, EXPECTED_BATCH_MAX);
  }

  reserve(name: FileName, length: number): void {
    this.#run(name, (file, finish) => {
      this.#open(file, "append", (error) => {
        if (error !== undefined) return this.#fail(file, error, finish);
        fs.fstat(file.fd, (statError, stat) => {
          if (statError) return this.#fail(file, statError, finish);
          if (stat.size >= length) return finish();
          fs.ftruncate(file.fd, length, (cutError) => {
            if (cutError) return this.#fail(file, cutError, finish);
            this.#volumes.inventory?.onChanged(name, length);
            if (this.#volumes.directWrites !== false)
              (file.direct ??= new DirectAppender(file.path, (fd) => this.#keepIfSame(file, fd))).padded = length;
            finish();
          });
        });
      });
    });
  }

  sync(op: DiskOp, name: FileName): void {
    this.#push(this.#file(name), { kind: "sync", op });
  }

  syncDirectory(op: DiskOp, directory: DirectoryName): void {
    this.#exclusivelyOn(directory, this.#queuesFor(directory), (finish) => {
      this.#syncNames(directory, (error) => {
        finish(() => (error ? this.#failed(op, error) : this.#done(op, SYNCED)));
      });
    });
  }

  readAt(op: DiskOp, name: FileName, offset: number, length: number): void {
    this.#run(name, (file, finish) => {
      this.#open(file, "read", (openError) => {
        if (openError !== undefined) return this.#failed(op, openError, finish);
        fs.fstat(file.fd, (statError, stat) => {
          if (statError) return this.#failed(op, statError, finish);
          const size = Math.max(0, Math.min(length, stat.size - offset));
          if (size > READ_BYTES_MAX) {
            finish();
            return this.#done(op, readTooLong(name, size));
          }
          // Not a Buffer, whose `slice` does not copy, which the server's code does not expect.
          const bytes = new Uint8Array(size);
          readAll(file.fd, bytes, 0, offset, (error, got) => {
            if (error !== undefined) return this.#failed(op, error, finish);
            finish();
            const endOfFile = got < bytes.length || offset + got >= stat.size;
            const read = got === bytes.length ? bytes : bytes.subarray(0, got);
            this.#volumes.inventory?.onRead(name, stat.ctimeMs, offset, read, endOfFile);
            this.#done(op, { kind: "read", bytes: read, endOfFile });
          });
        });
      });
    });
  }

  list(op: DiskOp, directory: DirectoryName): void {
    this.#exclusively(this.#queuesFor(directory), (finish) => {
      const listed = (error: NodeJS.ErrnoException | undefined, files: FileEntry[]): void =>
        finish(() => (error === undefined ? this.#done(op, { kind: "listed", files }) : this.#failed(op, error)));
      if (this.#volumes.tree !== undefined) return this.#volumes.tree.list(directory, listed);
      // Each `dirs` of a monitor lists the snapshots. If they are beside the log, a stall delays the writes anyway.
      this.#inOwnDirectories(
        (refusal) => listed(refusal, []),
        () => {
          if (this.#isApartFromLog(directory)) listInTurn(this.#volumes.data, this.#path(directory), listed);
          else listOnce(this.#path(directory), listed);
        },
      );
    });
  }

  rename(op: DiskOp, from: FileName, to: FileName): void {
    const source = this.#file(from);
    const target = this.#file(to);
    this.#closeOnWindows(from, to);
    this.#exclusivelyOn(from, [source, target], (finish) => {
      const { inventory } = this.#volumes;
      for (const name of [from, to]) inventory?.onChanging(name);
      this.#move(source, target, (error) => {
        if (error) {
          for (const name of [from, to]) inventory?.onChanged(name, "failed");
          return finish(() => this.#failed(op, error));
        }
        inventory?.sums.onRenamed(from, to);
        inventory?.onChanged(from, "removed");
        if (source !== target) {
          this.#forget(target);
          target.position = source.position;
          // A user's actor may sync only after the rename, and must then learn of a failed append.
          if (this.#volumes.tree !== undefined) target.failure = source.failure;
          this.#forget(source);
        }
        this.#recordWritten(target, () => finish(() => this.#done(op, { kind: "renamed" })));
      });
    });
  }

  remove(op: DiskOp, name: FileName): void {
    this.#closeOnWindows(name);
    this.#run(name, (file, finish) => {
      this.#volumes.inventory?.onChanging(name);
      this.#unlink(file, (error) => {
        const isGone = error === undefined || error.code === "ENOENT";
        this.#volumes.inventory?.onChanged(name, isGone ? "removed" : "failed");
        if (isGone) this.#forget(file);
        if (error) return this.#failed(op, error, finish);
        finish();
        this.#done(op, { kind: "removed" });
      });
    });
  }

  truncate(op: DiskOp, name: FileName, length: number): void {
    this.#run(name, (file, finish) => {
      this.#open(file, "write", (openError) => {
        if (openError !== undefined) return this.#failed(op, openError, finish);
        this.#volumes.inventory?.onChanging(name);
        fs.ftruncate(file.fd, length, (error) => {
          this.#volumes.inventory?.onChanged(name, error ? 0 : length);
          if (error) return this.#failed(op, error, finish);
          file.direct?.close();
          file.direct = undefined;
          file.position = length;
          file.isForced = true;
          file.unsynced = true;
          finish();
          this.#done(op, { kind: "truncated" });
        });
      });
    });
  }

  inspect(op: DiskOp): void {
    this.#volumes
      .inventory!.inspect((name) => this.#files.get(name)?.position ?? -1)
      .then(
        (found) => this.#done(op, found),
        (error: NodeJS.ErrnoException) => this.#failed(op, error),
      );
  }

  /** The removed files are closed first, because the new ones may need their space. */
  reclaim(op: DiskOp): void {
    const inventory = this.#volumes.inventory!;
    const removed = inventory.forgetRemoved().flatMap((name) => (this.#files.has(name) ? [this.#file(name)] : []));
    this.#exclusivelyOn(DATA_ROOT, removed, (finish) => {
      for (const file of removed) this.#forget(file);
      const end: Done = (error) => {
        setImmediate(finish, () => (error === undefined ? this.#done(op, SYNCED) : this.#failed(op, error)));
      };
      this.#inOwnDirectories(end, () => whenSettled(inventory.recreate(), end));
    });
  }

  /** Starts the operations requested since the last call, and closes the files whose use has ended. */
  flush(): void {
    if (this.#drained.size > 0) this.#closeUnused();
    if (this.#waiting.size === 0) return;
    const files = [...this.#waiting];
    this.#waiting.clear();
    for (const file of files) this.#runNextStep(file);
  }

  /** Calls back when nothing is queued any more and every descriptor is closed. */
  close(closed: () => void): void {
    this.flush();
    const finish = (): void => {
      for (const file of this.#files.values()) this.#closeDescriptors(file);
      this.flush();
      if (this.#running > 0) return;
      this.#onIdle = undefined;
      closed();
    };
    this.#onIdle = finish;
    if (this.#running === 0) finish();
  }

  #file(name: FileName): OpenFile {
    let file = this.#files.get(name);
    if (file === undefined) {
      file = {
        name,
        path: this.#path(name),
        mode: this.#modeOf(name),
        isForced: true,
        steps: [],
        busy: false,
        releaseThread: undefined,
        fd: -1,
        syncFd: -1,
        direct: undefined,
        readOnly: false,
        position: this.#olderPositions.get(name) ?? -1,
        unsynced: false,
        failure: undefined,
      };
      this.#files.set(name, file);
      this.#olderPositions.delete(name);
    } else if (file.fd < 0) this.#closed.delete(file);
    return file;
  }

  #modeOf(name: FileName): number {
    if (SECRET_FILE.test(name)) return SECRET_FILE_MODE;
    return (name.startsWith("conf/") ? this.#volumes.confMode : undefined) ?? DATA_FILE_MODE;
  }

  #syncNames(directory: DirectoryName, then: Done): void {
    const { tree } = this.#volumes;
    if (tree === undefined) this.#inOwnDirectories(then, () => syncDirectoryLater(this.#path(directory), then));
    else whenSettled(tree.syncDirectory(directory), then);
  }

  #move(source: OpenFile, target: OpenFile, then: Done): void {
    const { tree } = this.#volumes;
    if (tree === undefined) this.#inOwnDirectories(then, () => moveFile(source.path, target.path, then));
    else whenSettled(tree.rename(source.name, target.name), then);
  }

  #unlink(file: OpenFile, then: Done): void {
    const { tree } = this.#volumes;
    if (tree === undefined) this.#inOwnDirectories(then, () => removeFile(file.path, then));
    else whenSettled(tree.remove(file.name), then);
  }

  /** Makes `call`, unless a disk has appeared under a server that has not served yet. */
  #inOwnDirectories(refused: (refusal: NodeJS.ErrnoException) => void, call: () => void): void {
    const directories = this.#volumes.inventory?.directories;
    if (directories?.isGuarded !== true) return call();
    // An exception in `call` must not become a rejection.
    void directories.refusal().then((refusal) => process.nextTick(refusal === undefined ? call : refused, refusal));
  }

  #path(name: FileName | DirectoryName): string {
    if (this.#volumes.tree !== undefined) return this.#volumes.tree.pathOf(name);
    const [volume, ...rest] = name.split("/");
    invariant(volume === "data" || volume === "log" || volume === "conf", "a name begins with its volume");
    invariant(!rest.includes(".."), "a name stays within its volume");
    const directory = this.#volumes[volume];
    invariant(directory !== undefined, "only a server with a configuration file names one");
    return path.join(directory, ...rest);
  }

  /** The configuration's files count too, because they may be in dataDir. */
  #isApartFromLog(name: FileName | DirectoryName): boolean {
    return !name.startsWith("log") && this.#volumes.data !== this.#volumes.log;
  }

  #push(file: OpenFile, step: Step): void {
    file.steps.push(step);
    if (!file.busy) this.#waiting.add(file);
  }

  #run(name: FileName, run: (file: OpenFile, finish: () => void) => void): void {
    this.#push(this.#file(name), { kind: "run", run });
  }

  /** Runs the next step. While one runs, further ones wait in the queue. */
  #runNextStep(file: OpenFile): void {
    if (file.busy) return;
    const step = file.steps.shift();
    if (step === undefined) return;
    file.busy = true;
    this.#running++;
    if (step.kind === "hold") return step.onHeld(() => this.#finished(file));
    if (!this.#isApartFromLog(file.name)) return this.#runStep(file, step);
    onThreadOf(this.#volumes.data, (release) => {
      file.releaseThread = release;
      this.#runStep(file, step);
    });
  }

  #runStep(file: OpenFile, step: Exclude<Step, { kind: "hold" }>): void {
    if (step.kind === "run") return step.run(file, () => this.#finished(file));
    if (step.kind === "sync") return this.#sync(file, step.op, step.dropError);
    // Both the creation with a header and the second descriptor of a durable write take synchronous calls.
    if (this.#isApartFromLog(file.name)) return this.#write(file, step.bytes, step.length, () => this.#finished(file));
    // A durable write would miss the unsynced bytes that a user's actor has appended before a rename or a restart.
    if (this.#volumes.tree !== undefined) return this.#write(file, step.bytes, step.length, () => this.#finished(file));
    if (file.fd >= 0 || file.position >= 0 || file.failure !== undefined) return this.#writeBesideLog(file, step);
    this.#inOwnDirectories(
      (refusal) => this.#fail(file, refusal, () => this.#finished(file)),
      () => {
        this.#createWithHeader(file, step.bytes, step.length);
        this.#writeBesideLog(file, step);
      },
    );
  }

  #writeBesideLog(file: OpenFile, step: Extract<Step, { kind: "write" }>): void {
    const next = file.steps[0];
    if (ONE_HOP && next?.kind === "sync" && !file.unsynced && file.isForced) {
      file.steps.shift();
      return this.#writeDurably(file, step.bytes, step.length, next.op);
    }
    this.#write(file, step.bytes, step.length, () => this.#finished(file));
  }

  #finished(file: OpenFile): void {
    file.releaseThread?.();
    file.releaseThread = undefined;
    file.busy = false;
    this.#running--;
    if (file.steps.length === 0) {
      if (file !== this.#currentLog) {
        this.#drained.add(file);
        this.#wantFlush();
      }
      if (this.#running === 0) this.#onIdle?.();
    } else if (file.steps.length === 1 && file.steps[0]!.kind === "write" && this.#onIdle === undefined) {
      // The actor may react to the next outcome with the sync for this write, so wait for it.
      this.#waiting.add(file);
      this.#wantFlush();
    } else this.#runNextStep(file);
  }

  /**
   * A new file is created with its first bytes synchronously: Apache's server does not start beside a log without a
   * header, and a kill between two trips through the thread pool is likely. The bytes are written again with the rest,
   * so any failure here is reported then.
   */
  #createWithHeader(file: OpenFile, bytes: Uint8Array, length: number): void {
    const { O_RDWR, O_CREAT, O_EXCL } = fs.constants;
    try {
      file.fd = fs.openSync(file.path, O_RDWR | O_CREAT | O_EXCL, file.mode);
      file.readOnly = false;
      file.position = 0;
      fs.writeSync(file.fd, bytes, 0, Math.min(length, FIRST_BYTES), 0);
    } catch {}
    if (file.fd >= 0) this.#volumes.inventory?.onChanged(file.name, "written");
  }

  #write(file: OpenFile, bytes: Uint8Array, length: number, then: () => void): void {
    this.#open(file, "append", (openError) => {
      if (openError !== undefined) return this.#fail(file, openError, then);
      if (file.failure !== undefined) return then();
      writeAll(file.fd, bytes, 0, length, file.position, (error) => {
        this.#written(file, bytes, length, error);
        if (error !== undefined) return then();
        file.unsynced = true;
        file.direct?.endSeries();
        then();
      });
    });
  }

  #writeDurably(file: OpenFile, bytes: Uint8Array, length: number, op: DiskOp): void {
    const inTwoHops = (): void => this.#write(file, bytes, length, () => this.#sync(file, op));
    this.#open(file, "append", (openError) => {
      if (openError !== undefined || file.failure !== undefined) return inTwoHops();
      const written = (error: NodeJS.ErrnoException | undefined): void => {
        this.#written(file, bytes, length, error);
        if (error !== undefined) return this.#sync(file, op);
        this.#finished(file);
        this.#done(op, SYNCED);
      };
      const cached = (): void =>
        this.#openDurable(file, () =>
          file.syncFd < 0 ? inTwoHops() : writeAll(file.syncFd, bytes, 0, length, file.position, written),
        );
      if (file.direct === undefined) cached();
      else file.direct.write(bytes, length, file.position, written, cached);
    });
  }

  #written(file: OpenFile, bytes: Uint8Array, length: number, error: NodeJS.ErrnoException | undefined): void {
    if (error === undefined) {
      file.direct?.appended(bytes, length, file.position);
      file.position += length;
    } else file.failure ??= error;
    this.#pool.give(bytes);
  }

  #sync(file: OpenFile, op: DiskOp, dropError?: NodeJS.ErrnoException): void {
    const failure = dropError ?? file.failure;
    if (failure !== undefined) {
      // The previous step may be about to report its outcome, and the next must not run before this one is reported.
      return process.nextTick(() => {
        if (dropError === undefined) this.#dropQueuedAppends(file, failure);
        this.#failed(op, failure);
        this.#finished(file);
      });
    }
    this.#open(file, "read", (openError) => {
      if (openError !== undefined) return this.#failed(op, openError, () => this.#finished(file));
      const synced = (error?: NodeJS.ErrnoException | null): void => {
        if (error) return this.#failed(op, error, () => this.#finished(file));
        file.unsynced = false;
        this.#finished(file);
        this.#done(op, SYNCED);
      };
      // Windows syncs only through a descriptor that can write.
      if (file.isForced && !(file.readOnly && isWindows())) fs.fdatasync(file.fd, synced);
      else process.nextTick(synced);
    });
  }

  /**
   * After a failed write the file has a gap. Appends that the actor requested before it could know must not be written
   * after the gap, and no sync that covers them may succeed.
   */
  #dropQueuedAppends(file: OpenFile, failure: NodeJS.ErrnoException): void {
    file.failure = undefined;
    if (failure.code === "ENOENT") this.#forget(file);
    const waiting = file.steps.splice(0);
    for (const step of waiting) {
      if (step.kind === "write") this.#pool.give(step.bytes);
      else file.steps.push(step.kind === "sync" ? { ...step, dropError: failure } : step);
    }
  }

  #open(file: OpenFile, purpose: Purpose, then: Done): void {
    const { tree } = this.#volumes;
    if (file.fd >= 0 && !file.readOnly) return this.#openPath(file, purpose, then);
    if (tree === undefined) return this.#inOwnDirectories(then, () => this.#openPath(file, purpose, then));
    if (file.fd >= 0 || file.position >= 0) return this.#openPath(file, purpose, then);
    this.#openInTree(tree, file, purpose, then);
  }

  #openInTree(tree: FileTree, file: OpenFile, purpose: Purpose, then: Done): void {
    const ready = purpose === "append" ? tree.prepareFile(file.name) : tree.requireFile(file.name);
    whenSettled(ready, (error) => (error === undefined ? this.#openPath(file, purpose, then) : then(error)));
  }

  #openPath(file: OpenFile, purpose: Purpose, then: Done): void {
    if (file.readOnly && purpose !== "read") this.#closeDescriptors(file);
    const located = (): void => {
      if (purpose !== "append" || file.position >= 0) return then(undefined);
      fs.fstat(file.fd, (error, stat) => {
        if (!error) file.position = stat.size;
        then(error ?? undefined);
      });
    };
    if (file.fd >= 0) return located();
    const opened = (error: NodeJS.ErrnoException | null, fd: number, readOnly: boolean): void => {
      if (error) return then(error);
      file.fd = fd;
      file.readOnly = readOnly;
      located();
    };
    const { O_RDWR, O_CREAT, O_EXCL, O_RDONLY } = fs.constants;
    // If another process has removed a half-written file, a new one would begin with a gap.
    const creates = purpose === "append" && file.position <= 0;
    if (creates) this.#volumes.inventory?.onChanging(file.name);
    const creation = this.#volumes.inventory?.isUnknown(file.name) === true ? O_CREAT | O_EXCL : O_CREAT;
    fs.open(file.path, O_RDWR | (creates ? creation : 0), file.mode, (error, fd) => {
      if (creates && !error) return this.#recordWritten(file, () => opened(null, fd, false));
      if (creates) this.#volumes.inventory?.onChanged(file.name, "failed");
      // Another process has taken the name, so the actor's own file is missing.
      if (error?.code === "EEXIST") error.code = "ENOENT";
      if (error === null || purpose !== "read" || diskError(error) !== "denied") return opened(error, fd, false);
      fs.open(file.path, O_RDONLY, (readError, readFd) => opened(readError, readFd, true));
    });
  }

  /** The step goes on once the inventory has the identity of the file that it has created or renamed. */
  #recordWritten({ name }: OpenFile, then: () => void): void {
    const { inventory } = this.#volumes;
    if (inventory !== undefined && this.#isApartFromLog(name)) return void inventory.onWritten(name).then(then);
    inventory?.onChanged(name, "written");
    then();
  }

  /** Opens the O_DSYNC descriptor. On failure `syncFd` stays -1, and the caller uses the plain descriptor. */
  #openDurable(file: OpenFile, then: () => void): void {
    if (file.syncFd >= 0) return then();
    fs.open(file.path, fs.constants.O_RDWR | fs.constants.O_DSYNC, (error, fd) => {
      if (!error && this.#keepIfSame(file, fd)) file.syncFd = fd;
      then();
    });
  }

  /** A second descriptor is opened by name. Closes it if another process has given that name to another file. */
  #keepIfSame(file: OpenFile, fd: number): boolean {
    const isOther = this.#volumes.inventory?.areDifferent(file.name, file.fd, fd) === true;
    if (isOther) closeFile(fd);
    return !isOther;
  }

  /** The file stays open between its syncs, and the previous log does so no longer. */
  #setCurrentLog(file: OpenFile): void {
    if (this.#currentLog !== undefined) this.#drained.add(this.#currentLog);
    this.#currentLog = file;
  }

  /** A file with unsynced bytes stays open, because only its descriptor is sure to report a failed write-back. */
  #closeUnused(): void {
    for (const file of this.#drained) {
      if (file.busy || file.steps.length > 0 || file.unsynced || file === this.#currentLog) continue;
      this.#closeDescriptors(file);
      if (file.failure !== undefined || file.steps.length > 0) continue;
      if (file.position < 0) this.#files.delete(file.name);
      else this.#closed.add(file);
    }
    this.#drained.clear();
    for (const file of this.#closed) {
      if (this.#closed.size <= POSITIONS_KEPT) break;
      this.#closed.delete(file);
      this.#files.delete(file.name);
      if (this.#volumes.tree !== undefined) this.#olderPositions.set(file.name, file.position);
    }
  }

  /** Windows does not replace an open file, and keeps the name of a removed one until it is closed. */
  #closeOnWindows(...names: readonly FileName[]): void {
    if (!isWindows()) return;
    for (const name of names) {
      this.#run(name, (file, finish) => {
        this.#closeDescriptors(file);
        finish();
      });
    }
  }

  /** A close can stall too, so in a dataDir without logs it becomes the file's next step. */
  #closeDescriptors(file: OpenFile): void {
    for (const fd of [file.fd, file.syncFd].filter((one) => one >= 0)) {
      if (this.#isApartFromLog(file.name)) {
        file.steps.unshift({ kind: "run", run: (_file, finish) => fs.close(fd, () => finish()) });
        if (!file.busy) this.#waiting.add(file);
      } else closeFile(fd);
    }
    file.fd = -1;
    file.syncFd = -1;
    file.readOnly = false;
    file.direct?.close();
  }

  /** From here on this name refers to another file, or to none. */
  #forget(file: OpenFile): void {
    this.#closeDescriptors(file);
    if (file === this.#currentLog) this.#currentLog = undefined;
    file.direct = undefined;
    file.position = -1;
    file.unsynced = false;
    file.failure = undefined;
  }

  /** Runs `run` when all of `files` have come to this point, and holds them there until it has finished. */
  #exclusively(files: readonly OpenFile[], run: (finish: (then: () => void) => void) => void): void {
    const releases: (() => void)[] = [];
    const start = (): void => {
      this.#running++;
      run((then) => {
        for (const release of releases) release();
        then();
        // Decrement last, or `#onIdle` would be called twice: once for the files, and once here.
        this.#running--;
        if (this.#running === 0) this.#onIdle?.();
      });
    };
    const distinct = new Set(files);
    if (distinct.size === 0) return start();
    let missing = distinct.size;
    for (const file of distinct) {
      this.#push(file, {
        kind: "hold",
        onHeld: (finish) => {
          releases.push(finish);
          if (--missing === 0) start();
        },
      });
    }
  }

  /** As {@link Disk.#exclusively}, for calls on the volume of `name`. */
  #exclusivelyOn(
    name: FileName | DirectoryName,
    files: readonly OpenFile[],
    run: (finish: (then: () => void) => void) => void,
  ): void {
    if (!this.#isApartFromLog(name)) return this.#exclusively(files, run);
    this.#exclusively(files, (finish) => {
      onThreadOf(this.#volumes.data, (release) => {
        run((then) => {
          release();
          finish(then);
        });
      });
    });
  }

  /** For a user's actor, a directory has a queue of its own, so that its operations complete in order, as if simulated. */
  #queuesFor(directory: DirectoryName): OpenFile[] {
    const queues = this.#busyIn(directory);
    if (this.#volumes.tree !== undefined) queues.push(this.#file(directory as string as FileName));
    return queues;
  }

  #busyIn(directory: DirectoryName): OpenFile[] {
    const prefix = directory === "/" ? directory : `${directory}/`;
    const busy: OpenFile[] = [];
    for (const [name, file] of this.#files) {
      if (name.startsWith(prefix) && (file.busy || file.steps.length > 0)) busy.push(file);
    }
    return busy;
  }

  #takeBuffer(length: number): Uint8Array {
    return this.#pool.take(length <= WRITE_BUFFER ? WRITE_BUFFER : 2 ** Math.ceil(Math.log2(length)));
  }

  #fail(file: OpenFile, error: NodeJS.ErrnoException, then: () => void): void {
    file.failure ??= error;
    then();
  }

  #failed(op: DiskOp, error: NodeJS.ErrnoException, finish?: () => void): void {
    finish?.();
    this.#done(op, { kind: "failed", error: diskError(error), detail: error.message });
  }
}

function whenSettled(work: Promise<void>, then: Done): void {
  work.then(() => then(undefined), then);
}
