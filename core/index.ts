/**
 * `vivarium/core`: the servers as actors without I/O, for writing a host of your own, and the interface of any actor.
 *
 * ```ts
 * setHashKey(crypto.getRandomValues(new Uint8Array(8))); // once, so that no client can choose colliding paths
 * const server = new StandaloneServer(DEFAULT_SERVER_CONFIG, seed);
 * const outbox = new Outbox(NO_FACTS, () => 0);
 * outbox.begin(0, Date.now()); // the monotonic and the wall clock of this event
 * server.onStarted(outbox);
 * outbox.drain(sink); // your EffectSink lists the data directory, and answers through server.onDiskDone
 * ```
 *
 * An {@link Actor} receives events and asks a {@link Context} for effects. {@link Peer} is a member of an ensemble.
 * docs/simulator/actors.md has the contract that a host must keep.
 */
export type {
  Address,
  CloseCause,
  ConnId,
  DirectoryName,
  DiskError,
  DiskOp,
  DiskOutcome,
  Facts,
  FileEntry,
  FileName,
  Millis,
  Port,
} from "./actor.ts";
export { NO_FACTS } from "./actor.ts";
export type { Actor, Context } from "./own-actor.ts";
export { idle } from "./own-actor.ts";
export { setHashKey } from "./base/keyed-hash.ts";
export type { EffectSink } from "./outbox.ts";
export { Outbox, QUEUED_HIGH_WATER } from "./outbox.ts";
export type {
  AuthConfig,
  ConnectionThrottleConfig,
  DigestAlgorithm,
  ServerConfig,
  ServerDescription,
} from "./config.ts";
export type { EnsembleConfig } from "./config.ts";
export { DEFAULT_ENSEMBLE_CONFIG, DEFAULT_SERVER_CONFIG } from "./config.ts";
export { InvariantViolation } from "./invariant.ts";
export { Peer, StandaloneServer } from "./hosted-servers.ts";
