/**
 * Generates a run in which members lose their leader while their clients are busy. Each member has a client with watches,
 * and with writes and syncs in flight. Another client abandons a connection whose last write arrives only after the election.
 * A stray server may call meanwhile.
 */
import type { Millis } from "../../core/actor.ts";
import { Prng } from "../../core/base/prng.ts";
import { pick } from "../base/random.ts";
import { faultAt } from "../faults/records.ts";
import type { ScheduledFault } from "../faults/table.ts";
import type { ClientPlan } from "../scenario/scenario.ts";
import { scenario, serversOf } from "../scenario/scenario.ts";
import type { Act, Step } from "../workload/steps.ts";
import type { DenseRun } from "./draw-dense.ts";
import type { DrawOptions } from "./draw-scenario.ts";
import { drawSettings } from "./draw-settings.ts";

const TICK: Millis = 100;
/** By this time the clients have reached their servers, and a server dials at once for a link that breaks. */
const READY_AT: Millis = 1000;
const LOST_AT: Millis = READY_AT + 100;
/** An election ends well within this time, and a hold lasts longer. */
const ELECTION: Millis = 150;
const CALM_AT: Millis = LOST_AT + 2 * ELECTION;
const PATHS = ["/a", "/b"];

interface Members {
  readonly leader: string;
  /** The other voters. */
  readonly followers: readonly string[];
  readonly all: readonly string[];
}

/** Undefined if the options rule the scenario out. */
export function drawElection(seed: number, options: DrawOptions): DenseRun | undefined {
  const prng = new Prng(seed).fork("election");
  const trouble = pick(prng, [leaderEnds, leaderEnds, followerIsTruncated, followerReturns]);
  const voters = options.servers ?? (trouble === followerIsTruncated ? 5 : 3);
  if (voters < 3) return undefined;
  const settings = drawSettings(prng.fork("settings"), {
    run: "small",
    voters,
    config: { tickTime: TICK, ...options.config },
    ensemble: { finalizeWait: 20, observerElectionDelay: 20, ...options.ensemble },
  });
  const base = scenario({
    name: `seed-${seed}`,
    about: "Members lose their leader while their clients are busy.",
    seed: prng.next(),
    voters,
    observers: prng.chance(1, 4) ? 1 : 0,
    ...settings,
    calmAt: CALM_AT,
    phases: ["answers"],
  });
  const all = serversOf(base);
  // The voter with the highest id leads first.
  const members = { leader: all[voters - 1]!, followers: all.slice(0, voters - 1), all };
  const [left, present] = [members.followers[0]!, members.followers[1]!];
  const clients = [mover(left, present, prng), ...all.map((server) => busyClient(server, prng))];
  const delayed = faultAt(READY_AT + 20, {
    kind: "block",
    from: "client1",
    to: left,
    lasts: LOST_AT - READY_AT + ELECTION,
  });
  const faults = [delayed, ...trouble(members, prng)];
  if (faults.some(({ fault }) => options.only?.includes(fault.kind) === false)) return undefined;
  if (settings.ensemble.verifyMembers === true && options.only?.includes("stray") !== false)
    faults.push(...drawStrays(prng.fork("strays"), all));
  return { scenario: { ...base, clients, faults }, pace: { faults: prng.below(2), from: LOST_AT, until: CALM_AT } };
}

/** Some followers lack the last proposals, and get them from the next leader. */
function leaderEnds({ leader, followers }: Members, prng: Prng): ScheduledFault[] {
  const behind = followers.filter(() => prng.chance(1, 2));
  const lastsUntilEnd = (at: Millis): Millis => LOST_AT - at + 1;
  const blocks = behind.map((server) => {
    const at = LOST_AT - 1 - prng.below(8);
    const [from, to] = prng.chance(1, 2) ? [leader, server] : [server, leader];
    return faultAt(at, { kind: "block", from, to, lasts: lastsUntilEnd(at) });
  });
  return [...blocks, faultAt(LOST_AT, prng.chance(1, 2) ? { kind: "stop", host: leader } : crashOf(leader))];
}

/** Only one follower gets the last proposals, and it misses the election. */
function followerIsTruncated({ leader, followers, all }: Members, prng: Prng): ScheduledFault[] {
  const stranded = pick(prng, followers);
  const others = all.filter((server) => server !== leader && server !== stranded);
  return [
    faultAt(LOST_AT - 10, { kind: "partition", groups: [[leader, stranded], others], lasts: ELECTION }),
    ...others.map((from) => faultAt(LOST_AT - 1, { kind: "cut", from, to: leader, how: "half" })),
    faultAt(LOST_AT, crashOf(leader)),
  ];
}

/** A follower loses its connection to a leader that stays, and that has yet to commit its clients' writes. */
function followerReturns({ leader, followers }: Members, prng: Prng): ScheduledFault[] {
  const from = pick(prng, followers);
  const slow = followers.filter((server) => server !== from);
  return [
    ...slow.map((to) => faultAt(LOST_AT - 10, { kind: "block", from: leader, to, lasts: ELECTION })),
    faultAt(LOST_AT - 10, { kind: "slow", from: leader, to: from, by: 10, lasts: 10 }),
    faultAt(LOST_AT, { kind: "cut", from, to: leader, how: "reset" }),
  ];
}

/** In half of the runs a stray server calls, with the id of a member that runs, of the lost leader, or of none. */
function drawStrays(prng: Prng, servers: readonly string[]): ScheduledFault[] {
  if (prng.chance(1, 2)) return [];
  const [id, hasKey] = [1 + prng.below(servers.length + 1), prng.chance(1, 2)];
  const at = LOST_AT + pick(prng, [-50, -1, 1]);
  return [faultAt(at, { kind: "stray", host: "servers", id, hasKey, lasts: CALM_AT - at })];
}

function crashOf(host: string): ScheduledFault["fault"] {
  return { kind: "crash", host, seed: 0, down: 2 * ELECTION };
}

function client(home: string, steps: readonly Step[], pipeline: number): ClientPlan {
  return { sessionTimeout: 20 * TICK, pipeline, steps: [{ at: 0, op: "reconnect", to: home }, ...steps] };
}

/** Its last write at `left` is delayed. It resumes its session at `present`, where it finds out whether that took effect. */
function mover(left: string, present: string, prng: Prng): ClientPlan {
  const at = READY_AT + 30;
  const steps: Step[] = [
    { at: 0, op: "create", path: "/own" },
    { at, op: "setData", path: "/own", data: "late" },
    { at, op: "reconnect", to: present },
    prng.chance(1, 2) ? { at, op: "sync", path: "/own" } : { at, op: "setData", path: "/own", data: "later" },
    { at, op: "getData", path: "/own" },
    { at: CALM_AT - 10, op: "getData", path: "/own" },
  ];
  return client(left, steps, 4);
}

function busyClient(home: string, prng: Prng): ClientPlan {
  const watches = PATHS.flatMap((path): Step[] => [
    { at: 0, op: "create", path },
    prng.chance(1, 2) ? { at: READY_AT, op: "addWatch", path } : { at: READY_AT, op: "getData", path, watch: true },
  ]);
  const near = Array.from({ length: prng.below(6) }, () => LOST_AT - 9 + prng.below(12));
  const later = Array.from({ length: 2 }, () => LOST_AT + prng.below(ELECTION));
  const requests = [...near, ...later]
    .sort((a, b) => a - b)
    .flatMap((at) => drawRequests(prng).map((act): Step => ({ ...act, at })));
  return client(home, [...watches, ...requests], pick(prng, [1, 8, 8]));
}

function drawRequests(prng: Prng): readonly Act[] {
  const path = pick(prng, PATHS);
  const setData = { op: "setData", path, data: prng.below(40) } as const;
  const [sync, read] = [
    { op: "sync", path },
    { op: "getData", path, watch: true },
  ] as const;
  return pick<readonly Act[]>(prng, [
    [setData],
    [setData, read],
    [{ op: "create", path: `${path}/n`, mode: pick(prng, ["persistentSequential", "ephemeralSequential"]) }],
    [{ op: "multi", ops: [setData, { op: "create", path: `${path}/m`, stat: true }] }],
    [sync, read, setData],
    [sync, read],
  ]);
}
