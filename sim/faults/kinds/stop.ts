import * as v from "valibot";
import type { RealFaultKind } from "../fault-kind.ts";
import { pick } from "../../base/random.ts";
import { exactly, text } from "../../base/schema.ts";
import { known } from "../effects.ts";

/** SIGTERM. The run restarts the server after it has exited. */
export interface Stop {
  readonly kind: "stop";
  readonly host: string;
}

export const stop: RealFaultKind<Stop> = {
  kind: "stop",
  about: "a server shuts down gracefully and restarts",
  schema: exactly({ kind: v.literal("stop"), host: text }),
  example: { kind: "stop", host: "server1" },
  traits: { targets: "processes", slows: "nothing", damagesDisk: false, restarts: true, isDeferred: false },
  waives: undefined,
  real: "SIGTERM",
  inject: (world, { host }) => world.host(host).requestStop(),
  effect: (world, { host }) => known(world.host(host).running, host),
  withoutEffect: "the host was already down",
  format: ({ host }) => `${host} is asked to stop`,
  draw: (prng, { servers }) => [{ fault: { kind: "stop", host: pick(prng, servers) } }],
};
