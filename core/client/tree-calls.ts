/** The calls of zookeeper.ts from which its compound calls are made. */
import type { Stat } from "../protocol/data.ts";
import type { CallOptions, VersionOption } from "./options.ts";
import type { WriteOperation, WriteResult } from "./transactions.ts";

export interface TreeCalls {
  readonly chroot: string;
  exists(path: string, options: CallOptions): Promise<Stat | null>;
  getChildren(path: string, options: CallOptions): Promise<string[]>;
  sync(path: string, options: CallOptions): Promise<void>;
  delete(path: string, options: CallOptions & VersionOption): Promise<void>;
  multi(operations: readonly WriteOperation[], options?: CallOptions): Promise<WriteResult[]>;
}
