/**
 * Draws a schedule from a seed. Unlike the simulator's, it is short and tied to what clients do: a real run costs seconds, and a
 * command's speed is unknown.
 */
import { Prng } from "../../core/base/prng.ts";
import type { Struck } from "../control/injector.ts";
import type { ControlFault, Planned } from "../control/records.ts";
import { ANY, HOLDER } from "../control/records.ts";
import { pick } from "../../sim/faults/fault-kind.ts";
import type { When } from "../../sim/faults/when.ts";
import { ENTERS } from "../../sim/faults/when.ts";
import type { Schedule, Settings } from "./schedule.ts";
import { numbered } from "./schedule.ts";

export const CATEGORIES = ["lost-reply", "expire", "partition", "latency", "leader-kill", "pause"] as const;
export type Category = (typeof CATEGORIES)[number];

/** Triggers fall within the first `span` writes, reads or section entries. */
export function drawSchedule(settings: Settings, only: readonly Category[], span: number): Schedule {
  const dice = new Prng(settings.seed).fork("chaos");
  const clients = numbered("client", settings.clients);
  const { sessionTimeout } = settings;
  const faults: Planned[] = [];
  const write = (client: string): When => ({ client, nth: 1 + dice.below(span), write: "answered" });
  const read = (to: string): When => ({
    says: pick(dice, ["getData", "getChildren", "exists"]),
    to,
    nth: seldomLate(dice, span),
  });
  // Clients that only read or watch need faults too.
  const point = (client: string): When =>
    dice.chance(2, 3) ? write(client) : dice.chance(1, 2) ? read(client) : { at: 100 * seldomLate(dice, span) };
  const wants = (category: Category, inSix: number): boolean => only.includes(category) && dice.chance(inSix, 6);

  while (faults.length === 0 && only.length > 0) {
    for (const [trigger, inSix] of [
      [write, 4],
      [write, 2],
      [read, 2],
    ] as const) {
      const from = pick(dice, clients);
      if (wants("lost-reply", inSix))
        faults.push({ when: trigger(from), fault: { kind: "cut", from, to: "servers", how: "reset" } });
    }
    // One outage at most: a client that wakes from a pause inside a partition cannot know in time that it lost its lock.
    const kind = pick(dice, ["expire", "expire", "partition", "pause"] as const);
    if (wants(kind, 5)) {
      const host = clients.length > 1 && dice.chance(1, 2) ? HOLDER : pick(dice, clients);
      const when =
        host === HOLDER ? { process: ANY, nth: seldomLate(dice, Math.ceil(span / 4)), logs: ENTERS } : point(host);
      // Well above or well below the session timeout, so that the outcome recurs.
      const lasts = Math.round(sessionTimeout * (dice.chance(3, 4) ? 1.5 : 0.2));
      const fault: ControlFault =
        kind === "expire"
          ? { kind, host }
          : kind === "pause"
            ? { kind, host, lasts }
            : { kind, groups: [[host], ["servers"]], lasts };
      faults.push({ when, fault });
    }
    const client = pick(dice, clients);
    if (wants("leader-kill", 2)) {
      faults.push({
        when: point(client),
        fault: { kind: "crash", host: "leader", seed: 0, down: 100 * (1 + dice.below(10)) },
      });
    } else if (settings.servers > 1 && wants("partition", 1)) {
      faults.push({
        when: point(client),
        fault: { kind: "partition", groups: [["leader"], ["followers"]], lasts: sessionTimeout },
      });
    }
    if (wants("latency", 2)) {
      const by = 5 + dice.below(Math.floor(sessionTimeout / 20));
      faults.push({
        when: point(client),
        fault: { kind: "slow", from: "servers", to: client, by, lasts: sessionTimeout },
      });
    }
  }
  return { ...settings, faults };
}

function seldomLate(dice: Prng, most: number): number {
  return 1 + dice.below(1 + dice.below(most));
}

/** For the summary. Faults outside the categories go by their kind. */
export function categoryOf({ when, fault }: Pick<Struck, "when" | "fault">): string {
  if (fault.kind === "slow") return "latency";
  if (fault.kind === "crash" && fault.host === "leader") return "leader-kill";
  if (fault.kind !== "cut" || when === undefined) return fault.kind;
  const receiver = "client" in when ? when.client : "says" in when ? when.to : undefined;
  return receiver?.startsWith("client") && [fault.from, fault.to].includes(receiver) ? "lost-reply" : "cut";
}
