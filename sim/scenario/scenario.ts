import * as v from "valibot";
import type { Millis } from "../../core/actor.ts";
import { ZXID_COUNTER_MAX } from "../../core/base/zxid.ts";
import type { EnsembleConfig, ServerConfig } from "../../core/config.ts";
import { DEFAULT_ENSEMBLE_CONFIG, DEFAULT_SERVER_CONFIG } from "../../core/config.ts";
import type { ClockProfile } from "../world/host/clock.ts";
import { STEADY_CLOCK } from "../world/host/clock.ts";
import type { DiskProfile } from "../world/disk/disk.ts";
import { FAST_DISK } from "../world/disk/disk.ts";
import { FAST_ELECTION, FAST_ENSEMBLE } from "../ensemble/ensemble.ts";
import { nameOf } from "../base/names.ts";
import type { ScheduledFault } from "../faults/table.ts";
import { hostsOf, scheduledFaultSchema } from "../faults/table.ts";
import { SERVER_ROLES } from "../faults/roles.ts";
import { hostsOfWhen } from "../faults/when.ts";
import { parseJson } from "../base/json.ts";
import type { NetworkProfile } from "../world/network/network.ts";
import { FAST_NETWORK } from "../world/network/network.ts";
import type { Schema } from "../base/schema.ts";
import {
  atMost,
  chosenFrom,
  count,
  exactly,
  flag,
  lasting,
  millis,
  natural,
  oneOf,
  plain,
  read,
  text,
  whole,
} from "../base/schema.ts";
import type { TroubleName } from "./troubles.ts";
import { TROUBLE_NAMES } from "./troubles.ts";
import { whyNotInLibrary } from "../workload/library/operations.ts";
import type { RecipePlan } from "../workload/recipes.ts";
import { recipeSchema } from "../workload/recipes.ts";
import type { Step } from "../workload/steps.ts";
import { stepSchema } from "../workload/steps.ts";
import type { Procedure } from "./procedure.ts";
import { complaintsAboutSteps, PROCEDURE_FAULTS, procedureSchema } from "./procedure.ts";
import type { ProbeName } from "./probe-names.ts";
import { PROBE_NAMES } from "./probe-names.ts";

/** One client of a {@link Scenario}. Clients are named `client1`, `client2`, … */
export interface ClientPlan {
  /** The session timeout to request. Default 1000. */
  readonly sessionTimeout: Millis;
  /** The maximum number of requests in flight. Default 4. */
  readonly pipeline: number;
  /** What it does, in order. */
  readonly steps: readonly Step[];
  /** A recipe to run instead of steps. */
  readonly plays?: RecipePlan;
  /** Accepts a read-only server. Default: false. */
  readonly readOnly?: boolean;
  /** Takes its steps through core/client instead of speaking the protocol itself. Absent: no. */
  readonly library?: boolean;
}

/** Those of a scenario without `phases`. Saved scenarios rely on this list, so it must not change. */
export const DEFAULT_PHASES = ["service", "watches", "pausedLearner", "expiry", "idle"] as const;
/** In the order in which they run. docs/simulator.md says what each checks. */
const PHASE_NAMES: readonly PhaseName[] = ["quorum", ...DEFAULT_PHASES];
export type PhaseName = "quorum" | (typeof DEFAULT_PHASES)[number];

/** A run as data: servers, clients' steps and faults. Build one with {@link scenario}. See docs/scenarios.md. */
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
  /** Runs a standalone server instead of an ensemble. Needs `voters: 1`. */
  readonly standalone?: boolean;
  /** Overrides of the server settings. */
  readonly config: Partial<ServerConfig>;
  /** Overrides of the ensemble settings. */
  readonly ensemble: Partial<EnsembleConfig>;
  /** dataLogDir is not set. */
  readonly oneVolume: boolean;
  /** Default: {@link FAST_NETWORK}. */
  readonly network: NetworkProfile;
  /** Default: {@link FAST_DISK}. */
  readonly disk: DiskProfile;
  /** The servers' clocks, by id from 1; {@link STEADY_CLOCK} beyond the list. */
  readonly clocks: readonly ClockProfile[];
  /** The clients and their steps. */
  readonly clients: readonly ClientPlan[];
  /** The fault schedule. */
  readonly faults: readonly ScheduledFault[];
  /** When all faults heal and the ensemble must start to recover. Default 3000. */
  readonly calmAt: Millis;
  /** The optional phases that run after `calmAt`. Default: all except `quorum`. */
  readonly phases?: readonly PhaseName[];
  /** A permanent fault of the leader at the end of the run, after which the others must elect another. */
  readonly trouble?: TroubleName;
  /** Small internal sizes: bytes of batches, reads and windows; nodes per snapshot slice; committed txns in memory. */
  readonly sizes?: { readonly bytes: number; readonly nodes: number; readonly txns: number };
  /** The voters' weights, by id from 1; 1 beyond the list. */
  readonly weights?: readonly number[];
  /** Servers authenticate each other with DIGEST-MD5. */
  readonly quorumSasl?: boolean;
  /** Turns the connection throttle on, with this many tokens. */
  readonly connectionTokens?: number;
  /** Scripted clients that run after the faults heal. Most of them misbehave. */
  readonly probes?: readonly ProbeName[];
  /** Faults waive no invariant: what they lose is a violation. */
  readonly strict?: boolean;
  /** An operator's steps, which start the servers and the clients. `voters` is then the number of machines. */
  readonly procedure?: Procedure;
}

/** Optional fields that only the simulator honours. */
export const FEATURES = ["probes", "sizes", "weights", "quorumSasl", "connectionTokens"] as const;

/** So long after `calmAt` clients may still have something to do: they may have to wait for one another, turn after turn. */
export const DONE_WITHIN: Millis = 60_000;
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
  said: Partial<Omit<Scenario, "clients">> & { clients?: readonly Partial<ClientPlan>[] },
): Scenario {
  return {
    ...DEFAULT_SCENARIO,
    ...said,
    clients: (said.clients ?? []).map((client) => ({ ...DEFAULT_CLIENT, ...client })),
  };
}

/** Servers in order of id, observers last. */
export function serversOf({ voters, observers }: Pick<Scenario, "voters" | "observers">): string[] {
  return Array.from({ length: voters + observers }, (_, i) => nameOf(i + 1));
}
export function clientsOf({ clients, procedure }: Pick<Scenario, "clients" | "procedure">): string[] {
  if (procedure !== undefined) return procedure.clones === undefined ? ["client1"] : ["client1", "client2"];
  return clients.map((_, i) => `client${i + 1}`);
}

/** A scenario or its settings are invalid. The message says where and why. */
export class ScenarioError extends Error {
  override readonly name = "ScenarioError";
}

/** Of microseconds: a minute. */
const RANGE_MAX = 60_000_000;
const range = v.pipe(
  v.tuple([whole, whole], "expected [least, most]"),
  v.check(
    ([least, most]) => 0 <= least && least <= most && most <= RANGE_MAX,
    `expected [least, most], from 0 to ${RANGE_MAX}`,
  ),
);
const NETWORK = exactly({
  latency: range,
  segmentation: oneOf(["whole", "some", "bytes"]),
  window: count,
  connectTimeout: range,
});
const DISK = exactly({
  append: range,
  sync: range,
  read: range,
  names: range,
  notify: range,
  capacity: lasting,
});
const CLOCK = exactly({
  drift: atMost(whole, 1_000_000),
  // Thirty years: it is counted in microseconds.
  monotonicOrigin: atMost(millis, 1e12),
  wallOrigin: whole,
  timerSlack: atMost(natural, RANGE_MAX),
});

/** An ensemble gives them itself, or could not be judged with them. */
const FIXED: ReadonlySet<string> = new Set<keyof ServerConfig | keyof EnsembleConfig>([
  "serverId",
  "members",
  "peerType",
  "dbAutocreate",
  "emulate353TTLNodes",
]);

/** Below that a server does not start, or does nothing. */
const LEAST: ReadonlyMap<string, number> = new Map<keyof ServerConfig | keyof EnsembleConfig, number>([
  ["tickTime", 1],
  ["sessionlessCnxnTimeout", 1],
  ["juteMaxBuffer", 1],
  ["globalOutstandingLimit", 1],
  ["requestThrottleStallTime", 1],
  ["largeRequestMaxBytes", 1],
  ["snapCount", 2],
  ["maxBatchSize", 1],
  ["commitLogCount", 1],
  ["containerMaxPerMinute", 1],
  ["initLimit", 1],
  ["syncLimit", 1],
  ["electionConnectTimeout", 1],
  ["minNotificationInterval", 1],
  ["maxNotificationInterval", 1],
  ["maxConcurrentSnapSyncs", 1],
  ["maxConcurrentDiffSyncs", 1],
]);
/** Above that an ensemble keeps no promise in any time that a run lasts, or cannot count so far. */
const MOST: ReadonlyMap<string, number> = new Map<keyof ServerConfig | keyof EnsembleConfig, number>([
  ["tickTime", 60_000],
  ["flushDelay", 100],
  ["snapCount", 2 ** 31 - 1],
  ["initLimit", 1000],
  ["syncLimit", 1000],
  ["initialCounter", ZXID_COUNTER_MAX],
]);
const COMPRESSIONS: readonly unknown[] = ["none", "gz", "snappy"] satisfies ServerConfig["snapshotCompression"][];

/** What is wrong with a setting's value; `usual` is one that is right. */
function complaintAbout(name: string, value: unknown, usual: unknown): string | undefined {
  if (typeof value !== typeof usual) return `expected ${name} to be a ${typeof usual}`;
  if (typeof value === "number") {
    if (Number.isInteger(usual) && !Number.isSafeInteger(value)) return `expected ${name} to be a whole number`;
    const least = LEAST.get(name) ?? -Infinity;
    if (value < least) return `expected ${name} to be ${least} or more`;
    const most = MOST.get(name) ?? Number.MAX_SAFE_INTEGER;
    if (value > most) return `expected ${name} to be ${most} or less`;
  }
  if (name !== "snapshotCompression" || COMPRESSIONS.includes(value)) return undefined;
  return `expected ${name} to be one of ${COMPRESSIONS.join(", ")}`;
}

/** What {@link complaintAbout} accepts, for the JSON Schema. */
function settingForm(name: string, usual: unknown): Schema<unknown> {
  if (name === "snapshotCompression") return oneOf(COMPRESSIONS as readonly string[]);
  if (typeof usual !== "number") return typeof usual === "string" ? text : flag;
  const number = atMost(Number.isInteger(usual) ? whole : v.number(), MOST.get(name) ?? Number.MAX_SAFE_INTEGER);
  const least = LEAST.get(name);
  return least === undefined ? number : v.pipe(number, v.minValue(least));
}

/** What a scenario may set: what has a plain value as its default. */
export interface SettingsKind<T> {
  readonly names: readonly string[];
  readonly schema: Schema<Partial<T>>;
}

function settings<T extends object>(defaults: T, more: Partial<T>): SettingsKind<T> {
  const known = { ...defaults, ...more } as Readonly<Record<string, unknown>>;
  const isPlain = (key: string): boolean => ["number", "boolean", "string"].includes(typeof known[key]);
  const names = Object.keys(known).filter((key) => isPlain(key) && !FIXED.has(key));
  const complaintIn = (input: object): string | undefined =>
    Object.entries(input)
      .map(([key, value]) => complaintAbout(key, value, known[key]))
      .find((complaint) => complaint !== undefined);
  const schema = v.pipe(
    v.unknown(),
    v.check((input) => !Array.isArray(input), "expected { … } with settings"),
    v.record(v.picklist(names, `expected one of ${names.join(", ")}`), v.union([v.number(), v.boolean(), v.string()])),
    v.check(
      (input) => complaintIn(input) === undefined,
      ({ input }) => complaintIn(input as object)!,
    ),
  ) as unknown as Schema<Partial<T>>;
  const fields = Object.fromEntries(names.map((name) => [name, v.optional(settingForm(name, known[name]))]));
  return { names, schema: chosenFrom([exactly(fields)], () => schema) };
}

export const SERVER_SETTINGS: SettingsKind<ServerConfig> = settings(DEFAULT_SERVER_CONFIG, FAST_ENSEMBLE);
export const ENSEMBLE_SETTINGS: SettingsKind<EnsembleConfig> = settings(DEFAULT_ENSEMBLE_CONFIG, {
  ...FAST_ELECTION,
  recoverFromBestCopy: false,
});

/** Half an hour: a run that has more events than fit into that counts as one without end. */
const CALM_MAX: Millis = 1_800_000;
/** Version 2 added `failure` (failure-file.ts). A file without `version` is version 1. */
export const FORMAT_VERSION = 2;

/** A scenario before the defaults of its profiles are filled in, and the keys that do not affect the run. */
type ScenarioFile = Omit<Scenario, "network" | "disk" | "clocks"> & {
  readonly network: object;
  readonly disk: object;
  readonly clocks: readonly object[];
} & Partial<Record<"version" | "failure" | "$schema", unknown>>;

/** The build turns it into dist/scenario.schema.json. */
export const SCENARIO_FILE: Schema<ScenarioFile> = exactly({
  name: v.optional(text, DEFAULT_SCENARIO.name),
  about: v.optional(text, ""),
  seed: v.optional(whole, DEFAULT_SCENARIO.seed),
  voters: v.optional(v.pipe(count, v.maxValue(9, "expected 9 voters at most")), DEFAULT_SCENARIO.voters),
  observers: v.optional(atMost(natural, 10_000), 0),
  standalone: v.exactOptional(flag),
  config: v.optional(SERVER_SETTINGS.schema, {}),
  ensemble: v.optional(ENSEMBLE_SETTINGS.schema, {}),
  oneVolume: v.optional(flag, DEFAULT_SCENARIO.oneVolume),
  network: v.optional(v.partial(NETWORK), {}),
  disk: v.optional(v.partial(DISK), {}),
  clocks: v.optional(v.array(v.partial(CLOCK)), []),
  clients: v.optional(
    v.array(
      exactly({
        sessionTimeout: v.optional(millis, DEFAULT_CLIENT.sessionTimeout),
        pipeline: v.optional(count, DEFAULT_CLIENT.pipeline),
        steps: v.optional(v.array(stepSchema), []),
        plays: v.exactOptional(recipeSchema),
        readOnly: v.exactOptional(flag),
        library: v.exactOptional(flag),
      }),
    ),
    [],
  ),
  faults: v.optional(v.array(scheduledFaultSchema), []),
  calmAt: v.optional(atMost(millis, CALM_MAX), DEFAULT_SCENARIO.calmAt),
  phases: v.exactOptional(v.array(oneOf(PHASE_NAMES))),
  trouble: v.exactOptional(oneOf(TROUBLE_NAMES)),
  sizes: v.exactOptional(
    exactly({ bytes: v.pipe(count, v.minValue(128, "expected 128 or more")), nodes: count, txns: count }),
  ),
  weights: v.exactOptional(v.array(atMost(count, 1000))),
  quorumSasl: v.exactOptional(flag),
  connectionTokens: v.exactOptional(count),
  probes: v.exactOptional(v.array(oneOf(PROBE_NAMES))),
  strict: v.exactOptional(flag),
  procedure: v.exactOptional(procedureSchema),
  version: v.optional(
    v.pipe(
      count,
      v.maxValue(
        FORMAT_VERSION,
        `this release reads versions up to ${FORMAT_VERSION}; the file needs a newer Vivarium`,
      ),
    ),
  ),
  failure: v.optional(v.unknown()),
  $schema: v.optional(text),
});

/** Parses and validates a scenario file. Throws a {@link ScenarioError} that says where it is wrong. */
export function readScenario(json: string): Scenario {
  let input: unknown;
  try {
    input = parseJson(json);
  } catch (error) {
    throw new ScenarioError(`this is not JSON: ${(error as Error).message}`, { cause: error });
  }
  const {
    version: _version,
    failure: _failure,
    $schema: _schema,
    ...output
  } = read(SCENARIO_FILE, input, (complaints) => new ScenarioError(complaints));
  const scenario = {
    ...output,
    network: { ...FAST_NETWORK, ...output.network },
    disk: { ...FAST_DISK, ...output.disk },
    clocks: output.clocks.map((clock) => ({ ...STEADY_CLOCK, ...clock })),
  } as Scenario;
  const [complaint] = complaintsAbout(scenario);
  if (complaint !== undefined) throw new ScenarioError(complaint);
  return scenario;
}

/** Where a scenario would not be what it looks like, although each of its parts is well written. */
export function* complaintsAbout(scenario: Scenario): Iterable<string> {
  const { clients, faults, calmAt } = scenario;
  const servers = serversOf(scenario);
  if (scenario.standalone === true && servers.length > 1) yield 'standalone: expected "voters": 1 and no observers';
  if (scenario.procedure !== undefined) yield* complaintsAboutProcedure(scenario, scenario.procedure);
  if (scenario.weights !== undefined && scenario.config.reconfigEnabled === true)
    yield "weights: cannot be combined with reconfigEnabled";
  if (scenario.probes !== undefined && !allowsProbes(scenario))
    yield "probes: cannot be combined with connectionTokens, or with settings that refuse or delay clients";
  if (scenario.phases !== undefined && scenario.standalone === true) yield "phases: a standalone server has none";
  const needsService = [
    scenario.phases?.find((name) => name !== "quorum"),
    scenario.probes?.[0],
    scenario.trouble,
  ].some((one) => one !== undefined);
  if (needsService && scenario.phases?.includes("service") === false)
    yield 'phases: the later phases, "probes" and "trouble" need "service"; add it to the list';
  const everybody = [...servers, ...clientsOf(scenario)];
  const roles = scenario.standalone === true ? ["servers"] : SERVER_ROLES;
  const strangers = (names: readonly string[], where: string, hosts: readonly string[]): string[] =>
    names.flatMap((name) =>
      hosts.includes(name) ? [] : [`${where}: there is no ${name}; there are ${hosts.join(", ")}`],
    );
  for (const [i, { when, fault }] of faults.entries()) {
    const role = hostsOfWhen(when).find((name) => SERVER_ROLES.includes(name));
    if (role !== undefined) yield `faults.${i}.when: a trigger names a host; only the fault can name the role ${role}`;
    yield* strangers(hostsOf(faults[i]!), `faults.${i}`, [...everybody, ...roles]);
    if (fault.kind === "twin" && fault.id > servers.length) {
      yield `faults.${i}.fault.id: no server has the id ${fault.id}; expected 1 to ${servers.length}`;
    }
    if ("at" in when && when.at >= calmAt) {
      yield `faults.${i}.when.at: all faults heal at ${calmAt} ms; use an earlier time or a later "calmAt"`;
    }
    if ("logs" in when)
      yield `faults.${i}.when.logs: clients of scenarios log nothing; processes of vivarium/testing do`;
  }
  const last = calmAt + DONE_WITHIN;
  for (const [i, { steps, plays, library = false, readOnly = false }] of clients.entries()) {
    if (steps.length > 0 && plays !== undefined) yield `clients.${i}: expected either steps or a recipe that it plays`;
    if (library && readOnly) yield `clients.${i}: "library" cannot be combined with "readOnly"`;
    for (const [k, step] of steps.entries()) {
      const where = `clients.${i}.steps.${k}`;
      const refusal = library ? whyNotInLibrary(step) : undefined;
      if (refusal !== undefined) yield `${where}: ${refusal}; change the step, or remove "library"`;
      if (step.op === "reconnect" && step.to !== undefined) yield* strangers([step.to], where, servers);
      if (step.at > last)
        yield `${where}.at: clients must finish by ${last} ms; use an earlier time or a later "calmAt"`;
    }
  }
}

function* complaintsAboutProcedure(scenario: Scenario, procedure: Procedure): Iterable<string> {
  const keys = ["standalone", "phases", "trouble", "probes", "weights", "quorumSasl", "observers"] as const;
  const other = scenario.clients.length > 0 ? "clients" : keys.find((key) => Boolean(scenario[key]));
  if (other !== undefined) yield `procedure: cannot be combined with "${other}"`;
  const { reconfigEnabled = false, skipAcl = false } = scenario.config;
  if (procedure.steps.some(({ op }) => op === "reconfig") && !(reconfigEnabled && skipAcl))
    yield 'procedure: "reconfig" needs the settings reconfigEnabled and skipAcl';
  for (const [i, { fault }] of scenario.faults.entries()) {
    if (!PROCEDURE_FAULTS.includes(fault.kind) || ("host" in fault && fault.host.startsWith("client")))
      yield `faults.${i}: a procedure takes only these faults, of servers: ${PROCEDURE_FAULTS.join(", ")}`;
  }
  yield* complaintsAboutSteps(procedure, serversOf(scenario));
}

/** Serializes a scenario for {@link readScenario}, without defaults, and with one line per step and fault. */
export function writeScenario(scenario: Scenario): string {
  const lines: string[] = [];
  const short = {
    ...scenario,
    network: withoutDefaults(scenario.network, FAST_NETWORK),
    disk: withoutDefaults(scenario.disk, FAST_DISK),
    clocks: scenario.clocks.map((clock) => withoutDefaults(clock, STEADY_CLOCK)),
  };
  for (const [key, value] of Object.entries(withoutDefaults(short, { ...DEFAULT_SCENARIO, network: {}, disk: {} }))) {
    if (key !== "clients" && key !== "faults" && key !== "procedure")
      lines.push(`  ${JSON.stringify(key)}: ${line(value)}`);
  }
  if (scenario.procedure !== undefined) {
    const { steps, ...head } = scenario.procedure;
    lines.push(`  "procedure": ${line(head).slice(0, -2)}, "steps": ${list(steps, "    ")} }`);
  }
  if (scenario.clients.length > 0) {
    const clients = scenario.clients.map(({ steps, ...plan }) => {
      const own = Object.entries(withoutDefaults(plan, DEFAULT_CLIENT));
      const head = own.map(([key, value]) => `${JSON.stringify(key)}: ${line(value)}, `);
      // When, what, and then the rest, however the step was made.
      const inOrder = steps.map(({ at, op, ...rest }) => ({ at, op, ...rest }));
      return `    { ${head.join("")}"steps": ${list(inOrder, "      ")} }`;
    });
    lines.push(`  "clients": [\n${clients.join(",\n")}\n  ]`);
  }
  if (scenario.faults.length > 0) lines.push(`  "faults": ${list(scenario.faults, "    ")}`);
  return `{\n${lines.join(",\n")}\n}\n`;
}

function list(items: readonly unknown[], indent: string): string {
  if (items.length === 0) return "[]";
  return `[\n${items.map((item) => `${indent}${line(item)}`).join(",\n")}\n${indent.slice(2)}]`;
}

function line(value: unknown): string {
  return JSON.stringify(value, plain, 1).replace(/\n\s*/g, " ").replace(/\[ /g, "[").replace(/ \]/g, "]");
}

/** The fields of `value` that are not as in `defaults`. */
export function withoutDefaults(value: object, defaults: object): object {
  const known = defaults as Readonly<Record<string, unknown>>;
  const kept = Object.entries(value).filter(
    ([key, one]) => JSON.stringify(one, plain) !== JSON.stringify(known[key], plain),
  );
  return Object.fromEntries(kept);
}

const REFUSING_SETTINGS = [
  "maxCnxns",
  "maxClientCnxns",
  "juteMaxBuffer",
  "largeRequestMaxBytes",
  "throttledOpWaitTime",
  "sessionlessCnxnTimeout",
] as const;

/** False if a healthy server may refuse a correct client, or an epoch may run out of zxids. */
export function allowsProbes({ config, ensemble, connectionTokens }: Scenario): boolean {
  return (
    connectionTokens === undefined &&
    !ensemble.initialCounter &&
    REFUSING_SETTINGS.every((name) => config[name] === undefined)
  );
}
