/** Reads the files that a failing run wrote, before the next run overwrites them. */
import { lstatSync, readdirSync, readFileSync, realpathSync } from "node:fs";
import path from "node:path";
import { printable } from "../../core/base/printable.ts";

const FILES_MAX = 1000;
const ENTRIES_MAX = 100_000;
const BYTES_MAX = 64 * 1024 * 1024;

export class KeptFiles {
  /** By their paths below a failure's directory. */
  readonly files: Map<string, Buffer> = new Map();
  readonly warnings: Set<string> = new Set();
  readonly #since: number;
  #bytes = 0;
  #entries = 0;

  /** `since`: the modification time of a file that was made as the run began. Older files are not this run's. */
  constructor(since: number) {
    this.#since = since;
  }

  /** A file or directory of `--keep`. It keeps its relative path if it is below the working directory. */
  keep(name: string): void {
    const relative = path.relative(".", name);
    const as = path.join("files", relative.split(path.sep)[0] === ".." ? path.resolve(name) : relative);
    const hint = /[*?[]/.test(name) ? "; patterns are not expanded, so name the directory" : "";
    if (this.add(name, as) === 0)
      this.warnings.add(`--keep ${printable(name)}: the failing run wrote no such file${hint}`);
  }

  /** Returns how many files it found. Links below `source` are not followed. */
  add(source: string, as: string, since: number = this.#since): number {
    try {
      return this.#add(realpathSync(source), as, since);
    } catch (error) {
      return this.#failed(source, error);
    }
  }

  #add(source: string, as: string, since: number): number {
    if (this.#entries++ >= ENTRIES_MAX) return this.#full();
    try {
      const stat = lstatSync(source);
      if (stat.isDirectory())
        return readdirSync(source).reduce(
          (sum, name) => sum + this.#add(path.join(source, name), path.join(as, name), since),
          0,
        );
      if (!stat.isFile() || stat.mtimeMs < since) return 0;
      if (this.files.size >= FILES_MAX || this.#bytes + stat.size > BYTES_MAX) return this.#full();
      this.files.set(as, readFileSync(source));
      this.#bytes += stat.size;
      return 1;
    } catch (error) {
      return this.#failed(source, error);
    }
  }

  #full(): number {
    this.warnings.add(
      `not all files were kept: the limit is ${FILES_MAX} files and ${BYTES_MAX >> 20} MiB, among ${ENTRIES_MAX} names`,
    );
    return 1;
  }
  #failed(source: string, error: unknown): number {
    const { code } = error as NodeJS.ErrnoException;
    if (code === "ENOENT") return 0;
    this.warnings.add(`${printable(source)} cannot be kept (${code})`);
    return 1;
  }
}
