import type { ZooKeeper } from "../../core/client/index.ts";
import { KAZOO_READ, KAZOO_WRITE } from "./kazoo.ts";
import { QueuedLock } from "./queued-lock.ts";
import type { NodeOptions } from "../contention/own-node.ts";
import { requireOptionNames } from "../../core/client/errors.ts";
import { NODE_OPTIONS } from "../contention/own-node.ts";

const READ = "__READ__";
const WRITE = "__WRIT__";
const PREFIXES = [READ, WRITE, KAZOO_READ, KAZOO_WRITE];
const READERS = [READ, KAZOO_READ];

/** Options of a {@link ReadWriteLock}. */
export interface ReadWriteLockOptions extends NodeOptions {
  /**
   * Name the nodes as kazoo's ReadLock and WriteLock do, so that those wait for them. Curator then does not, nor does
   * a ReadWriteLock before release 0.6.0. Missing parents are created persistent, because kazoo expects them to stay.
   * Default: false.
   */
  readonly kazoo?: boolean | undefined;
}

/**
 * A lock held by one writer or by any number of readers, compatible with Curator's InterProcessReadWriteLock.
 *
 * It is granted in arrival order, so neither side starves, and is not reentrant in either direction. A writer's token
 * is greater than every earlier holder's, and a reader's than every earlier writer's. The assumptions and failure
 * handling are those of {@link Mutex}. It also waits for kazoo's locks on its path: see the option `kazoo`.
 */
export class ReadWriteLock {
  /** The shared side: waits for earlier writers. */
  readonly read: QueuedLock;
  /** The exclusive side: waits for all earlier contenders. */
  readonly write: QueuedLock;

  /** `path`: the parent of the contenders' nodes, created when it is missing. */
  constructor(zk: ZooKeeper, path: string, options: ReadWriteLockOptions = {}) {
    requireOptionNames("ReadWriteLock", options, { ...NODE_OPTIONS, kazoo: true });
    const kazoo = options?.kazoo;
    const queue = {
      parent: path,
      prefixes: PREFIXES,
      readers: READERS,
      parentMode: kazoo ? "persistent" : "container",
    } as const;
    this.read = new QueuedLock(zk, { ...queue, prefix: kazoo ? KAZOO_READ : READ, grants: "read lock" }, options);
    this.write = new QueuedLock(zk, { ...queue, prefix: kazoo ? KAZOO_WRITE : WRITE, grants: "write lock" }, options);
  }
}
