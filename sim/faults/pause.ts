import * as v from "valibot";
import type { Millis } from "../../core/actor.ts";
import { MICROS_PER_MILLI } from "../kernel/events.ts";
import type { RealFaultKind } from "./fault-kind.ts";
import { drawLasting, pick, pickClient, tellLasting } from "./fault-kind.ts";
import { exactly, lasting, text } from "../scenario/schema.ts";

/** Stop-the-world: the process does nothing, its kernel goes on. */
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
  real: "SIGSTOP",
  hostsOf: ({ host }) => [host],
  strike: (world, { host, lasts }) => world.host(host).pause(lasts * MICROS_PER_MILLI),
  tell: ({ host, lasts }) => `${host} is paused ${tellLasting(lasts)}`,
  draw: (dice, stage) => {
    const host = dice.chance(1, 4) ? pickClient(dice, stage) : pick(dice, stage.servers);
    return [{ fault: { kind: "pause", host, lasts: drawLasting(dice) } satisfies Pause }];
  },
};
