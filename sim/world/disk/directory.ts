/** One directory of a simulated disk: its current entries, and the durable ones that survive a power loss. */
import type { Prng } from "../../../core/base/prng.ts";
import type { DiskFile, Survival } from "./file-image.ts";

type NameChange =
  | { readonly kind: "link"; readonly name: string; readonly file: DiskFile }
  | { readonly kind: "unlink"; readonly name: string }
  | { readonly kind: "rename"; readonly from: string; readonly to: string; readonly file: DiskFile };

/** Its names have no directory part. */
export class Directory {
  names: Map<string, DiskFile> = new Map();
  #durable: Map<string, DiskFile> = new Map();
  #changes: NameChange[] = [];

  change(change: NameChange): void {
    apply(this.names, change);
    this.#changes.push(change);
  }
  sync(): void {
    for (const change of this.#changes) apply(this.#durable, change);
    this.#changes = [];
  }

  /** A deep copy in which everything is durable. */
  copy(): Directory {
    const copy = new Directory();
    for (const [name, file] of this.names) copy.change({ kind: "link", name, file: file.copy() });
    copy.sync();
    return copy;
  }

  /** A copy with the same unsynced changes. `copyOf` gives each file's copy. */
  fork(copyOf: (file: DiskFile) => DiskFile): Directory {
    const copy = new Directory();
    for (const [name, file] of this.#durable) copy.#durable.set(name, copyOf(file));
    copy.names = new Map(copy.#durable);
    for (const one of this.#changes) copy.change(one.kind === "unlink" ? one : { ...one, file: copyOf(one.file) });
    return copy;
  }

  /** Keeps the durable entries, and the unsynced changes that `survival` selects. */
  losePower(survival: Exclude<Survival, "mixed">, prng: Prng): void {
    const changes = this.#changes;
    const kept = survival === "prefix" ? prng.below(changes.length + 1) : changes.length;
    for (let i = 0; i < kept; i++) {
      const keep = survival === "everything" || survival === "prefix" || (survival !== "nothing" && prng.chance(1, 2));
      if (keep) apply(this.#durable, changes[i]!);
    }
    this.names = new Map(this.#durable);
    this.#changes = [];
  }
}

function apply(names: Map<string, DiskFile>, change: NameChange): void {
  if (change.kind === "link") names.set(change.name, change.file);
  else if (change.kind === "unlink") names.delete(change.name);
  else {
    names.delete(change.from);
    names.set(change.to, change.file);
  }
}
