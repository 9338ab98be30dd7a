import type { ZooKeeper } from "../core/client/index.ts";
import { QueuedLock } from "./queued-lock.ts";
import type { NodeOptions } from "./own-node.ts";
import { warnOfUnknownOptions } from "../core/client/options.ts";
import { NODE_OPTIONS } from "./own-node.ts";

const READ = "__READ__";
const WRITE = "__WRIT__";
const PREFIXES = [READ, WRITE];

/**
 * A lock held by one writer or by any number of readers, compatible with Curator's InterProcessReadWriteLock.
 *
 * It is granted in arrival order, so neither side starves, and is not reentrant in either direction. A writer's token
 * is greater than every earlier holder's, and a reader's than every earlier writer's. The assumptions and failure
 * handling are those of {@link Mutex}.
 */
export class ReadWriteLock {
  /** The shared side: waits for earlier writers. */
  readonly read: QueuedLock;
  /** The exclusive side: waits for all earlier contenders. */
  readonly write: QueuedLock;

  /** `path`: the parent of the contenders' nodes, created when it is missing. */
  constructor(zk: ZooKeeper, path: string, options: NodeOptions = {}) {
    warnOfUnknownOptions("ReadWriteLock", options, NODE_OPTIONS);
    const queue = { parent: path, prefixes: PREFIXES, readers: READ };
    this.read = new QueuedLock(zk, { ...queue, prefix: READ }, options);
    this.write = new QueuedLock(zk, { ...queue, prefix: WRITE }, options);
  }
}
