/** Scenario files as an operator would write them to restage an outage: round numbers, roles and ordinary faults. */
import * as fc from "fast-check";
import { CLIENT_PROBE_NAMES } from "../../sim/scenario/probe-names.ts";
import { PRODUCTION_ELECTION } from "../../sim/scenario/production.ts";
import { clientsOf, PHASE_NAMES, serversOf } from "../../sim/scenario/scenario.ts";
import { TROUBLE_NAMES } from "../../sim/scenario/troubles.ts";
import { MISBEHAVIOURS } from "../../sim/workload/misbehaviours.ts";
import { RECIPE_NAMES } from "../../sim/workload/recipes.ts";

const oneOf = fc.constantFrom;
const seconds = (...values) => oneOf(...values.map((value) => value * 1000));
const rarely = (oneIn, rare, usual = fc.constant(undefined)) =>
  fc.oneof({ arbitrary: usual, weight: oneIn - 1 }, { arbitrary: rare, weight: 1 });

/** Clients back off if their number times the length of the run is above this. */
const EAGER_MAX = 200_000;
/** They back off so far that a group makes about twice this many attempts to connect. */
const ATTEMPTS_MAX = 10_000;

const FAULTS = {
  kill: ({ host, lasts }) => ({ kind: "crash", host, down: lasts }),
  powerLoss: ({ host, lasts }) => ({ kind: "crash", host, down: lasts, power: "nothing" }),
  restart: ({ host }) => ({ kind: "stop", host }),
  pause: ({ host, lasts }) => ({ kind: "pause", host, lasts }),
  slowDisk: ({ host, by, lasts }) => ({ kind: "slowDisk", host, by, lasts }),
  fullDisk: ({ host, lasts }) => ({ kind: "diskFull", host, room: 0, lasts }),
  killClient: ({ clients, lasts }) => ({ kind: "crash", host: clients.at(-1), down: lasts }),
  pauseClient: ({ lasts }) => ({ kind: "pause", host: "client1", lasts }),
  cutOffClients: ({ clients, servers, lasts }) => ({ kind: "partition", groups: [clients, servers], lasts }),
  splitAll: ({ servers, lasts }) => ({ kind: "partition", groups: [...servers, "client1"].map((one) => [one]), lasts }),
  partition: ({ from, to, lasts }) => ({ kind: "partition", groups: [[from], [to]], lasts }),
  oneWay: ({ from, to, lasts }) => ({ kind: "partition", groups: [[from], [to]], oneWay: true, lasts }),
  slowLink: ({ from, to, by, lasts }) => ({ kind: "slow", from, to, by, lasts }),
  lossyLink: ({ from, to, lasts }) => ({ kind: "lossy", from, to, percent: 10, lasts }),
  halfOpen: ({ from, to }) => ({ kind: "cut", from, to, how: "half" }),
};

const faults = fc.record({
  name: oneOf(...Object.keys(FAULTS)),
  at: seconds(5, 10, 11, 20, 30, 60, 120),
  lasts: rarely(60, seconds(1800, 3600), seconds(1, 8, 15, 30, 60, 120, 180, 300)),
  by: oneOf(200, 1000, 5000, 20_000),
  host: oneOf("leader", "follower", "followers", "servers", "server1"),
  link: oneOf(["leader", "followers"], ["followers", "leader"], ["leader", "follower"], ["client1", "servers"]),
});

const SCRIPTS = {
  idle: () => [],
  registers: (path) => [{ at: 2000, op: "create", path, mode: "ephemeral" }],
  writes: (path, repeat) => [
    { at: 2000, op: "create", path },
    { at: 3000, op: "setData", path, data: "x", repeat },
  ],
  leavesContainer: (path) => [
    { at: 2000, op: "create", path, mode: "container" },
    { at: 2000, op: "create", path: `${path}/a`, mode: "ephemeral" },
    { at: 9000, op: "abandon" },
  ],
  misbehaves: (_path, _repeat, how) => [{ at: 4000, op: "misbehave", how }],
  watches: (_, repeat) => [{ at: 3000, op: "getChildren", path: "/", watch: true, repeat }],
  reads: (_, repeat) => [
    { at: 3000, op: "sync", path: "/", repeat },
    { at: 3000, op: "getData", path: "/node0-0", repeat },
  ],
};

/** Clients of one kind. Together they repeat a step up to `requests` times. */
const groups = fc.record({
  count: rarely(6, oneOf(20, 50), oneOf(1, 2, 3, 6)),
  sessionTimeout: seconds(30, 6, 10, 18, 40, 60),
  reconnectDelayMax: oneOf(undefined, 1000, 2000, 10_000),
  pipeline: oneOf(undefined, 1),
  library: oneOf(undefined, undefined, true),
  does: oneOf(...Object.keys(SCRIPTS), ...RECIPE_NAMES),
  how: oneOf(...Object.keys(MISBEHAVIOURS)),
  requests: oneOf(10, 50, 300),
  holds: seconds(0, 1, 10, 60),
  from: seconds(1, 10, 200),
});

function clientsIn({ count, does, how, requests, holds, from, ...plan }, group, calmAt) {
  const times = Math.ceil(requests / count);
  const repeat = { times, every: Math.floor(calmAt / times) };
  const plays = { recipe: does, from, ...(count > 6 ? { times: 1, holds: holds / 10 } : { times: 2, holds }) };
  const load = count * calmAt;
  const leastBackoff = 1000 * Math.ceil(load / ATTEMPTS_MAX / 1000);
  return Array.from({ length: count }, (_, i) => ({
    ...plan,
    ...(load > EAGER_MAX && { reconnectDelayMax: Math.max(plan.reconnectDelayMax ?? 0, leastBackoff) }),
    ...(does in SCRIPTS ? { steps: SCRIPTS[does](`/node${group}-${i}`, repeat, how) } : { plays }),
  }));
}

function fileOf({ seed, shape, config, latency, spread, synRetries, sync, ...drawn }) {
  const calmAt = Math.max(5000, ...drawn.faults.map(({ at, lasts }) => at + lasts)) + drawn.rest;
  const clients = drawn.groups.flatMap((group, i) => clientsIn(group, i, calmAt));
  const hosts = { clients: clientsOf({ clients }), servers: serversOf({ observers: 0, ...shape }) };
  const schedule = drawn.faults.map(({ name, at, link: [from, to], ...fields }) => {
    const alone = shape.standalone && { host: "server1", from: "server1", to: "client1" };
    return { when: { at }, fault: FAULTS[name]({ ...hosts, ...fields, from, to, ...alone }) };
  });
  // The default timeout of election connections, 300 ms, has to exceed a round trip.
  const election = drawn.hasRealElection || latency > 100_000 ? PRODUCTION_ELECTION : {};
  const ofEnsemble = { ensemble: { ...election, ...drawn.ensemble }, phases: PHASE_NAMES, trouble: drawn.trouble };
  return JSON.stringify({
    seed,
    ...shape,
    config,
    network: { latency: [latency / spread, latency], synRetries },
    disk: { sync },
    ...(shape.standalone ? { phases: ["aftermath"] } : ofEnsemble),
    probes: drawn.probes,
    calmAt,
    faults: schedule,
    clients,
  });
}

export const incidentFiles = fc
  .record({
    seed: fc.nat(1000),
    shape: rarely(
      4,
      oneOf({ voters: 3, observers: 2 }, { voters: 1, standalone: true }),
      oneOf({ voters: 3 }, { voters: 3 }, { voters: 5 }),
    ),
    config: fc.record({
      tickTime: oneOf(2000, 2000, 2000, 3000, 1000, 500),
      maxSessionTimeout: seconds(40, 60),
      purgeInterval: rarely(4, seconds(60, 3600)),
      snapCount: rarely(4, oneOf(100)),
      readOnlyModeEnabled: rarely(8, oneOf(true)),
    }),
    ensemble: rarely(
      2,
      oneOf(
        { initLimit: 5, syncLimit: 2 },
        { initLimit: 30, syncLimit: 10 },
        { localSessionsEnabled: true, localSessionsUpgradingEnabled: true },
        { recoverFromBestCopy: true },
        { leaderServes: false },
      ),
    ),
    hasRealElection: fc.boolean(),
    latency: oneOf(80_000, 500, 2000, 10_000, 40_000, 100_000, 150_000),
    spread: oneOf(1, 2, 10),
    synRetries: oneOf(undefined, 6),
    sync: oneOf(undefined, [1000, 10_000], [5000, 50_000], [100_000, 100_000]),
    groups: fc.array(groups, { minLength: 1, maxLength: 2 }),
    faults: fc.array(faults, { maxLength: 4 }),
    rest: oneOf(-500, 1000, 20_000, 60_000),
    trouble: rarely(4, oneOf(...TROUBLE_NAMES)),
    probes: rarely(6, fc.subarray([...CLIENT_PROBE_NAMES], { minLength: 1 })),
  })
  .map(fileOf);
