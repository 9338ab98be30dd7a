import * as v from "valibot";
import type { RealFaultKind } from "../fault-kind.ts";
import { exactly } from "../../base/schema.ts";

/**
 * Blocks, partitions, slow links, pauses, full and broken disks are over, and what waits for a protocol point strikes no
 * more. Dead hosts stay dead.
 */
export interface Heal {
  readonly kind: "heal";
}

export const heal: RealFaultKind<Heal> = {
  kind: "heal",
  about: "all active faults end",
  schema: exactly({ kind: v.literal("heal") }),
  example: { kind: "heal" },
  real: "SIGCONT, proxy",
  hostsOf: () => [],
  strike(world) {
    world.network.heal();
    world.disarm();
    for (const host of world.hosts()) host.heal();
  },
  tell: () => "all faults healed",
};
