/**
 * `vivarium/recipes`: locks, elections, queues and caches, compatible with Curator. See docs/client/recipes.md.
 *
 * ```js
 * const mutex = new Mutex(await connect("127.0.0.1:2181"), "/locks/reports");
 * await mutex.run(({ token, signal }) => writeReport({ fencingToken: token, signal }));
 * ```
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
