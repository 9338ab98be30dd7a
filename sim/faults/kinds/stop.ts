import * as v from "valibot";
import type { RealFaultKind } from "../fault-kind.ts";
import { pick } from "../../base/random.ts";
import { exactly, text } from "../../base/schema.ts";

/** SIGTERM. Whoever runs the world starts it again. */
export interface Stop {
  readonly kind: "stop";
  readonly host: string;
}

export const stop: RealFaultKind<Stop> = {
  kind: "stop",
  about: "a server shuts down gracefully and restarts",
  schema: exactly({ kind: v.literal("stop"), host: text }),
  example: { kind: "stop", host: "server1" },
  real: "SIGTERM",
  hostsOf: ({ host }) => [host],
  strike: (world, { host }) => world.host(host).requestStop(),
  tell: ({ host }) => `${host} is asked to stop`,
  draw: (prng, { servers }) => [{ fault: { kind: "stop", host: pick(prng, servers) } }],
};
