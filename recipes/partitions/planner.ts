/**
 * Writes the members' shares, in the one member that holds the planner's lock. A wrong plan would cost moves, but never
 * safety, which comes from the items' locks.
 */
import { isZooKeeperError } from "../../core/client/index.ts";
import type { WriteOperation, ZooKeeper } from "../../core/client/index.ts";
import { childPath } from "../base/paths.ts";
import { isRetryable } from "../base/retry.ts";
import { Signal } from "../base/waiting.ts";
import { TreeCache, untilCached } from "../caches/tree-cache.ts";
import { contendersOf } from "../contention/listing.ts";
import type { Lock } from "../locks/lock.ts";
import type { KeepAliveOptions } from "../sessions/keep-alive.ts";
import type { Sessions } from "../sessions/sessions.ts";
import { balance } from "./balance.ts";
import { decodeShare, encodeShare, MEMBER_PREFIX } from "./layout.ts";

export class Planner {
  readonly #sessions: Sessions;
  readonly #path: string;
  readonly #onError: KeepAliveOptions["onError"];
  #names: ReadonlySet<string>;
  #changed: Signal = new Signal();

  /** `path` is the parent of the members' nodes. */
  constructor(sessions: Sessions, path: string, names: ReadonlySet<string>, onError: KeepAliveOptions["onError"]) {
    this.#sessions = sessions;
    this.#path = path;
    this.#names = names;
    this.#onError = onError;
  }

  setNames(names: ReadonlySet<string>): void {
    this.#names = names;
    this.#changed.notify();
  }

  /** Keeps the shares in balance until the term ends. */
  async lead(zk: ZooKeeper, term: Lock): Promise<void> {
    const { signal } = term;
    const onChange = (): void => this.#changed.notify();
    const members = new TreeCache(this.#sessions, this.#path, { onChange, onError: this.#onError });
    try {
      for (;;) {
        await members.ready({ signal });
        this.#changed = new Signal();
        const writes = this.plan(members);
        if (writes.every(({ type }) => type === "check")) await this.#changed.wait(signal);
        else if (await commit(zk, term, writes)) await untilCached(zk, this.#path);
        else return;
      }
    } catch (error) {
      if (!signal.aborted) throw error;
    } finally {
      await members.close();
    }
  }

  /**
   * One operation for each member, with its version. The cache shows a transaction node by node, and a plan without a
   * reply may still be applied. So a plan must fail if any share is not the one that it started from.
   */
  plan(members: TreeCache): WriteOperation[] {
    const nodes = contendersOf(members.children(this.#path), [MEMBER_PREFIX]).map(({ name }) => {
      const path = childPath(this.#path, name);
      const { data, stat } = members.get(path)!;
      return { path, version: stat.version, share: decodeShare(data) };
    });
    const shares = balance(
      this.#names,
      nodes.map(({ share }) => share),
    );
    return nodes.map(({ path, version, share }, index) => {
      const data = encodeShare(shares[index]!);
      return data === encodeShare(share) ? { type: "check", path, version } : { type: "setData", path, data, version };
    });
  }
}

/** False if the term's node is deleted, which the lock takes a while to notice. After any other conflict, plan again. */
async function commit(zk: ZooKeeper, term: Lock, writes: readonly WriteOperation[]): Promise<boolean> {
  try {
    await zk.multi([{ type: "check", path: term.path }, ...writes], { signal: term.signal });
  } catch (error) {
    if (isZooKeeperError(error, "NONODE") && error.path === term.path) return false;
    if (!isZooKeeperError(error, "BADVERSION", "NONODE") && !(await isRetryable(error))) throw error;
  }
  return true;
}
