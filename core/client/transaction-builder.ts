import { requireOptions } from "./errors.ts";
import type { CreateOptions, Data } from "./operations.ts";
import type { CallOptions, VersionOption } from "./options.ts";
import type { WriteOperation, WriteResult } from "./transactions.ts";

/** Collects operations for one atomic `multi`. Get one from {@link ZooKeeper.transaction}. */
export class Transaction {
  readonly #operations: WriteOperation[] = [];
  readonly #commit: (operations: readonly WriteOperation[], options?: CallOptions) => Promise<WriteResult[]>;

  constructor(commit: (operations: readonly WriteOperation[], options?: CallOptions) => Promise<WriteResult[]>) {
    this.#commit = commit;
  }

  /** Adds a create. */
  create(path: string, data: Data = null, options: CreateOptions = {}): this {
    return this.#add({ ...options, type: "create", path, data }, options);
  }
  /** Adds a delete. */
  delete(path: string, options?: VersionOption): this {
    return this.#add({ ...options, type: "delete", path, version: options?.version }, options);
  }
  /** Adds a write of the node's data. */
  setData(path: string, data: Data, options?: VersionOption): this {
    return this.#add({ ...options, type: "setData", path, data, version: options?.version }, options);
  }
  /** Adds a condition: the transaction fails unless the node exists, with `version` if that is given. */
  check(path: string, options?: VersionOption): this {
    return this.#add({ ...options, type: "check", path, version: options?.version }, options);
  }

  /** Sends the operations and resolves with their results in order. Rejects as {@link ZooKeeper.multi}. */
  commit(options?: CallOptions): Promise<WriteResult[]> {
    return this.#commit(this.#operations, options);
  }

  #add(operation: WriteOperation, options: CreateOptions | VersionOption | undefined): this {
    requireOptions(options, operation.path);
    this.#operations.push(operation);
    return this;
  }
}
