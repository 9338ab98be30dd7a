import * as v from "valibot";
import { exactly, text, whole } from "../../base/schema.ts";
import type { FaultKind } from "../fault-kind.ts";
import { pick } from "../../base/random.ts";
import { formatFileName } from "../when.ts";
import { onHost } from "../effects.ts";

/** Bits of one durable byte flip, in the newest file whose name contains `name`. */
export interface Rot {
  readonly kind: "rot";
  readonly host: string;
  readonly name: string;
  /** Modulo the file's length. */
  readonly offset: number;
  readonly mask: number;
}

const FILES = ["/log.", "/log.", "/snapshot.", "/acceptedEpoch", "/currentEpoch"] as const;

export const rot: FaultKind<Rot> = {
  kind: "rot",
  about: "the bits of `mask` flip at `offset` of the newest matching log, snapshot or epoch file",
  schema: exactly({
    kind: v.literal("rot"),
    host: text,
    name: text,
    offset: v.pipe(whole, v.minValue(0, "expected a byte that is not before the first")),
    mask: v.pipe(whole, v.minValue(1, "expected 1 to 255"), v.maxValue(255, "expected 1 to 255")),
  }),
  example: { kind: "rot", host: "server1", name: "/log.", offset: 700, mask: 1 },
  traits: { targets: "servers", slows: "nothing", damagesDisk: true, restarts: false, isDeferred: false },
  // Logs and snapshots have checksums, and a leader repairs them. A corrupt epoch file may cause an exit or data loss.
  waives: ({ name }) => (/\b(log|snapshot)\./.test(name) ? [] : ["uptime", "memory"]),
  inject(world, { host, name, offset, mask }) {
    if (world.host(host).disk.newest(name)?.rot(offset, mask))
      world.network.agenda.interference.note("corrupted", host);
  },
  effect: (world, { host }) => onHost(world, "corrupted", host),
  withoutEffect: "no file with that name had durable bytes",
  format: ({ host, name, offset }) =>
    `byte ${offset} of the newest ${formatFileName(name)} on ${host}'s disk is corrupted`,
  draw: (prng, { servers }) => {
    const [mask, host, name] = [1 << prng.below(8), pick(prng, servers), pick(prng, FILES)];
    return [{ fault: { kind: "rot", host, name, offset: prng.below(1 << 20), mask } }];
  },
};
