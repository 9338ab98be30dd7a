import * as v from "valibot";
import type { Millis } from "../../../core/actor.ts";
import type { Prng } from "../../../core/base/prng.ts";
import type { Survival } from "../../world/disk/file-image.ts";
import { SURVIVALS } from "../../world/disk/file-image.ts";
import type { RealFaultKind } from "../fault-kind.ts";
import { pick } from "../../base/random.ts";
import { restart } from "../fault-kind.ts";
import { count, exactly, lasting, oneOf, text, whole } from "../../base/schema.ts";
import { known, ofRestart } from "../effects.ts";

/**
 * The process is killed, and restarts after `down`. With `power`, the machine loses power too, and the value says which
 * unsynced writes survive. With `again`, it crashes once more after that many events, usually during recovery.
 *
 * Without `power`, completed writes stay in the page cache, and pending ones are lost. Peers see FIN, or RST if input
 * was unread.
 *
 * With `power`, peers are not notified. Of the unsynced data, a prefix or a suffix that is torn at any byte can
 * survive, or any set of 512-byte sectors. A log that loses its first byte loses its whole first sector. Unsynced
 * directory entries may likewise survive or be lost.
 */
export interface Crash {
  readonly kind: "crash";
  readonly host: string;
  readonly power?: Survival;
  /** Decides what survives, so that a crash does the same after the rest of the schedule was edited. */
  readonly seed: number;
  /** Infinity: it stays down until all faults heal. */
  readonly down: Millis;
  readonly again?: number;
}

export const crash: RealFaultKind<Crash> = {
  kind: "crash",
  about: "a process is killed; with `power`, its machine loses power too",
  schema: exactly({
    kind: v.literal("crash"),
    host: text,
    power: v.exactOptional(oneOf(SURVIVALS)),
    seed: v.optional(whole, 0),
    down: lasting,
    again: v.exactOptional(count),
  }),
  example: { kind: "crash", host: "server1", power: "prefix", seed: 7, down: 200 },
  traits: { targets: "processes", slows: "nothing", damagesDisk: false, restarts: true, isDeferred: false },
  waives: undefined,
  real: "SIGKILL",
  inject(world, fault) {
    const { host, power, down } = fault;
    // A fault that was written in code has not passed the schema, which fills in the seed.
    const seed = (fault as Partial<Crash>).seed ?? 0;
    restart(world.host(host), power, seed, down);
    const { again, ...once } = fault;
    // The events are counted from the restart.
    if (again !== undefined) world.arm({ when: { host, nth: again }, fault: once });
  },
  effect: (world, { host, power, down, again }) =>
    again === undefined ? ofRestart(world.host(host), power !== undefined, down) : known(true, host),
  withoutEffect: "the host was already down",
  format({ host, power, down, again }, time) {
    const how = power === undefined ? `${host} is killed` : `${host} loses power (${LABELS[power]})`;
    const back = down === Infinity ? how : `${how} and restarts after ${time(down)}`;
    return again === undefined
      ? back
      : `${back}, then crashes again after ${again} ${again === 1 ? "event" : "events"}`;
  },
  draw: (prng, { servers }) => [{ fault: drawCrash(prng, pick(prng, servers)) }],
  *simpler(fault) {
    const { again, ...once } = fault;
    if (again !== undefined) yield once;
    const { power, ...killed } = fault;
    if (power !== undefined) yield killed;
    if (power !== undefined && power !== "nothing") yield { ...fault, power: "nothing" };
    if (fault.down > 100) yield { ...fault, down: 100 };
    if (fault.seed !== 0) yield { ...fault, seed: 0 };
  },
};

const LABELS: Readonly<Record<Survival, string>> = {
  nothing: "unsynced writes are lost",
  everything: "unsynced writes survive",
  prefix: "a prefix of the unsynced writes survives",
  suffix: "a suffix of the unsynced writes survives",
  sectors: "some unsynced sectors survive",
  mixed: "some unsynced writes survive",
};

export function drawCrash(prng: Prng, host: string): Crash {
  const down = 1 + prng.below(prng.chance(1, 3) ? 3000 : 200);
  const killed: Crash = { kind: "crash", host, seed: prng.next(), down };
  const once = prng.chance(1, 3) ? killed : { ...killed, power: pick(prng, RANDOM_SURVIVALS) };
  return prng.chance(1, 6) ? { ...once, again: 1 + prng.below(60) } : once;
}
const RANDOM_SURVIVALS: readonly Survival[] = [
  "nothing",
  "nothing",
  "everything",
  "prefix",
  "suffix",
  "sectors",
  "mixed",
];
