import * as v from "valibot";
import type { Millis } from "../../core/actor.ts";
import { MICROS_PER_MILLI } from "../kernel/events.ts";
import { exactly, lasting, millis, text } from "../scenario/schema.ts";
import type { FaultKind } from "./fault-kind.ts";
import { drawLasting, pick, tellLasting } from "./fault-kind.ts";

/** A disk that somebody else is busy with, or that is about to fail. */
export interface SlowDisk {
  readonly kind: "slowDisk";
  readonly host: string;
  readonly by: Millis;
  readonly lasts: Millis;
}

export const slowDisk: FaultKind<SlowDisk> = {
  kind: "slowDisk",
  about: "every disk operation is delayed",
  schema: exactly({ kind: v.literal("slowDisk"), host: text, by: millis, lasts: lasting }),
  example: { kind: "slowDisk", host: "server1", by: 80, lasts: 2000 },
  hostsOf: ({ host }) => [host],
  strike(world, { host, by, lasts }) {
    const { disk } = world.host(host);
    disk.slow(by * MICROS_PER_MILLI);
    world.after(lasts, () => disk.slow(-by * MICROS_PER_MILLI));
  },
  tell: ({ host, by, lasts }) => `${host}'s disk operations take ${by} ms longer ${tellLasting(lasts)}`,
  draw: (dice, { servers }) => {
    const by = 1 + dice.below(dice.chance(1, 3) ? 1000 : 60);
    return [
      { fault: { kind: "slowDisk", host: pick(dice, servers), by, lasts: 2 * drawLasting(dice) } satisfies SlowDisk },
    ];
  },
};
