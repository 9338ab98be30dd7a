import * as v from "valibot";
import type { Millis } from "../../../core/actor.ts";
import { MICROS_PER_MILLI } from "../../base/time.ts";
import { exactly, lasting, millis, text } from "../../base/schema.ts";
import type { FaultKind } from "../fault-kind.ts";
import { drawDuration, formatDuration } from "../fault-kind.ts";
import { pick } from "../../base/random.ts";
import { onHost } from "../effects.ts";

/** Every disk operation takes `by` longer, as on an overloaded or failing disk. */
export interface SlowDisk {
  readonly kind: "slowDisk";
  readonly host: string;
  readonly by: Millis;
  readonly lasts: Millis;
}

export const slowDisk: FaultKind<SlowDisk> = {
  kind: "slowDisk",
  about: "every disk operation takes `by` ms longer",
  schema: exactly({ kind: v.literal("slowDisk"), host: text, by: millis, lasts: lasting }),
  example: { kind: "slowDisk", host: "server1", by: 80, lasts: 2000 },
  traits: { targets: "servers", slows: "latency", damagesDisk: false, restarts: false, isDeferred: false },
  waives: undefined,
  inject(world, { host, by, lasts }) {
    const { disk } = world.host(host);
    disk.slow(by * MICROS_PER_MILLI);
    world.after(lasts, () => disk.slow(-by * MICROS_PER_MILLI));
  },
  effect: (world, { host }) => onHost(world, "slow disk", host),
  withoutEffect: "it delayed no disk operation",
  format: ({ host, by, lasts }, time) =>
    `${host}'s disk operations take ${time(by)} longer ${formatDuration(lasts, time)}`,
  draw: (prng, { servers }) => {
    const by = 1 + prng.below(prng.chance(1, 3) ? 1000 : 60);
    return [{ fault: { kind: "slowDisk", host: pick(prng, servers), by, lasts: 2 * drawDuration(prng) } }];
  },
};
