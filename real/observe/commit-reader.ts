/**
 * Follows the growing txn logs of servers that report no protocol events, and reports the commits and the ends of
 * sessions in their place. A txn counts as committed once a majority has logged it.
 */
import fs from "node:fs";
import path from "node:path";
import { Reader } from "../../core/jute/reader.ts";
import { OpCode } from "../../core/protocol/op-codes.ts";
import type { TxnHeader } from "../../core/protocol/txns.ts";
import { readTxnHeader } from "../../core/protocol/txns.ts";
import {
  ENTRY_END,
  ENTRY_OVERHEAD_BYTES,
  ENTRY_PREFIX_BYTES,
  FILE_HEADER_BYTES,
} from "../../core/storage/disk/formats.ts";
import { DefaultMap } from "../../sim/base/default-map.ts";
import type { FactName } from "../../sim/faults/when.ts";
import type { RealEnsemble } from "../ensemble.ts";
import type { RealServer } from "../servers/controller.ts";
import { monotonicMicros } from "../servers/messages.ts";
import { namesIn, unlessMissing } from "./txn-logs.ts";

const POLL_MS = 20;
const CHECKSUM_BYTES = 8;

export class CommitReader {
  readonly #ensemble: Pick<RealEnsemble, "world" | "events">;
  /** Where the next entry begins, by the path and identity of its file. */
  readonly #offsets = new Map<string, number>();
  /** The servers that have logged each zxid. */
  readonly #loggedBy = new DefaultMap<number, Set<RealServer>>(() => new Set());
  readonly #timer: NodeJS.Timeout;

  constructor(ensemble: Pick<RealEnsemble, "world" | "events">) {
    this.#ensemble = ensemble;
    this.#timer = setInterval(() => this.poll(), POLL_MS).unref();
  }

  poll(): void {
    const logged = this.#ensemble.world.servers.flatMap((server) => {
      const directory = path.join(server.directory, "data", "version-2");
      return namesIn(directory)
        .filter((name) => name.startsWith("log."))
        .flatMap((name) => this.#readNew(path.join(directory, name)))
        .map((header) => ({ server, header }));
    });
    for (const { server, header } of logged.sort((a, b) => a.header.zxid - b.header.zxid)) this.#count(server, header);
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  #readNew(file: string): TxnHeader[] {
    const fd = unlessMissing(() => fs.openSync(file, "r"));
    if (fd === "missing") return [];
    try {
      const { ino, size } = fs.fstatSync(fd);
      const key = `${file} ${ino}`;
      const headers: TxnHeader[] = [];
      for (;;) {
        const offset = this.#offsets.get(key) ?? FILE_HEADER_BYTES;
        const txn = txnAt(fd, offset, size);
        if (txn === undefined) return headers;
        headers.push(readTxnHeader(new Reader(txn)));
        this.#offsets.set(key, offset + txn.length + ENTRY_OVERHEAD_BYTES);
      }
    } finally {
      fs.closeSync(fd);
    }
  }

  #count(server: RealServer, { zxid, type, clientId }: TxnHeader): void {
    const { world, events } = this.#ensemble;
    const loggedBy = this.#loggedBy.of(zxid);
    if (loggedBy.has(server)) return;
    loggedBy.add(server);
    const leader = world.servers.find(({ name }) => name === events.leader) ?? server;
    const report = (host: RealServer, name: FactName, a: number | bigint): void =>
      events.fact(host, { kind: "fact", at: monotonicMicros(), name, a, b: 0 });
    if (loggedBy.size === 1) report(leader, "proposed", zxid);
    report(server, "logged", zxid);
    if (loggedBy.size !== Math.floor(world.servers.length / 2) + 1) return;
    report(leader, "committed", zxid);
    if (type === OpCode.closeSession) report(leader, "sessionClosed", clientId);
  }
}

/** Undefined until the server has written the whole entry. The rest of the file is padded with zeros. */
function txnAt(fd: number, offset: number, size: number): Uint8Array | undefined {
  const length = readAt(fd, offset, ENTRY_PREFIX_BYTES).readUInt32BE(CHECKSUM_BYTES);
  if (length === 0 || offset + length > size) return undefined;
  const bytes = readAt(fd, offset + ENTRY_PREFIX_BYTES, length + 1);
  return bytes[length] === ENTRY_END ? bytes.subarray(0, length) : undefined;
}

function readAt(fd: number, offset: number, length: number): Buffer {
  const bytes = Buffer.alloc(length);
  fs.readSync(fd, bytes, 0, length, offset);
  return bytes;
}
