import * as v from "valibot";
import type { Millis } from "../../../core/actor.ts";
import type { RealFaultKind } from "../fault-kind.ts";
import { drawDuration, formatDuration } from "../fault-kind.ts";
import { pick } from "../../base/random.ts";
import { exactly, lasting, oneOf, text } from "../../base/schema.ts";

const PORTS = ["client", "quorum", "election"] as const;

/** A firewall, or a full backlog: nobody gets a new connection to a host; those that stand go on. */
export interface Refuse {
  readonly kind: "refuse";
  readonly host: string;
  /** Absent: all of them. */
  readonly port?: (typeof PORTS)[number];
  /** `refused`: at once, by a RST. `unreachable`: after a while, by silence. */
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
  real: "proxy",
  hostsOf: ({ host }) => [host],
  strike: (world, { host, port, how, lasts }) => world.after(lasts, world.network.refuse({ host, port, how })),
  tell: ({ host, port, how, lasts }) =>
    `new connections to ${host}${port === undefined ? "" : `'s ${port} port`} are ` +
    `${how === "refused" ? "refused" : "not answered"} ${formatDuration(lasts)}`,
  draw: (prng, { servers }) => {
    const how = prng.chance(1, 2) ? "refused" : "unreachable";
    const any: Refuse = { kind: "refuse", host: pick(prng, servers), how, lasts: 2 * drawDuration(prng) };
    return [{ fault: prng.chance(1, 3) ? any : { ...any, port: pick(prng, PORTS) } }];
  },
  *simpler(fault) {
    if (fault.how === "unreachable") yield { ...fault, how: "refused" };
  },
};
