import * as v from "valibot";
import type { Millis } from "../../../core/actor.ts";
import { exactly, lasting, text } from "../../base/schema.ts";
import type { FaultKind } from "../fault-kind.ts";
import { drawDuration, formatDuration } from "../fault-kind.ts";
import { pick } from "../../base/random.ts";
import type { Crash } from "./crash.ts";
import { anyOf, known, onHost } from "../effects.ts";
import { keyOf } from "../../world/disk/faults.ts";

/**
 * A disk reports syncs as done, but keeps the data in a volatile cache until the fault ends. If the host also loses
 * power, the checkers allow it to lose data (`waives` "memory").
 */
export interface LyingSync {
  readonly kind: "lyingSync";
  readonly host: string;
  readonly lasts: Millis;
}

const VERBS = ["sync", "syncDirectory"] as const;

export const lyingSync: FaultKind<LyingSync> = {
  kind: "lyingSync",
  about: "fsync succeeds without making data durable",
  schema: exactly({ kind: v.literal("lyingSync"), host: text, lasts: lasting }),
  example: { kind: "lyingSync", host: "server1", lasts: 2000 },
  traits: { targets: "servers", slows: "nothing", damagesDisk: true, restarts: false, isDeferred: false },
  waives({ host }, schedule) {
    const crashes = schedule.flatMap(({ fault }) => (fault.kind === "crash" ? (fault as Crash) : []));
    return crashes.some((crash) => crash.host === host && crash.power) ? ["memory"] : [];
  },
  inject(world, { host, lasts }) {
    const { disk } = world.host(host);
    const ends = VERBS.map((verb) => disk.fail({ verb, name: "", error: "lost", times: Infinity }));
    world.after(lasts, () => {
      for (const end of ends) end();
      disk.settleUp();
    });
  },
  effect: (world, { host }) =>
    anyOf([
      // Its end also makes the syncs that an earlier fault has skipped.
      known(world.host(host).disk.skipsSyncs, host),
      ...VERBS.map((verb) => onHost(world, "disk fault", host, keyOf({ verb, name: "", error: "lost" }))),
    ]),
  withoutEffect: "there was no fsync",
  format: ({ host, lasts }, time) => `${host}'s disk ignores fsync ${formatDuration(lasts, time)}`,
  draw: (prng, { servers }) => [
    { fault: { kind: "lyingSync", host: pick(prng, servers), lasts: 2 * drawDuration(prng) } },
  ],
};
