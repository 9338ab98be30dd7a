/** What a client must know about the ends of a node's 32-bit counters. */
import type { Stat } from "../protocol/data.ts";
import type { WriteOperation } from "./transactions.ts";

/** A parent's count of creates stops here. */
export const SEQUENCE_MAX: number = 2 ** 31 - 1;
/** With fewer numbers left, other clients could use them up between a read of the counter and a create. */
export const NUMBERS_LEFT_MIN: number = 2 ** 20;

/** The number of the next sequential child. A stat's cversion counts creates and deletes. */
export function counterOf({ cversion, numChildren }: Stat): number {
  return ((cversion + numChildren) >>> 0) / 2;
}

export function numbersLeft(stat: Stat): number {
  return SEQUENCE_MAX - counterOf(stat);
}

/**
 * Whether the node has used up its sequence numbers. They then repeat, and only a delete changes its pzxid. After a
 * reconnect, Apache's servers therefore fire no child watch for the creates that a client has missed.
 */
export function isCounterFull(stat: Stat): boolean {
  return counterOf(stat) === SEQUENCE_MAX;
}

/** Whether a parent may give this number to more than one child. Apache's is negative while another create is in flight. */
export function mayRepeat(sequence: number): boolean {
  return sequence < 0 || sequence === SEQUENCE_MAX;
}

/**
 * The operations that make `write` only if its node has `version`, as read from a stat. Without a version, the write has
 * no condition. Apache 3.9 lets a node reach version -1, which in a request means "any". But only from there does a write
 * lead to version 0.
 */
export function ifVersion(
  write: Extract<WriteOperation, { type: "setData" | "delete" }>,
  version: number | undefined,
): WriteOperation[] {
  const { path } = write;
  if (version !== -1) return [{ ...write, version }];
  if (write.type === "setData") return [write, { type: "check", path, version: 0 }];
  return [
    { type: "setData", path, data: null },
    { ...write, version: 0 },
  ];
}
