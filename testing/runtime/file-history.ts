/** Records which run of a test wrote which file, to detect a run that reads a file left by an earlier one. */
import { existsSync } from "node:fs";
import path from "node:path";

/** `probe`: whether it exists, or its size. `update`: reads and writes. `change`: any other change, such as a removal. */
export type FileUse = "read" | "probe" | "replace" | "append" | "update" | "change" | "mkdir";

const FILES_MAX = 10_000;

export class FileHistory {
  readonly #written = new Map<string, { readonly run: object; readonly isLog: boolean }>();

  /** The test body has used the file. What it writes is meant for every run. */
  prepared(file: string, use: FileUse): void {
    if (use !== "replace" && use !== "change") return;
    for (const name of this.#written.keys())
      if (name === file || name.startsWith(file + path.sep)) this.#written.delete(name);
  }

  /** Returns the file of an earlier run that this use depends on. */
  used(run: object, file: string, use: FileUse, isListing: boolean): string | undefined {
    const isLeft = (name: string): boolean => {
      const entry = this.#written.get(name);
      // Loggers look at the size of their files.
      const isIgnored = entry?.isLog === true && (use === "probe" || isListing);
      return entry !== undefined && entry.run !== run && !isIgnored && existsSync(name);
    };
    if (isListing) return [...this.#written.keys()].find((name) => path.dirname(name) === file && isLeft(name));
    if (use === "change" || use === "mkdir") return undefined;
    if (use !== "replace" && isLeft(file)) return use === "append" ? undefined : file;
    if (use === "read" || use === "probe") return undefined;
    if (this.#written.size >= FILES_MAX) this.#written.delete(this.#written.keys().next().value!);
    this.#written.set(file, { run, isLog: use === "append" });
    return undefined;
  }
}
