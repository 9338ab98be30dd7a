/** The ways in which client libraries differ in their handshake and in how they set their watches again. All are legal. */
import * as v from "valibot";
import type { Millis } from "../../core/actor.ts";
import type { Schema } from "../base/schema.ts";
import { atMost, count, exactly, flag, int32, millis, oneOf } from "../base/schema.ts";
import type { Rearmed } from "./history.ts";

/** How a client that speaks the protocol itself departs from Java's client. Every field is optional. */
export interface Dialect {
  /** Servers ignore it. Default 0. */
  readonly protocolVersion?: number;
  /** The connect request ends before its `readOnly` field, as before ZooKeeper 3.4. */
  readonly omitsReadOnly?: boolean;
  /** The password with which it asks for a new session. Default: 16 zeros. */
  readonly firstPassword?: "empty" | "null";
  /** The timeout that it asks for when it resumes a session. Default: its `sessionTimeout`. */
  readonly resumeTimeout?: Millis;
  /** A new session starts from zxid 0, so it may see an older state than the session before. */
  readonly forgetsZxid?: boolean;
  /** The xid of a session's first request. Default 1. */
  readonly firstXid?: number;
  /** It sends setWatches instead of setWatches2 when it has no persistent watch. */
  readonly oldSetWatches?: boolean;
  /** The most paths in one setWatches request. Default: all. */
  readonly watchesPerPacket?: number;
  /** The zxid in setWatches: 0, or the newest in a reply or an event. Default: the newest in a reply. */
  readonly watchesSince?: "zero" | "event";
}

/** The checkers order a session's requests by xid, so it must not wrap. */
export const FIRST_XID_MAX = 0x7ff0_0000;

export const dialectSchema: Schema<Dialect> = exactly({
  protocolVersion: v.exactOptional(int32),
  omitsReadOnly: v.exactOptional(flag),
  firstPassword: v.exactOptional(oneOf(["empty", "null"])),
  resumeTimeout: v.exactOptional(millis),
  forgetsZxid: v.exactOptional(flag),
  firstXid: v.exactOptional(atMost(count, FIRST_XID_MAX)),
  oldSetWatches: v.exactOptional(flag),
  watchesPerPacket: v.exactOptional(count),
  watchesSince: v.exactOptional(oneOf(["zero", "event"])),
});

const LISTS = ["data", "exist", "child", "persistent", "recursive"] as const;

/** Splits watches into requests of at most `size` paths. */
export function splitWatches(watches: Rearmed, size: number): Rearmed[] {
  const all = LISTS.flatMap((list) => watches[list].map((path) => ({ list, path })));
  const packets: Rearmed[] = [];
  for (let at = 0; at < all.length; at += size) {
    const part = all.slice(at, at + size);
    const [data, exist, child, persistent, recursive] = LISTS.map((name) =>
      part.flatMap(({ list, path }) => (list === name ? [path] : [])),
    ) as [string[], string[], string[], string[], string[]];
    packets.push({ seen: watches.seen, data, exist, child, persistent, recursive });
  }
  return packets;
}
