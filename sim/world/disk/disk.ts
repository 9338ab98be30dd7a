/**
 * The simulated disk of one host, which survives the crashes of its process (actor). Every operation is an event, so a
 * crash can fall between any two. Operations on one file keep their order; those on different files do not. As in
 * POSIX, a file's name becomes durable separately from its content. Only latencies are random; faults come from
 * {@link Disk.fail} and {@link Disk.fill}.
 *
 * - A file's fsync makes its bytes and truncations durable. A directory's makes creations, renames and removals
 *   durable.
 * - A rename survives a power loss whole or not at all. Between two directories, an fsync of either makes it durable.
 * - If an fsync fails, a power loss can still take the data that it covered, even after a later fsync has succeeded.
 * - After an append has failed, nothing more is appended to that file until the server has seen the error.
 * - A crash can fall before an operation, after it, or before its completion is reported.
 * - A directory is made on demand, is durable at once, and is never removed. No file can have its name.
 * - Preallocation writes zeros, and reads are never short.
 */
import type { DiskError, DiskOp, DiskOutcome, FileEntry } from "../../../core/actor.ts";
import { READ_BYTES_MAX, readTooLong } from "../../../core/read-limit.ts";
import type { Prng } from "../../../core/base/prng.ts";
import { describeConflict } from "../../../core/file-names.ts";
import { LOG_DIRECTORY, SNAPSHOT_DIRECTORY } from "../../../core/storage/disk/files.ts";
import { DATA_ROOT } from "../../../core/storage/disk/listing.ts";
import { COMMIT_FILE } from "../../../core/storage/member/commit-record.ts";
import { FINGERPRINT_FILE, KEY_FILE, SECRET_MARK } from "../../../core/storage/member/key-file.ts";
import type { Survival } from "./file-image.ts";
import { DiskFile, drawSurvival } from "./file-image.ts";
import type { Move } from "./directory.ts";
import { Directory } from "./directory.ts";
import type { DiskFault, DiskVerb } from "./faults.ts";
import { DiskFaults, keyOf } from "./faults.ts";
import { Removals, serverNameOf } from "./removals.ts";
import type { Agenda, Subject } from "../kernel/agenda.ts";
import type { Micros } from "../../base/time.ts";
import type { Range } from "../../base/random.ts";
import { drawFrom } from "../../base/random.ts";
import { DefaultMap } from "../../base/default-map.ts";

/** A disk's latencies, in microseconds, and its capacity. */
export interface DiskProfile {
  /** The latency of a write. */
  readonly append: Range;
  /** The latency of an fsync. */
  readonly sync: Range;
  /** The latency of a read. */
  readonly read: Range;
  /** The latency of a directory operation. */
  readonly names: Range;
  /** From an operation's effect to its completion event. A crash can fall in between. */
  readonly notify: Range;
  /** Bytes. */
  readonly capacity: number;
}

/** The default disk: syncs take 50 to 400 microseconds, and it never fills up. */
export const FAST_DISK: DiskProfile = Object.freeze<DiskProfile>({
  append: [1, 20],
  sync: [50, 400],
  read: [5, 50],
  names: [5, 100],
  notify: [1, 30],
  capacity: Infinity,
});

/** One operation. `op` is 0 for those that report no completion. */
export interface DiskRequest {
  readonly verb: DiskVerb;
  readonly op: DiskOp;
  readonly name: string;
  readonly otherName: string;
  readonly offset: number;
  readonly length: number;
  readonly bytes: Uint8Array | undefined;
  /** @internal See `Disk.variesKeyFile`. No trigger, planner or check of recovery counts such an operation. */
  readonly isInstant?: true;
}

export type DiskCopy = ReadonlyMap<string, Directory>;

export interface DiskUser {
  readonly name: string;
  /** It cannot receive completions now. */
  readonly paused: boolean;
  /** By how much faults delay completions. */
  readonly lateness?: { readonly disk: Micros };
  /** Holds an event until the process resumes. */
  defer(subject: Subject, kind: number, n: number, what: object): void;
  /** `diskDid`: an operation took effect or failed, and the host may crash here. `diskDone`: the actor is notified. */
  diskDid(request: DiskRequest, outcome: DiskOutcome): void;
  diskDone(op: DiskOp, outcome: DiskOutcome): void;
}

const NO_OP: DiskOp = 0 as DiskOp;
const NO_BYTES: Uint8Array = new Uint8Array(0);
/** The outcome of operations without an id, which is never read. */
const NOTHING: DiskOutcome = { kind: "truncated" };
const SYNCED: DiskOutcome = { kind: "synced" };
const EXECUTE = 0;
const NOTIFY = 1;

interface Pending {
  readonly request: DiskRequest;
  readonly number: number;
  outcome: DiskOutcome;
  /** The file whose sync failed. The actor learns of the failure with the outcome. */
  failed: DiskFile | undefined;
}

/** A parsed path. It is cached, because every operation needs it. */
interface PathEntry {
  readonly directory: string;
  /** Within the directory. */
  readonly name: string;
  readonly parent: PathEntry | undefined;
  /** When the last operation on it takes effect, so that the next one on it comes later. */
  busyUntil: Micros;
  /** For a directory: the latest `busyUntil` of the operations inside it. */
  busyWithin: Micros;
  /** When the last completion that a fault has delayed is delivered. For a directory, those inside it count too. */
  lateUntil: Micros;
}

export class Disk implements Subject {
  readonly #agenda: Agenda;
  readonly #profile: DiskProfile;
  readonly #prng: Prng;
  readonly #user: DiskUser;
  /** `log/…` means `data/…`: dataLogDir is not set. */
  readonly #oneVolume: boolean;
  readonly #directories: Map<string, Directory> = new Map();
  readonly #entries: Map<string, PathEntry> = new Map();
  /** The paths of `#directories`, and those above them. */
  readonly #directoryPaths: Set<string> = new Set();
  /** Files that a conflict has left without a name. Each holds the failure for its next sync. */
  readonly #uncreated: Map<string, DiskFile> = new Map();
  #notifyUntil: Micros = 0;
  /** @internal When the last operation that a fault has delayed takes effect or completes. */
  slowUntil: Micros = 0;
  /** @internal How many renames, removals and directory syncs the actor still waits for. */
  namesAwaited = 0;
  readonly #faults: DiskFaults = new DiskFaults();
  /** Syncs that a fault reported as done and skipped. They are made when the fault ends. */
  readonly #skippedSyncs: Set<DiskFile | Directory> = new Set();
  #used = 0;
  /** Counts crashes. Operations requested before the last one are dropped. */
  #run = 0;
  #requests = 0;
  /** Its content has been replaced by a copy, or by nothing. */
  wasReplaced = false;
  /** Power was lost while an fsync had been reported as done but skipped. */
  lostSyncedData = false;
  /** @internal Another process has used it. Only then do servers inspect their files, which would slow every idle run. */
  isShared = false;
  /**
   * @internal Which changes of names a directory's sync covers: those requested before it, as the host contract says, or
   * all that have taken effect. The saved runs of servers replay only with the second.
   */
  directorySyncCovers: "earlier requests" | "all changes" = "earlier requests";
  /** @internal Otherwise `sessionKey` and its mark take no time and no random numbers, so that earlier saved runs keep their timing. */
  variesKeyFile = false;
  /** @internal The same for `keyFingerprint`. */
  variesFingerprint = false;
  /** @internal The same for `lastCommitted`. */
  variesCommitFile = false;
  /** The instant operation of which the actor is being told. */
  #reporting: DiskRequest | undefined;
  /** The next sync of dataDir is for that file. */
  #isKeyUnsynced = false;
  /** The number of the request that takes effect now. */
  #executing = 0;
  /** For the running process, on a shared disk. */
  #removals: Removals | undefined;

  constructor(agenda: Agenda, profile: DiskProfile, prng: Prng, user: DiskUser, oneVolume = false) {
    this.#agenda = agenda;
    this.#profile = profile;
    this.#prng = prng;
    this.#user = user;
    this.#oneVolume = oneVolume;
  }

  /** @internal */
  get isReportingInstant(): boolean {
    return this.#reporting !== undefined;
  }

  /** @internal The same, for `keyFingerprint`. */
  get isReportingFingerprint(): boolean {
    return this.#reporting?.name.startsWith(FINGERPRINT_FILE) === true;
  }

  submit(given: DiskRequest): void {
    const isInstant =
      (!this.variesFingerprint && given.name.startsWith(FINGERPRINT_FILE)) ||
      (!this.variesKeyFile && this.#isForKeyFile(given)) ||
      (!this.variesCommitFile && this.#isForCommitFile(given));
    const request: DiskRequest = isInstant ? { ...given, isInstant } : given;
    if (this.isShared) this.#share();
    const place = this.#entryOf(request.name);
    const other = request.otherName === "" ? place : this.#entryOf(request.otherName);
    // Operations without a completion go to the page cache.
    const slowness = request.op === NO_OP || isInstant ? 0 : this.#faults.slowness;
    const latency = isInstant ? 0 : drawFrom(this.#prng, this.#latencyOf(request.verb)) + slowness;
    // Operations on one file complete in order. An operation on a directory waits for earlier ones inside it.
    const ofDirectory = isDirectoryVerb(request.verb);
    const earliest = ofDirectory ? place.busyWithin : Math.max(place.busyUntil, other.busyUntil);
    const at = Math.max(this.#agenda.now, earliest) + latency;
    if (slowness > 0) this.#agenda.noteDelay((this.slowUntil = Math.max(this.slowUntil, at)));
    if (slowness > 0) this.#agenda.interference.note("slow disk", this.#user.name);
    place.busyUntil = at;
    other.busyUntil = at;
    // Any operation may create a name, which a later directory operation must see.
    const directory = ofDirectory ? place : place.parent!;
    directory.busyWithin = Math.max(directory.busyWithin, at);
    if (changesNames(request.verb)) this.namesAwaited++;
    const pending: Pending = { request, number: ++this.#requests, outcome: NOTHING, failed: undefined };
    this.#agenda.schedule(at, this, EXECUTE, this.#run, pending);
  }

  #isForKeyFile({ verb, name, length }: DiskRequest): boolean {
    if (name === SECRET_MARK) return true;
    const isSync = this.#isKeyUnsynced && verb === "syncDirectory" && name === DATA_ROOT;
    if (!isSync && !name.startsWith(KEY_FILE)) return false;
    this.#isKeyUnsynced = verb === "rename" || (verb === "readAt" && length > 0 && this.file(name) !== undefined);
    return true;
  }

  #isForCommitFile({ verb, name }: DiskRequest): boolean {
    return verb === "syncDirectory" ? this.#reporting?.otherName === COMMIT_FILE : name.startsWith(COMMIT_FILE);
  }

  /** Adds a fault for `fault.times` operations. Returns the function that ends it sooner. */
  fail(fault: DiskFault): () => void {
    return this.#faults.add(fault);
  }
  /** A misdirected write is still to come. */
  get misdirects(): boolean {
    return this.#faults.has("astray");
  }
  /** @internal The bytes that count against the capacity. */
  get used(): number {
    return this.#used;
  }
  get skipsSyncs(): boolean {
    return this.#skippedSyncs.size > 0;
  }
  /** Adds `by`, which may be negative, to the latency of every operation. */
  slow(by: Micros): void {
    this.#faults.slowness += by;
  }
  /** Performs the syncs that a fault has skipped. */
  settleUp(): void {
    for (const skipped of this.#skippedSyncs) skipped.sync();
    this.#skippedSyncs.clear();
  }
  /** Makes everything durable that programs see now. */
  flush(): void {
    for (const directory of this.#directories.values()) {
      directory.sync();
      for (const file of directory.names.values()) file.sync();
    }
  }
  heal(): void {
    this.#faults.heal();
    this.settleUp();
  }
  /** Leaves room for only `room` more bytes. Returns the function that ends the fault. */
  fill(room: number): () => void {
    return this.#faults.fill(this.#used + room);
  }

  /** A copy of the current content, without the `conf` directory. */
  copy(): DiskCopy {
    const copy: Map<string, Directory> = new Map();
    for (const [path, directory] of this.#directories) if (!isConfig(path)) copy.set(path, directory.copy());
    return copy;
  }
  /** Gives the empty disk `other` the same content and the same unsynced changes. The caller must crash it next. */
  forkInto(other: Disk): void {
    other.directorySyncCovers = this.directorySyncCovers;
    // The copied changes have their numbers, and a directory's sync covers only lower ones than its own.
    other.#requests = Math.max(other.#requests, this.#requests);
    const copies = new DefaultMap((file: DiskFile) => file.fork());
    const moves = new DefaultMap((move: Move) => ({ ...move }));
    for (const [path, directory] of this.#directories)
      other.#addDirectory(
        path,
        directory.fork(
          (file) => copies.of(file),
          (move) => moves.of(move),
        ),
      );
  }
  /** Replaces everything but `conf`. The caller must crash the host at once, with a power loss. */
  replace(copy: DiskCopy): void {
    for (const path of this.#directories.keys()) if (!isConfig(path)) this.#directories.delete(path);
    for (const path of this.#directoryPaths) if (!isConfig(path)) this.#directoryPaths.delete(path);
    for (const [path, directory] of copy) this.#addDirectory(path, directory.copy());
    this.#skippedSyncs.clear();
    this.wasReplaced = true;
    this.#agenda.interference.note("disk replaced", this.#user.name);
  }

  /** Drops the pending operations. With `survival`, power is lost too. */
  crash(survival: Survival | undefined, prng: Prng): void {
    this.#run++;
    this.#uncreated.clear();
    this.#removals = undefined;
    this.lostSyncedData ||= survival !== undefined && this.#skippedSyncs.size > 0;
    for (const place of this.#entries.values()) place.busyUntil = place.busyWithin = place.lateUntil = 0;
    this.#notifyUntil = this.namesAwaited = 0;
    const files = new Map<DiskFile, string>();
    for (const directory of this.#directories.values()) {
      if (survival !== undefined) directory.losePower(drawSurvival(survival, prng), prng);
      for (const [name, file] of directory.names) files.set(file, name);
    }
    this.#used = 0;
    const instant = this.variesKeyFile ? [] : [this.file(KEY_FILE), this.file(SECRET_MARK)];
    if (!this.variesFingerprint) instant.push(this.file(FINGERPRINT_FILE));
    if (!this.variesCommitFile) instant.push(this.file(COMMIT_FILE));
    for (const [file, name] of files) {
      const hadBeginning = survival !== undefined && name.startsWith("log.") && file.read(0, 1)[0] !== 0;
      if (survival === undefined || (instant.includes(file) && file.isSynced)) file.loseProcess();
      else file.losePower(drawSurvival(survival, prng), prng);
      // Recovery tells damage to a log's header from a power loss by the rest of that sector.
      if (hadBeginning) file.loseHeaderSector();
      this.#used += file.filled;
    }
  }

  /** For tests and checkers: names, and what was written. The zeros that `reserve` put behind it are left out. */
  *files(only?: string): Iterable<readonly [name: string, bytes: Uint8Array]> {
    for (const [path, directory] of this.#directories) {
      for (const [name, file] of directory.names)
        if (only?.endsWith(name) ?? true) yield [`${path}/${name}`, file.read(0, file.filled)];
    }
  }
  /** The changes of names that their directory has not synced: `create PATH`, `remove PATH` and `rename PATH NAME`. */
  unsyncedNames(): string[] {
    return [...this.#directories].flatMap(([path, directory]) => directory.unsynced(path));
  }
  names(): string[] {
    return [...this.#directories].flatMap(([path, { names }]) => Array.from(names.keys(), (name) => `${path}/${name}`));
  }

  file(name: string): DiskFile | undefined {
    const place = this.#entryOf(name);
    return this.#directories.get(place.directory)?.names.get(place.name);
  }
  /** Durably sets a file's content, outside any process. Undefined removes the file. */
  put(name: string, bytes: Uint8Array | undefined): void {
    const place = this.#entryOf(name);
    const directory = this.#directory(place.directory);
    this.#used += (bytes?.length ?? 0) - (this.file(name)?.filled ?? 0);
    directory.change({ kind: "unlink", name: place.name });
    if (bytes !== undefined) {
      const file = new DiskFile();
      directory.change({ kind: "link", name: place.name, file });
      file.append(bytes);
      file.sync();
    }
    directory.sync();
  }
  /** @internal Another process removes these files, and perhaps both `version-2` directories. */
  removeBesideProcess(paths: readonly string[], withDirectories = false): void {
    const removals = this.#share();
    const currentLog = this.newest(this.#pathOf(`${LOG_DIRECTORY}/log.`));
    for (const path of paths) {
      const [file, { directory, name }] = [this.file(path)!, this.#entryOf(path)];
      if (file === currentLog || !file.isSynced || path.endsWith(".tmp"))
        removals.unlinked.set(serverNameOf(path), file);
      this.#used -= file.filled;
      this.#directory(directory).erase(name);
    }
    if (withDirectories) removals.directories.add(SNAPSHOT_DIRECTORY).add(LOG_DIRECTORY);
  }
  #share(): Removals {
    this.isShared = true;
    return (this.#removals ??= new Removals(
      () => new Map(this.names().map((path) => [serverNameOf(path), this.file(path)!])),
    ));
  }
  /** The file that the process reaches by this name. */
  #opened(name: string): DiskFile | undefined {
    return this.#removals?.unlinked.get(name) ?? this.file(name);
  }
  /** Among the files whose names contain `part`, the one with the highest numeric suffix. */
  newest(part: string): DiskFile | undefined {
    let newest = "";
    for (const name of this.names()) {
      const isNewer = name.length > newest.length || (name.length === newest.length && name > newest);
      if (name.includes(part) && isNewer && !name.includes("/before-restore.")) newest = name;
    }
    return newest === "" ? undefined : this.file(newest);
  }

  happen(kind: number, run: number, what: object | undefined): void {
    if (run !== this.#run) return;
    const pending = what as Pending;
    const { request } = pending;
    if (kind === NOTIFY) {
      if (this.#user.paused) return this.#user.defer(this, NOTIFY, run, pending);
      if (pending.failed !== undefined) pending.failed.failureToldAt = this.#requests;
      if (changesNames(request.verb)) this.namesAwaited--;
      this.#reporting = request.isInstant && request;
      this.#user.diskDone(request.op, pending.outcome);
      return void (this.#reporting = undefined);
    }
    const outcome = this.#execute(request, pending.number);
    if (request.op !== NO_OP && request.isInstant) {
      pending.outcome = outcome;
      this.#agenda.schedule(this.#agenda.now, this, NOTIFY, run, pending);
    } else if (request.op !== NO_OP) {
      const at = Math.max(this.#notifyUntil, this.#agenda.now + drawFrom(this.#prng, this.#profile.notify));
      this.#notifyUntil = at;
      pending.outcome = outcome;
      if (request.verb === "sync" && outcome.kind === "failed")
        pending.failed = this.#opened(request.name) ?? this.#uncreated.get(request.name);
      this.#agenda.schedule(this.#delayed(request, at), this, NOTIFY, run, pending);
    }
    this.#user.diskDid(request, outcome);
  }

  /** When a completion is delivered. A late one holds back the later ones of its file and its directory, and no others. */
  #delayed({ verb, name, otherName }: DiskRequest, due: Micros): Micros {
    const lateness = this.#user.lateness?.disk ?? 0;
    if (lateness === 0 && due > this.slowUntil) return due;
    if (lateness > 0) this.#agenda.interference.note("late disk", this.#user.name);
    const places = [this.#entryOf(name), this.#entryOf(otherName || name)];
    const at = Math.max(due + lateness, ...places.map(({ lateUntil }) => lateUntil));
    if (at === due) return due;
    if (!isDirectoryVerb(verb)) places.push(...places.map(({ parent }) => parent!));
    for (const place of places) place.lateUntil = Math.max(place.lateUntil, at);
    this.#agenda.noteDelay((this.slowUntil = Math.max(this.slowUntil, at)));
    return at;
  }

  #execute(request: DiskRequest, number: number): DiskOutcome {
    this.#executing = number;
    const conflict = this.#conflictOf(request, number);
    if (conflict !== undefined) return this.#refuse(request, number, conflict);
    const fault = request.isInstant ? undefined : this.#faults.take(request);
    if (fault !== undefined) this.#agenda.interference.note("disk fault", `${this.#user.name} ${keyOf(fault)}`);
    if (fault?.error === "lost") return this.#skipSync(request, number);
    if (fault?.error === "astray") return this.#misdirect(request, fault.to!);
    const error = fault?.error;
    switch (request.verb) {
      case "append":
        return this.#append(request, number, error);
      case "reserve":
        return this.#reserve(request, error);
      case "sync":
        return this.#sync(request, number, error);
      case "syncDirectory":
        if (error !== undefined) return failed(error, request);
        if (this.#removals?.directories.has(request.name)) return failed("missing", request);
        this.#directory(this.#pathOf(request.name)).sync(
          this.directorySyncCovers === "all changes" ? Infinity : number,
        );
        return SYNCED;
      case "inspect":
        return error === undefined ? this.#share().inspect() : failed(error, request);
      case "reclaim":
        if (error !== undefined) return failed(error, request);
        this.#share().reclaim();
        return SYNCED;
      case "list":
        return error === undefined ? this.#list(request) : failed(error, request);
      case "rename":
        return error === undefined ? this.#rename(request) : failed(error, request);
      default:
        return error === undefined ? this.#onFile(request) : failed(error, request);
    }
  }

  /** The name that `request` needs both for a file and for a directory. For a sync, that of an earlier append. */
  #conflictOf({ verb, name, otherName }: DiskRequest, number: number): string | undefined {
    switch (verb) {
      case "append":
      case "reserve":
        return this.#obstacleToFile(name);
      case "rename":
        return this.file(name) === undefined ? undefined : this.#obstacleToFile(otherName);
      case "syncDirectory":
        return this.#obstacleToDirectory(this.#pathOf(name));
      case "sync": {
        const file = this.file(name) ?? this.#uncreated.get(name);
        return file?.conflict !== undefined && file.failureFor(number) !== undefined ? file.conflict : undefined;
      }
      default:
        return undefined;
    }
  }
  #obstacleToFile(name: string): string | undefined {
    if (this.file(name) !== undefined) return undefined;
    if (this.#directoryPaths.has(this.#pathOf(name))) return name;
    return this.#obstacleToDirectory(this.#entryOf(name).directory);
  }
  #obstacleToDirectory(path: string): string | undefined {
    if (path === "" || this.#directoryPaths.has(path)) return undefined;
    return this.file(path) === undefined ? this.#obstacleToDirectory(this.#entryOf(path).directory) : path;
  }
  /** An operation without a completion leaves its failure for the next sync. */
  #refuse({ op, name }: DiskRequest, number: number, conflict: string): DiskOutcome {
    if (op === NO_OP && this.#uncreated.get(name)?.failureFor(number) === undefined) {
      const file = new DiskFile();
      file.appendFailed(NO_BYTES, "io");
      file.conflict = conflict;
      this.#uncreated.set(name, file);
    }
    return { kind: "failed", error: "io", detail: describeConflict(conflict) };
  }

  /** A failure is reported by the next sync. Until then later appends are dropped, so that the file has no gap. */
  #append(request: DiskRequest, number: number, error: DiskError | undefined): DiskOutcome {
    const bytes = request.bytes!;
    const file = this.#create(request.name);
    const earlier = file.failureFor(number);
    if (earlier !== undefined) return failed(earlier, request);
    const before = file.filled;
    const room = Math.max(0, Math.min(this.#profile.capacity, this.#faults.capacity) - this.#used);
    if (bytes.length > room) this.#agenda.interference.note("disk full", this.#user.name);
    if (error !== undefined) file.appendFailed(NO_BYTES, error);
    // A full disk takes what fits.
    else if (bytes.length > room) file.appendFailed(bytes.subarray(0, room), "full");
    else file.append(bytes);
    this.#used += file.filled - before;
    return file.failure === undefined ? NOTHING : failed(file.failure, request);
  }

  /** Failures are still reported; a false success shows only after a power loss. */
  #skipSync(request: DiskRequest, number: number): DiskOutcome {
    const file = request.verb === "sync" ? this.#opened(request.name) : undefined;
    if (request.verb === "sync" && file === undefined) return failed("missing", request);
    const failure = file?.failureFor(number);
    if (failure !== undefined) return failed(failure, request);
    this.#skippedSyncs.add(file ?? this.#directory(this.#pathOf(request.name)));
    return SYNCED;
  }

  #misdirect(request: DiskRequest, to: number): DiskOutcome {
    const file = this.#create(request.name);
    const before = file.filled;
    file.appendAstray(request.bytes!, to);
    this.#used += file.filled - before;
    return NOTHING;
  }

  #reserve(request: DiskRequest, error: DiskError | undefined): DiskOutcome {
    const file = this.#create(request.name);
    if (error === undefined) file.reserve(request.length);
    else file.failure ??= error;
    return NOTHING;
  }

  #sync(request: DiskRequest, number: number, error: DiskError | undefined): DiskOutcome {
    const file = this.#opened(request.name);
    if (file === undefined) return failed("missing", request);
    const failure = file.failureFor(number);
    // A failed append is reported here without syncing; earlier writes wait for the next sync.
    if (failure !== undefined) return failed(failure, request);
    if (error === undefined) file.sync();
    else file.syncFailed();
    return error === undefined ? SYNCED : failed(error, request);
  }

  #list(request: DiskRequest): DiskOutcome {
    const files: FileEntry[] = [];
    for (const [name, file] of this.#directories.get(this.#pathOf(request.name))?.names ?? []) {
      files.push({ name, size: file.size });
    }
    files.sort((a, b) => (a.name < b.name ? -1 : a.name > b.name ? 1 : 0));
    return { kind: "listed", files };
  }

  #rename(request: DiskRequest): DiskOutcome {
    const file = this.file(request.name);
    if (file === undefined) return failed("missing", request);
    const from = this.#entryOf(request.name);
    const to = this.#entryOf(request.otherName);
    const replaced = this.file(request.otherName);
    if (replaced !== undefined && replaced !== file) this.#used -= replaced.filled;
    const source = this.#directory(from.directory);
    const target = this.#directory(to.directory);
    if (source === target) {
      source.change({ kind: "rename", from: from.name, to: to.name, file, request: this.#executing });
      // A power loss draws a random number for each unsynced name.
      if (!this.variesFingerprint && request.otherName === FINGERPRINT_FILE) source.syncNames(to.name);
    } else {
      const move: Move = {};
      source.change({ kind: "unlink", name: from.name, move, request: this.#executing });
      target.change({ kind: "link", name: to.name, file, move, request: this.#executing });
    }
    this.#removals?.onNamed(request.name, undefined);
    this.#removals?.onNamed(request.otherName, file);
    this.#uncreated.delete(request.otherName);
    return { kind: "renamed" };
  }

  #onFile(request: DiskRequest): DiskOutcome {
    if (request.verb === "remove") {
      this.#removals?.onNamed(request.name, undefined);
      this.#uncreated.delete(request.name);
    }
    const file = this.#opened(request.name);
    if (file === undefined) return failed("missing", request);
    if (request.verb === "readAt") {
      const length = Math.min(request.length, file.size - request.offset);
      if (length > READ_BYTES_MAX) return readTooLong(request.name, length);
      const bytes = file.read(request.offset, request.length);
      return { kind: "read", bytes, endOfFile: request.offset + bytes.length >= file.size };
    }
    const before = file.filled;
    if (request.verb === "remove") {
      const place = this.#entryOf(request.name);
      this.#directory(place.directory).change({ kind: "unlink", name: place.name, request: this.#executing });
      this.#used -= before;
      return { kind: "removed" };
    }
    file.truncate(request.length);
    this.#used += file.filled - before;
    return { kind: "truncated" };
  }

  #create(name: string): DiskFile {
    const existing = this.#opened(name);
    if (existing !== undefined) return existing;
    const place = this.#entryOf(name);
    const file = this.#uncreated.get(name) ?? new DiskFile();
    this.#uncreated.delete(name);
    if (this.#removals?.lacksDirectoryOf(name)) {
      file.appendFailed(NO_BYTES, "missing");
      this.#removals.unlinked.set(name, file);
      return file;
    }
    this.#directory(place.directory).change({ kind: "link", name: place.name, file, request: this.#executing });
    this.#removals?.onNamed(name, file);
    return file;
  }

  #directory(path: string): Directory {
    let directory = this.#directories.get(path);
    if (directory === undefined) this.#addDirectory(path, (directory = new Directory()));
    return directory;
  }
  #addDirectory(path: string, directory: Directory): void {
    this.#directories.set(path, directory);
    this.#addDirectoryPath(path);
  }
  #addDirectoryPath(path: string): void {
    if (path === "" || this.#directoryPaths.has(path)) return;
    this.#directoryPaths.add(path);
    const { directory, name } = this.#entryOf(path);
    const parent = this.#directories.get(directory);
    // Otherwise a power loss could bring back a file that had this name.
    if (parent?.mayRestore(name) === true) parent.sync();
    this.#addDirectoryPath(directory);
  }

  #entryOf(name: string): PathEntry {
    let place = this.#entries.get(name);
    if (place === undefined) {
      const path = this.#pathOf(name);
      // On one volume, `log/…` and `data/…` share an entry.
      place = path === name ? this.#newEntry(path) : this.#entryOf(path);
      this.#entries.set(name, place);
    }
    return place;
  }
  #newEntry(path: string): PathEntry {
    const slash = path === "/" ? -1 : path.lastIndexOf("/");
    const directory = slash === 0 ? "/" : path.slice(0, Math.max(slash, 0));
    const parent = slash < 0 ? undefined : this.#entryOf(directory);
    return { directory, name: path.slice(slash + 1), parent, busyUntil: 0, busyWithin: 0, lateUntil: 0 };
  }
  #pathOf(name: string): string {
    return this.#oneVolume && name.startsWith("log/") ? `data/${name.slice(4)}` : name;
  }

  #latencyOf(verb: DiskVerb): Range {
    if (verb === "append" || verb === "reserve") return this.#profile.append;
    if (verb === "sync" || verb === "syncDirectory") return this.#profile.sync;
    return verb === "readAt" ? this.#profile.read : this.#profile.names;
  }
}

function isConfig(path: string): boolean {
  return path === "conf" || path.startsWith("conf/");
}
function isDirectoryVerb(verb: DiskVerb): boolean {
  return verb === "list" || verb === "syncDirectory";
}

function changesNames(verb: DiskVerb): boolean {
  return verb === "rename" || verb === "remove" || verb === "syncDirectory";
}

function failed(error: DiskError, request: DiskRequest): DiskOutcome {
  return { kind: "failed", error, detail: `${request.verb} ${request.name}: ${error}` };
}
