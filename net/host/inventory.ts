/**
 * Carries out `inspect` and `reclaim` on real directories. The disk reports each name that the actor creates, renames or
 * removes. An inspection runs beside the actor's operations, so a name that changes meanwhile counts as intact until the next.
 */
import fs from "node:fs";
import path from "node:path";
import type { DirectoryName, FileName, InspectedFile, Inspection } from "../../core/actor.ts";
import { EPOCH_FILES } from "../../core/storage/member/epochs.ts";
import { fileIn, REWRITE_NOTE, snapshotsIn } from "../../core/storage/disk/files.ts";
import { entriesFor } from "../../core/storage/lost-files/assessment.ts";
import { FileLedger, isHistoryFile, isRecorded } from "../../core/storage/lost-files/ledger.ts";
import { LOCK_FILE } from "../system/directories.ts";
import { makeDirectoriesLater, unlessGone } from "./disk-calls.ts";
import type { FileStat } from "./file-identity.ts";
import { FileIdentities, isUntouched } from "./file-identity.ts";
import { inTurn } from "./in-turn.ts";
import type { Expected } from "./overwrites.ts";
import { isOverwritten, textOf, withEnd } from "./overwrites.ts";
import { DIRECTORIES, OwnDirectories } from "./own-directories.ts";
import { compareSnapshot } from "./snapshot-comparison.ts";
import { SnapshotSums } from "./snapshot-sums.ts";

type Volume = "data" | "log";
type State = InspectedFile["state"];

/** A file beside `version-2` that the host keeps, such as the lock. */
export interface HostFile {
  readonly volume: Volume;
  /** It may change when the file is written again. */
  name(): string;
  /** If it fails, it rejects. Or it returns false, and its owner repeats it. In dataDir it must not block. */
  write(): boolean | Promise<void>;
  readonly mayBeReplaced?: boolean;
}

/** `stat` is undefined until the file has been seen. */
interface Seen extends Expected {
  stat: FileStat | undefined;
  /** Its time of birth, or else its inode, is still that of the server's file. */
  isOverwritten?: boolean;
}

/** The log's writes share the thread pool, and must not queue behind many calls. */
const CALLS_AT_ONCE = 16;
/** A copy of a directory takes a while, and may reach the log last. So many inspections look for its effects. */
const PROBES = 10;
/** Directories with more files are listed again only if their times have changed. */
const ALWAYS_LISTED_MAX = 500;

export class Inventory {
  readonly sums: SnapshotSums = new SnapshotSums();
  readonly directories: OwnDirectories;
  readonly #volumes: Readonly<Record<Volume, string>>;
  readonly #identities = { data: new FileIdentities(), log: new FileIdentities() };
  readonly #ledger = new FileLedger<Seen>();
  readonly #hostFiles: ReadonlyMap<HostFile, Seen>;
  /** The names whose change is in progress, and those that have changed since the last inspection began. */
  readonly #changing = new Set<FileName>();
  #changed = new Set<FileName>();
  /** The snapshots of the ledger that another process has written, with the same contents. */
  readonly #copies = new Set<FileName>();
  /** The snapshots that were found to differ, so that they are read again only after another change. */
  readonly #different = new Map<FileName, FileStat>();
  #last: Inspection | undefined;
  #probesLeft = 0;
  #hasStarted = false;
  /** As of the last listing. */
  #unknown: readonly InspectedFile[] = [];
  /** The directories' times before the last listing, if that was long and showed no loss. */
  #listed: { readonly times: string; readonly isConfirmed: boolean } | undefined;

  /** Call it before recovery, which may take long enough for a file that it has read to be removed. Throws. */
  constructor(volumes: Readonly<Record<Volume, string>>, hostFiles: readonly HostFile[]) {
    this.#volumes = volumes;
    this.#hostFiles = new Map(hostFiles.map((file) => [file, { stat: this.#statNow(nameOf(file)) }]));
    this.directories = new OwnDirectories((directory) => this.#path(directory));
    for (const directory of DIRECTORIES) {
      for (const file of recordedIn(directory, fs.readdirSync(this.#path(directory))))
        this.#ledger.set(file, { stat: undefined });
    }
  }

  /** Identities are taken only now, because an overlay file system gives a file another one when it is first opened. */
  onRecovered(): void {
    // A running server recovers again after a restore or a salvage. It leaves dataDir to the next inspection.
    const mayBlock = (name: string): boolean => !this.#hasStarted || name.startsWith("log/");
    // A directory that has changed shows whether its file system has times of birth.
    for (const directory of DIRECTORIES.filter(mayBlock)) this.#statNow(directory);
    for (const [file, seen] of this.#ledger.recent()) if (seen.stat === undefined && mayBlock(file)) this.#record(file);
    for (const [file, seen] of this.#hostFiles)
      if (mayBlock(nameOf(file))) seen.stat = this.#statNow(nameOf(file)) ?? seen.stat;
    this.#hasStarted = true;
  }

  /** The actor begins to create, rename, cut or remove `file`. {@link onChanged} follows. */
  onChanging(file: FileName): void {
    if (!isRecorded(file)) return;
    this.#changing.add(file);
    this.#changed.add(file);
  }

  /** A number is the size that the file has at least, now that it is cut or padded. */
  onChanged(file: FileName, result: "written" | "removed" | "failed" | number): void {
    if (result === "removed") this.sums.forget(file);
    if (!isRecorded(file)) return;
    this.#endChange(file);
    if (result === "written") this.#record(file);
    if (result === "removed") this.#ledger.delete(file);
    const seen = typeof result === "number" ? this.#ledger.get(file) : undefined;
    if (seen?.stat !== undefined) seen.stat = { ...seen.stat, size: BigInt(result) };
    if (seen !== undefined) seen.ends = seen.ends?.filter((end) => end <= Number(result));
  }

  /** As {@link onChanged} with `written`, but without a synchronous call. Never rejects. */
  async onWritten(file: FileName): Promise<void> {
    if (!isRecorded(file)) return;
    const stat = await this.#statLater(file);
    const text = EPOCH_FILES.includes(file)
      ? await fs.promises.readFile(this.#path(file), "latin1").catch(() => undefined)
      : undefined;
    this.#endChange(file);
    this.#ledger.set(file, { stat, text });
  }

  #endChange(file: FileName): void {
    if (file === REWRITE_NOTE) this.sums.onHistoryRewritten();
    this.#different.delete(file);
    this.#copies.delete(file);
    this.#changing.delete(file);
    this.#changed.add(file);
  }

  /** The actor has read from a file whose last change was at `ctimeMs`. A purge also reads files that are not its own. */
  onRead(file: FileName, ctimeMs: number, offset: number, bytes: Uint8Array, endOfFile: boolean): void {
    const seen = this.#ledger.get(file);
    if (seen === undefined) return;
    const isOwn = seen.stat === undefined || Math.abs(Number(seen.stat.ctimeNs) / 1e6 - ctimeMs) < 1;
    if (isOwn) this.sums.onRead(file, offset, bytes, endOfFile);
  }

  /** Whether an existing file of this name would be another process's snapshot or log. */
  isUnknown(file: FileName): boolean {
    return isHistoryFile(file) && !this.#ledger.has(file);
  }

  /** Whether a second descriptor, which was opened by name, is of another file than the first. */
  areDifferent(file: FileName, first: number, second: number): boolean {
    try {
      const [one, other] = [first, second].map((fd) => fs.fstatSync(fd, { bigint: true }));
      return this.#identitiesOf(file).isReplaced(one!, other!);
    } catch {
      return true;
    }
  }

  /** One at a time. `endOf` gives the offset after the actor's last write to a log, or -1. */
  async inspect(endOf: (log: FileName) => number): Promise<Inspection> {
    this.#changed = new Set(this.#changing);
    const recent = [...this.#ledger.recent()];
    const states = new Map<FileName, State>();
    for (let i = 0; i < recent.length; i += CALLS_AT_ONCE) {
      const batch = recent.slice(i, i + CALLS_AT_ONCE);
      await Promise.all(batch.map(async ([file, seen]) => states.set(file, await this.#stateOf(file, seen, endOf))));
    }
    await this.#probe(recent, states);
    // These come last, so that whatever explains a missing file is seen too.
    const [listed, directories, hostFiles] = await Promise.all([
      this.#listIfChanged([...states.values()].every((state) => state === "intact")),
      Promise.all(DIRECTORIES.map((directory) => this.#inspectDirectory(directory))),
      this.#inspectHostFiles(),
    ]);
    // It has come back between the two calls, and may be another file.
    for (const [file, state] of states) if (state === "removed" && listed?.has(file)) states.set(file, "replaced");
    await this.#adoptCopies(listed, states);
    for (const file of this.#changed) {
      listed?.delete(file);
      if (this.#ledger.has(file) || this.#changing.has(file)) states.set(file, "intact");
      else states.delete(file);
    }
    const own = listed
      ? this.#ledger.compare(listed, states)
      : [...Array.from(states, ([file, state]) => ({ file, state })), ...this.#unknown];
    this.#unknown = own.filter(({ state }) => state === "unknown");
    if (own.some(({ state }) => state === "removed" || state === "replaced")) this.#listed = undefined;
    const files = own.map((one) =>
      one.state === "intact" && this.#copies.has(one.file) ? { ...one, isCopy: true } : one,
    );
    return (this.#last = { kind: "inspected", files: [...files, ...hostFiles], directories: directories.flat() });
  }

  /** Forgets the files that the last inspection missed, and returns their names. */
  forgetRemoved(): FileName[] {
    const removed = this.#last!.files.flatMap(({ file, state }) =>
      state === "removed" && this.#ledger.has(file) && !this.#changed.has(file) ? [file] : [],
    );
    for (const file of removed) {
      this.#ledger.delete(file);
      this.#different.delete(file);
      this.#copies.delete(file);
    }
    // A purge may have taken many old snapshots at the same time, and the last ones are remembered.
    for (const { file } of snapshotsIn(entriesFor(removed.map((file) => ({ file })))).toReversed())
      this.sums.onRemovedByOther(file);
    return removed;
  }

  /** Makes the directories and the host's files that the last inspection missed. */
  async recreate(): Promise<void> {
    const { directories, files } = this.#last!;
    for (const { directory } of directories) await makeDirectoriesLater(this.#path(directory));
    for (const [own, seen] of this.#hostFiles) {
      if (!files.some(({ file, state }) => file === nameOf(own) && state !== "intact")) continue;
      const isWritten = await own.write();
      seen.stat = (await this.#statLater(nameOf(own))) ?? (isWritten === false ? undefined : seen.stat);
    }
  }

  #record(file: FileName): void {
    const text = EPOCH_FILES.includes(file) ? textOf(this.#path(file)) : undefined;
    this.#ledger.set(file, { stat: this.#statNow(file), text });
  }

  /** `endOf` is for the files of the ledger. */
  async #stateOf(file: FileName, seen: Seen, endOf?: (log: FileName) => number): Promise<State> {
    const identities = this.#identitiesOf(file);
    const before = seen.stat;
    const now = await this.#stat(file);
    if (now === undefined) return "removed";
    if (seen.isOverwritten === true) return "replaced";
    identities.observe(now);
    if (before !== undefined && identities.isReplaced(before, now)) {
      for (let i = 0; i < 3; i++) {
        const [first = now, second = now] = await this.#statTwice(file);
        identities.observeTwice(first, second);
      }
      if (identities.isReplaced(before, now)) return "replaced";
    }
    if (this.#changed.has(file)) return "intact";
    // `cp` over a snapshot keeps its identity.
    if (before !== undefined && !isUntouched(before, now) && this.sums.of(file).length > 0) {
      this.#probesLeft = PROBES;
      return (await this.#hasOwnContents(file)) === false ? "replaced" : "intact";
    }
    seen.stat = now;
    if (endOf === undefined) return "intact";
    const [earlier = -1, end] = [seen.ends?.at(-1), file.startsWith("log/") ? endOf(file) : -1];
    seen.ends = withEnd(seen.ends ?? [], end);
    if (before !== undefined && now.ctimeNs !== before.ctimeNs && end === earlier) this.#probesLeft = PROBES;
    return "intact";
  }

  /** Finds the snapshots that were replaced, or have returned, with the same contents. Their `states` become intact. */
  async #adoptCopies(listed: ReadonlySet<FileName> | undefined, states: Map<FileName, State>): Promise<void> {
    for (const file of listed ?? this.#unknown.map((one) => one.file)) {
      const isOther = !this.#ledger.has(file) || states.get(file) === "replaced";
      if (!isOther || (await this.#hasOwnContents(file)) !== true) continue;
      this.#copies.add(file);
      states.set(file, "intact");
    }
    this.#unknown = this.#unknown.filter(({ file }) => !this.#copies.has(file));
    for (const file of this.#copies) if (!states.has(file) && listed?.has(file) !== false) states.set(file, "intact");
  }

  /**
   * Whether a snapshot has the bytes that the server wrote or loaded. If so, it is the server's file from now on.
   * Undefined for other files, and if it cannot be read.
   */
  async #hasOwnContents(file: FileName): Promise<boolean | undefined> {
    const sums = this.sums.of(file);
    const now = sums.length === 0 ? undefined : await this.#stat(file).catch(() => undefined);
    if (now === undefined || this.#changed.has(file)) return undefined;
    if (isUntouched(this.#different.get(file), now)) return false;
    const found = await compareSnapshot(this.#volumes.data, this.#path(file), sums).catch(() => undefined);
    if (found === undefined || this.#changed.has(file)) return undefined;
    if (found.match === undefined) {
      this.#different.set(file, found.stat);
      return false;
    }
    this.#ledger.set(file, { stat: found.stat });
    this.sums.onCompared(file, found.match);
    return true;
  }

  /** Reads from the logs that have grown, and from all files after a change that no write explains. */
  async #probe(recent: readonly (readonly [FileName, Seen])[], states: Map<FileName, State>): Promise<void> {
    const due = recent.filter(([, { ends }]) => this.#probesLeft > 0 || ends?.at(-1) !== ends?.at(-2));
    if (this.#probesLeft > 0) this.#probesLeft--;
    for (const [file, seen] of due) {
      if (states.get(file) !== "intact" || !(await this.#call(file, (at) => isOverwritten(at, seen)))) continue;
      seen.isOverwritten = !this.#changed.has(file);
      states.set(file, "replaced");
    }
  }

  /** Undefined if nothing suggests a change, and a listing would be long or cannot get a descriptor. */
  async #listIfChanged(isIntact: boolean): Promise<Set<FileName> | undefined> {
    const stats = await Promise.all(DIRECTORIES.map((directory) => this.#stat(directory)));
    const times = stats.map((stat) => stat?.ctimeNs).join();
    // Two changes can get the same time, so it takes a second listing to confirm one.
    const isConfirmed = times === this.#listed?.times;
    if (isIntact && isConfirmed && this.#listed!.isConfirmed) return undefined;
    try {
      const listings = await Promise.all(DIRECTORIES.map(async (one) => recordedIn(one, await this.#list(one))));
      const listed = new Set(listings.flat());
      this.#listed = listed.size > ALWAYS_LISTED_MAX ? { times, isConfirmed } : undefined;
      return listed;
    } catch (error) {
      if (isIntact && ["EMFILE", "ENFILE"].includes((error as NodeJS.ErrnoException).code!)) return undefined;
      throw error;
    }
  }

  async #inspectDirectory(directory: DirectoryName): Promise<Inspection["directories"]> {
    const state = await this.#call(directory, () => this.directories.stateOf(directory));
    return state === "own" ? [] : [{ directory, state }];
  }

  /** A server that does not see the flock, as on another machine, takes this one for dead, and exchanges the lock for its own. */
  async #inspectHostFiles(): Promise<InspectedFile[]> {
    const files = await Promise.all(
      Array.from(this.#hostFiles, async ([own, seen]): Promise<InspectedFile> => {
        const state = await this.#stateOf(nameOf(own), seen);
        const isHarmless = seen.stat === undefined || (state === "replaced" && own.mayBeReplaced === true);
        return { file: nameOf(own), state: isHarmless ? "intact" : state };
      }),
    );
    if (files.every(({ state }) => state === "intact")) return files;
    const own = Array.from(this.#hostFiles.keys(), (file) => holderOf(file.name()));
    for (const volume of ["data", "log"] as DirectoryName[])
      for (const name of await this.#list(volume))
        if (LOCK_FILE.test(name) && !own.includes(holderOf(name)))
          files.push({ file: fileIn(volume, name), state: "unknown" });
    return files;
  }

  async #list(directory: DirectoryName): Promise<string[]> {
    return (await this.#call(directory, (at) => fs.promises.readdir(at)).catch(unlessGone)) ?? [];
  }

  #stat(name: FileName | DirectoryName): Promise<fs.BigIntStats | undefined> {
    return this.#call(name, statOrNothing);
  }

  /** There may be thousands of logs, and if their volume stalls, so do the writes. So only dataDir takes turns. */
  #call<T>(name: FileName | DirectoryName, call: (path: string) => Promise<T>): Promise<T> {
    const at = this.#path(name);
    return name.startsWith("log") ? call(at) : inTurn(this.#volumes.data, () => call(at));
  }

  async #statTwice(file: FileName): Promise<(FileStat | undefined)[]> {
    // Without a pause between the two, a log is unlikely to change.
    if (file.startsWith("log/")) return [this.#statNow(file), this.#statNow(file)];
    return this.#call(file, async () => [await this.#statLater(file), await this.#statLater(file)]);
  }

  /** For a caller that already has its thread. */
  async #statLater(file: FileName): Promise<FileStat | undefined> {
    const stat = await fs.promises.stat(this.#path(file), { bigint: true }).catch(() => undefined);
    if (stat !== undefined) this.#identitiesOf(file).observe(stat);
    return stat;
  }

  #statNow(file: FileName | DirectoryName): FileStat | undefined {
    try {
      const stat = fs.statSync(this.#path(file), { bigint: true });
      this.#identitiesOf(file).observe(stat);
      return stat;
    } catch {
      // The next inspection finds out why.
      return undefined;
    }
  }

  #identitiesOf(file: FileName | DirectoryName): FileIdentities {
    return this.#identities[file.startsWith("log/") ? "log" : "data"];
  }

  #path(name: FileName | DirectoryName): string {
    const [volume, ...rest] = name.split("/");
    return path.resolve(this.#volumes[volume as Volume], ...rest);
  }
}

function nameOf(file: HostFile): FileName {
  return `${file.volume}/${file.name()}` as FileName;
}

/** The process of a lock. A directory that was moved away and back has an earlier lock of this server. */
function holderOf(lock: string): string | undefined {
  return LOCK_FILE.exec(lock)?.slice(1, 3).join();
}

function recordedIn(directory: DirectoryName, names: readonly string[]): FileName[] {
  return names.map((name) => fileIn(directory, name)).filter(isRecorded);
}

function statOrNothing(file: string): Promise<fs.BigIntStats | undefined> {
  return fs.promises.stat(file, { bigint: true }).catch(unlessGone);
}
