/** One directory of a simulated disk: its current entries, and the durable ones that survive a power loss. */
import type { Prng } from "../../../core/base/prng.ts";
import type { DiskFile, Survival } from "./file-image.ts";

/** A rename between two directories. Each has one half of it, and both halves survive a power loss or neither does. */
export interface Move {
  /** Undefined until a sync of either directory, or a power loss, decides it. */
  survives?: boolean;
}

/** `request` is the number of the actor's operation that made it. */
type NameChange = { readonly move?: Move | undefined; readonly request?: number } & (
  | { readonly kind: "link"; readonly name: string; readonly file: DiskFile }
  | { readonly kind: "unlink"; readonly name: string }
  | { readonly kind: "rename"; readonly from: string; readonly to: string; readonly file: DiskFile }
);

/** Its names have no directory part. */
export class Directory {
  names: Map<string, DiskFile> = new Map();
  #durable: Map<string, DiskFile> = new Map();
  #changes: NameChange[] = [];

  change(change: NameChange): void {
    apply(this.names, change);
    this.#changes.push(change);
  }
  /** The changes of the requests after `last` stay unsynced. */
  sync(last: number = Infinity): void {
    const later: NameChange[] = [];
    for (const change of this.#changes) {
      if ((change.request ?? 0) > last) {
        later.push(change);
        continue;
      }
      apply(this.#durable, change);
      if (change.move !== undefined) change.move.survives = true;
    }
    this.#changes = later;
  }

  /** Removes a name durably, and makes no other change durable. */
  erase(name: string): void {
    this.names.delete(name);
    this.#durable.delete(name);
    this.#changes = this.#changes.flatMap((one): NameChange[] => {
      if (one.kind === "rename") return [one.to === name ? { kind: "unlink", name: one.from } : one];
      return one.name === name ? [] : [one];
    });
  }

  /** Makes the changes of the names with this prefix durable, and no others. */
  syncNames(prefix: string): void {
    const isMeant = (one: NameChange): boolean => (one.kind === "rename" ? one.to : one.name).startsWith(prefix);
    for (const change of this.#changes.filter(isMeant)) apply(this.#durable, change);
    this.#changes = this.#changes.filter((one) => !isMeant(one));
  }

  /** Whether a file could have this name after a power loss. */
  mayRestore(name: string): boolean {
    return this.#durable.has(name) || this.#changes.some((one) => (one.kind === "rename" ? one.to : one.name) === name);
  }

  unsynced(path: string): string[] {
    return this.#changes.flatMap((one) => {
      if (one.kind === "rename") return `rename ${path}/${one.from} ${one.to}`;
      if (one.kind === "unlink") return `remove ${path}/${one.name}`;
      return this.names.has(one.name) ? `create ${path}/${one.name}` : [];
    });
  }

  /** A deep copy in which everything is durable. */
  copy(): Directory {
    const copy = new Directory();
    for (const [name, file] of this.names) copy.change({ kind: "link", name, file: file.copy() });
    copy.sync();
    return copy;
  }

  /** A copy with the same unsynced changes. The functions give the copy of each file and move. */
  fork(copyOf: (file: DiskFile) => DiskFile, copyOfMove: (move: Move) => Move): Directory {
    const copy = new Directory();
    for (const [name, file] of this.#durable) copy.#durable.set(name, copyOf(file));
    copy.names = new Map(copy.#durable);
    for (const one of this.#changes) {
      const move = one.move && copyOfMove(one.move);
      copy.change(one.kind === "unlink" ? { ...one, move } : { ...one, move, file: copyOf(one.file) });
    }
    return copy;
  }

  /** Keeps the durable entries, and the unsynced changes that `survival` selects. */
  losePower(survival: Exclude<Survival, "mixed">, prng: Prng): void {
    const changes = this.#changes;
    const kept = survival === "prefix" ? prng.below(changes.length + 1) : changes.length;
    for (const [i, change] of changes.entries()) {
      const keep =
        survival === "everything" || (survival === "prefix" ? i < kept : survival !== "nothing" && prng.chance(1, 2));
      if (change.move === undefined ? keep : (change.move.survives ??= keep)) apply(this.#durable, change);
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
