import * as operations from "../core/client/operations.ts";
import type { Data } from "../core/client/index.ts";
import type { AcquireOptions } from "./lock.ts";
import { childPath } from "./paths.ts";
import { PersistentNode } from "./persistent-node.ts";
import type { PersistentNodeOptions } from "./persistent-node.ts";
import type { Sessions } from "./sessions.ts";
import { TreeCache } from "./tree-cache.ts";
import { warnOfUnknownOptions } from "../core/client/options.ts";
import { asRead } from "./bytes.ts";
import { closeSignalOf, signalOf } from "./require.ts";

/** Options of a {@link GroupMember}. */
export interface GroupOptions<Bytes extends Uint8Array = Uint8Array> extends PersistentNodeOptions {
  /** Called when a member joins, leaves or changes its data. */
  readonly onChange?: ((members: ReadonlyMap<string, Bytes>) => void) | undefined;
}

/**
 * Joins a group and tracks its members, with a {@link PersistentNode} and a {@link TreeCache}. Compatible with
 * Curator's GroupMember. All members converge on the same view. A dead member stays listed until its session expires.
 */
export class GroupMember<Bytes extends Uint8Array = Uint8Array> implements AsyncDisposable {
  /** This member's id, which is also the name of its node. */
  readonly id: string;
  readonly #sessions: Sessions<Bytes>;
  readonly #node: PersistentNode;
  readonly #cache: TreeCache;

  /** Starts to join the group at `path`. Null `data` is stored as empty, because it would break Curator's members. */
  constructor(sessions: Sessions<Bytes>, path: string, id: string, data: Data = "", options: GroupOptions<Bytes> = {}) {
    warnOfUnknownOptions("GroupMember", options, { acl: true, onError: true, onChange: true });
    const { acl, onError } = options;
    this.id = id;
    this.#sessions = sessions;
    this.#node = new PersistentNode(sessions, childPath(path, id), data ?? "", { acl, onError });
    this.#cache = new TreeCache(sessions, path, {
      onError,
      onChange: () => options.onChange?.(this.members),
    });
  }

  /** The cached members' data by id. Always includes this member, as in Curator. */
  get members(): ReadonlyMap<string, Bytes> {
    const { path } = this.#cache;
    const dataOf = (name: string): Data => this.#cache.get(childPath(path, name))?.data ?? null;
    const all: [string, Data][] = this.#cache.children(path).map((name) => [name, dataOf(name)]);
    all.push([this.id, this.#node.data]);
    return new Map(
      all.map(([name, data]) => [name, asRead(this.#sessions.newest, operations.bytesOf(data) ?? new Uint8Array(0))]),
    );
  }

  /** Resolves when this member's node exists and the others are cached. Rejects with the signal's reason. */
  async ready(options?: AcquireOptions): Promise<void> {
    const signal = signalOf("GroupMember.ready", options);
    await Promise.all([this.#node.ready({ signal }), this.#cache.ready({ signal })]);
  }

  /** Replaces this member's data. Resolves when it is written. */
  setData(data: Data): Promise<void> {
    return this.#node.setData(data ?? "");
  }

  /** Leaves the group. Resolves and rejects as {@link PersistentNode.close}. */
  async close(options?: AcquireOptions): Promise<void> {
    const signal = closeSignalOf("GroupMember.close", options);
    await Promise.all([this.#node.close({ signal }), this.#cache.close({ signal })]);
  }

  /** Calls `close`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
