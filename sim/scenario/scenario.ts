import type { Millis } from "../../core/actor.ts";
import type { EnsembleConfig, ServerConfig } from "../../core/config.ts";
import type { ClockProfile } from "../world/host/clock.ts";
import { STEADY_CLOCK } from "../world/host/clock.ts";
import type { DiskProfile } from "../world/disk/disk.ts";
import { FAST_DISK } from "../world/disk/disk.ts";
import type { Range } from "../base/random.ts";
import { nameOf } from "../base/names.ts";
import type { ScheduledFault } from "../faults/table.ts";
import type { NetworkProfile } from "../world/network/network.ts";
import { FAST_NETWORK } from "../world/network/network.ts";
import type { EarlierTroubleName, TroubleName } from "./troubles.ts";
import type { RecipePlan } from "../workload/recipes.ts";
import type { Step } from "../workload/steps.ts";
import type { Dialect } from "../workload/dialect.ts";
import type { ScenarioLimits } from "./limits.ts";
import type { Procedure } from "./procedure.ts";
import type { ProbeName } from "./probe-names.ts";
import type { Repeat } from "../base/repeat.ts";
import type { EventExpectation, LeaderExpectation } from "./expectations.ts";

/** One client of a {@link Scenario}. Clients are named `client1`, `client2`, … */
export interface ClientPlan {
  /** The session timeout to request. Default 1000. */
  readonly sessionTimeout: Millis;
  /** The maximum number of requests in flight. Default 4. */
  readonly pipeline: number;
  /** What it does, in order. */
  readonly steps: readonly Step[];
  /** A recipe, such as a lock, that it runs instead of steps. */
  readonly plays?: RecipePlan;
  /** It backs off: the range of its random reconnect delay doubles up to this. Default: 30, or with `library` an eighth of `sessionTimeout`. */
  readonly reconnectDelayMax?: Millis;
  /** Accepts a read-only server. Default: false. */
  readonly readOnly?: boolean;
  /** Uses the client library (core/client) instead of speaking the protocol itself. Default: false. */
  readonly library?: boolean;
  /** With `library`: its chroot. Steps name full paths. Before a step outside it, the client starts over without one. */
  readonly chroot?: string;
  /** With `library`: the most path characters in one of its setWatches requests. Default: 131,072. */
  readonly watchBatch?: number;
  /** With `library`: it fails over without delay, as real clients do. Default: false, as stored scenarios expect. */
  readonly fastFailover?: boolean;
  /** With `library`: it retries its calls after a lost connection. Default: false. */
  readonly retry?: boolean;
  /** With `library`: how long a request may go unanswered before the client reconnects. Default: no limit. */
  readonly requestTimeout?: Millis;
  /** With `library`: it logs in with SASL on each connection. Default: false. */
  readonly sasl?: boolean;
  /** Without `library`: how its handshake and its re-registration of watches differ from the usual ones. */
  readonly dialect?: Dialect;
  /** The watch events that it must get, or miss. */
  readonly expect?: readonly EventExpectation[];
}

/** An entry of a scenario's schedule. */
export interface ScenarioFault extends ScheduledFault {
  /** Repeats the fault. A role such as `leader` is resolved each time. */
  readonly repeat?: Repeat;
  /** The scenario is a valid test even if this fault is not injected, has no effect or ends early. */
  readonly optional?: boolean;
}

/** The fields of a client that need `library`. */
export const LIBRARY_OPTIONS = ["chroot", "watchBatch", "fastFailover", "retry", "requestTimeout", "sasl"] as const;

/** The checks after the faults heal, if `phases` is absent. Saved scenarios rely on this list: do not change it. */
export const DEFAULT_PHASES = ["service", "watches", "pausedLearner", "expiry", "idle"] as const;
/** In the order in which they run. The schema of scenario files says what each checks. */
export const PHASE_NAMES: readonly PhaseName[] = [
  "quorum",
  "service",
  "watches",
  "pausedLearner",
  "aftermath",
  "expiry",
  "idle",
  "answers",
  "load",
];
export type PhaseName = "quorum" | (typeof DEFAULT_PHASES)[number] | "aftermath" | "answers" | "load";

/** A run as data: servers, clients' steps and faults. Build one with {@link scenario}. See docs/simulator/scenarios.md. */
export interface Scenario {
  /** Its name in reports. */
  readonly name: string;
  /** One sentence for a catalogue. */
  readonly about: string;
  /** Decides the latencies and the segmentation of streams. */
  readonly seed: number;
  /** The number of voters. Default 3. */
  readonly voters: number;
  /** The number of observers. Default 0. */
  readonly observers: number;
  /** The id of the first server: with 127, they are `server127`, `server128`, … Lists by id begin with it. Default 1. */
  readonly firstId?: number;
  /** Runs a standalone server instead of an ensemble. Needs `voters: 1`. */
  readonly standalone?: boolean;
  /** Overrides of the server settings. */
  readonly config: Partial<ServerConfig>;
  /** Overrides of the ensemble settings. */
  readonly ensemble: Partial<EnsembleConfig>;
  /** Logs and snapshots share one directory, as when dataLogDir is not set. */
  readonly oneVolume: boolean;
  /** Default: {@link FAST_NETWORK}. */
  readonly network: NetworkProfile;
  /** Each server's disk. Default: a fast one that never fills up. */
  readonly disk: DiskProfile;
  /** The servers' clocks, by id from 1; beyond the list, they have no drift or timer slack. */
  readonly clocks: readonly ClockProfile[];
  /** The clients and their steps. */
  readonly clients: readonly ClientPlan[];
  /** The fault schedule. */
  readonly faults: readonly ScenarioFault[];
  /** When there must be a leader, or none, or the same one. */
  readonly expect?: readonly LeaderExpectation[];
  /** When all faults heal and the ensemble must start to recover. Default 3000. */
  readonly calmAt: Millis;
  /** The optional phases that run after `calmAt`. Default: all except `quorum`, `aftermath`, `answers` and `load`. */
  readonly phases?: readonly PhaseName[];
  /** A permanent fault of the leader at the end of the run, after which the others must elect another. */
  readonly trouble?: TroubleName | EarlierTroubleName;
  /** Small internal sizes: bytes of batches, reads and windows; nodes per snapshot slice; committed txns in memory. */
  readonly sizes?: { readonly bytes: number; readonly nodes: number; readonly txns: number };
  /** Single internal limits of the servers. They prevail over `sizes`. */
  readonly limits?: ScenarioLimits;
  /** The voters' weights, by id from 1; 1 beyond the list. */
  readonly weights?: readonly number[];
  /** The voters' groups for a hierarchical quorum, by id from 1; 1 beyond the list. */
  readonly groups?: readonly number[];
  /** How long a server's overdue timer waits, and so each slice of a snapshot, in microseconds. Default: 1 to 40. */
  readonly turn?: Range;
  /** Servers authenticate each other with DIGEST-MD5. */
  readonly quorumSasl?: boolean;
  /** Turns the connection throttle on, with this many tokens. */
  readonly connectionTokens?: number;
  /**
   * At one start in so many, a server has `secretSessionPasswords=false`, or has lost its file `sessionKey`. The server
   * with the id `foreignKeyAt` restarts with that file of another ensemble.
   */
  readonly passwords?: {
    readonly publicOneIn?: number;
    readonly keyLostOneIn?: number;
    readonly foreignKeyAt?: number;
  };
  /** Scripted clients that run after the faults heal. Most of them misbehave. */
  readonly probes?: readonly ProbeName[];
  /** Enforces every invariant even under faults that Zab does not tolerate, such as a lost disk. */
  readonly strict?: boolean;
  /** The run ends at the first step that the specification forbids, and does not wait for the harm. `explore` sets it. */
  readonly failFast?: boolean;
  /** An operator's steps, which start the servers and the clients. `voters` is then the number of machines. */
  readonly procedure?: Procedure;
}

/** Optional fields that only the simulator honours. */
export const FEATURES = [
  "firstId",
  "probes",
  "sizes",
  "limits",
  "weights",
  "groups",
  "turn",
  "quorumSasl",
  "connectionTokens",
  "passwords",
] as const;

/** Steps must be due within this time after `calmAt`, and clients get at least as long to finish. */
export const DONE_WITHIN: Millis = 60_000;
/** Faults must heal within a day. */
export const HEAL_TIME_MAX: Millis = 86_400_000;
export const DEFAULT_CLIENT: ClientPlan = Object.freeze<ClientPlan>({ sessionTimeout: 1000, pipeline: 4, steps: [] });
export const DEFAULT_SCENARIO: Scenario = Object.freeze<Scenario>({
  name: "unnamed",
  about: "",
  seed: 1,
  voters: 3,
  observers: 0,
  config: {},
  ensemble: {},
  oneVolume: true,
  network: FAST_NETWORK,
  disk: FAST_DISK,
  clocks: [],
  clients: [],
  faults: [],
  calmAt: 3000,
});

/** Fills in the defaults of a partial scenario. It does not validate it. */
export function scenario(
  given: Partial<Omit<Scenario, "clients" | "network" | "disk" | "clocks">> & {
    clients?: readonly Partial<ClientPlan>[];
    network?: Partial<NetworkProfile>;
    disk?: Partial<DiskProfile>;
    clocks?: readonly Partial<ClockProfile>[];
  },
): Scenario {
  const { network, disk, clocks, clients, ...rest } = given;
  return {
    ...withDefaults(DEFAULT_SCENARIO, rest),
    network: withDefaults(FAST_NETWORK, network),
    disk: withDefaults(FAST_DISK, disk),
    clocks: (clocks ?? []).map((clock) => withDefaults(STEADY_CLOCK, clock)),
    clients: (clients ?? []).map((client) => withDefaults(DEFAULT_CLIENT, client)),
  };
}

/** As in JSON, a field that is undefined counts as absent. */
function withDefaults<T extends object>(defaults: T, given: Partial<T> | undefined): T {
  if (given === undefined) return defaults;
  return { ...defaults, ...Object.fromEntries(Object.entries(given).filter(([, value]) => value !== undefined)) };
}

/** Servers in order of id, observers last. */
export function serversOf({
  voters,
  observers,
  firstId = 1,
}: Pick<Scenario, "voters" | "observers" | "firstId">): string[] {
  return Array.from({ length: voters + observers }, (_, i) => nameOf(i + firstId));
}
export function clientsOf({ clients, procedure }: Pick<Scenario, "clients" | "procedure">): string[] {
  if (procedure !== undefined) return procedure.clones === undefined ? ["client1"] : ["client1", "client2"];
  return clients.map((_, i) => `client${i + 1}`);
}

/** Whether a client has a `misbehave` step. The servers then take SASL logins and every four-letter word. */
export function misbehaves({ clients }: Pick<Scenario, "clients">): boolean {
  return clients.some(({ steps }) => steps.some(({ op }) => op === "misbehave"));
}

/** A scenario or its settings are invalid. The message says where and why. */
export class ScenarioError extends Error {
  override readonly name = "ScenarioError";
}

const REFUSING_SETTINGS = [
  "maxCnxns",
  "maxClientCnxns",
  "juteMaxBuffer",
  "largeRequestMaxBytes",
  "throttledOpWaitTime",
  "sessionlessCnxnTimeout",
] as const;

/** Whether probes can run: false if a healthy server may refuse a correct client, or an epoch may run out of zxids. */
export function allowsProbes({ config, ensemble, connectionTokens }: Scenario): boolean {
  return (
    connectionTokens === undefined &&
    !ensemble.initialCounter &&
    REFUSING_SETTINGS.every((name) => config[name] === undefined)
  );
}
