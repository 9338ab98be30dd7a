/**
 * Tracks what is durable on each server from its disk operations alone, to catch a server that reports durability too
 * early. A txn is durable when its log entry and the log's directory entry are synced, or a snapshot that contains it
 * is. Also checks that a zxid has the same content on all servers (I4).
 */
import type { DiskOutcome, FileName, ServerMark } from "../../core/actor.ts";
import { ENTRY_OVERHEAD_BYTES, ENTRY_PREFIX_BYTES, FILE_HEADER_BYTES } from "../../core/storage/disk/formats.ts";
import { baseNameOf, LINEAGE_FILE, REWRITE_NOTE, SNAPSHOT_DIRECTORY, logsIn } from "../../core/storage/disk/files.ts";
import { directoryOf } from "../../core/storage/disk/kept-files.ts";
import { marksIn } from "../../core/storage/member/history-marks.ts";
import { intAt } from "../../core/storage/snapshot/snapshot-body.ts";
import { zxidIn } from "../../core/storage/log/txn-log-reader.ts";
import type { DiskRequest } from "../world/disk/disk.ts";
import type { Fault } from "../faults/table.ts";
import { configInTxn } from "../model/config-model.ts";
import type { Checker } from "./checker.ts";
import { traitsOf } from "../faults/table.ts";
import { DefaultMap } from "../base/default-map.ts";
import type { EpochFile, ParsedName } from "./disk/file-names.ts";
import { normalize, parseName } from "./disk/file-names.ts";
import type { Entry } from "./disk/log-entries.ts";
import { find, isTorn, readEntries } from "./disk/log-entries.ts";
import { FileState, newestSnapshot, recordIfDurable, Server } from "./disk/server-files.ts";
import { readFrame } from "./disk/snapshot-frame.ts";
import type { ReportViolation } from "../base/finding.ts";
import { finding } from "../base/finding.ts";
import { RemovalWindows } from "./disk/removal-windows.ts";
import type { Exit } from "../world/host/types.ts";

const SHOWS_HISTORY = /^data\/version-2\/((log|snapshot|newestLog|reached)\.|rewriting$)/;

/** With `only`, it may leave out the files of other names. */
export type FilesOf = (host: string, only?: string) => Iterable<readonly [name: string, bytes: Uint8Array]>;

export class DiskTruth implements Checker {
  readonly name = "I4 I7";
  readonly #report: ReportViolation;
  readonly #filesOf: FilesOf;
  readonly #isStandalone: boolean;
  readonly #oneVolume: boolean;
  readonly #servers = new DefaultMap<string, Server>(() => new Server());
  /** A cache: every disk operation needs a parsed name, and there are few names. */
  readonly #names = new DefaultMap((name: string) => parseName(normalize(name)));
  readonly #payloads: Map<number, Uint8Array> = new Map();
  /** Txns that a server logged under a zxid that `payloads` has for another txn. */
  readonly conflicts: { readonly host: string; readonly zxid: number; readonly payload: Uint8Array }[] = [];
  /** Receives each txn that is appended to a log. */
  onAppended: ((host: string, zxid: number, payload: Uint8Array) => void) | undefined;
  /** @internal Called when a reconfig txn first reaches a log. */
  onReconfig: (() => void) | undefined;
  readonly removals: RemovalWindows = new RemovalWindows((host) => this.#namesOn(host));
  #newestLogged = 0;
  premises = 0; // The number of checks made.

  /** `filesOf`: what a server's disk holds after a crash. `oneVolume`: logs and snapshots share a directory. */
  constructor(report: ReportViolation, filesOf: FilesOf, oneVolume = true, isStandalone = false) {
    this.#isStandalone = isStandalone;
    this.#oneVolume = oneVolume;
    this.#report = report;
    this.#filesOf = filesOf;
  }

  /** Every txn that reached any log: header, body, digest. */
  get payloads(): ReadonlyMap<number, Uint8Array> {
    return this.#payloads;
  }

  /** Whether `host` would have `zxid` after a power loss now. */
  holds(host: string, zxid: number): boolean {
    const server = this.#servers.of(host);
    if (server.snapshot >= zxid) return true;
    for (const state of server.files.values()) {
      if (!state.isLinked || !state.parsed.isLog) continue;
      const entry = find(state.entries, zxid);
      if (entry !== undefined && entry.end <= state.synced) return true;
    }
    return false;
  }
  /**
   * Whether `host` counts as holding `zxid` in a quorum. A copy lost to damage counts only while its server abstains: no
   * quorum can then include the server and miss the txn.
   */
  vouchesFor(host: string, zxid: number): boolean {
    const { lostTxns, lostSnapshot } = this.#servers.of(host);
    return this.holds(host, zxid) || lostSnapshot >= zxid || lostTxns.has(zxid) || this.#notedSnapshot(host) >= zxid;
  }
  rememberHeld(host: string): void {
    const server = this.#servers.of(host);
    server.lostSnapshot = Math.max(server.lostSnapshot, server.snapshot);
    for (const { isLinked, entries, synced, parsed } of server.files.values()) {
      for (const { zxid, end } of isLinked && parsed.isLog ? entries : []) if (end <= synced) server.lostTxns.add(zxid);
    }
  }
  forgetLost(host: string): void {
    this.#servers.of(host).lostTxns.clear();
    this.#servers.of(host).lostSnapshot = -1;
  }
  /** A fault has changed, or may have dropped, bytes that the disk had confirmed. */
  mayBeDamaged(host: string): boolean {
    return this.#servers.of(host).mayBeDamaged;
  }
  onFault(fault: Fault): void {
    if (traitsOf(fault).damagesDisk && "host" in fault) this.noteDamage(fault.host);
    const removed = this.removals.onFault(fault);
    if (fault.kind !== "removeFiles") return;
    for (const name of removed) {
      const state = this.#servers.of(fault.host).files.get(normalize(name));
      if (state !== undefined) state.isRemoved = true;
    }
  }

  onRole(host: string): void {
    this.removals.onRole(host);
  }

  onMark(host: string, mark: ServerMark, detail?: string): void {
    if (!this.removals.onMark(host, mark, detail)) return;
    const present = new Set(this.#namesOn(host).map(normalize));
    this.#forget(this.#servers.of(host), (_state, name) => !present.has(name));
  }

  #namesOn(host: string): string[] {
    return Array.from(this.#filesOf(host), ([name]) => name);
  }

  #forget(server: Server, isGone: (state: FileState, name: string) => boolean): void {
    for (const [name, state] of server.files) if (isGone(state, name)) server.files.delete(name);
    server.snapshot = newestSnapshot(server);
  }

  noteDamage(host: string): void {
    const server = this.#servers.of(host);
    server.mayBeDamaged = true;
    for (const state of server.files.values()) state.mayBeCorrupt = true;
  }
  /** Whether the log of `host` has `zxid`, durable or not. */
  logged(host: string, zxid: number): boolean {
    for (const state of this.#servers.of(host).files.values()) {
      if (state.parsed.isLog && find(state.entries, zxid) !== undefined) return true;
    }
    return false;
  }
  /** The name of a log that has txns both up to `zxid` and after it. With `only`, no other file is considered. */
  logAcross(host: string, zxid: number, only?: string): string | undefined {
    const { files } = this.#servers.of(host);
    for (const name of only === undefined ? files.keys() : [this.#names.of(only).name]) {
      const entries = files.get(name)?.entries ?? [];
      if (entries.length > 0 && entries[0]!.zxid <= zxid && zxid < entries.at(-1)!.zxid)
        return name.slice(name.lastIndexOf("/") + 1);
    }
    return undefined;
  }
  hasDurableTxns(host: string, file: string): boolean {
    const state = this.#servers.of(host).files.get(normalize(file));
    return state !== undefined && state.isLinked && state.entries.some(({ end }) => end <= state.synced);
  }
  /** The path of the newest log, and the end of its last readable entry. */
  newestLogOf(host: string): { readonly file: string; readonly end: number } | undefined {
    let newest: FileState | undefined;
    for (const state of this.#servers.of(host).files.values()) {
      if (!state.parsed.isLog || state.entries.length === 0) continue;
      if (newest === undefined || state.entries[0]!.zxid > newest.entries[0]!.zxid) newest = state;
    }
    if (newest === undefined) return undefined;
    const { parsed, entries } = newest;
    for (const [file] of this.#filesOf(host, parsed.name))
      if (normalize(file) === parsed.name) return { file, end: entries.at(-1)!.end };
    return undefined;
  }
  /** The last txn in a snapshot or a log, durable or not; 0 if there is none. */
  lastOf(host: string): number {
    const files = [...this.#servers.of(host).files.values()];
    return Math.max(0, ...files.map(({ parsed, entries }) => parsed.snapshot ?? entries.at(-1)?.zxid ?? 0));
  }
  /** The zxid of its newest mark, if that shows txns after the disk's snapshots, and no log has any. */
  missingLogsOf(host: string): number | undefined {
    const files = Array.from(this.#filesOf(host), ([name]) => this.#names.of(name));
    const snapshot = Math.max(...files.flatMap((file) => file.snapshot ?? []));
    if (this.lastOf(host) > snapshot) return undefined;
    const entries = files.map(({ name }) => ({ name: name.replace("data/version-2/", ""), size: 0 }));
    const newestLog = logsIn(entries).at(-1)?.zxid ?? -1;
    const marks = marksIn(entries);
    const isUnmet = marks.some(({ zxid, isOfLog }) => zxid > snapshot || (isOfLog && zxid > newestLog));
    return isUnmet ? Math.max(...marks.map(({ zxid }) => zxid)) : undefined;
  }
  snapshotOf(host: string): number {
    return this.#servers.of(host).snapshot;
  }
  /** The durable epoch in that file; -1 before the first one. */
  epochOf(host: string, file: EpochFile): number {
    return this.#servers.of(host)[file];
  }

  /** The epoch in that file, durable or not. */
  writtenEpochOf(host: string, file: EpochFile): number {
    return Number(this.#servers.of(host).files.get(`data/version-2/${file}`)?.text);
  }

  /** The text of an epoch file, the lineage or the `rewriting` note, durable or not. Empty if there is none. */
  textOf(host: string, file: string): string {
    return this.#servers.of(host).files.get(file)?.text ?? "";
  }
  /** A tree that `host` loads at `zxid` may hold effects of later txns, because a snapshot is ahead of the log. */
  mayBeFuzzy(host: string, zxid: number): boolean {
    return [...this.#servers.of(host).fuzzyUntil].some(([from, until]) => from <= zxid && zxid < until);
  }
  /** From a start that refuses its files, or a file that records a repair, until that record is durably gone. */
  isInRepair(host: string): boolean {
    return this.#servers.of(host).isInRepair;
  }
  hasGivenUpHistory(host: string): boolean {
    return this.textOf(host, LINEAGE_FILE).includes("\nother\n");
  }
  hasUnsyncedTxns(host: string): boolean {
    return [...this.#servers.of(host).files.values()].some(
      ({ entries, synced }) => (entries.at(-1)?.end ?? 0) > synced,
    );
  }
  hasTornLog(host: string): boolean {
    return [...this.#filesOf(host)].some(([name, bytes]) => this.#names.of(name).isLog && isTorn(bytes));
  }

  onRecovered(host: string, zxid: number): void {
    this.removals.onRecovered(host);
    const server = this.#servers.of(host);
    server.hasRefusedFiles =
      zxid < 0 && (server.currentEpoch > 0 || [...server.files.keys()].some((name) => SHOWS_HISTORY.test(name)));
    server.isInRepair = this.#showsRepair(host);
  }

  onDiskOp(host: string, request: DiskRequest, outcome: DiskOutcome): void {
    const { verb } = request;
    this.removals.onDiskOp(host, request, outcome);
    if (outcome.kind === "read" && request.name.endsWith("Epoch")) this.#rereadEpoch(host, request.name, outcome.bytes);
    if (verb === "readAt" || verb === "list" || verb === "reserve") return;
    const server = this.#servers.of(host);
    const ok = outcome.kind !== "failed";
    if (verb === "syncDirectory") {
      if (ok) this.#syncDirectory(server, request.name);
      if (ok && request.name === SNAPSHOT_DIRECTORY) server.isInRepair &&= this.#showsRepair(host);
      return;
    }
    const parsed = this.#names.of(request.name);
    if (verb === "append") return this.#append(server, host, parsed, request.bytes!, ok);
    const state = server.files.get(parsed.name);
    if (state === undefined) return;
    const isMissing = !ok && outcome.error === "missing" && this.removals.open.has(host);
    if (verb === "sync") {
      if (!ok) state.syncFailed ||= !state.appendFailed && !isMissing;
      else if (!state.syncFailed) state.synced = state.size;
      server.mayBeDamaged ||= state.syncFailed;
      recordIfDurable(server, state);
      return;
    }
    if (!ok && !(isMissing && verb === "remove")) return;
    // A TRUNC, SNAP or restore has made a history of the files that it found, and the snapshot that its note names.
    if (parsed.name === REWRITE_NOTE && !state.text.startsWith("repair"))
      this.#forget(
        server,
        (one) => one.isRemoved && !one.parsed.isText && !state.text.includes(baseNameOf(one.parsed.name as FileName)),
      );
    if (verb === "truncate") {
      state.size = Math.min(state.size, request.length);
      state.synced = Math.min(state.synced, request.length);
      state.entries = state.entries.filter((entry) => entry.end <= request.length);
      state.text = state.text.slice(0, request.length);
      return;
    }
    server.files.delete(parsed.name);
    if (parsed.name === REWRITE_NOTE) server.hasRefusedFiles = false;
    if (verb === "rename") {
      const other = this.#names.of(request.otherName);
      const replaced = server.files.get(other.name);
      // The rename replaces a durable file. After a power loss the name points to either one, and both are that
      // snapshot.
      const isThere = replaced?.isLinked === true && replaced.synced >= replaced.size && state.synced >= state.size;
      state.isLinked = isThere && other.snapshot !== undefined;
      state.parsed = other;
      if (!other.isLog) state.entries = [];
      else if (!parsed.isLog) this.#readRewrittenLog(host, state);
      if (replaced?.isRemoved === true && !other.isText) {
        server.files.set(`${other.name} removed`, replaced);
        state.isLinked = false;
      }
      server.files.set(other.name, state);
      server.isInRepair ||= this.#showsRepair(host);
      if (other.snapshot !== undefined) state.isComplete = this.#readSnapshot(host, other) || state.mayBeCorrupt;
      const noted = snapshotNotedIn(state.text);
      const coming = noted && server.files.get(`${noted}.tmp`);
      if (coming) coming.isComplete = this.#readSnapshot(host, this.#names.of(noted), ".tmp") || coming.mayBeCorrupt;
      if ((other.snapshot ?? parsed.snapshot) !== undefined) server.snapshot = newestSnapshot(server);
    } else if (parsed.snapshot !== undefined) server.snapshot = newestSnapshot(server);
  }

  onExit(host: string, power: boolean, exit?: Exit): void {
    if (this.removals.onExit(host, exit) !== undefined) this.noteDamage(host);
    this.reread(host, power);
  }

  /** A fault may have changed the file since the server's last exit. The new number counts once the server reads it. */
  #rereadEpoch(host: string, file: string, bytes: Uint8Array): void {
    const server = this.#servers.of(host);
    const state = server.files.get(normalize(file));
    if (state?.mayBeCorrupt !== true) return;
    state.text = textOf(bytes);
    recordIfDurable(server, state);
  }

  #readRewrittenLog(host: string, state: FileState): void {
    for (const [path, bytes] of this.#filesOf(host, state.parsed.name)) {
      if (normalize(path) !== state.parsed.name) continue;
      state.size = 0;
      this.#appendEntries(host, state, bytes);
      state.size = bytes.length;
    }
  }

  /** Rebuilds the state from the files on the disk. After a power loss all of them are durable. */
  reread(host: string, power: boolean): void {
    const server = this.#servers.of(host);
    if (server.mayBeDamaged) this.rememberHeld(host);
    const files = new Map<string, FileState>();
    for (const [path, bytes] of this.#filesOf(host)) {
      const parsed = this.#names.of(path);
      const state = server.files.get(parsed.name) ?? new FileState(parsed);
      state.entries = parsed.isLog ? readEntries(bytes) : [];
      this.#recordPayloads(bytes, state.entries);
      state.size = parsed.isLog ? (state.entries.at(-1)?.end ?? FILE_HEADER_BYTES) : bytes.length;
      state.synced = power ? state.size : Math.min(state.size, state.synced);
      state.text = parsed.isText ? textOf(bytes) : "";
      state.isLinked ||= power;
      state.syncFailed &&= !power;
      state.appendFailed = state.isRemoved = false;
      if (parsed.snapshot !== undefined && (power || !state.isComplete))
        state.isComplete = this.#readSnapshot(host, parsed);
      files.set(parsed.name, state);
    }
    server.files = files;
    server.snapshot = newestSnapshot(server);
    for (const state of files.values()) recordIfDurable(server, state);
  }

  /** The zxid of the synced snapshot that a durable note makes the history, even if no snapshot has its name now. */
  #notedSnapshot(host: string): number {
    const { files } = this.#servers.of(host);
    const note = files.get(REWRITE_NOTE);
    const name = note?.isLinked === true ? snapshotNotedIn(note.text) : undefined;
    const state = name && (files.get(`${name}.tmp`) ?? files.get(name));
    return state && state.isComplete && state.synced >= state.size ? (this.#names.of(name).snapshot ?? -1) : -1;
  }

  #showsRepair(host: string): boolean {
    const isNoted = this.textOf(host, REWRITE_NOTE).includes("repair");
    return isNoted || this.#servers.of(host).hasRefusedFiles || this.hasGivenUpHistory(host);
  }

  /** Whether it is complete. One that names no last txn may hold every txn that has been logged. */
  #readSnapshot(host: string, { name, snapshot: zxid = 0 }: ParsedName, suffix = ""): boolean {
    const [, bytes] = [...this.#filesOf(host, name + suffix)].find(([path]) => path === name + suffix) ?? [];
    const frame = bytes && readFrame(name, bytes);
    const { fuzzyUntil } = this.#servers.of(host);
    if (frame !== undefined)
      fuzzyUntil.set(zxid, Math.max(fuzzyUntil.get(zxid) ?? 0, frame.until ?? this.#newestLogged));
    return frame !== undefined && (frame.until ?? zxid) >= zxid;
  }

  #append(server: Server, host: string, parsed: ParsedName, bytes: Uint8Array, ok: boolean): void {
    let state = server.files.get(parsed.name);
    if (state === undefined) server.files.set(parsed.name, (state = new FileState(parsed)));
    if (!ok) return void (state.appendFailed = true);
    if (parsed.isLog) this.#appendEntries(host, state, bytes);
    else if (parsed.isText) state.text += textOf(bytes);
    state.size += bytes.length;
  }

  #appendEntries(host: string, state: FileState, bytes: Uint8Array): void {
    const { name } = state.parsed;
    let at = state.size < FILE_HEADER_BYTES ? FILE_HEADER_BYTES - state.size : 0;
    while (at < bytes.length) {
      const length = intAt(bytes, at + 8);
      const start = at + ENTRY_PREFIX_BYTES;
      at += length + ENTRY_OVERHEAD_BYTES;
      if (length <= 0 || at > bytes.length)
        return this.#report("D5", finding`${{ server: host }} wrote an incomplete entry to ${name}`);
      const zxid = zxidIn(bytes, start);
      const last = state.entries.at(-1)?.zxid ?? -1;
      if (zxid <= last)
        this.#report("D5", finding`${{ server: host }} logged ${{ zxid }} after ${{ zxid: last }} in ${name}`);
      state.entries.push({ zxid, end: state.size + at });
      this.#newestLogged = Math.max(this.#newestLogged, zxid);
      this.onAppended?.(host, zxid, bytes.subarray(start, start + length));
      this.#compare(host, zxid, bytes, start, start + length);
    }
  }

  /** Records the txns found on the disk: a write that failed may still have been complete. */
  #recordPayloads(bytes: Uint8Array, entries: readonly Entry[]): void {
    let at = FILE_HEADER_BYTES;
    for (const { zxid, end } of entries) {
      if (!this.#payloads.has(zxid)) this.#addPayload(zxid, bytes.slice(at + ENTRY_PREFIX_BYTES, end - 1));
      at = end;
    }
  }

  #addPayload(zxid: number, payload: Uint8Array): void {
    this.#payloads.set(zxid, payload);
    if (configInTxn(payload) !== undefined) this.onReconfig?.();
  }

  #compare(host: string, zxid: number, bytes: Uint8Array, start: number, end: number): void {
    const known = this.#payloads.get(zxid);
    if (known === undefined) return this.#addPayload(zxid, bytes.subarray(start, end));
    this.premises++;
    let same = known.length === end - start;
    for (let i = 0; same && i < known.length; i++) same = known[i] === bytes[start + i];
    if (same) return;
    // A standalone server reuses the zxids that a crash lost. Its epoch is 0 until a restore.
    if (zxid < 2 ** 32 || this.#isStandalone) this.#payloads.set(zxid, bytes.subarray(start, end));
    else this.conflicts.push({ host, zxid, payload: bytes.subarray(start, end) });
    this.#report("I4", finding`${{ server: host }} logged a different transaction under the existing zxid ${{ zxid }}`);
  }

  #syncDirectory(server: Server, directory: string): void {
    for (const state of server.files.values()) {
      if (state.isLinked || directoryOf(state.parsed.name as FileName) !== normalize(directory)) continue;
      if (!this.#oneVolume && state.parsed.isLog !== directory.startsWith("log/")) continue;
      state.isLinked = true;
      recordIfDurable(server, state);
    }
  }
}

/** A start would give the snapshot of such a note its name. */
function snapshotNotedIn(note: string): string | undefined {
  const name = /^(?:aside|replaced) (\S+)/.exec(note)?.[1];
  return name && `${SNAPSHOT_DIRECTORY}/${name}`;
}

function textOf(bytes: Uint8Array): string {
  return String.fromCharCode(...bytes);
}
