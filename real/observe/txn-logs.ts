/** Collects the txn logs of real servers for the checkers, including logs that the servers have since deleted. */
import fs from "node:fs";
import path from "node:path";
import { DEFAULT_SERVER_CONFIG } from "../../core/config.ts";
import { logsIn } from "../../core/storage/disk/files.ts";
import { TxnLogReader, zxidIn } from "../../core/storage/log/txn-log-reader.ts";
import type { Disks } from "../../sim/timeline/event-log.ts";
import type { RealServer } from "../servers/controller.ts";
import type { ReportViolation } from "../../sim/base/finding.ts";
import { finding } from "../../sim/base/finding.ts";

interface Log {
  readonly server: string;
  readonly name: string;
  /** Its path in the server's data directory, where it may no longer exist. */
  readonly original: string;
  readonly inode: number;
  readonly kept: string;
}

export class Logs implements Disks {
  /** Every txn that reached a log. Filled by {@link read}. */
  readonly payloads: Map<number, Uint8Array> = new Map();
  readonly #directory: string;
  readonly #logs: Map<string, Log> = new Map();
  readonly #held: Set<string> = new Set();

  constructor(directory: string) {
    this.#directory = directory;
    fs.mkdirSync(directory, { recursive: true });
  }

  /** Hard-links each new log, because servers delete logs when they purge or take a snapshot from the leader. */
  keep(servers: Iterable<RealServer>): void {
    for (const { name: server, directory } of servers) {
      const logs = path.join(directory, "data", "version-2");
      for (const name of namesIn(logs)) {
        const original = path.join(logs, name);
        const inode = name.startsWith("log.") ? inodeOf(original) : undefined;
        const key = `${server}-${inode}-${name}`;
        if (inode === undefined || this.#logs.has(key)) continue;
        const kept = path.join(this.#directory, key);
        // It may be gone by now.
        if (unlessMissing(() => fs.linkSync(original, kept)) === "missing") continue;
        this.#logs.set(key, { server, name, original, inode, kept });
      }
    }
  }

  /** Call it after all servers have exited. */
  read(report: ReportViolation): void {
    const { juteMaxBuffer, juteMaxBufferExtra } = DEFAULT_SERVER_CONFIG;
    for (const { server, name, original, inode, kept } of this.#logs.values()) {
      const bytes = fs.readFileSync(kept);
      const isThere = inodeOf(original) === inode;
      for (const { zxid: first } of logsIn([{ name, size: bytes.length }])) {
        const reader = new TxnLogReader(first, juteMaxBuffer + juteMaxBufferExtra);
        reader.feed(bytes, true);
        while (reader.next() === "entry") {
          const payload = reader.bytes.slice(reader.start, reader.end);
          const zxid = zxidIn(payload, 0);
          if (isThere) this.#held.add(`${server} ${zxid}`);
          const known = this.payloads.get(zxid);
          if (known === undefined) this.payloads.set(zxid, payload);
          else if (Buffer.compare(known, payload) !== 0) {
            report("I4", finding`${{ server }} logged a second, different txn as ${{ zxid }}`);
          }
        }
      }
    }
  }

  holds(server: string, zxid: number): boolean {
    return this.#held.has(`${server} ${zxid}`);
  }
}

export function namesIn(directory: string): readonly string[] {
  const names = unlessMissing(() => fs.readdirSync(directory));
  return names === "missing" ? [] : names;
}
function inodeOf(file: string): number | undefined {
  return fs.statSync(file, { throwIfNoEntry: false })?.ino;
}
export function unlessMissing<T>(call: () => T): T | "missing" {
  try {
    return call();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return "missing";
    throw error;
  }
}
