import * as v from "valibot";
import type { Millis } from "../../../core/actor.ts";
import type { FaultKind } from "../fault-kind.ts";
import { drawDuration, pickClient, formatDuration } from "../fault-kind.ts";
import { pick } from "../../base/random.ts";
import { exactly, lasting, text, whole } from "../../base/schema.ts";
import { known } from "../effects.ts";

/** Both clocks of a machine run fast or slow, so its ticks and timeouts differ from those of the others. */
export interface Drift {
  readonly kind: "drift";
  readonly host: string;
  /** How many milliseconds it gains in a thousand; negative: loses. */
  readonly permille: number;
  readonly lasts: Millis;
}

const MILLIONTHS = 1000;

export const drift: FaultKind<Drift> = {
  kind: "drift",
  about: "a host's clocks gain or lose `permille` ms in a second",
  schema: exactly({
    kind: v.literal("drift"),
    host: text,
    permille: v.pipe(whole, v.minValue(-900, "expected -900 or more: a clock cannot stop")),
    lasts: lasting,
  }),
  example: { kind: "drift", host: "client1", permille: 50, lasts: 3000 },
  traits: { targets: "processes", slows: "process", damagesDisk: false, restarts: false, isDeferred: false },
  waives: undefined,
  inject(world, { host: name, permille, lasts }) {
    const host = world.host(name);
    host.drift(permille * MILLIONTHS);
    world.after(lasts, () => host.drift(-permille * MILLIONTHS));
  },
  effect: (_world, { host, permille }) => known(permille !== 0, host),
  withoutEffect: "the clocks kept their rate",
  format: ({ host, permille, lasts }, time) =>
    `${host}'s clocks ${permille < 0 ? "lose" : "gain"} ${Math.abs(permille)} ms in a second ${formatDuration(lasts, time)}`,
  draw: (prng, stage) => {
    const host = prng.chance(1, 3) ? pickClient(prng, stage) : pick(prng, stage.servers);
    const most = prng.chance(1, 4) ? 300 : 30;
    const permille = (1 + prng.below(most)) * (prng.chance(1, 2) ? 1 : -1);
    return [{ fault: { kind: "drift", host, permille, lasts: 4 * drawDuration(prng) } }];
  },
};
