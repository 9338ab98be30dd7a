import * as v from "valibot";
import type { Millis } from "../../core/actor.ts";
import { MICROS_PER_MILLI } from "../kernel/events.ts";
import type { FaultKind } from "./fault-kind.ts";
import { drawLasting, pick, pickClient, tellLasting } from "./fault-kind.ts";
import { exactly, lasting, millis, text } from "../scenario/schema.ts";

/** A process takes so long over every event: a busy machine, a swapped-out heap, a debugger. Nothing is lost by it. */
export interface SlowProcess {
  readonly kind: "slowProcess";
  readonly host: string;
  readonly by: Millis;
  readonly lasts: Millis;
}

export const slowProcess: FaultKind<SlowProcess> = {
  kind: "slowProcess",
  about: "a process handles each event slowly, and its input queues up",
  schema: exactly({ kind: v.literal("slowProcess"), host: text, by: millis, lasts: lasting }),
  example: { kind: "slowProcess", host: "server1", by: 5, lasts: 1000 },
  hostsOf: ({ host }) => [host],
  strike(world, { host: name, by, lasts }) {
    const host = world.host(name);
    host.slow(by * MICROS_PER_MILLI);
    world.after(lasts, () => host.slow(-by * MICROS_PER_MILLI));
  },
  tell: ({ host, by, lasts }) => `${host} takes ${by} ms per event ${tellLasting(lasts)}`,
  draw: (dice, stage) => {
    const host = dice.chance(1, 4) ? pickClient(dice, stage) : pick(dice, stage.servers);
    const by = 1 + dice.below(dice.chance(1, 3) ? 60 : 6);
    return [{ fault: { kind: "slowProcess", host, by, lasts: 2 * drawLasting(dice) } satisfies SlowProcess }];
  },
};
