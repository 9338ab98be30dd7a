import type { MemoryDisk } from "../../support/memory-disk.ts";

/** From now on, every sync of a file whose name contains `part` fails. */
export function failSyncs(disk: MemoryDisk, part: string): void {
  const sync = disk.sync.bind(disk);
  disk.sync = (op, name) => {
    if (name.includes(part)) disk.files.get(name)!.failure = "io";
    sync(op, name);
  };
}
