/** Applies the I/O that an actor requested to the simulated network and disk, in order. */
import type { Address, ConnId, DirectoryName, DiskOp, FileName, Millis } from "../../../core/actor.ts";
import { ByteArena } from "../../../core/base/arena.ts";
import { Writer } from "../../../core/jute/writer.ts";
import type { EffectSink } from "../../../core/outbox.ts";
import { LOG_DIRECTORY, SNAPSHOT_DIRECTORY } from "../../../core/storage/disk/files.ts";
import { TEMPORARY_LOG } from "../../../core/storage/log/staged-log.ts";
import type { Disk, DiskRequest } from "../disk/disk.ts";
import type { DiskVerb } from "../disk/faults.ts";
import { formatDiskRequest } from "../disk/format.ts";
import type { Network } from "../network/network.ts";
import type { NetworkUser, Side } from "../network/endpoint.ts";
import type { Trace } from "../kernel/trace.ts";

const LOG_PREFIX = `${LOG_DIRECTORY}/log.`;

export interface Halt {
  readonly kind: "halted";
  readonly code: number;
  readonly reason: string;
}

export class Effects implements EffectSink {
  /** The disk operations whose outcome the actor has yet to get. */
  diskOperations = 0;
  /** The syncs of a transaction log that the host's actors have ever asked for. */
  logSyncs = 0;
  readonly #host: NetworkUser;
  readonly #network: Network;
  readonly #disk: Disk;
  readonly #trace: Trace;
  readonly #halted: (halt: Halt) => void;
  readonly #sides: Map<ConnId, Side> = new Map();
  /** The first `#touchedCount` entries are the sides that this event sent on. Each is flushed once. */
  readonly #touched: Side[] = [];
  #touchedCount = 0;
  readonly #written: ByteArena = new ByteArena();
  /** The pieces of one send or append are joined, so that a run does not depend on which bytes were pooled. */
  readonly #pieces = new Writer(0);
  #isContinued = false;

  constructor(host: NetworkUser, network: Network, disk: Disk, trace: Trace, halted: (halt: Halt) => void) {
    this.#host = host;
    this.#network = network;
    this.#disk = disk;
    this.#trace = trace;
    this.#halted = halted;
  }

  /** The connections whose end the actor has not been told of. */
  get sides(): ReadonlyMap<ConnId, Side> {
    return this.#sides;
  }

  adopt(side: Side): void {
    this.#sides.set(side.conn, side);
  }
  /** False if the connection belongs to an earlier run of the actor. */
  release(side: Side): boolean {
    return this.#sides.get(side.conn) === side && this.#sides.delete(side.conn);
  }
  clear(): void {
    this.#sides.clear();
    this.diskOperations = 0;
    this.#touched.length = this.#touchedCount = 0;
  }
  queued(conn: ConnId): number {
    return this.#sides.get(conn)?.queued ?? 0;
  }
  /** Hands everything that one event sent to the network at once. */
  flush(): void {
    for (let i = 0; i < this.#touchedCount; i++) this.#touched[i]!.pump();
    this.#touchedCount = 0;
  }

  connect(conn: ConnId, to: Address): void {
    this.#sides.set(conn, this.#network.connect(this.#host, conn, to));
    if (this.#trace.wordy) this.#trace.effect(`connect conn ${conn} to ${to}`);
  }
  send(conn: ConnId, bytes: Uint8Array, start: number, end: number): void {
    if (this.#isPiece) return this.#join(bytes, start, end, (whole, length) => this.send(conn, whole, 0, length));
    this.#trace.mix(end - start);
    if (this.#trace.wordy)
      this.#trace.effect(`send conn ${conn} ${end - start} bytes${this.#trace.payload(bytes, start, end)}`);
    const side = this.#sides.get(conn);
    if (side === undefined) return;
    side.send(bytes, start, end);
    const count = this.#touchedCount;
    if (count > 0 && this.#touched[count - 1] === side) return;
    this.#touched[count] = side;
    this.#touchedCount = count + 1;
  }
  close(conn: ConnId, within?: Millis): void {
    this.#trace.mix(conn);
    if (this.#trace.wordy)
      this.#trace.effect(`close conn ${conn}${within === undefined ? "" : ` within ${within} ms`}`);
    this.#sides.get(conn)?.close(within);
  }
  pause(conn: ConnId): void {
    if (this.#trace.wordy) this.#trace.effect(`pause conn ${conn}`);
    this.#sides.get(conn)?.pause();
  }
  resume(conn: ConnId): void {
    if (this.#trace.wordy) this.#trace.effect(`resume conn ${conn}`);
    this.#sides.get(conn)?.resume();
  }

  append(file: FileName, bytes: Uint8Array, start: number, end: number): void {
    if (this.#isPiece) return this.#join(bytes, start, end, (whole, length) => this.append(file, whole, 0, length));
    this.#submit("append", 0, file, "", 0, end - start, this.#written.keep(bytes, start, end));
  }
  reserve(file: FileName, length: number): void {
    this.#submit("reserve", 0, file, "", 0, length);
  }
  sync(op: DiskOp, file: FileName): void {
    if (file.startsWith(LOG_PREFIX)) this.logSyncs++;
    this.#submit("sync", op, file);
  }
  syncDirectory(op: DiskOp, directory: DirectoryName): void {
    this.#submit("syncDirectory", op, directory);
  }
  readAt(op: DiskOp, file: FileName, offset: number, length: number): void {
    this.#submit("readAt", op, file, "", offset, length);
  }
  list(op: DiskOp, directory: DirectoryName): void {
    this.#submit("list", op, directory);
  }
  rename(op: DiskOp, from: FileName, to: FileName): void {
    this.#submit("rename", op, from, to);
  }
  remove(op: DiskOp, file: FileName): void {
    // The sync of a staged log begins with this step.
    if (file === TEMPORARY_LOG) this.logSyncs++;
    this.#submit("remove", op, file);
  }
  truncate(op: DiskOp, file: FileName, length: number): void {
    this.#submit("truncate", op, file, "", 0, length);
  }
  inspect(op: DiskOp): void {
    this.#submit("inspect", op, SNAPSHOT_DIRECTORY);
  }
  reclaim(op: DiskOp): void {
    this.#submit("reclaim", op, SNAPSHOT_DIRECTORY);
  }

  halt(code: number, reason: string): void {
    this.#trace.mix(code);
    if (this.#trace.wordy) this.#trace.effect(`halt ${code} ${reason}`);
    this.flush();
    // A graceful shutdown flushes its connections.
    if (code === 0) for (const side of this.#sides.values()) side.close();
    this.#halted({ kind: "halted", code, reason });
  }

  joinNext(): void {
    this.#isContinued = true;
  }
  get #isPiece(): boolean {
    return this.#isContinued || this.#pieces.length > 0;
  }
  #join(bytes: Uint8Array, start: number, end: number, write: (whole: Uint8Array, length: number) => void): void {
    this.#pieces.raw(bytes, start, end);
    if (this.#isContinued) return void (this.#isContinued = false);
    const { length } = this.#pieces;
    this.#pieces.length = 0;
    write(this.#pieces.bytes, length);
  }

  #submit(verb: DiskVerb, op: number, name: string, otherName = "", offset = 0, length = 0, bytes?: Uint8Array): void {
    const request: DiskRequest = { verb, op: op as DiskOp, name, otherName, offset, length, bytes };
    if (this.#trace.wordy) this.#trace.effect(formatDiskRequest(request) + this.#trace.payload(bytes));
    if (op !== 0) this.diskOperations++;
    this.#disk.submit(request);
  }
}
