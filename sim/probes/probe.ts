/** The context of a client probe: a scripted client that checks a healthy server's exact replies. */
import type { Prng } from "../../core/base/prng.ts";
import type { ServerConfig } from "../../core/config.ts";
import type { RoleSeen } from "../ensemble/ensemble.ts";
import type { ProbeConnection } from "./connection.ts";
import type { ProbeHost } from "./host.ts";

export interface ProbeContext {
  readonly host: ProbeHost;
  readonly prng: Prng;
  readonly config: ServerConfig;
  readonly connect: () => ProbeConnection;
  /** Its mode, as `srvr` prints it. */
  readonly mode: string;
  /** Servers at which a session of that server can be resumed. */
  readonly resumesAt: readonly string[];
  /** A path that no other client uses. */
  readonly path: string;
  readonly audit: readonly string[];
}

/** As `srvr` prints it, for a server that serves. */
export function modeOf({ code }: RoleSeen): string {
  return ["standalone", "follower", "leader", "observer"][code]!;
}
