/**
 * Log entries that wait in memory. They are divided into batches, each within the bound of bytes and for one file, and a
 * batch is divided into groups, each within the bound of time. So one sync may cover a group.
 */
import type { Millis } from "../../actor.ts";
import type { Zxid } from "../../base/zxid.ts";
import { invariant } from "../../invariant.ts";
import { Writer } from "../../jute/writer.ts";
import type { Audit } from "../../verify.ts";
import { TimeRange } from "./unsynced-bounds.ts";

/** A staged log takes this many syncs, with those of its name and its mark. */
const GROUPS_IN_PLACE_MAX = 5;

export interface Entries {
  readonly bytes: Uint8Array;
  readonly first: Zxid;
  readonly last: Zxid;
}

interface Group {
  /** Its offset in the batch. */
  readonly start: number;
  readonly first: Zxid;
  last: Zxid;
  readonly times: TimeRange;
}

interface Batch {
  readonly writer: Writer;
  /** Those that are still held; at least one. */
  readonly groups: Group[];
  /** Only an open batch takes more entries. `ends-file`: the log rolls after it. */
  state: "open" | "closed" | "ends-file";
}

export class HeldEntries {
  readonly #bytesMax: number;
  readonly #batches: Batch[] = [];
  /** In bytes. */
  length = 0;

  /** Only a batch of one entry has more than `bytesMax`. */
  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  get hasRoll(): boolean {
    return this.#batches.some(({ state }) => state === "ends-file");
  }

  /** Whether appending the first batch would break the bound of bytes, or take more syncs than a staged log. */
  get needsStaging(): boolean {
    const { writer, groups } = this.#first();
    return groups.length > GROUPS_IN_PLACE_MAX || writer.length > this.#bytesMax;
  }

  /** Returns the writer to which the caller must add the entry's `length` bytes. */
  add(zxid: Zxid, time: Millis, length: number): Writer {
    let batch = this.#batches.at(-1);
    if (batch?.state !== "open" || batch.writer.length + length > this.#bytesMax) {
      batch = { writer: new Writer(length), groups: [], state: "open" };
      this.#batches.push(batch);
    }
    let group = batch.groups.at(-1);
    if (group === undefined || !group.times.admits(time)) {
      group = { start: batch.writer.length, first: zxid, last: zxid, times: new TimeRange() };
      batch.groups.push(group);
    }
    group.last = zxid;
    group.times.add(time);
    this.length += length;
    return batch.writer;
  }

  /** The last entry ends its file. */
  roll(): void {
    const batch = this.#batches.at(-1);
    invariant(batch !== undefined, "an entry is held before the roll");
    batch.state = "ends-file";
  }

  firstGroup(): Entries & { readonly times: TimeRange } {
    const { writer, groups } = this.#first();
    const { start, first, last, times } = groups[0]!;
    return { bytes: writer.bytes.subarray(start, groups[1]?.start ?? writer.length), first, last, times };
  }

  /** The batch takes no more entries, but stays held. */
  closeFirstBatch(): Entries {
    const batch = this.#first();
    if (batch.state === "open") batch.state = "closed";
    const { writer, groups } = batch;
    const { start, first } = groups[0]!;
    return { bytes: writer.bytes.subarray(start, writer.length), first, last: groups.at(-1)!.last };
  }

  /** Removes the first group or batch. Returns whether the log rolls after it. */
  remove({ bytes, first, last }: Entries): boolean {
    const { groups, state } = this.#first();
    invariant(groups[0]?.first === first, "held entries are written in order");
    this.length -= bytes.length;
    groups.splice(0, groups.findIndex((group) => group.last === last) + 1);
    if (groups.length > 0) return false;
    this.#batches.shift();
    return state === "ends-file";
  }

  clear(): void {
    this.#batches.length = 0;
    this.length = 0;
  }

  #first(): Batch {
    const [batch] = this.#batches;
    invariant(batch !== undefined, "an entry is held");
    return batch;
  }

  verify(audit: Audit): void {
    const length = this.#batches.reduce((sum, { writer, groups }) => sum + writer.length - groups[0]!.start, 0);
    audit.equal("the bytes of the held entries", this.length, length);
  }
}
