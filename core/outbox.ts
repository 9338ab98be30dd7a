/**
 * The implementation of {@link Context}. It buffers the I/O ("effects") that an actor (a server or a client) requests
 * during one event, and passes it to an {@link EffectSink} in order when the handler has returned. Both hosts, the
 * simulator and the Node runtime, use it, so an event is atomic in both: a handler that throws leaves no effects.
 *
 * Slots and the byte arena are reused, so an event allocates nothing in the steady state. Bytes that the host's
 * pool has are not copied.
 */
import type { Address, ConnId, Context, DirectoryName, DiskOp, Facts, FileName, Millis } from "./actor.ts";
import type { BufferPool } from "./base/buffer-pool.ts";
import { copyBytes } from "./base/bytes.ts";
import { invariant } from "./invariant.ts";
import { released } from "./released.ts";

/** Once more than this is queued on a connection, the host calls `onDrained` when it has all been sent. */
export const QUEUED_HIGH_WATER: number = 256 * 1024;

/** Where effects go when an event is over. `bytes` is borrowed for the call only. No call may run an event. */
export interface EffectSink {
  connect(conn: ConnId, to: Address): void;
  send(conn: ConnId, bytes: Uint8Array, start: number, end: number): void;
  close(conn: ConnId, within?: Millis): void;
  pause(conn: ConnId): void;
  resume(conn: ConnId): void;
  append(file: FileName, bytes: Uint8Array, start: number, end: number): void;
  reserve(file: FileName, length: number): void;
  sync(op: DiskOp, file: FileName): void;
  syncDirectory(op: DiskOp, directory: DirectoryName): void;
  readAt(op: DiskOp, file: FileName, offset: number, length: number): void;
  list(op: DiskOp, directory: DirectoryName): void;
  rename(op: DiskOp, from: FileName, to: FileName): void;
  remove(op: DiskOp, file: FileName): void;
  truncate(op: DiskOp, file: FileName, length: number): void;
  /** @internal Both are used only if the server's description says `canInspect`. */
  inspect?(op: DiskOp): void;
  /** @internal */
  reclaim?(op: DiskOp): void;
  /** @internal The next `send` or `append` is continued by the one after it. Without a pool, they would be one call. */
  joinNext?(): void;
  /** Always the last effect of its event. */
  halt(code: number, reason: string): void;
}

const Kind = {
  connect: 0,
  send: 1,
  close: 2,
  pause: 3,
  resume: 4,
  append: 5,
  reserve: 6,
  sync: 7,
  syncDirectory: 8,
  readAt: 9,
  list: 10,
  rename: 11,
  remove: 12,
  truncate: 13,
  inspect: 14,
  reclaim: 15,
} as const;

/** One effect. `id` is a ConnId or a DiskOp; `from` and `to` are bounds of bytes, offsets or lengths, by kind. */
interface Slot {
  kind: number;
  id: number;
  name: string;
  otherName: string;
  from: number;
  to: number;
  /** The bytes of a send or an append, unless they are in the arena. */
  pooled: Uint8Array | undefined;
  /** See {@link EffectSink.joinNext}. */
  isContinued: boolean;
}

const NO_BYTES = new Uint8Array(0);
/** In the slot of a close. */
const NO_LIMIT = -1;
const ARENA_INITIAL = 1024;
/** A larger arena is given back after the event that needed it. */
const ARENA_KEPT = 4 * 1024 * 1024;

export class Outbox implements Context {
  now: Millis = 0;
  wall: Millis = 0;
  readonly facts: Facts;
  /** @internal The host sets it before the first event. */
  pool: BufferPool | undefined;
  /** @internal */
  randomBytes: Context["randomBytes"];
  /** What the host holds for a connection, this event's sends not included. */
  readonly #hostQueued: (conn: ConnId) => number;

  readonly #slots: Slot[] = [];
  #count = 0;
  #arena: Uint8Array = NO_BYTES;
  #used = 0;
  #inEvent = false;
  #draining = false;
  #halt: { readonly code: number; readonly reason: string } | undefined;
  #lastConn = 0;
  #lastOp = 0;
  /** This event's bytes for each connection, up to slot `#tallied`. Updated lazily by {@link queued}. */
  readonly #tally: Map<ConnId, number> = new Map();
  #tallied = 0;

  constructor(facts: Facts, hostQueued: (conn: ConnId) => number) {
    this.facts = facts;
    this.#hostQueued = hostQueued;
  }

  /** Opens an event. The host calls the handler next, then {@link drain}, or {@link discard} when it threw. */
  begin(now: Millis, wall: Millis): void {
    invariant(!this.#inEvent && !this.#draining, "events never nest");
    invariant(now >= this.now, "the monotonic clock never goes back");
    this.now = now;
    this.wall = wall;
    this.#inEvent = true;
  }

  /**
   * Closes the event and applies its effects in order. `halt` ends the list: with code 0 what was asked for before it
   * is still applied, with any other code the whole event is dropped, as in a crash.
   */
  drain(sink: EffectSink): void {
    invariant(this.#inEvent, "only an open event is drained");
    this.#inEvent = false;
    this.#draining = true;
    const halt = this.#halt;
    if (halt === undefined || halt.code === 0) {
      for (let i = 0; i < this.#count; i++) this.#apply(this.#slots[i]!, sink);
    }
    this.#reset();
    if (halt !== undefined) sink.halt(halt.code, halt.reason);
  }

  discard(): void {
    invariant(this.#inEvent, "only an open event is discarded");
    this.#inEvent = false;
    this.#reset();
  }

  get isEmpty(): boolean {
    return this.#count === 0;
  }

  /** A name for a connection that the host accepted. */
  nextConn(): ConnId {
    return ++this.#lastConn as ConnId;
  }

  connect(to: Address): ConnId {
    const conn = this.nextConn();
    this.#slot(Kind.connect, conn, to);
    return conn;
  }
  send(conn: ConnId, bytes: Uint8Array, start: number = 0, end: number = bytes.length): void {
    this.#write(Kind.send, conn, "", bytes, start, end);
  }
  queued(conn: ConnId): number {
    for (; this.#tallied < this.#count; this.#tallied++) {
      const slot = this.#slots[this.#tallied]!;
      if (slot.kind !== Kind.send) continue;
      const id = slot.id as ConnId;
      this.#tally.set(id, (this.#tally.get(id) ?? 0) + slot.to - slot.from);
    }
    return this.#hostQueued(conn) + (this.#tally.get(conn) ?? 0);
  }
  close(conn: ConnId, within?: Millis): void {
    this.#slot(Kind.close, conn, "", "", within ?? NO_LIMIT);
  }
  pause(conn: ConnId): void {
    this.#slot(Kind.pause, conn);
  }
  resume(conn: ConnId): void {
    this.#slot(Kind.resume, conn);
  }

  append(file: FileName, bytes: Uint8Array, start: number = 0, end: number = bytes.length): void {
    this.#write(Kind.append, 0, file, bytes, start, end);
  }
  reserve(file: FileName, length: number): void {
    this.#slot(Kind.reserve, 0, file, "", length);
  }
  sync(file: FileName): DiskOp {
    return this.#diskOp(Kind.sync, file);
  }
  syncDirectory(directory: DirectoryName): DiskOp {
    return this.#diskOp(Kind.syncDirectory, directory);
  }
  readAt(file: FileName, offset: number, length: number): DiskOp {
    return this.#diskOp(Kind.readAt, file, "", offset, length);
  }
  list(directory: DirectoryName): DiskOp {
    return this.#diskOp(Kind.list, directory);
  }
  rename(from: FileName, to: FileName): DiskOp {
    return this.#diskOp(Kind.rename, from, to);
  }
  remove(file: FileName): DiskOp {
    return this.#diskOp(Kind.remove, file);
  }
  truncate(file: FileName, length: number): DiskOp {
    return this.#diskOp(Kind.truncate, file, "", length);
  }
  /** @internal */
  inspect(): DiskOp {
    return this.#diskOp(Kind.inspect, "");
  }
  /** @internal */
  reclaim(): DiskOp {
    return this.#diskOp(Kind.reclaim, "");
  }

  /** The first call wins. */
  halt(code: number, reason: string): void {
    invariant(this.#inEvent, "a context is valid during one event only");
    this.#halt ??= { code, reason };
  }

  #diskOp(kind: number, name: string, otherName = "", from = 0, to = 0): DiskOp {
    const op = ++this.#lastOp as DiskOp;
    this.#slot(kind, op, name, otherName, from, to);
    return op;
  }

  #slot(kind: number, id: number, name = "", otherName = "", from = 0, to = 0): void {
    invariant(this.#inEvent, "a context is valid during one event only");
    if (this.#halt !== undefined) return;
    const index = this.#count++;
    if (index === this.#slots.length) {
      this.#slots.push({ kind, id, name, otherName, from, to, pooled: undefined, isContinued: false });
      return;
    }
    const slot = this.#slots[index]!;
    slot.kind = kind;
    slot.id = id;
    slot.name = name;
    slot.otherName = otherName;
    slot.from = from;
    slot.to = to;
    slot.isContinued = false;
  }

  /** A send or an append. It continues the last effect if that has the same target. */
  #write(kind: number, id: number, name: string, bytes: Uint8Array, start: number, end: number): void {
    invariant(this.#inEvent, "a context is valid during one event only");
    invariant(start >= 0 && start <= end && end <= bytes.length, "bounds lie within the bytes given");
    if (this.#halt !== undefined) return;
    // A send that was tallied must not grow, or `queued` would miss the difference.
    const closedSlots = kind === Kind.send ? this.#tallied : 0;
    const last = this.#count > closedSlots ? this.#slots[this.#count - 1] : undefined;
    const continues = last?.kind === kind && last.id === id && last.name === name;
    if (this.pool?.has(bytes) === true) {
      this.#slot(kind, id, name, "", start, end);
      this.#slots[this.#count - 1]!.pooled = bytes;
    } else {
      const from = this.#copy(bytes, start, end);
      if (continues && last.pooled === undefined) return void (last.to = this.#used);
      this.#slot(kind, id, name, "", from, this.#used);
    }
    if (continues) last.isContinued = true;
  }

  /** Returns where the copy begins; it ends at `#used`. */
  #copy(bytes: Uint8Array, start: number, end: number): number {
    const from = this.#used;
    const length = end - start;
    if (from + length > this.#arena.length) this.#grow(from + length);
    copyBytes(bytes, start, end, this.#arena, from);
    this.#used = from + length;
    return from;
  }

  #grow(needed: number): void {
    let size = Math.max(this.#arena.length * 2, ARENA_INITIAL);
    while (size < needed) size *= 2;
    const arena = new Uint8Array(size);
    arena.set(this.#arena.subarray(0, this.#used));
    this.#arena = arena;
  }

  #reset(): void {
    released?.(this.#arena, 0, this.#used);
    for (let i = 0; i < this.#count; i++) this.#slots[i]!.pooled = undefined;
    this.pool?.endEvent(this.now);
    this.#draining = false;
    this.#count = 0;
    this.#used = 0;
    this.#halt = undefined;
    if (this.#tallied > 0) {
      this.#tally.clear();
      this.#tallied = 0;
    }
    if (this.#arena.length > ARENA_KEPT) this.#arena = NO_BYTES;
  }

  #apply(slot: Slot, sink: EffectSink): void {
    if (slot.isContinued) sink.joinNext?.();
    switch (slot.kind) {
      case Kind.connect:
        return sink.connect(slot.id as ConnId, slot.name as Address);
      case Kind.send:
        return sink.send(slot.id as ConnId, slot.pooled ?? this.#arena, slot.from, slot.to);
      case Kind.close:
        return sink.close(slot.id as ConnId, slot.from === NO_LIMIT ? undefined : slot.from);
      case Kind.pause:
        return sink.pause(slot.id as ConnId);
      case Kind.resume:
        return sink.resume(slot.id as ConnId);
      case Kind.append:
        return sink.append(slot.name as FileName, slot.pooled ?? this.#arena, slot.from, slot.to);
      case Kind.reserve:
        return sink.reserve(slot.name as FileName, slot.from);
      case Kind.sync:
        return sink.sync(slot.id as DiskOp, slot.name as FileName);
      case Kind.syncDirectory:
        return sink.syncDirectory(slot.id as DiskOp, slot.name as DirectoryName);
      case Kind.readAt:
        return sink.readAt(slot.id as DiskOp, slot.name as FileName, slot.from, slot.to);
      case Kind.list:
        return sink.list(slot.id as DiskOp, slot.name as DirectoryName);
      case Kind.rename:
        return sink.rename(slot.id as DiskOp, slot.name as FileName, slot.otherName as FileName);
      case Kind.remove:
        return sink.remove(slot.id as DiskOp, slot.name as FileName);
      case Kind.truncate:
        return sink.truncate(slot.id as DiskOp, slot.name as FileName, slot.from);
      case Kind.inspect:
        return sink.inspect!(slot.id as DiskOp);
      case Kind.reclaim:
        return sink.reclaim!(slot.id as DiskOp);
    }
  }
}
