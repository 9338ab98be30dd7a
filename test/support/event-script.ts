/** Builds a sequence of facts and disk operations of three servers, and feeds it to the checkers. */
import type { DiskOp, DiskOutcome } from "../../core/actor.ts";
import { adler32 } from "../../core/base/checksums.ts";
import { packZxid } from "../../core/base/zxid.ts";
import { Writer } from "../../core/jute/writer.ts";
import { ENTRY_END, logHeader } from "../../core/storage/disk/formats.ts";
import type { EnsembleCheckers } from "../../sim/checkers/all.ts";
import { ensembleCheckers } from "../../sim/checkers/all.ts";
import { majorityOf } from "../../sim/ensemble/electorate.ts";
import type { DiskRequest } from "../../sim/world/disk/disk.ts";
import type { DiskVerb } from "../../sim/world/disk/faults.ts";
import { DefaultMap } from "../../sim/base/default-map.ts";
import { ascii, joined } from "./bytes.ts";
import type { FactName } from "../../sim/faults/when.ts";
import { ROLE_CODES } from "../../sim/faults/fact-listener.ts";
import { deliverFact } from "../../real/servers/messages.ts";

export const SERVERS = ["a", "b", "c"] as const;
export type Name = (typeof SERVERS)[number];
const DIRECTORY = "log/version-2";
const LOG = `${DIRECTORY}/log.1`;

export class EventScript {
  readonly violations: string[] = [];
  readonly checkers: EnsembleCheckers;
  readonly #opened: Set<Name> = new Set();
  /** What each disk really holds, for {@link crash}. */
  readonly #disks = new DefaultMap<Name, Map<string, Uint8Array>>(() => new Map());

  constructor() {
    const files = (host: string): Iterable<readonly [string, Uint8Array]> => this.#disks.of(host as Name);
    this.checkers = ensembleCheckers(
      (invariant, { text }) => void this.violations.push(`${invariant}: ${text}`),
      files,
      new Set(SERVERS),
      () => majorityOf(SERVERS),
    );
  }

  fact(host: Name, name: FactName, a: number, b = 0): this {
    for (const observer of this.checkers.observers) deliverFact(observer, host, { name, a, b });
    return this;
  }

  did(host: Name, verb: DiskVerb, name: string, more: Partial<DiskRequest> = {}, ok = true): this {
    const request = { verb, op: 1 as DiskOp, name, otherName: "", offset: 0, length: 0, bytes: undefined, ...more };
    const outcome: DiskOutcome = ok ? { kind: "synced" } : { kind: "failed", error: "io", detail: "made up" };
    for (const observer of this.checkers.observers) observer.onDiskOp?.(host, request, outcome);
    return this;
  }

  /** Hands a txn to the log: an entry is appended, not synced. `content` tells txns of one zxid apart. */
  log(host: Name, zxid: number, content = 0): this {
    this.fact(host, "logged", zxid);
    const header = this.#opened.has(host) ? new Uint8Array(0) : logHeader();
    this.#opened.add(host);
    const bytes = joined(header, entryOf(zxid, content));
    const disk = this.#disks.of(host);
    disk.set(LOG, joined(disk.get(LOG) ?? new Uint8Array(0), bytes));
    return this.did(host, "append", LOG, { bytes });
  }
  sync(host: Name): this {
    return this.did(host, "sync", LOG).did(host, "syncDirectory", DIRECTORY);
  }
  /** Logs a txn, syncs it, and reports it as durable. */
  keep(host: Name, zxid: number): this {
    return this.log(host, zxid).sync(host).fact(host, "durable", zxid);
  }
  acknowledge(host: Name, zxid: number): this {
    return this.keep(host, zxid).fact(host, "acknowledged", zxid);
  }

  snapshot(host: Name, file: string, bytes: Uint8Array, isSynced = true): this {
    this.#disks.of(host).set(file, bytes);
    this.did(host, "append", `${file}.tmp`, { bytes });
    if (isSynced) this.did(host, "sync", `${file}.tmp`);
    return this.did(host, "rename", `${file}.tmp`, { otherName: file });
  }

  epochFile(host: Name, file: "acceptedEpoch" | "currentEpoch", epoch: number): this {
    const name = `data/version-2/${file}`;
    const bytes = ascii(String(epoch));
    return this.did(host, "append", `${name}.tmp`, { bytes })
      .did(host, "sync", `${name}.tmp`)
      .did(host, "rename", `${name}.tmp`, { otherName: name })
      .did(host, "syncDirectory", "data/version-2");
  }
  promise(host: Name, epoch: number): this {
    return this.epochFile(host, "acceptedEpoch", epoch).fact(host, "promised", epoch);
  }
  adopt(host: Name, epoch: number): this {
    return this.epochFile(host, "currentEpoch", epoch).fact(host, "adopted", epoch);
  }

  /** Discovery of `epoch` and synchronization by an empty DIFF, led by `leader`. */
  establish(leader: Name, epoch: number, zxid: number, followers: readonly Name[]): this {
    for (const host of [leader, ...followers]) this.promise(host, epoch);
    this.adopt(leader, epoch);
    for (const host of followers) {
      this.fact(host, "synced", 13, zxid).adopt(host, epoch);
      this.fact(host, "acknowledged", packZxid(epoch, 0));
    }
    this.fact(leader, "established", epoch, zxid).fact(leader, "role", ROLE_CODES.leading, epoch);
    for (const host of followers) this.fact(host, "role", ROLE_CODES.following, epoch);
    return this;
  }

  /** One txn from proposal to commit, applied by all. */
  broadcast(leader: Name, zxid: number, followers: readonly Name[], digest = zxid): this {
    this.fact(leader, "proposed", zxid).keep(leader, zxid);
    for (const host of followers) this.acknowledge(host, zxid);
    for (const host of [leader, ...followers]) this.fact(host, "committed", zxid).fact(host, "applied", zxid, digest);
    return this;
  }

  /** A power loss. The first `keeps` bytes of the log survive (default: all). */
  crash(host: Name, keeps?: number): this {
    const disk = this.#disks.of(host);
    if (keeps !== undefined) disk.set(LOG, disk.get(LOG)!.slice(0, keeps));
    for (const observer of this.checkers.observers) observer.onExit?.(host, true, { kind: "crashed" });
    return this;
  }
}

function entryOf(zxid: number, content: number): Uint8Array {
  const payload = new Writer();
  payload.long(7);
  payload.int(1);
  payload.long(zxid);
  payload.long(0);
  payload.int(-1);
  payload.int(content);
  const w = new Writer();
  w.int(0);
  w.int(adler32(payload.bytes, 0, payload.length) | 0);
  w.int(payload.length);
  w.raw(payload.bytes, 0, payload.length);
  w.byte(ENTRY_END);
  return w.take();
}
