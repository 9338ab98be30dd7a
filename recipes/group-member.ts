import * as operations from "../core/client/operations.ts";
import type { Data } from "../core/client/index.ts";
import type { AcquireOptions } from "./lock.ts";
import { childPath } from "./paths.ts";
import { PersistentNode } from "./persistent-node.ts";
import type { PersistentNodeOptions } from "./persistent-node.ts";
import type { Sessions } from "./sessions.ts";
import { TreeCache } from "./tree-cache.ts";

/** Options of a {@link GroupMember}. */
export interface GroupOptions extends PersistentNodeOptions {
  /** Called when a member joins, leaves or changes its data. */
  readonly onChange?: ((members: ReadonlyMap<string, Uint8Array>) => void) | undefined;
}

/**
 * Joins a group and tracks its members, with a {@link PersistentNode} and a {@link TreeCache}. Compatible with
 * Curator's GroupMember. All members converge on the same view. A dead member stays listed until its session expires.
 */
export class GroupMember implements AsyncDisposable {
  /** This member's id, which is also the name of its node. */
  readonly id: string;
  readonly #node: PersistentNode;
  readonly #cache: TreeCache;

  /** Starts to join the group at `path`. Null `data` is stored as empty, because it would break Curator's members. */
  constructor(sessions: Sessions, path: string, id: string, data: Data = "", options: GroupOptions = {}) {
    this.id = id;
    this.#node = new PersistentNode(sessions, childPath(path, id), data ?? "", options);
    this.#cache = new TreeCache(sessions, path, {
      onError: options.onError,
      onChange: () => options.onChange?.(this.members),
    });
  }

  /** The cached members' data by id. Always includes this member, as in Curator. */
  get members(): ReadonlyMap<string, Uint8Array> {
    const { path } = this.#cache;
    const dataOf = (name: string): Data => this.#cache.get(childPath(path, name))?.data ?? null;
    const all: [string, Data][] = this.#cache.children(path).map((name) => [name, dataOf(name)]);
    all.push([this.id, this.#node.data]);
    return new Map(all.map(([name, data]) => [name, operations.bytesOf(data) ?? new Uint8Array(0)]));
  }

  /** Resolves when this member's node exists and the others are cached. Rejects with the signal's reason. */
  async ready(options?: AcquireOptions): Promise<void> {
    await Promise.all([this.#node.ready(options), this.#cache.ready(options)]);
  }

  /** Replaces this member's data. Resolves when it is written. */
  setData(data: Data): Promise<void> {
    return this.#node.setData(data ?? "");
  }

  /** Leaves the group. Resolves and rejects as {@link PersistentNode.close}. */
  async close(): Promise<void> {
    await Promise.all([this.#node.close(), this.#cache.close()]);
  }

  /** Calls `close`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
