/** A temporary directory for each process under test, removed at the end of the run. */
import { mkdirSync, mkdtempSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";

export class Directories {
  #root: string | undefined;
  readonly #workingDirectory: string = process.cwd();
  readonly #paths = new Map<string, string>();

  /** Returns the process's directory, which is created on first use. */
  of(process: string): string {
    let directory = this.#paths.get(process);
    if (directory !== undefined) return directory;
    this.#root ??= realpathSync(mkdtempSync(path.join(tmpdir(), "vivarium-files-")));
    // A name is any text, and must not lead out of the root.
    directory = path.join(this.#root, `${this.#paths.size + 1}-${process.replace(/\W/g, "_").slice(0, 40)}`);
    mkdirSync(directory);
    this.#paths.set(process, directory);
    return directory;
  }

  remove(): void {
    if (this.#root === undefined) return;
    // The working directory is real and shared, and reports are written relative to it.
    if (process.cwd().startsWith(this.#root)) process.chdir(this.#workingDirectory);
    rmSync(this.#root, { recursive: true, force: true, maxRetries: 3 });
  }
}
