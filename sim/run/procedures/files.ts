/** A server's data as plain files, for copying them as an operator does and for running the real recovery on them. */
import type { Actor } from "../../../core/actor.ts";
import { ZXID_ZERO } from "../../../core/base/zxid.ts";
import { DEFAULT_SERVER_CONFIG } from "../../../core/config.ts";
import type { ServerConfig } from "../../../core/config.ts";
import { Reader } from "../../../core/jute/reader.ts";
import { readTxnEntry } from "../../../core/protocol/txns.ts";
import type { DiskIo, DiskJob } from "../../../core/storage/disk/disk-runner.ts";
import { DiskRunner, StorageError } from "../../../core/storage/disk/disk-runner.ts";
import type { Recovered } from "../../../core/storage/startup/recovery.ts";
import { recover } from "../../../core/storage/startup/recovery.ts";
import { SnapshotWriter } from "../../../core/storage/snapshot/snapshot-writer.ts";
import { TxnLogReader } from "../../../core/storage/log/txn-log-reader.ts";
import { readFrame } from "../../checkers/disk/snapshot-frame.ts";
import type { Disk } from "../../world/disk/disk.ts";
import { Simulator } from "../../faults/simulator.ts";
import type { BackupPart } from "../../scenario/procedure.ts";
import { idle } from "../../../core/own-actor.ts";

export type Files = readonly (readonly [name: string, bytes: Uint8Array])[];

const CURRENT = /^(data|log)\/version-2\/(?!(damaged|truncated|replaced)-)/;
const SNAPSHOT = /^data\/version-2\/snapshot\.[0-9a-f]+(\.gz|\.snappy)?$/;
const LOG = /^(data|log)\/version-2\/log\.[0-9a-f]+$/;
const EPOCH = /^data\/version-2\/(accepted|current)Epoch$/;
const SET_ASIDE = /^(data|log)\/(set-aside\.[^/]+)\//;
const KEPT = /(?<=\/version-2\/)((?:damaged|truncated|replaced)-\d+)-/;

/** The files that a server reads when it starts. */
export function currentFiles(disk: Disk): Files {
  return [...disk.files()].flatMap(([name, bytes]) => (CURRENT.test(name) ? [[name, bytes.slice()]] : []));
}

/** Each set of files that the server has kept instead of deleting, by its prefix or directory, under the original names. */
export function keptFiles(disk: Disk): Map<string, Files> {
  const found = new Map<string, Files>();
  for (const [name, bytes] of disk.files()) {
    const place = KEPT.exec(name)?.[1] ?? SET_ASIDE.exec(name)?.[2];
    if (place === undefined) continue;
    found.set(place, [...(found.get(place) ?? []), [name.replace(SET_ASIDE, "$1/").replace(KEPT, ""), bytes]]);
  }
  return found;
}

/** The nodes that the logs among `files` create, as `vivarium data print` would show them. */
export function createdIn(files: Files): string[] {
  const paths: string[] = [];
  for (const [, bytes] of files.filter(([name]) => LOG.test(name))) {
    const reader = new TxnLogReader(ZXID_ZERO, Infinity);
    reader.feed(bytes, true);
    while (reader.next() === "entry") {
      const txn = readTxnEntry(new Reader(reader.bytes, reader.start, reader.end))?.txn;
      if (txn !== undefined && "path" in txn) paths.push(txn.path);
    }
  }
  return paths;
}

export function replaceData(disk: Disk, files: Files): void {
  disk.replace(new Map());
  for (const [name, bytes] of files) disk.put(name, bytes);
}

/** The transaction logs, or the other files of a server. */
export type Volume = "logs" | "data";

/** Returns the files that `volume` had. */
export function exchangeVolume(disk: Disk, volume: Volume, files: Files): Files {
  disk.flush();
  const before = currentFiles(disk).filter(([name]) => LOG.test(name) === (volume === "logs"));
  for (const [name] of before) disk.put(name, undefined);
  for (const [name, bytes] of files) disk.put(name, bytes);
  return before;
}

export function withCorruptSnapshots(files: Files): Files {
  return files.map(([name, bytes]) => [name, SNAPSHOT.test(name) ? corrupted(name, bytes) : bytes]);
}

/** Flips a bit from the middle on. A compressed file has bits that do not change its contents. */
function corrupted(name: string, bytes: Uint8Array): Uint8Array {
  for (let at = bytes.length >> 1; at < bytes.length; at++) {
    const changed = bytes.with(at, bytes[at]! ^ 1);
    if (readFrame(name, changed) === undefined) return changed;
  }
  return bytes;
}

/** Reads files on a scratch machine, so that neither they nor the run change. */
export class FileReader {
  readonly #config: ServerConfig;
  readonly #oneVolume: boolean;

  constructor(config: Partial<ServerConfig>, oneVolume: boolean) {
    const description = {
      ...DEFAULT_SERVER_CONFIG.description,
      lostPower: () => true,
      hasTwoDirectories: () => !oneVolume,
    };
    this.#config = { ...DEFAULT_SERVER_CONFIG, ...config, purgeInterval: 0, description };
    this.#oneVolume = oneVolume;
  }

  /** What a standalone server would start with. */
  recover(files: Files): Recovered | StorageError {
    return this.#run(files, (io) => recover(io, this.#config)).result;
  }

  /** The files of one part of a backup. A `snapshot` has the whole history, as one from the AdminServer does. */
  partOf(backup: Files, part: BackupPart): Files {
    if (part === "directory") return backup;
    if (part === "logs") return backup.filter(([name]) => LOG.test(name));
    const history = backup.filter(([name]) => SNAPSHOT.test(name) || LOG.test(name));
    if (part === "history") return history;
    if (part === "apache") return [...history, ...backup.filter(([name]) => EPOCH.test(name))];
    const recovered = this.recover(backup);
    if (recovered instanceof StorageError) return [];
    const writer = new SnapshotWriter(recovered.tree, [...recovered.sessions], recovered.lastZxid, this.#config);
    return currentFiles(this.#run([], (io) => writer.write(io)).disk);
  }

  #run<Result>(files: Files, job: (io: DiskIo) => DiskJob<Result>): { result: Result | StorageError; disk: Disk } {
    const runner = new DiskRunner();
    let result: Result | StorageError = new StorageError("the job did not end");
    const actor: Actor = {
      ...idle,
      onStarted: (cx) => void runner.run(cx, job, (_cx, outcome) => void (result = outcome)),
      onDiskDone: (cx, op, outcome) => void runner.onDiskDone(cx, op, outcome),
    };
    const world = new Simulator({ seed: 0 });
    const host = world.addHost({ name: "scratch", boot: () => actor, oneVolume: this.#oneVolume });
    replaceData(host.disk, files);
    host.start();
    world.run();
    if (host.exit?.kind === "threw") throw host.exit.error;
    return { result, disk: host.disk };
  }
}
