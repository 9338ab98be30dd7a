/**
 * Each dense run has one focus: settings, requests and faults that together reach a state which they seldom reach when
 * drawn apart. Everything else is drawn as in any dense run. Seeds take the focuses in turn.
 */
import type { Millis } from "../../core/actor.ts";
import type { Prng } from "../../core/base/prng.ts";
import { pick } from "../base/random.ts";
import { crashAt, faultAt } from "../faults/records.ts";
import type { ScheduledFault } from "../faults/table.ts";
import type { Scenario } from "../scenario/scenario.ts";
import type { Act } from "../workload/steps.ts";
import type { RequestMix } from "./draw-steps.ts";
import { idOf } from "../base/names.ts";
import { memberLine } from "../ensemble/ensemble.ts";
import { PORT_NAMES } from "../ensemble/ports.ts";
import { LOSABLE } from "../faults/kinds/lose-files.ts";

/** What a focus may aim its faults at. */
export interface Targets {
  readonly servers: readonly string[];
  readonly observers: readonly string[];
  readonly clients: readonly string[];
  readonly tick: Millis;
  /** A time at which a client sends requests. */
  readonly at: Millis;
}

export interface Focus extends Partial<
  Pick<Scenario, "voters" | "observers" | "config" | "ensemble" | "limits" | "connectionTokens" | "quorumSasl">
> {
  /** The network has a window of a few hundred bytes, and the send queues are as small. */
  readonly isNarrow?: true;
  /** Its faults may damage the files of a server. */
  readonly hasDamage?: true;
  /** Each of these kinds of request is frequent. */
  readonly acts?: RequestMix["acts"];
  readonly mix?: Partial<Pick<RequestMix, "dataMax" | "quota" | "directories">>;
  /** So many more nodes are created first, which makes a snapshot last. */
  readonly extraNodes?: number;
  /** Clients set their watches again in requests of about so many bytes. */
  readonly watchBatch?: number;
  /** Called for each of a few moments of the run. */
  readonly faults?: (targets: Targets) => readonly ScheduledFault[];
  /** What all clients do at each of these moments. */
  readonly together?: (targets: Targets) => readonly Act[];
}

const REQUEST_MAX = 1200;
/** A setData of /d0 without its data. */
const SET_DATA_BYTES = 23;

export const FOCUSES: Readonly<Record<string, (prng: Prng) => Focus>> = {
  "fuzzy snapshots": (prng) => ({
    config: { snapCount: 4 + prng.below(20) },
    limits: { snapshotNodesPerEvent: 1 + prng.below(2) },
    extraNodes: prng.below(12),
    acts: ["replace", "family", "setACL", "visit"],
    faults: ({ servers, at }) => [crashAt(at + prng.below(30), pick(prng, servers), { down: 1 + prng.below(10) })],
  }),
  "uncommitted proposals": (prng) => ({
    limits: { committedTxns: 500 },
    faults: ({ at }) => [
      faultAt(at, { kind: "block", from: "leader", to: "followers", lasts: 16 }),
      crashAt(at + 4 + prng.below(10), "leader", { down: 20 + prng.below(80) }),
    ],
  }),
  "slow clients": (prng) => ({
    isNarrow: true,
    limits: {
      backlogMaxBytes: 2 + prng.below(100),
      replyQueueMaxBytes: 100 + prng.below(300),
      multiReadReplyMaxBytes: 60,
    },
    acts: ["readBack", "otherRead"],
    together: () => [
      { op: "addWatch", path: "/d0", recursive: true },
      { op: "setData", path: "/d0", data: 900 },
      ...Array.from({ length: 1 + prng.below(3) }, (): Act[] => [
        { op: "getData", path: "/d0" },
        { op: "create", path: "/d0/s", mode: "ephemeralSequential" },
      ]).flat(),
    ],
    faults: ({ clients, tick, at }) => [
      faultAt(at + prng.below(3), { kind: "block", from: "servers", to: pick(prng, clients), lasts: 3 * tick }),
    ],
  }),
  reconfiguration: (prng) => ({
    voters: 3 + prng.below(3),
    observers: prng.below(3),
    config: { reconfigEnabled: true },
    acts: ["reconfig"],
    faults: (targets) => fallBehind(prng, targets),
  }),
  "session moves": (prng) => ({
    acts: ["moveOn", "watchAndMove", "multi"],
    faults: ({ at }) => [
      faultAt(at, { kind: "slow", from: "follower", to: "leader", by: 20 + prng.below(30), lasts: 60 }),
    ],
  }),
  // A client gives up on a resume that still reaches the leader, after it has resumed elsewhere.
  "abandoned resumes": (prng) => ({
    ensemble: { syncLimit: 6 },
    acts: ["multi", "setData", "readBack"],
    together: ({ servers }) => [{ op: "reconnect", to: servers[0]! }],
    faults: ({ servers, clients, at }) => [
      faultAt(at, { kind: "slow", from: servers[0]!, to: "leader", by: 60 + prng.below(40), lasts: 35 }),
      ...clients.map((from) => faultAt(at + 35, { kind: "cut", from, to: servers[0]!, how: "reset" })),
    ],
  }),
  "DIFF from disk": (prng) => ({
    ensemble: { snapshotSizeFactor: 100, forceSnapshotSync: false },
    limits: { committedTxns: 1 + prng.below(4), logChunkBytes: 200 + prng.below(2000) },
    isNarrow: true,
    acts: ["setData", "create"],
    faults: (targets) => fallBehind(prng, targets),
  }),
  "session expiry": (prng) => ({
    // A learner stays connected while the touches and writes that it forwards come too late.
    ensemble: { syncLimit: 12 },
    limits: { expiriesPerTurn: 1 },
    acts: ["abandon"],
    together: () => [
      { op: "create", path: "/d0/e", mode: "ephemeralSequential" },
      ...(prng.chance(1, 2) ? [{ op: "abandon" } as const] : []),
    ],
    faults: ({ clients, tick, at }) => {
      const lasts = 4 * tick + prng.below(5 * tick);
      const pause = { kind: "pause", host: pick(prng, clients), lasts } as const;
      const slow = { kind: "slow", from: "follower", to: "leader", by: lasts, lasts: tick } as const;
      return [faultAt(at, prng.chance(1, 2) ? pause : slow)];
    },
  }),
  "SNAP under writes": (prng) => ({
    ensemble: { snapshotSizeFactor: -1 },
    limits: { committedTxns: 1 + prng.below(8), catchUpBytesPerEvent: 100 },
    isNarrow: true,
    extraNodes: 20 + prng.below(40),
    acts: ["replace", "family"],
    faults: (targets) => fallBehind(prng, targets),
  }),
  "torn logs": (prng) => ({
    hasDamage: true,
    mix: { dataMax: 3000 },
    acts: ["setData", "multi"],
    faults: ({ servers }) => {
      const host = pick(prng, servers);
      const power = pick(prng, ["prefix", "prefix", "sectors", "mixed"] as const);
      const when = { host, disk: "append", name: "/log.", nth: 2 + prng.below(60) } as const;
      return [crashAt(when, host, { power, seed: prng.next(), down: 5 })];
    },
  }),
  "local sessions": (prng) => ({
    ensemble: { localSessionsEnabled: true, localSessionsUpgradingEnabled: !prng.chance(1, 6) },
    acts: ["visit", "multi"],
  }),
  observers: (prng) => ({
    observers: 2,
    ensemble: { maxConcurrentSnapSyncs: 1, maxConcurrentDiffSyncs: 1, syncLimit: 3 },
    isNarrow: true,
    faults: ({ observers, tick, at }) => {
      // The leader is left with its observers.
      if (prng.chance(1, 3)) return [faultAt(at, { kind: "block", from: "followers", to: "leader", lasts: 7 * tick })];
      const down = 10 + prng.below(60);
      return observers.map((host) => crashAt(at, host, { down }));
    },
  }),
  "admission of clients": (prng) => ({
    config: { maxClientCnxns: 1, juteMaxBuffer: 1200 },
    connectionTokens: 1,
    mix: { dataMax: 3000 },
    together: ({ servers }) => [{ op: "reconnect", to: servers[0]! }],
    faults: ({ clients, at }) => [faultAt(at, { kind: "cut", from: pick(prng, clients), to: "servers", how: "half" })],
  }),
  "slow learners": (prng) => ({
    // Memory has few txns, so a learner that lags is soon fed from the log.
    ensemble: { learnerQueueBytes: 1500 + prng.below(1000), syncLimit: 4 },
    limits: { learnerBatchBytes: 64, learnerBacklogBytes: 200, catchUpBytesPerEvent: 200, catchUpQueueBytes: 300 },
    isNarrow: true,
    faults: ({ tick, at }) => [
      faultAt(at, { kind: "block", from: "leader", to: "follower", lasts: 3 * tick }),
      faultAt(at + 3 * tick, { kind: "slowDisk", host: "leader", by: 2 * tick, lasts: 10 }),
    ],
  }),
  "zxid rollover": (prng) => ({ ensemble: { initialCounter: 0xffff_ffff - 4 - prng.below(20) } }),
  "cached reads and quotas": (prng) => ({
    config: { enforceQuota: true, extendedTypesEnabled: true },
    limits: { childListCachedFrom: 1, childListsBytes: 20 + prng.below(30) },
    mix: { quota: true, directories: 2 },
    acts: ["read", "readBack", "family", "emptied"],
    together: () => ["/d0", "/d1", "/"].map((path) => ({ op: "getChildren", path })),
  }),
  "read-only mode": () => ({ config: { readOnlyModeEnabled: true } }),
  "contested elections": (prng) => ({
    voters: pick(prng, [3, 4, 5]),
    ensemble: { maxTimeToWaitForEpoch: 15 + prng.below(10) },
    faults: ({ servers, tick, at }) => [
      crashAt(at, "leader", { down: 1 + prng.below(3 * tick) }),
      faultAt(at, { kind: "slowDisk", host: pick(prng, servers), by: prng.below(tick), lasts: tick }),
      faultAt(at, { kind: "block", from: pick(prng, servers), to: "servers", lasts: 1 + prng.below(3 * tick) }),
    ],
  }),
  // Only one server moves: two that have each missed the other's move could not connect.
  "moved ports": (prng) => {
    const position = pick(prng, [0, 1, -1, -1]);
    return {
      config: { reconfigEnabled: true },
      quorumSasl: false,
      together: ({ servers }) => {
        const moved = PORT_NAMES.filter(() => prng.chance(2, 3));
        return [{ op: "reconfig", joining: memberLine(idOf(servers.at(position % servers.length)!), true, moved) }];
      },
      faults: ({ at }) => [crashAt(at + prng.below(60), "leader", { down: 1 + prng.below(60) })],
    };
  },
  "damaged files": (prng) => {
    const position = prng.below(60);
    return {
      voters: pick(prng, [3, 3, 5]),
      config: { reconfigEnabled: false },
      hasDamage: true,
      faults: ({ servers, at }) => {
        const [host, down] = [servers[position % servers.length]!, 1 + prng.below(30)];
        if (prng.chance(1, 3)) return [faultAt(at, { kind: "loseFiles", host, files: pick(prng, LOSABLE), down })];
        const [name, offset, mask] = [pick(prng, ["/log.", "/snapshot."]), prng.below(1 << 20), 1 << prng.below(8)];
        return [faultAt(at, { kind: "rot", host, name, offset, mask }), crashAt(at + prng.below(60), host, { down })];
      },
    };
  },
  "full disks": (prng) => ({
    // A log with preallocated space would not notice.
    config: prng.chance(3, 4) ? { preAllocSize: 0 } : {},
    mix: { dataMax: 3000 },
    faults: ({ servers, at }) => [
      faultAt(at, { kind: "diskFull", host: pick(prng, servers), room: prng.below(2000), lasts: 10 + prng.below(100) }),
    ],
  }),
  // The watches of a session do not fit into one request.
  "largest requests": (prng) => ({
    config: { juteMaxBuffer: REQUEST_MAX, largeRequestThreshold: -1 },
    watchBatch: REQUEST_MAX / 3,
    together: () => [
      { op: "setData", path: "/d0", data: REQUEST_MAX - SET_DATA_BYTES - prng.below(2) },
      ...["a", "é", "木", "b"].flatMap((letter): Act[] => [
        { op: "exists", path: `/d0/${letter.padEnd(REQUEST_MAX / 4, "w")}`, watch: true },
        { op: "create", path: `/d0/${letter.padEnd(REQUEST_MAX / 4, "n")}` },
      ]),
      { op: "multi", ops: Array.from({ length: 40 }, () => ({ op: "setData", path: "/d0" })) },
    ],
    faults: ({ clients, at }) =>
      clients.map((from) => faultAt(at + 50, { kind: "cut", from, to: "servers", how: "reset" })),
  }),
  // Pings and ACKs queue behind writes.
  "low bandwidth": (prng) => ({
    ensemble: { syncLimit: 30 },
    together: () => Array.from({ length: 12 }, () => ({ op: "setData", path: "/d0", data: 150 })),
    faults: ({ tick, at }) => {
      const [from, to] = prng.chance(2, 3) ? ["followers", "leader"] : ["leader", "follower"];
      return [faultAt(at, { kind: "narrow", from, to, bytesPerMilli: 3 + prng.below(8), lasts: 12 * tick })];
    },
  }),
  // Of five voters, a leader and its follower can share txns that are never committed.
  "minority with a leader": (prng) => ({
    voters: 5,
    ensemble: { syncLimit: 2 },
    faults: ({ servers, tick, at }) => {
      // The others' ACKs are late, and arrive about when that follower synchronizes again.
      const [host, by] = [servers[0]!, 20 + prng.below(20)];
      const late = servers.slice(1, -1).map((one) => faultAt(at, { kind: "slowDisk", host: one, by, lasts: 10 }));
      if (prng.chance(1, 2)) return [...late, crashAt(at + by - prng.below(20), host, { down: 1 })];
      const minority = [servers.at(-1 - prng.below(2)), pick(prng, servers)];
      const groups = [true, false].map((isIn) => servers.filter((name) => minority.includes(name) === isIn));
      return servers.length < 3 ? [] : [faultAt(at, { kind: "partition", groups, oneWay: false, lasts: 4 * tick })];
    },
  }),
};

/** Only a standalone server survives a full disk. It also keeps its clients through a stall of any length. */
export function standaloneFocus(prng: Prng): Focus {
  return {
    voters: 1,
    observers: 0,
    quorumSasl: false,
    config: { reconfigEnabled: false, readOnlyModeEnabled: false, ...(prng.chance(3, 4) && { preAllocSize: 0 }) },
    limits: { diskRetryInterval: 5 + prng.below(40), diskProbeBytes: 100 + prng.below(1000) },
    faults: ({ servers: [host = ""], tick, at }) => [
      prng.chance(3, 4)
        ? faultAt(at, { kind: "diskFull", host, room: prng.below(600), lasts: 5 + prng.below(4 * tick) })
        : faultAt(at, { kind: "pause", host, lasts: 2 * tick + prng.below(4 * tick) }),
    ],
  };
}

/** A server is away while the others commit, and its synchronization is slow. */
function fallBehind(prng: Prng, { servers, at }: Targets): ScheduledFault[] {
  const host = pick(prng, servers);
  const from = Math.max(0, at - 30 - prng.below(100));
  return [
    crashAt(from, host, { down: Math.max(1, at - from - 10) }),
    faultAt(at, { kind: "slow", from: "leader", to: host, by: 1 + prng.below(3), lasts: 60 }),
  ];
}
