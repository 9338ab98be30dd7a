import * as v from "valibot";
import type { RealFaultKind } from "../fault-kind.ts";
import { exactly } from "../../base/schema.ts";
import { anyOf, known } from "../effects.ts";
import { healStrays } from "./stray.ts";

/**
 * Ends all active faults, and cancels those that wait for a trigger. Crashed hosts stay down.
 *
 * An event that a fault has already delayed stays delayed, and the checks of liveness wait for that event.
 */
export interface Heal {
  readonly kind: "heal";
}

export const heal: RealFaultKind<Heal> = {
  kind: "heal",
  about: "all active faults end",
  schema: exactly({ kind: v.literal("heal") }),
  example: { kind: "heal" },
  traits: { targets: "links", slows: "nothing", damagesDisk: false, restarts: false, isDeferred: false },
  waives: undefined,
  real: "SIGCONT, proxy",
  inject(world) {
    world.network.heal();
    world.disarm();
    for (const host of world.hosts()) host.heal();
    healStrays(world);
  },
  effect: (world) => anyOf(world.healable().map((host) => known(true, host))),
  withoutEffect: "no fault was active, and a heal starts no host",
  format: () => "all faults healed",
};
