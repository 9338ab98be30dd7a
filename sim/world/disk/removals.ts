/**
 * What one process sees of a disk from which another process removes files. As in POSIX, a removed file that is open can
 * still be written and synced, and nothing can be created in a removed directory.
 */
import type { DirectoryName, FileName, InspectedFile, Inspection } from "../../../core/actor.ts";
import { LOG_DIRECTORY, SNAPSHOT_DIRECTORY } from "../../../core/storage/disk/files.ts";
import { FileLedger, isRecorded } from "../../../core/storage/lost-files/ledger.ts";
import type { DiskFile } from "./file-image.ts";

/** Names are those that the server uses: see {@link serverNameOf}. */
export class Removals {
  /** The files that are open, and have no name any more. */
  readonly unlinked: Map<string, DiskFile> = new Map();
  readonly directories: Set<string> = new Set();
  readonly #ledger = new FileLedger<DiskFile>();
  readonly #files: () => Map<string, DiskFile>;
  #missed: { files: FileName[]; directories: DirectoryName[] } = { files: [], directories: [] };

  constructor(files: () => Map<string, DiskFile>) {
    this.#files = files;
    for (const [name, file] of files()) this.onNamed(name, file);
  }

  /** The server has given `name` to a file, or has taken it away. */
  onNamed(name: string, file: DiskFile | undefined): void {
    this.unlinked.delete(name);
    if (!isRecorded(name)) return;
    this.#missed.files = this.#missed.files.filter((one) => one !== name);
    if (file === undefined) this.#ledger.delete(name);
    else this.#ledger.set(name, file);
  }

  lacksDirectoryOf(name: string): boolean {
    return this.directories.has(name.slice(0, name.lastIndexOf("/")));
  }

  inspect(): Inspection {
    const present = this.#files();
    const states = new Map<FileName, InspectedFile["state"]>();
    for (const [name, file] of this.#ledger.recent())
      states.set(name, present.get(name) === file ? "intact" : present.has(name) ? "replaced" : "removed");
    const files = this.#ledger.compare(new Set([...present.keys()].filter(isRecorded)), states);
    const directories = [SNAPSHOT_DIRECTORY, LOG_DIRECTORY].filter((one) => this.directories.has(one));
    this.#missed = { files: files.flatMap(({ file, state }) => (state === "removed" ? [file] : [])), directories };
    return { kind: "inspected", files, directories: directories.map((directory) => ({ directory, state: "removed" })) };
  }

  reclaim(): void {
    const { files, directories } = this.#missed;
    for (const name of files) this.onNamed(name, undefined);
    for (const directory of directories) this.directories.delete(directory);
    // These were never created.
    for (const [name, file] of this.unlinked) if (file.failure === "missing") this.unlinked.delete(name);
  }
}

/** On one volume the logs lie in `data`, but the server still calls them `log/…`. */
export function serverNameOf(path: string): string {
  return path.replace(/^data(?=\/version-2\/(log\.|\w+-\d+-log\.|(probe|txns)\.tmp$))/, "log");
}
