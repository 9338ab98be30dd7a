import * as v from "valibot";
import type { Millis } from "../../core/actor.ts";
import type { FaultKind } from "./fault-kind.ts";
import { drawLasting, pick, tellLasting } from "./fault-kind.ts";
import { exactly, lasting, text, whole } from "../scenario/schema.ts";

/** Only `room` more bytes fit on a disk. */
export interface DiskFull {
  readonly kind: "diskFull";
  readonly host: string;
  readonly room: number;
  readonly lasts: Millis;
}

export const diskFull: FaultKind<DiskFull> = {
  kind: "diskFull",
  about: "a disk fills up (ENOSPC) after a given number of bytes",
  schema: exactly({ kind: v.literal("diskFull"), host: text, room: whole, lasts: lasting }),
  example: { kind: "diskFull", host: "server1", room: 2000, lasts: 500 },
  costs: () => ["uptime"],
  hostsOf: ({ host }) => [host],
  strike(world, { host, room, lasts }) {
    world.after(lasts, world.host(host).disk.fill(room));
  },
  tell: ({ host, room, lasts }) => `${host}'s disk has room for ${room} more bytes ${tellLasting(lasts)}`,
  draw: (dice, { servers }) => {
    const fault: DiskFull = {
      kind: "diskFull",
      host: pick(dice, servers),
      room: dice.below(4000),
      lasts: drawLasting(dice),
    };
    return [{ fault }];
  },
};
