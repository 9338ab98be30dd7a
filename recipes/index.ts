/**
 * `vivarium/recipes`: locks, elections, queues and caches, compatible with Curator. See docs/client/recipes.md.
 *
 * ```js
 * const mutex = new Mutex(await connect("127.0.0.1:2181"), "/locks/reports");
 * await mutex.run(({ token, signal }) => writeReport({ fencingToken: token, signal }));
 * ```
 *
 * A call with a wrong argument throws or rejects, and changes nothing. A missing chroot is created as a persistent
 * node, if its own parent exists.
 *
 * Concurrent calls of one client on one path share their requests, even from different objects. Clients that contend
 * for a counter, a shared value or a queue take turns, so a distant client does not starve. A client that crashes in
 * its turn delays the others by one to five seconds. Curator's clients do not wait for another client's turn.
 *
 * Curator's `DistributedQueue` family is left out, because it has its own batch format and Curator advises against it.
 * Locks are not reentrant, because there is no thread to identify a holder.
 */
export { Counter } from "./counter.ts";
export { DoubleBarrier } from "./double-barrier.ts";
export { GroupMember } from "./group-member.ts";
export type { GroupOptions } from "./group-member.ts";
export { LeaderElection } from "./leader-election.ts";
export type { CandidateOptions } from "./leader-election.ts";
export { LeaderLatch } from "./leader-latch.ts";
export type { LatchOptions } from "./leader-latch.ts";
export type { QueuedLock } from "./queued-lock.ts";
export type { Lock } from "./lock.ts";
export type { AcquireOptions } from "./require.ts";
export { Mutex } from "./mutex.ts";
export type { MutexOptions } from "./mutex.ts";
export type { NodeOptions } from "./own-node.ts";
export { PersistentNode } from "./persistent-node.ts";
export type { PersistentNodeOptions } from "./persistent-node.ts";
export { Queue } from "./queue.ts";
export { ReadWriteLock } from "./read-write-lock.ts";
export type { ReadWriteLockOptions } from "./read-write-lock.ts";
export { Semaphore } from "./semaphore.ts";
export { RegisteredService, Services } from "./service-discovery.ts";
export type { DiscoveryOptions, Registration, ServicesOptions } from "./service-discovery.ts";
export type { ServiceInstance, UriSpec } from "./service-instance.ts";
export { LostError } from "./session-lease.ts";
export { Sessions } from "./sessions.ts";
export type { Carried, OpenSession, SessionsOptions } from "./sessions.ts";
export { SharedValue } from "./shared-value.ts";
export type { SharedValueOptions } from "./shared-value.ts";
export { TreeCache } from "./tree-cache.ts";
export type { TreeCacheOptions } from "./tree-cache.ts";
export type { KeepAliveOptions } from "./keep-alive.ts";

// Names of earlier releases.
export type { /** @deprecated Use `QueuedLock`. */ QueuedLock as LineLock } from "./queued-lock.ts";
export type { /** @deprecated Use `KeepAliveOptions`. */ KeepAliveOptions as UpkeepOptions } from "./keep-alive.ts";
