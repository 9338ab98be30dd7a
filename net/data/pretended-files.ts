/** A server's files as they would be after the changes of a dry run. The real files are only read. */
import fs from "node:fs";
import type { DirectoryName, DiskOutcome, FileEntry, FileName } from "../../core/actor.ts";
import { baseNameOf, fileIn } from "../../core/storage/disk/files.ts";

/** What a dry run has done to the real files. */
export interface Changes {
  readonly removed: Set<FileName>;
  readonly lengths: Map<FileName, number>;
}

export function noChanges(): Changes {
  return { removed: new Set(), lengths: new Map() };
}

/** A real file, or one that the dry run wrote. */
type Content = { readonly real: FileName } | Written;

interface Written {
  /** At most WRITTEN_BYTES_MAX of them. */
  readonly bytes: Uint8Array;
  readonly size: number;
}

/** Recovery reads back its notes and epoch files, but never its copies of logs, which can be large. */
const WRITTEN_BYTES_MAX: number = 64 * 1024;

export class PretendedFiles {
  readonly #pathOf: (name: string) => string;
  readonly #changes: Changes;
  /** The names that no longer lead to the real file of that name. Undefined: removed. */
  readonly #names = new Map<FileName, Content | undefined>();

  constructor(pathOf: (name: string) => string, changes: Changes) {
    this.#pathOf = pathOf;
    this.#changes = changes;
  }

  /** Recovery appends only to files that it creates. */
  append(name: FileName, more: Uint8Array): void {
    const content = this.#names.get(name);
    const { bytes, size } = content === undefined || "real" in content ? { bytes: Buffer.alloc(0), size: 0 } : content;
    const held = Buffer.concat([bytes, more.subarray(0, WRITTEN_BYTES_MAX - bytes.length)]);
    this.#names.set(name, { bytes: held, size: size + more.length });
  }

  rename(from: FileName, to: FileName): void {
    const content = this.#contentOf(from);
    this.remove(from);
    this.#names.set(to, content);
  }

  remove(name: FileName): void {
    const content = this.#contentOf(name);
    if (content !== undefined && "real" in content) this.#changes.removed.add(content.real);
    this.#names.set(name, undefined);
  }

  truncate(name: FileName, size: number): void {
    const content = this.#contentOf(name);
    if (content === undefined) return;
    if ("real" in content) this.#changes.lengths.set(content.real, size);
    else this.#names.set(name, { bytes: content.bytes.subarray(0, size), size });
  }

  list(directory: DirectoryName): FileEntry[] {
    const path = this.#pathOf(directory);
    const changed = [...this.#names.keys()].filter((file) => file === fileIn(directory, baseNameOf(file)));
    const names = new Set([...(fs.existsSync(path) ? fs.readdirSync(path) : []), ...changed.map(baseNameOf)]);
    return [...names].sort().flatMap((name) => {
      const size = this.#sizeOf(this.#contentOf(fileIn(directory, name)));
      return size === undefined ? [] : { name, size };
    });
  }

  read(name: FileName, offset: number, length: number): DiskOutcome {
    const content = this.#contentOf(name);
    if (content === undefined) return { kind: "failed", error: "missing", detail: `${this.#pathOf(name)} is removed` };
    if ("bytes" in content) {
      const bytes = Uint8Array.from(content.bytes.subarray(offset, offset + length));
      return { kind: "read", bytes, endOfFile: offset + length >= content.bytes.length };
    }
    const fd = fs.openSync(this.#pathOf(content.real), "r");
    try {
      const size = this.#changes.lengths.get(content.real) ?? fs.fstatSync(fd).size;
      const bytes = new Uint8Array(Math.max(0, Math.min(length, size - offset)));
      const count = fs.readSync(fd, bytes, 0, bytes.length, offset);
      return { kind: "read", bytes: bytes.subarray(0, count), endOfFile: offset + count >= size };
    } finally {
      fs.closeSync(fd);
    }
  }

  #contentOf(name: FileName): Content | undefined {
    return this.#names.has(name) ? this.#names.get(name) : { real: name };
  }

  /** Undefined if it is no file. */
  #sizeOf(content: Content | undefined): number | undefined {
    if (content === undefined || "bytes" in content) return content?.size;
    const stat = fs.statSync(this.#pathOf(content.real), { throwIfNoEntry: false });
    return stat?.isFile() === true ? (this.#changes.lengths.get(content.real) ?? stat.size) : undefined;
  }
}
