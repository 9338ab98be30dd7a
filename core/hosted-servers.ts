/** The two servers as `vivarium/core` exports them: the same classes, with only the members that a host needs. */
import type { ServerConfig } from "./config.ts";
import type { Mutants } from "./mutants.ts";
import type { Actor } from "./own-actor.ts";
import type { ServerMode } from "./server/clients/port.ts";
import type { Monitor } from "./server/monitoring/monitor.ts";
import * as member from "./server/peer/peer.ts";
import * as standalone from "./server/standalone.ts";
import type { RestoreRequest } from "./zab/restore.ts";

interface HostedServer extends Actor {
  /** Replaces the data with a backup, on every member of an ensemble. The restore begins at the next deadline. */
  requestRestore(request: RestoreRequest): void;
  /** The mode that `srvr` prints while the server serves. */
  readonly mode: ServerMode;
  /** Whether it takes clients. */
  readonly serving: boolean;
  /** Its status, and the answers to four-letter words. */
  readonly monitor: Monitor;
}

interface ServerClassOptions {
  /** Planted bugs. */
  readonly mutants?: Mutants;
}

/** No data is loaded before `onStarted`. `seed` decides every random choice. */
type ServerClass = new (config: ServerConfig, seed: number, options?: ServerClassOptions) => HostedServer;

/** A member of an ensemble. */
export type Peer = HostedServer;
export const Peer: ServerClass = member.Peer;

/** A server without an ensemble. */
export type StandaloneServer = HostedServer;
export const StandaloneServer: ServerClass = standalone.StandaloneServer;
