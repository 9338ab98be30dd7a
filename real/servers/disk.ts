/** Copies and replaces the files in a real server's data directory, for faults that lose or roll back a disk. */
import fs from "node:fs";
import path from "node:path";
import type { AnyDisk } from "../../sim/faults/fault-kind.ts";

type Files = ReturnType<AnyDisk["copy"]>;

export class RealDisk implements AnyDisk {
  readonly #directory: string;
  #next: Files | undefined;

  /** `directory`: the `version-2` below the server's dataDir. */
  constructor(directory: string) {
    this.#directory = directory;
  }

  copy(): Files {
    return new Map(this.#names().map((name) => [name, fs.readFileSync(path.join(this.#directory, name))]));
  }
  /** Takes effect at {@link settle}. The caller must kill the server at once. */
  replace(copy: Files): void {
    this.#next = copy;
  }
  /** Applies a pending replacement. Call it while the server is down. */
  settle(): void {
    if (this.#next === undefined) return;
    for (const name of this.#names()) fs.rmSync(path.join(this.#directory, name));
    for (const [name, bytes] of this.#next) fs.writeFileSync(path.join(this.#directory, name), bytes as Uint8Array);
    this.#next = undefined;
  }

  #names(): readonly string[] {
    return fs.existsSync(this.#directory) ? fs.readdirSync(this.#directory) : [];
  }
}
