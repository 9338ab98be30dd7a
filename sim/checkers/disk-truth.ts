/**
 * Tracks what is durable on each server from its disk operations alone, to catch a server that reports `durable` too
 * early. A txn is durable when its log entry and the log's directory entry are synced, or a snapshot that contains it
 * is. Also checks that a zxid has the same content on all servers (I4, I7).
 */
import type { DiskOutcome } from "../../core/actor.ts";
import { adler32 } from "../../core/base/checksums.ts";
import { ENTRY_END, ENTRY_OVERHEAD_BYTES, ENTRY_PREFIX_BYTES, FILE_HEADER_BYTES } from "../../core/storage/formats.ts";
import { intAt } from "../../core/storage/snapshot-body.ts";
import { zxidIn } from "../../core/storage/txn-log-reader.ts";
import type { DiskRequest } from "../world/disk/disk.ts";
import type { FactName } from "../world/host/facts.ts";
import type { Fault } from "../faults/table.ts";
import type { ReportViolation } from "../base/report-violation.ts";
import type { Checker } from "./checker.ts";
import { formatZxid } from "../base/names.ts";
import { traitsOf } from "../faults/table.ts";

const LOG_FILE = /^\w+\/version-2\/log\.[0-9a-f]+$/;
const SNAPSHOT_FILE = /^\w+\/version-2\/snapshot\.([0-9a-f]+)(?:\.gz|\.snappy)?$/;
const EPOCH_FILE = /\/(acceptedEpoch|currentEpoch)(\.tmp)?$/;

type EpochFile = "acceptedEpoch" | "currentEpoch";

/** The parts of a file name. */
interface Label {
  /** The path, with `log/` normalized to `data/`. */
  readonly name: string;
  readonly isLog: boolean;
  /** The zxid, if the file is a snapshot. */
  readonly snapshot: number | undefined;
  readonly epoch: EpochFile | undefined;
  /** An epoch file that is still being written, and is renamed afterwards. */
  readonly isTemporary: boolean;
}

interface Entry {
  readonly zxid: number;
  /** The offset after the entry. */
  readonly end: number;
}

/** How much of one file would survive a power loss. */
interface Book {
  label: Label;
  entries: Entry[];
  /** Bytes appended, and how many of them are durable. */
  size: number;
  synced: number;
  /** Its directory entry is durable. */
  named: boolean;
  /** An fsync has failed, so later ones prove nothing. */
  doubtful: boolean;
  /** An append has failed, so the server writes and syncs nothing more until it restarts. */
  stuck: boolean;
  /** The content, if it is an epoch file. */
  text: string;
}

class Server {
  books: Map<string, Book> = new Map();
  /** Snapshots and epochs that are durable. */
  snapshot = -1;
  acceptedEpoch = -1;
  currentEpoch = -1;
  mayBeDamaged = false;
  /** The txns that were durable before damage. Kept until the server has a valid history again. */
  readonly lostTxns: Set<number> = new Set();
  lostSnapshot = -1;
}

/** A cache: every disk operation needs a parsed name, and there are few names. */
class Labels {
  readonly #labels: Map<string, Label> = new Map();

  of(name: string): Label {
    let label = this.#labels.get(name);
    if (label === undefined) this.#labels.set(name, (label = read(plain(name))));
    return label;
  }
}

function read(name: string): Label {
  const snapshot = SNAPSHOT_FILE.exec(name);
  const epoch = EPOCH_FILE.exec(name);
  return {
    name,
    isLog: LOG_FILE.test(name),
    snapshot: snapshot === null ? undefined : Number.parseInt(snapshot[1]!, 16),
    epoch: epoch?.[1] as EpochFile | undefined,
    isTemporary: epoch?.[2] !== undefined,
  };
}

export type FilesOf = (host: string) => Iterable<readonly [name: string, bytes: Uint8Array]>;

export class DiskTruth implements Checker {
  readonly name = "I4 I7";
  readonly hears: readonly FactName[] = [];
  readonly #report: ReportViolation;
  readonly #filesOf: FilesOf;
  readonly #oneVolume: boolean;
  readonly #servers: Map<string, Server> = new Map();
  readonly #labels: Labels = new Labels();
  readonly #payloads: Map<number, Uint8Array> = new Map();
  /** Txns that a server logged under a zxid that `payloads` has for another txn. */
  readonly conflicts: { readonly host: string; readonly zxid: number; readonly payload: Uint8Array }[] = [];
  /** How many log entries were compared between servers. */
  premises = 0;

  /** `filesOf`: what a server's disk holds after a crash. `oneVolume`: logs and snapshots share a directory. */
  constructor(report: ReportViolation, filesOf: FilesOf, oneVolume = true) {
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
    const server = this.#servers.get(host);
    if (server === undefined) return false;
    if (server.snapshot >= zxid) return true;
    for (const book of server.books.values()) {
      if (!book.named || !book.label.isLog) continue;
      const entry = find(book.entries, zxid);
      if (entry !== undefined && entry.end <= book.synced) return true;
    }
    return false;
  }
  /**
   * Whether `host` counts as holding `zxid` in a quorum. A copy lost to damage counts only while its server abstains: no
   * quorum can then include the server and miss the txn.
   */
  vouchesFor(host: string, zxid: number): boolean {
    const { lostTxns, lostSnapshot } = this.#server(host);
    return this.holds(host, zxid) || lostSnapshot >= zxid || lostTxns.has(zxid);
  }
  rememberHeld(host: string): void {
    const server = this.#server(host);
    server.lostSnapshot = Math.max(server.lostSnapshot, server.snapshot);
    for (const { named, entries, synced, label } of server.books.values()) {
      for (const { zxid, end } of named && label.isLog ? entries : []) if (end <= synced) server.lostTxns.add(zxid);
    }
  }
  forgetLost(host: string): void {
    this.#server(host).lostTxns.clear();
    this.#server(host).lostSnapshot = -1;
  }
  /** A fault has changed, or may have dropped, bytes that the disk had confirmed. */
  mayBeDamaged(host: string): boolean {
    return this.#server(host).mayBeDamaged;
  }
  struck(fault: Fault): void {
    if (traitsOf(fault).damagesDisk && "host" in fault) this.noteDamage(fault.host);
  }

  noteDamage(host: string): void {
    this.#server(host).mayBeDamaged = true;
  }
  /** Whether the log of `host` has `zxid`, durable or not. */
  logged(host: string, zxid: number): boolean {
    for (const book of this.#servers.get(host)?.books.values() ?? []) {
      if (book.label.isLog && find(book.entries, zxid) !== undefined) return true;
    }
    return false;
  }
  hasDurableTxns(host: string, file: string): boolean {
    const book = this.#server(host).books.get(plain(file));
    return book !== undefined && book.named && book.entries.some(({ end }) => end <= book.synced);
  }
  /** The newest log file, and the end of its last readable entry. */
  newestLogOf(host: string): { readonly file: string; readonly end: number } | undefined {
    let newest: Book | undefined;
    for (const book of this.#servers.get(host)?.books.values() ?? []) {
      if (!book.label.isLog || book.entries.length === 0) continue;
      if (newest === undefined || book.entries[0]!.zxid > newest.entries[0]!.zxid) newest = book;
    }
    if (newest === undefined) return undefined;
    const { label, entries } = newest;
    return { file: label.name.slice(label.name.lastIndexOf("/")), end: entries.at(-1)!.end };
  }
  snapshotOf(host: string): number {
    return this.#servers.get(host)?.snapshot ?? -1;
  }
  /** -1 before the first one. */
  epochOf(host: string, file: EpochFile): number {
    return this.#servers.get(host)?.[file] ?? -1;
  }

  fact(): void {}

  did(host: string, request: DiskRequest, outcome: DiskOutcome): void {
    const { verb } = request;
    if (verb === "readAt" || verb === "list" || verb === "reserve") return;
    const server = this.#server(host);
    const ok = outcome.kind !== "failed";
    if (verb === "syncDirectory") {
      if (ok) this.#nameAll(server, request.name);
      return;
    }
    const label = this.#labels.of(request.name);
    if (verb === "append") return this.#append(server, host, label, request.bytes!, ok);
    const book = server.books.get(label.name);
    if (book === undefined) return;
    if (verb === "sync") {
      if (!ok) book.doubtful ||= !book.stuck;
      else if (!book.doubtful) book.synced = book.size;
      server.mayBeDamaged ||= book.doubtful;
      settle(server, book);
      return;
    }
    if (!ok) return;
    if (verb === "truncate") {
      book.size = Math.min(book.size, request.length);
      book.synced = Math.min(book.synced, request.length);
      book.entries = book.entries.filter((entry) => entry.end <= request.length);
      book.text = book.text.slice(0, request.length);
      return;
    }
    server.books.delete(label.name);
    if (verb === "rename") {
      const other = this.#labels.of(request.otherName);
      const replaced = server.books.get(other.name);
      // The rename replaces a durable file. After a power loss the name points to either one, and both are that
      // snapshot.
      const isThere = replaced?.named === true && replaced.synced >= replaced.size && book.synced >= book.size;
      book.named = isThere && other.snapshot !== undefined;
      book.label = other;
      server.books.set(other.name, book);
      if ((other.snapshot ?? label.snapshot) !== undefined) server.snapshot = newestSnapshot(server);
    } else if (label.snapshot !== undefined) server.snapshot = newestSnapshot(server);
  }

  ended(host: string, power: boolean): void {
    this.reread(host, power);
  }

  /** Rebuilds the state from the files on the disk. After a power loss all of them are durable. */
  reread(host: string, power: boolean): void {
    const server = this.#server(host);
    if (server.mayBeDamaged) this.rememberHeld(host);
    const books = new Map<string, Book>();
    for (const [path, bytes] of this.#filesOf(host)) {
      const label = this.#labels.of(path);
      const before = server.books.get(label.name);
      const entries = label.isLog ? readEntries(bytes) : [];
      this.#learn(bytes, entries);
      const size = label.isLog ? (entries.at(-1)?.end ?? FILE_HEADER_BYTES) : bytes.length;
      const synced = power ? size : Math.min(size, before?.synced ?? 0);
      const text = label.epoch === undefined ? "" : textOf(bytes);
      const known = power || (before?.named ?? false);
      books.set(label.name, {
        label,
        entries,
        size,
        synced,
        named: known,
        doubtful: !power && (before?.doubtful ?? false),
        stuck: false,
        text,
      });
    }
    server.books = books;
    server.snapshot = newestSnapshot(server);
    for (const book of books.values()) settle(server, book);
  }

  #append(server: Server, host: string, label: Label, bytes: Uint8Array, ok: boolean): void {
    let book = server.books.get(label.name);
    if (book === undefined) {
      book = { label, entries: [], size: 0, synced: 0, named: false, doubtful: false, stuck: false, text: "" };
      server.books.set(label.name, book);
    }
    if (!ok) {
      book.stuck = true;
      return;
    }
    if (label.isLog) this.#appendEntries(host, book, bytes);
    else if (label.epoch !== undefined) book.text += textOf(bytes);
    book.size += bytes.length;
  }

  #appendEntries(host: string, book: Book, bytes: Uint8Array): void {
    const { name } = book.label;
    let at = book.size < FILE_HEADER_BYTES ? FILE_HEADER_BYTES - book.size : 0;
    while (at < bytes.length) {
      const length = intAt(bytes, at + 8);
      const start = at + ENTRY_PREFIX_BYTES;
      at += length + ENTRY_OVERHEAD_BYTES;
      if (length <= 0 || at > bytes.length) return this.#report("D5", `${host} wrote an incomplete entry to ${name}`);
      const zxid = zxidIn(bytes, start);
      const last = book.entries.at(-1)?.zxid ?? -1;
      if (zxid <= last) this.#report("D5", `${host} logged ${formatZxid(zxid)} after ${formatZxid(last)} in ${name}`);
      book.entries.push({ zxid, end: book.size + at });
      this.#compare(host, zxid, bytes, start, start + length);
    }
  }

  /** Records the txns found on the disk: a write that failed may still have been complete. */
  #learn(bytes: Uint8Array, entries: readonly Entry[]): void {
    let at = FILE_HEADER_BYTES;
    for (const { zxid, end } of entries) {
      if (!this.#payloads.has(zxid)) this.#payloads.set(zxid, bytes.slice(at + ENTRY_PREFIX_BYTES, end - 1));
      at = end;
    }
  }

  #compare(host: string, zxid: number, bytes: Uint8Array, start: number, end: number): void {
    const known = this.#payloads.get(zxid);
    if (known === undefined) {
      this.#payloads.set(zxid, bytes.subarray(start, end));
      return;
    }
    this.premises++;
    let same = known.length === end - start;
    for (let i = 0; same && i < known.length; i++) same = known[i] === bytes[start + i];
    if (same) return;
    // Epoch 0 is a standalone server, which reuses the zxids that a crash lost.
    if (zxid < 2 ** 32) this.#payloads.set(zxid, bytes.subarray(start, end));
    else this.conflicts.push({ host, zxid, payload: bytes.subarray(start, end) });
    this.#report("I4", `${host} logged a different transaction under the existing zxid ${formatZxid(zxid)}`);
  }

  #nameAll(server: Server, directory: string): void {
    const within = `${plain(directory)}/`;
    for (const book of server.books.values()) {
      if (book.named || !book.label.name.startsWith(within)) continue;
      if (!this.#oneVolume && book.label.isLog && !directory.startsWith("log/")) continue;
      book.named = true;
      settle(server, book);
    }
  }

  #server(host: string): Server {
    let server = this.#servers.get(host);
    if (server === undefined) this.#servers.set(host, (server = new Server()));
    return server;
  }
}

/** `log/…` and `data/…` are one volume in some scenarios. In the others they never hold files of the same name. */
function plain(name: string): string {
  return name.startsWith("log/") ? `data/${name.slice(4)}` : name;
}

/** Records a snapshot or an epoch once its bytes and its directory entry are durable. */
function settle(server: Server, book: Book): void {
  if (!book.named || book.synced < book.size) return;
  const { snapshot, epoch, isTemporary } = book.label;
  if (snapshot !== undefined) server.snapshot = Math.max(server.snapshot, snapshot);
  else if (epoch !== undefined && !isTemporary) server[epoch] = Number(book.text);
}

function newestSnapshot(server: Server): number {
  let newest = -1;
  for (const { label, named, synced, size } of server.books.values()) {
    if (label.snapshot !== undefined && named && synced >= size) newest = Math.max(newest, label.snapshot);
  }
  return newest;
}

/** The entries before the first incomplete or corrupt one. */
function readEntries(bytes: Uint8Array): Entry[] {
  const entries: Entry[] = [];
  let at = FILE_HEADER_BYTES;
  while (at + ENTRY_OVERHEAD_BYTES <= bytes.length) {
    const sum = intAt(bytes, at + 4) >>> 0;
    const length = intAt(bytes, at + 8);
    const start = at + ENTRY_PREFIX_BYTES;
    const end = start + length + 1;
    if (length <= 0 || end > bytes.length || bytes[end - 1] !== ENTRY_END) break;
    if (adler32(bytes, start, start + length) !== sum) break;
    entries.push({ zxid: zxidIn(bytes, start), end });
    at = end;
  }
  return entries;
}

function textOf(bytes: Uint8Array): string {
  return String.fromCharCode(...bytes);
}

/** Entries are in order of zxid. */
function find(entries: readonly Entry[], zxid: number): Entry | undefined {
  let low = 0;
  let high = entries.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (entries[middle]!.zxid < zxid) low = middle + 1;
    else high = middle;
  }
  return entries[low]?.zxid === zxid ? entries[low] : undefined;
}
