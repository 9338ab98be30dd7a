import { closingSignalOf } from "../../core/client/aborting.ts";
import * as operations from "../../core/client/operations.ts";
import type { Data } from "../../core/client/index.ts";
import type { AcquireOptions } from "../base/require.ts";
import { childPath, nodeName, parentPath } from "../base/paths.ts";
import { PersistentNode } from "./persistent-node.ts";
import type { PersistentNodeOptions } from "./persistent-node.ts";
import type { Sessions } from "../sessions/sessions.ts";
import { TreeCache } from "../caches/tree-cache.ts";
import { requirePath } from "../../core/client/paths.ts";
import { requireOptionNames } from "../../core/client/errors.ts";
import { asRead, orEmpty } from "../base/bytes.ts";
import { Reporter } from "./reporter.ts";
import { callbackOf, nameOf, signalOf } from "../base/require.ts";

/** Options of a {@link GroupMember}. */
export interface GroupOptions<Bytes extends Uint8Array = Uint8Array> extends PersistentNodeOptions {
  /** Called when a member joins, leaves or changes its data. From 100 members on, one call may cover several changes. */
  readonly onChange?: ((members: ReadonlyMap<string, Bytes>) => void) | undefined;
}

/**
 * Joins a group and tracks its members, with a {@link PersistentNode} and a {@link TreeCache}. Compatible with
 * Curator's GroupMember. All members converge on the same view. A dead member stays listed until its session expires.
 *
 * A member always lists itself, even after `close`. `onChange` receives the whole list. If the list has 100 entries or
 * more, one call may report several changes.
 */
export class GroupMember<Bytes extends Uint8Array = Uint8Array> implements AsyncDisposable {
  /** This member's id, which is also the name of its node. */
  readonly id: string;
  readonly #sessions: Sessions<Bytes>;
  readonly #node: PersistentNode;
  readonly #cache: TreeCache<Bytes>;
  readonly #members: Map<string, Bytes> = new Map();
  readonly #reporter: Reporter;

  /**
   * Starts to join the group at `path`. Null `data` is stored as empty, because it would break Curator's members. Throws
   * a TypeError if `id` has a slash. A number stands for its text.
   */
  constructor(
    sessions: Sessions<Bytes>,
    path: string,
    id: string | number,
    data: Data = "",
    options: GroupOptions<Bytes> = {},
  ) {
    requireOptionNames("GroupMember", options, { acl: true, onError: true, onChange: true });
    requirePath(path);
    const { acl } = options;
    const onError = callbackOf("GroupMember", options, "onError");
    callbackOf("GroupMember", options, "onChange");
    this.id = nameOf("a member's id", id);
    this.#sessions = sessions;
    this.#node = new PersistentNode(sessions, childPath(path, this.id), data ?? "", { acl, onError });
    this.#reporter = new Reporter(
      onError,
      () => this.#members.size,
      () => typeof options.onChange === "function" && options.onChange(this.members),
    );
    this.#cache = new TreeCache(sessions, path, {
      onError,
      onChange: (changed, node) => {
        if (changed !== path && parentPath(changed) === path) {
          if (node === undefined) this.#members.delete(nodeName(changed));
          else this.#members.set(nodeName(changed), orEmpty(sessions.newest, node.data));
        }
        this.#reporter.changed(path);
      },
    });
  }

  /** The cached members' data by id. Always includes this member, as in Curator. */
  get members(): ReadonlyMap<string, Bytes> {
    return new Map(this.#members).set(this.id, asRead(this.#sessions.newest, operations.bytesOf(this.#node.data)!));
  }

  /** Resolves when the others are cached, and this member's node exists. Waits and rejects as {@link PersistentNode.ready}. */
  async ready(options?: AcquireOptions): Promise<void> {
    const signal = signalOf("GroupMember.ready", options);
    await Promise.all([this.#node.ready({ signal }), this.#cache.ready({ signal })]);
    // The node may have gone while the cache loaded.
    await this.#node.ready({ signal });
    this.#reporter.flush();
  }

  /** Replaces this member's data. Resolves when it is written. */
  setData(data: Data, options?: AcquireOptions): Promise<void> {
    return this.#node.setData(data ?? "", options);
  }

  /** Leaves the group. Resolves and rejects as {@link PersistentNode.close}. */
  async close(options?: AcquireOptions): Promise<void> {
    const signal = closingSignalOf("GroupMember.close", options);
    this.#reporter.flush();
    await Promise.all([this.#node.close({ signal }), this.#cache.close({ signal })]);
  }

  /** Calls `close`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
