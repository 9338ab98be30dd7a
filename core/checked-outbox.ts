import type { Address, ConnId, DirectoryName, DiskOp, FileName, Millis } from "./actor.ts";
import { checkName } from "./file-names.ts";
import type { NameKind } from "./file-names.ts";
import { Outbox } from "./outbox.ts";

/** An outbox that refuses an invalid argument inside the handler, so that the error has the actor's stack. */
export class CheckedOutbox extends Outbox {
  /** A missing address is let through, because both hosts answer it with `onClosed`. */
  override connect(to: Address): ConnId {
    if (typeof to === "string" || to === undefined) return super.connect(to);
    throw new TypeError(`An address must be a string such as "host:7000", not ${typeof to}.`);
  }
  override send(conn: ConnId, bytes: Uint8Array, start?: number, end?: number): void {
    checkBytes("send", bytes);
    checkBounds("send", start, end);
    super.send(conn, bytes, start, end);
  }
  /** A limit that has passed, as in `end - cx.now`, is 0. */
  override close(conn: ConnId, within?: Millis): void {
    if (within === undefined || within === null) return super.close(conn);
    const limit = Math.max(0, within);
    if (Number.isNaN(limit)) throw new RangeError(`The limit of close must be a time or Infinity, not ${within}.`);
    super.close(conn, limit);
  }
  override append(file: FileName, bytes: Uint8Array, start?: number, end?: number): void {
    this.check("file", file);
    checkBytes("append", bytes);
    checkBounds("append", start, end);
    super.append(file, bytes, start, end);
  }
  override reserve(file: FileName, length: number): void {
    this.check("file", file);
    checkSize("The length of reserve", length);
    super.reserve(file, length);
  }
  override sync(file: FileName): DiskOp {
    this.check("file", file);
    return super.sync(file);
  }
  override syncDirectory(directory: DirectoryName): DiskOp {
    this.check("directory", directory);
    return super.syncDirectory(directory);
  }
  override readAt(file: FileName, offset: number, length: number): DiskOp {
    this.check("file", file);
    checkSize("The offset of readAt", offset);
    if (length !== Infinity) checkSize("The length of readAt", length);
    return super.readAt(file, offset, length);
  }
  override list(directory: DirectoryName): DiskOp {
    this.check("directory", directory);
    return super.list(directory);
  }
  override rename(from: FileName, to: FileName): DiskOp {
    this.check("file", from);
    this.check("file", to);
    return super.rename(from, to);
  }
  override remove(file: FileName): DiskOp {
    this.check("file", file);
    return super.remove(file);
  }
  override truncate(file: FileName, length: number): DiskOp {
    this.check("file", file);
    checkSize("The length of truncate", length);
    return super.truncate(file, length);
  }

  protected check(kind: NameKind, name: string): void {
    checkName(kind, name);
  }
}

/** A string would be copied as zeros, and wider elements as their lowest bytes. A plain array of bytes works. */
function checkBytes(effect: string, bytes: Uint8Array): void {
  if (bytes?.BYTES_PER_ELEMENT === 1 || Array.isArray(bytes)) return;
  const type = Object.prototype.toString.call(bytes).slice("[object ".length, -1);
  throw new TypeError(`The bytes of ${effect} must be a Uint8Array, not ${type}.`);
}

/** A fraction would shift the bytes of the event's later effects. */
function checkBounds(effect: string, start = 0, end = 0): void {
  const bound = start % 1 === 0 ? end : start;
  if (bound % 1 !== 0) throw new RangeError(`The bounds of ${effect} must be integers, not ${bound}.`);
}

/** Node throws for a fraction, outside the handler, and empties a file for a negative or missing length. */
function checkSize(subject: string, size: number): void {
  if (Number.isSafeInteger(size) && size >= 0) return;
  const given = typeof size === "number" ? size : typeof size;
  throw new RangeError(`${subject} must be an integer of at least 0, not ${given}.`);
}
