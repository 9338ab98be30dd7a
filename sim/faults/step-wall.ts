import * as v from "valibot";
import type { Millis } from "../../core/actor.ts";
import type { FaultKind } from "./fault-kind.ts";
import { pick, pickClient } from "./fault-kind.ts";
import { exactly, text, whole } from "../scenario/schema.ts";

/** The wall clock jumps, either way. */
export interface StepWall {
  readonly kind: "stepWall";
  readonly host: string;
  readonly by: Millis;
}

export const stepWall: FaultKind<StepWall> = {
  kind: "stepWall",
  about: "a wall clock is set forward or back",
  schema: exactly({ kind: v.literal("stepWall"), host: text, by: whole }),
  example: { kind: "stepWall", host: "server1", by: -3_600_000 },
  hostsOf: ({ host }) => [host],
  strike: (world, { host, by }) => world.host(host).clock.stepWall(by),
  tell: ({ host, by }) => `${host}'s wall clock is set ${by < 0 ? `back by ${-by}` : `forward by ${by}`} ms`,
  draw: (dice, stage) => {
    const by = dice.chance(1, 4) ? dice.below(80_000_000) - 40_000_000 : dice.below(20_000) - 10_000;
    const host = dice.chance(1, 6) ? pickClient(dice, stage) : pick(dice, stage.servers);
    return [{ fault: { kind: "stepWall", host, by } satisfies StepWall }];
  },
};
