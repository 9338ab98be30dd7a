import * as v from "valibot";
import type { Millis } from "../../../core/actor.ts";
import type { FaultKind } from "../fault-kind.ts";
import { pick } from "../../base/random.ts";
import { pickClient } from "../fault-kind.ts";
import { exactly, text, whole } from "../../base/schema.ts";
import { known } from "../effects.ts";

/** The wall clock jumps, either way. */
export interface StepWall {
  readonly kind: "stepWall";
  readonly host: string;
  readonly by: Millis;
}

export const stepWall: FaultKind<StepWall> = {
  kind: "stepWall",
  about: "a wall clock is set forward `by` so many ms, or back if negative",
  schema: exactly({ kind: v.literal("stepWall"), host: text, by: whole }),
  example: { kind: "stepWall", host: "server1", by: -3_600_000 },
  traits: { targets: "processes", slows: "nothing", damagesDisk: false, restarts: false, isDeferred: false },
  waives: undefined,
  inject: (world, { host, by }) => world.host(host).clock.stepWall(by),
  effect: (_world, { host, by }) => known(by !== 0, host),
  withoutEffect: "the clock kept its time",
  format: ({ host, by }, time) => `${host}'s wall clock is set ${by < 0 ? "back" : "forward"} by ${time(Math.abs(by))}`,
  draw: (prng, stage) => {
    const by = prng.chance(1, 4) ? prng.below(80_000_000) - 40_000_000 : prng.below(20_000) - 10_000;
    const host = prng.chance(1, 6) ? pickClient(prng, stage) : pick(prng, stage.servers);
    return [{ fault: { kind: "stepWall", host, by } }];
  },
};
