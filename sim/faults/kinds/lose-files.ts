import * as v from "valibot";
import type { Millis } from "../../../core/actor.ts";
import { exactly, lasting, oneOf, text } from "../../base/schema.ts";
import type { FaultKind } from "../fault-kind.ts";
import { pick } from "../../base/random.ts";
import { restart } from "../fault-kind.ts";
import { anyOf, known, ofRestart } from "../effects.ts";

/** For each group of files, the substrings that identify their names. */
const NAMES = {
  logs: ["log."],
  newestLog: ["log."],
  snapshots: ["snapshot."],
  history: ["log.", "snapshot."],
} as const;
const LABELS = {
  logs: "logs",
  newestLog: "newest log",
  snapshots: "snapshots",
  history: "logs and snapshots",
} as const;
export const LOSABLE = Object.keys(NAMES) as readonly (keyof typeof NAMES)[];

/** A server is killed, and returns without some of its files: a lost volume, a changed dataLogDir, a careless cleanup. */
export interface LoseFiles {
  readonly kind: "loseFiles";
  readonly host: string;
  readonly files: keyof typeof NAMES;
  readonly down: Millis;
}

export const loseFiles: FaultKind<LoseFiles> = {
  kind: "loseFiles",
  about: "a server is killed, and restarts without its logs or snapshots",
  schema: exactly({ kind: v.literal("loseFiles"), host: text, files: oneOf(LOSABLE), down: lasting }),
  example: { kind: "loseFiles", host: "server1", files: "logs", down: 500 },
  traits: { targets: "servers", slows: "nothing", damagesDisk: true, restarts: true, isDeferred: false },
  waives: undefined,
  inject(world, { host: name, files, down }) {
    const host = world.host(name);
    const { disk } = host;
    restart(host, "everything", 0, down);
    const isLost = (file: string): boolean =>
      isAmong(files, file) && (files !== "newestLog" || disk.file(file) === disk.newest("/log."));
    for (const file of disk.names().filter(isLost)) disk.put(file, undefined);
    // A second crash makes the checkers see the loss: they read the disk again whenever a process ends.
    restart(host, "everything", 0, down);
  },
  effect: (world, { host, files, down }) =>
    anyOf([
      ofRestart(world.host(host), true, down),
      known(
        world
          .host(host)
          .disk.names()
          .some((file) => isAmong(files, file)),
        host,
      ),
    ]),
  withoutEffect: "the host was already down, without such files",
  format: ({ host, files, down }, time) =>
    `${host} loses its ${LABELS[files]}${down === Infinity ? "" : ` and restarts after ${time(down)}`}`,
  draw: (prng, { servers }) => {
    const [host, files, down] = [pick(prng, servers), pick(prng, LOSABLE), 1 + prng.below(1000)];
    return [{ fault: { kind: "loseFiles", host, files, down } }];
  },
};

function isAmong(files: LoseFiles["files"], file: string): boolean {
  return NAMES[files].some((part) => file.includes(`version-2/${part}`));
}
