/**
 * One file of a simulated disk: its current content, its durable content, and the unsynced changes between them. A sync
 * makes the changes durable; a power loss keeps some of them.
 */
import type { DiskError } from "../../../core/actor.ts";
import type { Prng } from "../../../core/base/prng.ts";
import { allocateBytes, copyBytes } from "../../../core/base/bytes.ts";

export const SURVIVALS = ["nothing", "everything", "prefix", "suffix", "sectors", "mixed"] as const;
/**
 * Which unsynced writes survive a power loss. `prefix`: the earlier ones, the last torn at any byte. `suffix`: the
 * later ones, the first torn. `sectors`: any of the written sectors. `mixed`: a random choice for each file.
 */
export type Survival = (typeof SURVIVALS)[number];

const MIXED_CHOICES: readonly Exclude<Survival, "mixed">[] = [
  "nothing",
  "everything",
  "prefix",
  "prefix",
  "suffix",
  "sectors",
];

export function drawSurvival(survival: Survival, prng: Prng): Exclude<Survival, "mixed"> {
  return survival === "mixed" ? MIXED_CHOICES[prng.below(MIXED_CHOICES.length)]! : survival;
}

export const SECTOR_BYTES = 512;
const NO_BYTES = new Uint8Array(0);

export interface Write {
  readonly kind: "write";
  readonly offset: number;
  readonly bytes: Uint8Array;
}

type Change = Write | { readonly kind: "resize"; readonly size: number };

/** Bytes, followed by zeros up to `size`. Preallocated zeros take no memory. */
class Content {
  bytes: Uint8Array = NO_BYTES;
  filled = 0;
  size = 0;

  write(offset: number, source: Uint8Array, start = 0, end: number = source.length): void {
    const stop = offset + end - start;
    if (stop > this.bytes.length) {
      const grown = allocateBytes(Math.max(stop, this.bytes.length * 2, 64));
      copyBytes(this.bytes, 0, this.filled, grown, 0);
      this.bytes = grown;
    }
    this.bytes.set(start === 0 && end === source.length ? source : source.subarray(start, end), offset);
    if (stop > this.filled) this.filled = stop;
    if (stop > this.size) this.size = stop;
  }

  resize(size: number): void {
    this.size = size;
    if (size >= this.filled) return;
    // A later write beyond the new end must find zeros there.
    this.bytes.fill(0, size, this.filled);
    this.filled = size;
  }

  read(offset: number, length: number): Uint8Array {
    const stop = Math.min(this.size, offset + length);
    const bytes = allocateBytes(Math.max(0, stop - offset));
    if (offset < this.filled) copyBytes(this.bytes, offset, Math.min(stop, this.filled), bytes, 0);
    return bytes;
  }

  has({ offset, bytes }: Write): boolean {
    return bytes.every((byte, i) => byte === (this.bytes[offset + i] ?? 0));
  }

  /** For a new one. */
  assign({ bytes, filled, size }: Content): void {
    this.write(0, bytes, 0, filled);
    this.resize(size);
  }

  apply(change: Change): void {
    if (change.kind === "resize") this.resize(change.size);
    else this.write(change.offset, change.bytes);
  }
}

export class DiskFile {
  #current: Content = new Content();
  /** Durable content without {@link #synced}, which is merged in lazily: few disks lose power. */
  readonly #durable: Content = new Content();
  #synced: Change[] = [];
  #changes: Change[] = [];
  /** Changes whose sync failed: a kernel may have dropped them and yet call a later sync a success. */
  #failedChanges: Change[] = [];
  /** Where the next append goes. */
  #position = 0;
  /** The error of a failed append. Later appends are dropped until the process is notified, so the file has no gap. */
  failure: DiskError | undefined;
  /** @internal The name that was needed both for a file and for a directory, if that is the cause of {@link failure}. */
  conflict: string | undefined;
  /** The number of the last request that the process made before it was notified of the failure. */
  failureToldAt: number = Infinity;
  /** @internal The first write that a power loss has not kept whole, until the file is cut. */
  tornWrite: Write | undefined;

  get size(): number {
    return this.#current.size;
  }
  get isSynced(): boolean {
    return this.#changes.length === 0;
  }
  /** Bytes that take room on the disk. */
  get filled(): number {
    return this.#current.filled;
  }

  append(bytes: Uint8Array): void {
    if (bytes.length > 0) this.#change({ kind: "write", offset: this.#position, bytes });
    this.#position += bytes.length;
  }
  /** Only `written` was written, and the append position has not moved. */
  appendFailed(written: Uint8Array, error: DiskError): void {
    if (written.length > 0) this.#change({ kind: "write", offset: this.#position, bytes: written });
    this.failure ??= error;
  }
  /** A misdirected append: it overwrites offset `to`, and leaves zeros where it belongs. */
  appendAstray(bytes: Uint8Array, to: number): void {
    this.#change({ kind: "write", offset: to % Math.max(1, this.#position), bytes });
    this.#position += bytes.length;
    this.reserve(this.#position);
  }
  reserve(length: number): void {
    if (length > this.size) this.#change({ kind: "resize", size: length });
  }
  /** The error for the request with this number, if the process made it before it was notified of the failure. */
  failureFor(request: number): DiskError | undefined {
    if (request <= this.failureToldAt) return this.failure;
    this.failure = undefined;
    this.conflict = undefined;
    this.failureToldAt = Infinity;
    return undefined;
  }

  truncate(length: number): void {
    if (length !== this.size) this.#change({ kind: "resize", size: length });
    this.#position = length;
    this.tornWrite = undefined;
  }
  read(offset: number, length: number): Uint8Array {
    return this.#current.read(offset, length);
  }

  sync(): void {
    for (const change of this.#changes) this.#synced.push(change);
    this.#changes = [];
  }
  syncFailed(): void {
    this.#failedChanges.push(...this.#changes);
    this.#changes = [];
  }

  /** Flips bits of the durable byte at `at`, modulo the length. False if the file is empty. */
  rot(at: number, mask: number): boolean {
    const durable = this.#mergeSynced();
    if (durable.filled === 0) return false;
    const offset = at % durable.filled;
    durable.bytes[offset]! ^= mask;
    if (offset < this.#current.filled) this.#current.bytes[offset]! ^= mask;
    return true;
  }

  /** A copy in which everything is durable. */
  copy(): DiskFile {
    const copy = new DiskFile();
    copy.append(this.read(0, this.filled));
    copy.truncate(this.size);
    copy.sync();
    return copy;
  }

  /** A copy with the same unsynced changes. */
  fork(): DiskFile {
    const copy = new DiskFile();
    copy.#current.assign(this.#current);
    copy.#durable.assign(this.#mergeSynced());
    copy.tornWrite = this.tornWrite;
    copy.#changes = [...this.#changes];
    copy.#failedChanges = [...this.#failedChanges];
    return copy;
  }

  /** Keeps the durable content, and the unsynced changes that `survival` selects. */
  losePower(survival: Exclude<Survival, "mixed">, prng: Prng): void {
    const changes = [...this.#failedChanges, ...this.#changes];
    const content = this.#mergeSynced();
    if (survival === "everything") for (const change of changes) content.apply(change);
    else if (survival === "prefix") applyPrefix(content, changes, prng);
    else if (survival === "suffix") applySuffix(content, changes, prng);
    else if (survival === "sectors") applySectors(content, changes, prng);
    this.tornWrite ??= changes.filter((change) => change.kind === "write").find((write) => !content.has(write));
    this.#resetToDurable();
  }

  /** After a power loss: if the file has lost its first byte, it loses its whole first sector, as on a real disk. */
  loseHeaderSector(): void {
    if (this.#durable.bytes[0] !== 0) return;
    for (const { bytes, filled } of [this.#durable, this.#current]) bytes.fill(0, 0, Math.min(filled, SECTOR_BYTES));
  }

  /** The process ended, the kernel did not: nothing that was written is lost. */
  loseProcess(): void {
    this.failure = undefined;
    this.conflict = undefined;
    this.failureToldAt = Infinity;
    this.#position = this.size;
  }

  #mergeSynced(): Content {
    for (const change of this.#synced) this.#durable.apply(change);
    this.#synced = [];
    return this.#durable;
  }

  #change(change: Change): void {
    this.#current.apply(change);
    this.#changes.push(change);
  }

  #resetToDurable(): void {
    const content = this.#durable;
    this.#current = new Content();
    this.#current.assign(content);
    this.#changes = [];
    this.#failedChanges = [];
    this.failure = undefined;
    this.conflict = undefined;
    this.failureToldAt = Infinity;
    this.#position = content.size;
  }
}

function applyPrefix(content: Content, changes: readonly Change[], prng: Prng): void {
  const whole = prng.below(changes.length + 1);
  for (let i = 0; i < whole; i++) content.apply(changes[i]!);
  const torn = changes[whole];
  if (torn?.kind !== "write" || torn.bytes.length < 2) return;
  content.write(torn.offset, torn.bytes, 0, 1 + prng.below(torn.bytes.length - 1));
}

function applySuffix(content: Content, changes: readonly Change[], prng: Prng): void {
  const first = prng.below(changes.length + 1);
  for (let i = first; i < changes.length; i++) {
    const change = changes[i]!;
    const cut = i === first && change.kind === "write" ? prng.below(change.bytes.length) : 0;
    if (change.kind === "write") content.write(change.offset + cut, change.bytes, cut);
    else content.apply(change);
  }
}

/** Each sector is written completely or not at all, at random. */
function applySectors(content: Content, changes: readonly Change[], prng: Prng): void {
  for (const change of changes) {
    if (change.kind === "resize") {
      if (prng.chance(1, 2)) content.apply(change);
      continue;
    }
    for (let start = 0; start < change.bytes.length;) {
      const offset = change.offset + start;
      const end = Math.min(change.bytes.length, start + SECTOR_BYTES - (offset % SECTOR_BYTES));
      if (prng.chance(1, 2)) content.write(offset, change.bytes, start, end);
      start = end;
    }
  }
}
