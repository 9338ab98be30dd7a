import * as v from "valibot";
import { exactly, text, whole } from "../../base/schema.ts";
import type { FaultKind } from "../fault-kind.ts";
import { pick } from "../../base/random.ts";
import { formatFileName } from "../when.ts";
import { onHost } from "../effects.ts";
import { keyOf } from "../../world/disk/faults.ts";

/** The next append to a file whose name contains `name` overwrites older bytes, and leaves zeros where it belongs. */
export interface Misdirect {
  readonly kind: "misdirect";
  readonly host: string;
  readonly name: string;
  /** The offset, modulo the file's length. */
  readonly to: number;
}

export const misdirect: FaultKind<Misdirect> = {
  kind: "misdirect",
  about: "the next append to a file lands at offset `to`",
  schema: exactly({
    kind: v.literal("misdirect"),
    host: text,
    name: text,
    to: v.pipe(whole, v.minValue(0, "expected a byte that is not before the first")),
  }),
  example: { kind: "misdirect", host: "server1", name: "/log.", to: 300 },
  traits: { targets: "servers", slows: "nothing", damagesDisk: true, restarts: false, isDeferred: true },
  // Zeros in the middle of a log look like its end, so the server may exit, lose data or have a gap in its history.
  waives: () => ["uptime", "memory", "agreement"],
  inject: (world, { host, name, to }) =>
    void world.host(host).disk.fail({ verb: "append", name, error: "astray", to, times: 1 }),
  effect: (world, { host, name }) =>
    onHost(world, "disk fault", host, keyOf({ verb: "append", name, error: "astray" })),
  withoutEffect: "nothing was appended to a file with that name",
  format: ({ host, name, to }) =>
    `${host}'s disk misdirects the next append to ${formatFileName(name)} to offset ${to}`,
  draw: (prng, { servers }) => {
    const name = pick(prng, ["/log.", "/log.", "/snapshot."]);
    return [{ fault: { kind: "misdirect", host: pick(prng, servers), name, to: prng.below(1 << 20) } }];
  },
};
