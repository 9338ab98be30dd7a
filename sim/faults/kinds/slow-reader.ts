import * as v from "valibot";
import type { Millis } from "../../../core/actor.ts";
import type { RealFaultKind } from "../fault-kind.ts";
import { drawDuration, pickClient, formatDuration } from "../fault-kind.ts";
import { pick } from "../../base/random.ts";
import { count, exactly, lasting, text } from "../../base/schema.ts";
import { anyOf, onLink } from "../effects.ts";

/** A host reads slowly and has a small receive window, so the send queues of all its peers grow. */
export interface SlowReader {
  readonly kind: "slowReader";
  readonly host: string;
  readonly bytesPerMilli: number;
  readonly lasts: Millis;
}

export const slowReader: RealFaultKind<SlowReader> = {
  kind: "slowReader",
  about: "a host reads slowly, so its peers' send queues grow",
  schema: exactly({ kind: v.literal("slowReader"), host: text, bytesPerMilli: count, lasts: lasting }),
  example: { kind: "slowReader", host: "server2", bytesPerMilli: 10, lasts: 1000 },
  traits: { targets: "links", slows: "bandwidth", damagesDisk: false, restarts: false, isDeferred: false },
  waives: undefined,
  real: "proxy",
  inject(world, { host, bytesPerMilli, lasts }) {
    for (const { name } of world.hosts()) {
      if (name !== host) world.after(lasts, world.network.impair(name, host, { bytesPerMilli }));
    }
  },
  effect: (world, { host }) => anyOf(Array.from(world.hosts(), ({ name }) => onLink(world, "impaired", name, host))),
  withoutEffect: "nothing was sent to the host",
  format: ({ host, bytesPerMilli, lasts }, time) =>
    `${host} reads only ${bytesPerMilli} bytes/ms from each of the others ${formatDuration(lasts, time)}`,
  draw: (prng, stage) => {
    const host = prng.chance(1, 4) ? pickClient(prng, stage) : pick(prng, stage.servers);
    const bytesPerMilli = 1 + prng.below(prng.chance(1, 2) ? 100 : 10);
    return [{ fault: { kind: "slowReader", host, bytesPerMilli, lasts: 2 * drawDuration(prng) } }];
  },
};
