/**
 * Deletes a node with its descendants, for `delete` with `recursive` and the shell's `deleteall`.
 *
 * Each round tries to delete the node, and after NOTEMPTY lists and deletes what is below it. So a wrong version, or an
 * ACL that protects the node, is found before anything is deleted. What another client changes meanwhile is left to the
 * next round. Only the node's own delete must not be repeated blindly: the name may have a new node by then.
 */
import { Code } from "../protocol/codes.ts";
import type { Stat } from "../protocol/data.ts";
import { badArguments, isConnectionLost, isZooKeeperError, ZooKeeperError } from "./errors.ts";
import type { VersionOption } from "./options.ts";
import { CONFIG_NODE } from "./paths.ts";
import type { WriteOperation } from "./transactions.ts";
import type { TreeCalls } from "./tree-calls.ts";

export interface SubtreeOptions extends Pick<VersionOption, "signal" | "version"> {
  /** The most deletes in one transaction. Default: 1000. */
  readonly batch?: number | undefined;
}

const BATCH = 1000;
/** Of the paths in one transaction, which then stays far below the default limit of a request. */
const BATCH_CHARACTERS = 100_000;
/** Requests in flight, and at least as many deletes. */
const WINDOW = 256;
/** A client that never stops creating nodes in the subtree wins after so many rounds. */
const ROUNDS_MAX = 1000;

/** A server refuses to delete these, but not all that is below them. */
const SYSTEM_NODES = ["/", "/zookeeper", "/zookeeper/quota", CONFIG_NODE];

/** Resolves with the number of nodes whose deletion a server confirmed. */
export async function deleteSubtree(zk: TreeCalls, path: string, options: SubtreeOptions = {}): Promise<number> {
  const { signal, version } = options;
  if (SYSTEM_NODES.includes(zk.chroot === "/" ? path : path === "/" ? zk.chroot : zk.chroot + path))
    throw badArguments("this node belongs to ZooKeeper and cannot be deleted; nothing below it was deleted", path);
  const descendants = new Descendants(zk, path, options);
  /** The czxid of the node whose delete got no reply. */
  let unanswered: number | undefined;
  for (let round = 0; round < ROUNDS_MAX; round++) {
    const stat = await currentStat(zk, path, signal);
    if (stat === null && round === 0) throw new ZooKeeperError(Code.NONODE, path);
    if (stat === null) return descendants.deleted;
    if (unanswered !== undefined) {
      if (stat === undefined) throw new ZooKeeperError(Code.NOAUTH, path, undefined, true);
      if (stat.czxid !== unanswered) return descendants.deleted;
    }
    unanswered = undefined;
    try {
      await zk.delete(path, { version, signal, retry: false });
      return descendants.deleted + 1;
    } catch (error) {
      if (isZooKeeperError(error, "NONODE")) return descendants.deleted;
      if (isZooKeeperError(error, "NOTEMPTY")) await descendants.delete();
      else if (!isConnectionLost(error)) throw error;
      else if (error.outcomeUnknown) {
        // Nothing tells an unreadable node from its successor.
        if (stat === undefined) throw error;
        unanswered = stat.czxid;
      }
    }
  }
  const detail = `it is not deleted after ${ROUNDS_MAX} attempts; another client may keep creating nodes below it`;
  throw new ZooKeeperError(Code.NOTEMPTY, path, detail, unanswered !== undefined);
}

/** Read after a sync, by when a lost request has been decided. Undefined if the node is unreadable. */
async function currentStat(
  zk: TreeCalls,
  path: string,
  signal: SubtreeOptions["signal"],
): Promise<Stat | null | undefined> {
  await zk.sync(path, { signal, retry: true });
  try {
    return await zk.exists(path, { signal, retry: true });
  } catch (error) {
    if (isZooKeeperError(error, "NOAUTH")) return undefined;
    throw error;
  }
}

class Descendants {
  deleted = 0;
  readonly #zk: TreeCalls;
  readonly #root: string;
  readonly #options: SubtreeOptions;
  /** Nodes whose children cannot be listed, with the error. One without children can still be deleted. */
  readonly #unreadable: Map<string, ZooKeeperError> = new Map();

  constructor(zk: TreeCalls, root: string, options: SubtreeOptions) {
    this.#zk = zk;
    this.#root = root;
    this.#options = options;
  }

  /** Deletes those that exist now, children first. The server executes requests in the order in which they are sent. */
  async delete(): Promise<void> {
    const paths = await this.#list();
    while (paths.length > 0) {
      const batches: string[][] = [];
      for (let count = 0; count < WINDOW && paths.length > 0; count += batches.at(-1)!.length) {
        batches.push(this.#takeBatch(paths));
      }
      const done = await Promise.all(batches.map((batch) => this.#tryDelete(batch)));
      // One changed node fails its whole transaction, and with it those of its ancestors.
      const left = batches.filter((_, i) => !done[i]).flat();
      await Promise.all(left.map((path) => this.#tryDelete([path])));
    }
  }

  /** Parents before their children. */
  async #list(): Promise<string[]> {
    this.#unreadable.clear();
    const paths = [this.#root];
    for (let next = 0; next < paths.length;) {
      const parents = paths.slice(next, next + WINDOW);
      next += parents.length;
      const lists = await Promise.all(parents.map((parent) => this.#childrenOf(parent)));
      for (const [i, parent] of parents.entries()) {
        for (const name of lists[i]!) paths.push(parent === "/" ? `/${name}` : `${parent}/${name}`);
      }
    }
    return paths.slice(1);
  }

  async #childrenOf(path: string): Promise<string[]> {
    try {
      return await this.#zk.getChildren(path, { signal: this.#options.signal, retry: true });
    } catch (error) {
      if (isZooKeeperError(error, "NOAUTH") && path !== this.#root) this.#unreadable.set(path, error);
      else if (!isZooKeeperError(error, "NONODE")) throw error;
      return [];
    }
  }

  /** From the end of `paths`. */
  #takeBatch(paths: string[]): string[] {
    const { batch: size = BATCH } = this.#options;
    const batch: string[] = [];
    for (let characters = 0; paths.length > 0 && batch.length < size && characters < BATCH_CHARACTERS;) {
      batch.push(paths.pop()!);
      characters += this.#zk.chroot.length + batch.at(-1)!.length;
    }
    return batch;
  }

  /** False if the nodes have changed, the reply was lost, or the transaction was too long. */
  async #tryDelete(paths: readonly string[]): Promise<boolean> {
    const { signal, version = -1 } = this.#options;
    const writes = paths.map((path): WriteOperation => ({ type: "delete", path }));
    if (version !== -1) writes.unshift({ type: "check", path: this.#root, version });
    try {
      await this.#zk.multi(writes, { signal, retry: false });
      this.deleted += paths.length;
      return true;
    } catch (error) {
      if (isConnectionLost(error)) return false;
      if (!isZooKeeperError(error)) throw error;
      if (error.code === "NOTEMPTY" && this.#unreadable.has(error.path!)) throw this.#unreadable.get(error.path!)!;
      if (error.code === "NONODE" || error.code === "NOTEMPTY") return false;
      if (error.code === "BADARGUMENTS" && paths.length > 1) return false;
      // Not the TransactionError: the caller made no transaction.
      throw error.outcomeUnknown || error.path === undefined ? error : new ZooKeeperError(error.errno, error.path);
    }
  }
}
