import { knownOptions } from "../base/options.ts";
import type { OptionNames } from "../base/options.ts";
import { requireOptionNames, requireOptions } from "./errors.ts";
import type { CreateOptions, Data } from "./operations.ts";
import type { CallOptions, VersionOption } from "./options.ts";
import { CREATE_FIELDS, FIELDS, SET_FIELDS } from "./transactions.ts";
import type { WriteOperation, WriteResult } from "./transactions.ts";

/**
 * Collects operations for one atomic `multi`. Get one from {@link ZooKeeper.transaction}. A method that adds an operation
 * throws `BADARGUMENTS` for an unknown option. `signal` and `retry` belong to `commit`.
 */
export class Transaction {
  readonly #operations: WriteOperation[] = [];
  readonly #commit: (operations: readonly WriteOperation[], options?: CallOptions) => Promise<WriteResult[]>;

  constructor(commit: (operations: readonly WriteOperation[], options?: CallOptions) => Promise<WriteResult[]>) {
    this.#commit = commit;
  }

  /** Adds a create. */
  create(path: string, data: Data = null, options: CreateOptions = {}): this {
    return this.#add({ type: "create", path, data }, options, CREATE_FIELDS);
  }
  /** Adds a delete. */
  delete(path: string, options?: Pick<VersionOption, "version">): this {
    return this.#add({ type: "delete", path, version: options?.version }, options, FIELDS);
  }
  /** Adds a write of the node's data. */
  setData(path: string, data: Data, options?: Pick<VersionOption, "version">): this {
    return this.#add({ type: "setData", path, data, version: options?.version }, options, SET_FIELDS);
  }
  /** Adds a condition: the transaction fails unless the node exists, with `version` if that is given. */
  check(path: string, options?: Pick<VersionOption, "version">): this {
    return this.#add({ type: "check", path, version: options?.version }, options, FIELDS);
  }

  /** Sends the operations and resolves with their results in order. Rejects as {@link ZooKeeper.multi}. */
  commit(options?: CallOptions): Promise<WriteResult[]> {
    return this.#commit(this.#operations, options);
  }

  #add<T extends object>(operation: WriteOperation, options: T | undefined, known: OptionNames<NoInfer<T>>): this {
    requireOptions(options, operation.path);
    requireOptionNames(`A transaction's ${operation.type}`, options, known);
    this.#operations.push({ ...knownOptions(options ?? {}, known), ...operation });
    return this;
  }
}
