import * as v from "valibot";
import type { DiskError as ErrorCode } from "../../../core/actor.ts";
import type { DiskVerb } from "../../world/disk/faults.ts";
import type { FaultKind } from "../fault-kind.ts";
import { pick } from "../../base/random.ts";
import { count, exactly, oneOf, text } from "../../base/schema.ts";
import { DISK_VERBS, formatDiskOperation } from "../when.ts";
import { onHost } from "../effects.ts";
import { keyOf } from "../../world/disk/faults.ts";

/** The next `times` operations of a kind, on files whose names contain `name`, fail. */
export interface DiskError {
  readonly kind: "diskError";
  readonly host: string;
  readonly verb: DiskVerb;
  readonly name: string;
  readonly error: ErrorCode;
  readonly times: number;
}

/** Random schedules fail these. A failed log sync is left out: it may lose data, which suspends invariants. */
const RANDOM_OPERATIONS: readonly (readonly [DiskVerb, string])[] = [
  ["append", "/log."],
  ["append", "/log."],
  ["append", "Epoch"],
  ["sync", "Epoch"],
  ["rename", "Epoch"],
  ["append", "snapshot."],
  ["sync", "snapshot."],
  ["rename", "snapshot."],
  ["syncDirectory", ""],
  ["readAt", "/log."],
  ["readAt", "snapshot."],
  ["list", ""],
];

export const diskError: FaultKind<DiskError> = {
  kind: "diskError",
  about: "a disk operation fails, so many `times`",
  schema: exactly({
    kind: v.literal("diskError"),
    host: text,
    verb: oneOf(DISK_VERBS),
    name: text,
    error: oneOf(["missing", "full", "io"]),
    times: count,
  }),
  example: { kind: "diskError", host: "server1", verb: "sync", name: "snapshot.", error: "io", times: 1 },
  traits: { targets: "servers", slows: "nothing", damagesDisk: false, restarts: false, isDeferred: true },
  // The server may exit (`uptime`). After a failed fsync the kernel may also drop the data silently (`memory`).
  waives: ({ verb, name }) =>
    verb === "sync" && "log/version-2/log.".includes(name) ? ["uptime", "memory"] : ["uptime"],
  inject: (world, { host, verb, name, error, times }) => world.host(host).disk.fail({ verb, name, error, times }),
  effect: (world, fault) => onHost(world, "disk fault", fault.host, keyOf(fault)),
  withoutEffect: "there was no such operation on a file with that name",
  format: ({ host, verb, name, error, times }) => {
    const what = formatDiskOperation(verb, name);
    return `${host}'s disk fails (${error}) at the next ${times === 1 ? what : `${times} of ${what}`}`;
  },
  draw: (prng, { servers }) => {
    const [verb, name] = pick(prng, RANDOM_OPERATIONS);
    return [
      {
        fault: { kind: "diskError", host: pick(prng, servers), verb, name, error: "io", times: 1 },
      },
    ];
  },
};
