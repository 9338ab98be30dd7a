import * as v from "valibot";
import type { Millis } from "../../../core/actor.ts";
import { MICROS_PER_MILLI } from "../../base/time.ts";
import { exactly, lasting, millis, oneOf, text } from "../../base/schema.ts";
import type { FaultKind } from "../fault-kind.ts";
import { drawDuration, formatDuration, pickClient } from "../fault-kind.ts";
import { pick } from "../../base/random.ts";
import { onHost } from "../effects.ts";

const EVENTS = ["close", "dial", "disk"] as const;
const NOUNS = { close: "closed connections", dial: "the results of dials", disk: "the results of disk operations" };

/**
 * A process learns `by` later that a connection has closed, a dial has ended or a disk operation is done. Its other events
 * are on time, so it may have a new connection, dial or role by then.
 *
 * As on a real host, a process is never told of the success of a dial that it has given up. A late result of a disk
 * operation holds back the later results of its file and of its directory.
 */
export interface Late {
  readonly kind: "late";
  readonly host: string;
  readonly event: (typeof EVENTS)[number];
  readonly by: Millis;
  readonly lasts: Millis;
}

export const late: FaultKind<Late> = {
  kind: "late",
  about: "one kind of a process's events is delayed `by` ms, while its other events are on time",
  schema: exactly({ kind: v.literal("late"), host: text, event: oneOf(EVENTS), by: millis, lasts: lasting }),
  example: { kind: "late", host: "server1", event: "close", by: 80, lasts: 2000 },
  traits: { targets: "processes", slows: "latency", damagesDisk: false, restarts: false, isDeferred: false },
  waives: undefined,
  inject(world, { host, event, by, lasts }) {
    const { lateness } = world.host(host);
    lateness[event] += by * MICROS_PER_MILLI;
    world.after(lasts, () => void (lateness[event] -= by * MICROS_PER_MILLI));
  },
  effect: (world, { host, event }) => onHost(world, `late ${event}`, host),
  withoutEffect: "it delayed no such event",
  format: ({ host, event, by, lasts }, time) =>
    `${host} is told of ${NOUNS[event]} ${time(by)} late ${formatDuration(lasts, time)}`,
  draw: (prng, stage) => {
    const event = pick(prng, EVENTS);
    const host = event !== "disk" && prng.chance(1, 3) ? pickClient(prng, stage) : pick(prng, stage.servers);
    const by = 1 + prng.below(prng.chance(1, 3) ? 1000 : 60);
    return [{ fault: { kind: "late", host, event, by, lasts: 2 * drawDuration(prng) } }];
  },
};
