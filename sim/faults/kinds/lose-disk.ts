import * as v from "valibot";
import type { Millis } from "../../../core/actor.ts";
import { exactly, lasting, text } from "../../base/schema.ts";
import type { RealFaultKind } from "../fault-kind.ts";
import { pick } from "../../base/random.ts";
import { restart } from "../fault-kind.ts";

/** A machine dies, and another one comes in its place: the same name, configuration and myid, and no data. */
export interface LoseDisk {
  readonly kind: "loseDisk";
  readonly host: string;
  readonly down: Millis;
}

export const loseDisk: RealFaultKind<LoseDisk> = {
  kind: "loseDisk",
  about: "a server loses its disk and rejoins with an empty one",
  schema: exactly({ kind: v.literal("loseDisk"), host: text, down: lasting }),
  example: { kind: "loseDisk", host: "server1", down: 500 },
  costs: () => ["memory"],
  real: "SIGKILL, files",
  hostsOf: ({ host }) => [host],
  strike(world, { host: name, down }) {
    const host = world.host(name);
    host.disk.replace(new Map());
    restart(host, "nothing", 0, down);
  },
  tell: ({ host, down }) =>
    `${host} loses its disk${down === Infinity ? "" : ` and comes back after ${down} ms with an empty one`}`,
  draw: (prng, { servers }) => {
    return [{ fault: { kind: "loseDisk", host: pick(prng, servers), down: 1 + prng.below(3000) } satisfies LoseDisk }];
  },
};
