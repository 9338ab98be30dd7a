import type { DirectoryName, DiskOp, FileName } from "./actor.ts";
import { checkName } from "./file-names.ts";
import type { NameKind } from "./file-names.ts";
import { Outbox } from "./outbox.ts";

/** An outbox that refuses an invalid name inside the handler, so that the error has the actor's stack. */
export class CheckedOutbox extends Outbox {
  override append(file: FileName, bytes: Uint8Array, start?: number, end?: number): void {
    this.check("file", file);
    super.append(file, bytes, start, end);
  }
  override reserve(file: FileName, length: number): void {
    this.check("file", file);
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
    return super.truncate(file, length);
  }

  protected check(kind: NameKind, name: string): void {
    checkName(kind, name);
  }
}
