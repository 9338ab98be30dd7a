import * as v from "valibot";
import type { RealFaultKind } from "../fault-kind.ts";
import { pick } from "../../base/random.ts";
import { pickClient, pickOther } from "../fault-kind.ts";
import { exactly, oneOf, text } from "../../base/schema.ts";
import { known } from "../effects.ts";

/** Connections between two hosts break. `half`: `from` sees a reset, `to` is not told. */
export interface Cut {
  readonly kind: "cut";
  readonly from: string;
  readonly to: string;
  readonly how: "reset" | "half";
}

export const cut: RealFaultKind<Cut> = {
  kind: "cut",
  about: "connections between two hosts are reset or left half-open",
  schema: exactly({ kind: v.literal("cut"), from: text, to: text, how: oneOf(["reset", "half"]) }),
  example: { kind: "cut", from: "client1", to: "server2", how: "half" },
  traits: { targets: "links", slows: "nothing", damagesDisk: false, restarts: false, isDeferred: false },
  waives: undefined,
  real: "proxy",
  inject: (world, { from, to, how }) => void world.network.cut(from, to, how),
  effect: (world, { from, to }) => known(world.network.between(from, to).length > 0, `${from}>${to}`),
  withoutEffect: "the hosts had no connection",
  format: ({ from, to, how }) =>
    how === "reset"
      ? `connections between ${from} and ${to} are reset`
      : `${from} drops its connections to ${to}, leaving them half-open`,
  draw: (prng, stage) => {
    const { servers } = stage;
    const to = pick(prng, servers);
    const from = prng.chance(1, 2) ? pickClient(prng, stage, to) : pickOther(prng, servers, to);
    return [{ fault: { kind: "cut", from, to, how: prng.chance(1, 2) ? "reset" : "half" } }];
  },
  *simpler(fault) {
    if (fault.how === "half") yield { ...fault, how: "reset" };
  },
};
