import * as v from "valibot";
import type { Millis } from "../../../core/actor.ts";
import { MICROS_PER_MILLI } from "../../base/time.ts";
import type { FaultKind } from "../fault-kind.ts";
import { drawDuration, pickClient, formatDuration } from "../fault-kind.ts";
import { pick } from "../../base/random.ts";
import { exactly, lasting, millis, text } from "../../base/schema.ts";
import { onHost } from "../effects.ts";

/** A process needs `by` for every event, as on an overloaded machine. No input is lost. */
export interface SlowProcess {
  readonly kind: "slowProcess";
  readonly host: string;
  readonly by: Millis;
  readonly lasts: Millis;
}

export const slowProcess: FaultKind<SlowProcess> = {
  kind: "slowProcess",
  about: "a process takes `by` ms for each event, and its input queues up",
  schema: exactly({ kind: v.literal("slowProcess"), host: text, by: millis, lasts: lasting }),
  example: { kind: "slowProcess", host: "server1", by: 5, lasts: 1000 },
  traits: { targets: "processes", slows: "process", damagesDisk: false, restarts: false, isDeferred: false },
  waives: undefined,
  inject(world, { host: name, by, lasts }) {
    const host = world.host(name);
    host.slow(by * MICROS_PER_MILLI);
    world.after(lasts, () => host.slow(-by * MICROS_PER_MILLI));
  },
  effect: (world, { host }) => onHost(world, "slow event", host),
  withoutEffect: "it slowed no event",
  format: ({ host, by, lasts }, time) => `${host} takes ${time(by)} per event ${formatDuration(lasts, time)}`,
  draw: (prng, stage) => {
    const host = prng.chance(1, 4) ? pickClient(prng, stage) : pick(prng, stage.servers);
    const by = 1 + prng.below(prng.chance(1, 3) ? 60 : 6);
    return [{ fault: { kind: "slowProcess", host, by, lasts: 2 * drawDuration(prng) } }];
  },
};
