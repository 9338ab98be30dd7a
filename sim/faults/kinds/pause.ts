import * as v from "valibot";
import type { Millis } from "../../../core/actor.ts";
import { MICROS_PER_MILLI } from "../../base/time.ts";
import type { RealFaultKind } from "../fault-kind.ts";
import { drawDuration, pickClient, formatDuration } from "../fault-kind.ts";
import { pick } from "../../base/random.ts";
import { exactly, lasting, text } from "../../base/schema.ts";
import { known } from "../effects.ts";

/** The process handles its events later, in order. Its kernel still accepts connections and bytes meanwhile. */
export interface Pause {
  readonly kind: "pause";
  readonly host: string;
  readonly lasts: Millis;
}

export const pause: RealFaultKind<Pause> = {
  kind: "pause",
  about: "a process is paused, as by SIGSTOP or a long garbage collection",
  schema: exactly({ kind: v.literal("pause"), host: text, lasts: lasting }),
  example: { kind: "pause", host: "server1", lasts: 400 },
  traits: { targets: "processes", slows: "process", damagesDisk: false, restarts: false, isDeferred: false },
  waives: undefined,
  real: "SIGSTOP",
  inject: (world, { host, lasts }) => world.host(host).pause(lasts * MICROS_PER_MILLI),
  effect: (world, { host, lasts }) => known(lasts > 0 && world.host(host).running && !world.host(host).stopped, host),
  withoutEffect: "the host was down or already paused, or the pause lasts 0 ms",
  format: ({ host, lasts }, time) => `${host} is paused ${formatDuration(lasts, time)}`,
  draw: (prng, stage) => {
    const host = prng.chance(1, 4) ? pickClient(prng, stage) : pick(prng, stage.servers);
    return [{ fault: { kind: "pause", host, lasts: drawDuration(prng) } }];
  },
};
