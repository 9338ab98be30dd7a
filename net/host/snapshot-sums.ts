/**
 * The checksums of the snapshots that a server has written or loaded. With them the inventory can tell a snapshot that
 * another process has packed and unpacked from a different one. They are computed from the bytes that pass anyway.
 */
import type { FileName } from "../../core/actor.ts";
import { crc32 } from "../../core/base/checksums.ts";

export interface Sum {
  readonly size: number;
  readonly crc: number;
}

export const EMPTY_SUM: Sum = { size: 0, crc: 0 };
const PREFIX = "data/version-2/snapshot.";
/** So many snapshots that another process has removed are recognized if they return. */
const REMOVED_MAX = 8;

export function extended({ size, crc }: Sum, bytes: Uint8Array): Sum {
  return { size: size + bytes.length, crc: crc32(bytes, 0, bytes.length, crc) };
}

export class SnapshotSums {
  /** Also of the temporary files. */
  readonly #own = new Map<FileName, Sum>();
  /** Of the files that are being read from their beginning. */
  readonly #partial = new Map<FileName, Sum>();
  /** In the order of their removal. The server may have written the same tree under that name since, in other bytes. */
  readonly #removed = new Map<FileName, Sum>();

  /** The contents that are the server's own under this name. */
  of(file: FileName): Sum[] {
    return [this.#own.get(file), this.#removed.get(file)].filter((sum) => sum !== undefined);
  }

  onAppended(file: FileName, bytes: Uint8Array): void {
    if (file.startsWith(PREFIX)) this.#own.set(file, extended(this.#own.get(file) ?? EMPTY_SUM, bytes));
  }

  onRead(file: FileName, offset: number, bytes: Uint8Array, endOfFile: boolean): void {
    if (!file.startsWith(PREFIX) || this.#own.has(file)) return;
    const before = offset === 0 ? EMPTY_SUM : this.#partial.get(file);
    if (before?.size !== offset) return;
    this.#partial.delete(file);
    (endOfFile ? this.#own : this.#partial).set(file, extended(before, bytes));
  }

  onRenamed(from: FileName, to: FileName): void {
    const sum = this.#own.get(from);
    this.forget(from);
    this.forget(to);
    if (sum !== undefined && to.startsWith(PREFIX)) this.#own.set(to, sum);
  }

  onRemovedByOther(file: FileName): void {
    const sum = this.#own.get(file);
    this.forget(file);
    if (sum !== undefined) this.#removed.set(file, sum);
    if (this.#removed.size > REMOVED_MAX) this.#removed.delete(this.#removed.keys().next().value!);
  }

  /** The file was found to have one of the sums {@link of} it. */
  onCompared(file: FileName, sum: Sum): void {
    this.#own.set(file, sum);
  }

  /** After a TRUNC, a SNAP or a restore, the removed snapshots may be of another history. */
  onHistoryRewritten(): void {
    this.#removed.clear();
  }

  forget(file: FileName): void {
    this.#own.delete(file);
    this.#partial.delete(file);
  }
}
