import type { ZooKeeper } from "../core/client/index.ts";
import { nearest } from "./wait-queue.ts";
import { QueuedLock } from "./queued-lock.ts";
import type { NodeOptions } from "./own-node.ts";

const PREFIX = "lock-";

/**
 * A fair, exclusive lock, compatible with Curator's InterProcessMutex. It is not reentrant: a second `acquire` waits
 * for the first to be released.
 *
 * Two holders never have `held` true at once, and tokens increase from holder to holder. This assumes that clocks run
 * at nearly the same rate (see docs/recipes.md) and that no other client deletes the lock's nodes.
 *
 * A lost reply or an abort leaves no orphan. A holder learns of the loss before the session expires. Releasing and
 * waiting survive reconnects, a deleted parent and sequence overflow. A release wakes one contender.
 */
export class Mutex extends QueuedLock {
  /** `path` is the parent of the contenders' nodes, created if missing. A held lock ends with the session of `zk`. */
  constructor(zk: ZooKeeper, path: string, options: NodeOptions = {}) {
    super(zk, { parent: path, prefix: PREFIX, prefixes: [PREFIX], blocker: nearest }, options);
  }
}
