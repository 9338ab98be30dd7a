/**
 * Generates a random scenario in which a quorum elects a new leader before the old one notices. Clients keep using the
 * old leader, its followers and its observers: they sync there, and resume sessions that only the new leader knows.
 */
import type { Millis } from "../../core/actor.ts";
import { Prng } from "../../core/base/prng.ts";
import { drawFrom, pick } from "../base/random.ts";
import { FAST_ENSEMBLE } from "../ensemble/ensemble.ts";
import { faultAt } from "../faults/records.ts";
import type { ScheduledFault } from "../faults/table.ts";
import { tickOf } from "../scenario/bounds.ts";
import type { ClientPlan, Scenario } from "../scenario/scenario.ts";
import { scenario, serversOf } from "../scenario/scenario.ts";
import type { Step } from "../workload/steps.ts";
import type { DrawOptions } from "./draw-scenario.ts";
import { drawDisk, drawNetwork } from "./draw-scenario.ts";
import { drawSettings } from "./draw-settings.ts";

const SPLIT_AT: Millis = 600;
/** How many times a client repeats its steps, once in a tick from the split on. */
const ROUNDS = 5;
const PATH = "/news";

interface Split {
  readonly leader: string;
  /** The old leader and the learners that stay with it. */
  readonly minority: readonly string[];
  readonly quorum: readonly string[];
  readonly tick: Millis;
  readonly lasts: Millis;
}

/** Undefined if the options rule the scenario out. */
export function drawDeposedLeader(seed: number, options: DrawOptions): Scenario | undefined {
  const prng = new Prng(seed).fork("deposed leader");
  const voters = options.servers ?? pick(prng, [3, 3, 4, 5, 5]);
  if (voters < 3) return undefined;
  const settings = drawSettings(prng.fork("settings"), {
    run: "random",
    voters,
    config: { tickTime: FAST_ENSEMBLE.tickTime, ...options.config },
    // The election has to end well within syncLimit.
    ensemble: { finalizeWait: 20, syncLimit: drawFrom(prng, [5, 8]), ...options.ensemble },
  });
  const base = scenario({
    name: `seed-${seed}`,
    about: "A deposed leader and its learners still have clients.",
    seed,
    voters,
    observers: prng.below(2),
    ...settings,
    network: drawNetwork(prng.fork("network")),
    disk: drawDisk(prng.fork("disk")),
    phases: ["quorum"],
  });
  const split = drawSplit(base, prng);
  const faults = prng.chance(1, 3) ? withLateAnswers(split) : withPartition(split);
  if (faults.some(({ fault }) => options.only?.includes(fault.kind) === false)) return undefined;
  const readers = split.minority.map((server) => reader(server, split, prng));
  const clients = [writer(split, prng), newcomer(split, prng), ...readers];
  return { ...base, clients, faults, calmAt: SPLIT_AT + split.lasts };
}

/** The voter with the highest id leads first. */
function drawSplit(base: Scenario, prng: Prng): Split {
  const servers = serversOf(base);
  const tick = tickOf(base.config);
  const size = Math.floor(base.voters / 2) + 1;
  return {
    leader: servers[base.voters - 1]!,
    minority: servers.slice(size),
    quorum: servers.slice(0, size),
    tick,
    lasts: drawFrom(prng, [ROUNDS, 2 * ROUNDS]) * tick,
  };
}

/** Only the quorum sees its connections to the leader close. */
function halfCuts({ leader, quorum }: Split): ScheduledFault[] {
  return quorum.map((from) => faultAt(SPLIT_AT, { kind: "cut", from, to: leader, how: "half" }));
}

function withPartition(split: Split): ScheduledFault[] {
  const { minority, quorum, lasts } = split;
  return [faultAt(SPLIT_AT, { kind: "partition", groups: [minority, quorum], lasts }), ...halfCuts(split)];
}

/** What the quorum sent before the split reaches the old leader after the election. */
function withLateAnswers(split: Split): ScheduledFault[] {
  const { leader, minority, quorum, tick, lasts } = split;
  const slowAt = Math.max(0, SPLIT_AT - tick);
  return [
    ...quorum.map((from) => faultAt(slowAt, { kind: "slow", from, to: leader, by: 3 * tick, lasts })),
    faultAt(SPLIT_AT, { kind: "partition", groups: [minority, quorum], oneWay: true, lasts }),
    ...halfCuts(split),
  ];
}

function client({ tick }: Split, steps: readonly Step[]): ClientPlan {
  return { sessionTimeout: 20 * tick, pipeline: 16, steps };
}

/** A random time in each of the ticks that follow `from`. */
function times(from: Millis, tick: Millis, prng: Prng): Millis[] {
  return Array.from({ length: ROUNDS }, (_, i) => from + i * tick + prng.below(tick));
}

function writer(split: Split, prng: Prng): ClientPlan {
  const to = pick(prng, split.quorum);
  const writes = times(SPLIT_AT, split.tick, prng).flatMap((at): Step[] => [
    { at, op: "reconnect", to },
    { at, op: "setData", path: PATH, data: String(at) },
  ]);
  return { ...client(split, [{ at: 200, op: "create", path: PATH }, ...writes]), pipeline: 1 };
}

/** Its first sync may be confirmed by answers that arrive after the split, and its later ones must not be. */
function reader(server: string, split: Split, prng: Prng): ClientPlan {
  const reads = times(Math.max(300, SPLIT_AT - split.tick), split.tick, prng).flatMap((at): Step[] => [
    { at, op: "sync", path: PATH },
    { at, op: "getData", path: PATH },
  ]);
  return client(split, [{ at: 300, op: "reconnect", to: server }, ...reads]);
}

/** Opens sessions, and takes each to the minority before a reply has shown it a zxid of the new epoch. */
function newcomer(split: Split, prng: Prng): ClientPlan {
  const moves = times(SPLIT_AT + split.tick, split.tick, prng).flatMap((at): Step[] => [
    { at, op: "abandon" },
    { at, op: "reconnect", to: pick(prng, split.minority) },
  ]);
  return { ...client(split, moves), dialect: { forgetsZxid: true } };
}
