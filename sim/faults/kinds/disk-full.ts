import * as v from "valibot";
import type { Millis } from "../../../core/actor.ts";
import type { FaultKind } from "../fault-kind.ts";
import { drawDuration, formatDuration } from "../fault-kind.ts";
import { pick } from "../../base/random.ts";
import { exactly, lasting, text, whole } from "../../base/schema.ts";
import { onHost } from "../effects.ts";

/** Only `room` more bytes fit on a disk. The server is allowed to exit, which `waives` calls "uptime". */
export interface DiskFull {
  readonly kind: "diskFull";
  readonly host: string;
  readonly room: number;
  readonly lasts: Millis;
}

export const diskFull: FaultKind<DiskFull> = {
  kind: "diskFull",
  about: "a disk fills up (ENOSPC) after `room` more bytes",
  schema: exactly({ kind: v.literal("diskFull"), host: text, room: whole, lasts: lasting }),
  example: { kind: "diskFull", host: "server1", room: 2000, lasts: 500 },
  traits: { targets: "servers", slows: "nothing", damagesDisk: false, restarts: false, isDeferred: false },
  waives: () => ["uptime"],
  inject(world, { host, room, lasts }) {
    world.after(lasts, world.host(host).disk.fill(room));
  },
  effect: (world, { host }) => onHost(world, "disk full", host),
  withoutEffect: "every write had room",
  format: ({ host, room, lasts }, time) =>
    `${host}'s disk has room for ${room} more bytes ${formatDuration(lasts, time)}`,
  draw: (prng, { servers }) => {
    const fault: DiskFull = {
      kind: "diskFull",
      host: pick(prng, servers),
      room: prng.below(4000),
      lasts: drawDuration(prng),
    };
    return [{ fault }];
  },
};
