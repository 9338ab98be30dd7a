import * as v from "valibot";
import type { Millis } from "../../../core/actor.ts";
import type { RealFaultKind } from "../fault-kind.ts";
import { drawDuration, formatDuration } from "../fault-kind.ts";
import { pick } from "../../base/random.ts";
import { exactly, lasting, oneOf, text } from "../../base/schema.ts";
import { onHost } from "../effects.ts";

const PORTS = ["client", "quorum", "election"] as const;

/** New connections to a host fail, as with a firewall or a full backlog. Open ones are not affected. */
export interface Refuse {
  readonly kind: "refuse";
  readonly host: string;
  /** The port that refuses. Absent: all ports. */
  readonly port?: (typeof PORTS)[number];
  /** `refused`: at once, with RST. `unreachable`: by a timeout. */
  readonly how: "refused" | "unreachable";
  readonly lasts: Millis;
}

export const refuse: RealFaultKind<Refuse> = {
  kind: "refuse",
  about: "new connections to a host, or to one of its ports, are refused or get no answer",
  schema: exactly({
    kind: v.literal("refuse"),
    host: text,
    port: v.exactOptional(oneOf(PORTS)),
    how: oneOf(["refused", "unreachable"]),
    lasts: lasting,
  }),
  example: { kind: "refuse", host: "server1", port: "quorum", how: "refused", lasts: 600 },
  traits: { targets: "servers", slows: "connectivity", damagesDisk: false, restarts: false, isDeferred: false },
  waives: undefined,
  real: "proxy",
  inject: (world, { host, port, how, lasts }) => world.after(lasts, world.network.refuse({ host, port, how })),
  effect: (world, { host, port }) => onHost(world, "refused", host, port),
  withoutEffect: "no host tried to connect",
  format: ({ host, port, how, lasts }, time) =>
    `new connections to ${host}${port === undefined ? "" : `'s ${port} port`} are ` +
    `${how === "refused" ? "refused" : "not answered"} ${formatDuration(lasts, time)}`,
  draw: (prng, { servers }) => {
    const how = prng.chance(1, 2) ? "refused" : "unreachable";
    const any: Refuse = { kind: "refuse", host: pick(prng, servers), how, lasts: 2 * drawDuration(prng) };
    return [{ fault: prng.chance(1, 3) ? any : { ...any, port: pick(prng, PORTS) } }];
  },
  *simpler(fault) {
    if (fault.how === "unreachable") yield { ...fault, how: "refused" };
  },
};
