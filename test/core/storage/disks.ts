/** Disks with given files. A name without a directory is in the `version-2` that a server would write it to. */
import { NO_FACTS } from "../../../core/actor.ts";
import { intactEntries } from "../../../core/storage/log/log-scan.ts";
import type { DiskFault } from "../../../sim/world/disk/faults.ts";
import { ascii } from "../../support/bytes.ts";
import { MemoryDisk } from "../../support/memory-disk.ts";
import type { Files } from "../../support/sim-storage.ts";
import { SimStorage } from "../../support/sim-storage.ts";
import { HistoryWriter } from "../../support/storage-history.ts";

/** Undefined removes a file. */
type Changes = Readonly<Record<string, string | Uint8Array | undefined>>;

const pathOf = (name: string): string =>
  name.includes("/") ? name : `${name.startsWith("log") ? "log" : "data"}/version-2/${name}`;

export function filesOf(changes: Changes, base: Files = new Map()): Map<string, Uint8Array> {
  const files = new Map(base);
  for (const [name, content] of Object.entries(changes)) {
    if (content === undefined) files.delete(pathOf(name));
    else files.set(pathOf(name), typeof content === "string" ? ascii(content) : content);
  }
  return files;
}

/** `said` has the lines of the server's log. */
export function diskOf(changes: Changes = {}, base?: Files) {
  const said: string[] = [];
  const log = (level: string, message: string, fields = {}) =>
    void said.push(`${level}: ${message} ${Object.values(fields).join(" ")}`.trimEnd());
  const disk = new MemoryDisk({ ...NO_FACTS, log });
  for (const file of filesOf(changes, base)) disk.write(...file);
  const text = (name: string) =>
    disk.files.has(pathOf(name)) ? new TextDecoder().decode(disk.read(pathOf(name))) : undefined;
  return Object.assign(disk, { said, text });
}

/** Each such operation on a name that contains `name` fails. */
export function failing(files: Files, verb: DiskFault["verb"], name: string, error: DiskFault["error"] = "io") {
  const disk = new SimStorage(files);
  disk.fail({ verb, name, error, times: Infinity });
  return disk;
}

/** snapshot.0, log.1, snapshot.3, log.4, log.7. */
export function nineTxns(): Map<string, Uint8Array> {
  const writer = new HistoryWriter();
  for (let i = 1; i <= 9; i++) {
    writer.write();
    if (i === 3) writer.snapshot();
    if (i === 6) writer.roll();
  }
  return new Map(writer.files());
}

/** Where each intact entry of a log begins. */
export const entryOffsets = (log: Uint8Array): number[] => Array.from(intactEntries(log), ({ offset }) => offset);
