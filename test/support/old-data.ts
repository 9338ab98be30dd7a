/**
 * Builds a data directory as Apache's server leaves it after years without a purge: many snapshots and logs, a high
 * epoch, counters just before their ends, and none of the files that Vivarium adds.
 *
 * The first snapshot has the {@link COUNTERS} and the nodes below /nodes. The logs create {@link BUSY_NODE}, and then only
 * overwrite it. So once it is written again, no later txn of the logs shows in a leader's tree.
 */
import fs from "node:fs";
import path from "node:path";
import { adler32 } from "../../core/base/checksums.ts";
import type { Zxid } from "../../core/base/zxid.ts";
import { epochOf, nextZxid, packZxid } from "../../core/base/zxid.ts";
import { Writer } from "../../core/jute/writer.ts";
import { OPEN_ACL_UNSAFE } from "../../core/protocol/data.ts";
import { OpCode } from "../../core/protocol/op-codes.ts";
import type { Txn } from "../../core/protocol/txns.ts";
import { logFileName } from "../../core/storage/disk/files.ts";
import { ENTRY_END, logHeader } from "../../core/storage/disk/formats.ts";
import { SnapshotWriter } from "../../core/storage/snapshot/snapshot-writer.ts";
import { NO_LISTENER } from "../../core/tree/data-tree.ts";
import { writeTxnEntry } from "./codecs.ts";
import { writeSnapshot } from "./disk-jobs.ts";
import { MemoryDisk } from "./memory-disk.ts";
import { configWith, newTree, SESSION } from "./storage-history.ts";

const INT_MAX = 2 ** 31 - 1;
const END_BYTE = Uint8Array.of(ENTRY_END);
const NODES_PER_PARENT = 1000;

/** The time of every txn. */
export const OLD_TIME = Date.UTC(2020, 0, 1);
export const BUSY_NODE = "/app";

/** Nodes without data or children. Each counter is `left` steps before the end that is given here. */
export const COUNTERS = {
  "/version-max": { version: INT_MAX },
  "/version-any": { version: -1 },
  "/aversion-max": { aversion: INT_MAX },
  "/aversion-any": { aversion: -1 },
  "/sequence-max": { creates: INT_MAX },
};

const USUAL_AGE = {
  logs: 20,
  txnsPerLog: 3,
  /** The size of each value in the logs. */
  valueBytes: 8,
  /** Each log is padded to a multiple of this. Apache's default is 64 MiB. */
  preAllocBytes: 1024,
  logsPerSnapshot: 1,
  logsPerEpoch: 10,
  /** The epoch of the last log. */
  epoch: 2 ** 20 + 5,
  nodes: 0,
  left: 2,
  /** Parents first. */
  counters: COUNTERS as Record<string, { version?: number; aversion?: number; creates?: number }>,
  /** A standalone server has no epoch files. */
  isMember: true,
};
export type Age = Partial<typeof USUAL_AGE>;

/** `name` is as `core` knows it. `size` includes the zeros after `bytes`. */
type Put = (name: string, bytes: Uint8Array, size?: number) => void;

/** For a SimStorage or a MemoryDisk. `first` and `last` are the zxids at the ends of the logs. */
export function oldData(age: Age = {}) {
  const files = new Map<string, Uint8Array>();
  const range = build(age, (name, bytes, size = bytes.length) => {
    const padded = new Uint8Array(size);
    padded.set(bytes);
    files.set(name, padded);
  });
  return { files, ...range };
}

/** The same on a real disk, where the padding takes no space. */
export function writeOldData(dataDir: string, age: Age = {}, dataLogDir = dataDir) {
  for (const root of [dataDir, dataLogDir]) fs.mkdirSync(path.join(root, "version-2"), { recursive: true });
  return build(age, (name, bytes, size) => {
    const file = path.join(name.startsWith("log/") ? dataLogDir : dataDir, "version-2", path.basename(name));
    fs.writeFileSync(file, bytes);
    if (size !== undefined) fs.truncateSync(file, size);
  });
}

function build(given: Age, put: Put) {
  const age = { ...USUAL_AGE, ...given };
  const history = new OldHistory(age.epoch - Math.floor((age.logs - 1) / age.logsPerEpoch));
  history.addCounters(age.counters, age.left);
  history.addNodes(age.nodes);
  history.putSnapshot(put);

  const first = nextZxid(history.last);
  for (let index = 0; index < age.logs; index++) {
    if (index > 0 && index % age.logsPerEpoch === 0) history.last = packZxid(epochOf(history.last) + 1, 0);
    const name = logFileName(nextZxid(history.last));
    const log = history.nextLog(age.txnsPerLog, age.valueBytes);
    put(name, log, Math.ceil(log.length / age.preAllocBytes) * age.preAllocBytes);
    if ((index + 1) % age.logsPerSnapshot === 0) history.putSnapshot(put);
  }
  if (age.isMember)
    for (const name of ["acceptedEpoch", "currentEpoch"]) put(`data/version-2/${name}`, Buffer.from(`${age.epoch}`));
  return { first, last: history.last };
}

class OldHistory {
  last: Zxid;
  readonly #tree = newTree();
  #logged = 0;

  constructor(epoch: number) {
    this.last = packZxid(epoch, 0);
  }

  addCounters(counters, left: number) {
    for (const [node, end] of Object.entries(counters)) {
      this.#create(node);
      if ("version" in end)
        this.#apply({ type: OpCode.setData, path: node, data: new Uint8Array(0), version: end.version - left });
      if ("aversion" in end)
        this.#apply({ type: OpCode.setACL, path: node, acl: OPEN_ACL_UNSAFE, version: end.aversion - left });
      if ("creates" in end) {
        this.#create(`${node}/child`, end.creates - left);
        this.#apply({ type: OpCode.delete, path: `${node}/child` });
      }
    }
  }

  addNodes(count: number) {
    if (count > 0) this.#create("/nodes");
    for (let i = 0; i < count; i++) {
      const parent = `/nodes/${Math.floor(i / NODES_PER_PARENT)}`;
      this.#create(i % NODES_PER_PARENT === 0 ? parent : `${parent}/${i}`);
    }
  }

  nextLog(txns: number, valueBytes: number) {
    const log = new Writer();
    log.raw(logHeader());
    const entry = new Writer();
    const data = new Uint8Array(valueBytes);
    for (let i = 0; i < txns; i++) {
      const version = this.#logged++;
      data.fill(1 + (version % 255));
      const applied =
        version === 0 ? this.#create(BUSY_NODE) : this.#apply({ type: OpCode.setData, path: BUSY_NODE, data, version });
      const { high, low } = this.#tree.treeDigest;
      entry.clear();
      writeTxnEntry(entry, { ...applied, digest: { version: 2, high, low } });
      log.long(adler32(entry.bytes, 0, entry.length));
      log.int(entry.length);
      log.raw(entry.bytes.subarray(0, entry.length));
      log.raw(END_BYTE);
    }
    return log.take();
  }

  putSnapshot(put: Put) {
    const disk = new MemoryDisk();
    const writer = new SnapshotWriter(this.#tree, [], this.last, configWith());
    const error = writeSnapshot(disk, writer, 10_000);
    if (error) throw error;
    put(writer.file, disk.read(writer.file));
  }

  #create(node: string, parentCVersion = this.#tree.cversion(this.#tree.find(path.posix.dirname(node))) + 1) {
    const data = new Uint8Array(0);
    return this.#apply({
      type: OpCode.create,
      path: node,
      data,
      acl: OPEN_ACL_UNSAFE,
      ephemeral: false,
      parentCVersion,
    });
  }

  #apply(txn: Txn) {
    this.last = nextZxid(this.last);
    const header = { clientId: SESSION, cxid: 1, zxid: this.last, time: OLD_TIME, type: txn.type };
    this.#tree.apply(header, txn, NO_LISTENER);
    return { header, txn };
  }
}
