/** Reads and writes scenario files. */
import * as v from "valibot";
import {
  DEFAULT_CLIENT,
  DEFAULT_SCENARIO,
  HEAL_TIME_MAX,
  PHASE_NAMES,
  scenario as filledIn,
  ScenarioError,
} from "./scenario.ts";
import { EARLIER_TROUBLE_NAMES, TROUBLE_NAMES } from "./troubles.ts";
import { ENSEMBLE_SETTINGS, SERVER_SETTINGS } from "./settings.ts";
import type { EarlierTroubleName } from "./troubles.ts";
import { FAST_DISK } from "../world/disk/disk.ts";
import { FAST_NETWORK } from "../world/network/network.ts";
import { PROBE_NAMES } from "./probe-names.ts";
import { STEADY_CLOCK } from "../world/host/clock.ts";
import type { ClientPlan, Scenario } from "./scenario.ts";
import type { Range } from "../base/random.ts";
import type { Schema } from "../base/schema.ts";
import {
  atLeast,
  atMost,
  count,
  exactly,
  flag,
  formatProblems,
  instant,
  millis,
  natural,
  oneOf,
  orForever,
  plain,
  read,
  text,
  whole,
} from "../base/schema.ts";
import { dialectSchema } from "../workload/dialect.ts";
import { limitsSchema } from "./limits.ts";
import { parseJson } from "../base/json.ts";
import { problemsOf } from "./validate.ts";
import { procedureSchema } from "./procedure.ts";
import { recipeSchema } from "../workload/recipes.ts";
import { faultSchema } from "../faults/table.ts";
import { stepSchema } from "../workload/steps.ts";
import { namesOf } from "../../core/base/options.ts";
import type { OptionNames } from "../../core/base/options.ts";
import { repeatSchema } from "../base/repeat.ts";
import { whenSchema } from "../faults/when.ts";
import { eventExpectationsSchema, leaderExpectationsSchema } from "./expectations.ts";
import { unrolled } from "./unroll.ts";

/** One minute, in microseconds. */
const RANGE_MAX = 60_000_000;
const rangeFrom = (min: number): Schema<Range> =>
  v.pipe(
    v.tuple([whole, whole], "expected [least, most]"),
    v.check(
      ([least, most]) => min <= least && least <= most && most <= RANGE_MAX,
      `expected [least, most], from ${min} to ${RANGE_MAX}`,
    ),
  );
const range = rangeFrom(0);
const NETWORK = exactly({
  latency: range,
  segmentation: oneOf(["whole", "some", "bytes"]),
  window: count,
  connectTimeout: range,
  synRetries: v.exactOptional(atMost(natural, 10)),
});
const DISK = exactly({
  append: range,
  sync: range,
  read: range,
  names: range,
  notify: range,
  capacity: orForever(v.pipe(v.number(), v.minValue(0, "expected 0 or more bytes")), "bytes"),
});
const CLOCK = exactly({
  drift: atMost(whole, 1_000_000),
  // Thirty years, which is still exact in microseconds.
  monotonicOrigin: atMost(instant, 1e12),
  wallOrigin: whole,
  timerSlack: atMost(natural, RANGE_MAX),
});

/** Version 2 added `failure` (failure-file.ts), and 3 its `subjects`. A file without `version` is version 1. */
export const FORMAT_VERSION = 3;

/** A scenario before the defaults of its profiles are filled in, and the keys that do not affect the run. */
type ScenarioFile = Omit<Scenario, "network" | "disk" | "clocks"> & {
  readonly network: object;
  readonly disk: object;
  readonly clocks: readonly object[];
} & Partial<Record<"version" | "failure" | "mutants" | "$schema", unknown>>;

/** Ten minutes. */
const RECONNECT_DELAY_MAX = 600_000;
const CLIENT = {
  sessionTimeout: v.optional(millis, DEFAULT_CLIENT.sessionTimeout),
  pipeline: v.optional(count, DEFAULT_CLIENT.pipeline),
  steps: v.optional(v.array(stepSchema), []),
  plays: v.exactOptional(recipeSchema),
  reconnectDelayMax: v.exactOptional(atMost(count, RECONNECT_DELAY_MAX)),
  readOnly: v.exactOptional(flag),
  library: v.exactOptional(flag),
  chroot: v.exactOptional(v.pipe(text, v.regex(/^(\/[\w-]+)+$/, 'expected a path such as "/app"'))),
  watchBatch: v.exactOptional(count),
  fastFailover: v.exactOptional(v.boolean()),
  retry: v.exactOptional(flag),
  requestTimeout: v.exactOptional(count),
  sasl: v.exactOptional(flag),
  dialect: v.exactOptional(dialectSchema),
  expect: v.exactOptional(eventExpectationsSchema),
};
const FAULT = exactly({
  when: whenSchema,
  fault: faultSchema,
  repeat: v.exactOptional(repeatSchema),
  optional: v.exactOptional(flag),
});
const SCENARIO = {
  name: v.optional(text, DEFAULT_SCENARIO.name),
  about: v.optional(text, ""),
  seed: v.optional(whole, DEFAULT_SCENARIO.seed),
  voters: v.optional(v.pipe(count, v.maxValue(9, "expected 9 voters at most")), DEFAULT_SCENARIO.voters),
  observers: v.optional(atMost(natural, 10_000), 0),
  firstId: v.exactOptional(atMost(natural, 255)),
  standalone: v.exactOptional(flag),
  config: v.optional(SERVER_SETTINGS.schema, {}),
  ensemble: v.optional(ENSEMBLE_SETTINGS.schema, {}),
  oneVolume: v.optional(flag, DEFAULT_SCENARIO.oneVolume),
  network: v.optional(v.partial(NETWORK), {}),
  disk: v.optional(v.partial(DISK), {}),
  clocks: v.optional(v.array(v.partial(CLOCK)), []),
  clients: v.optional(v.array(exactly(CLIENT)), []),
  faults: v.optional(v.array(FAULT), []),
  expect: v.exactOptional(leaderExpectationsSchema),
  calmAt: v.optional(atMost(instant, HEAL_TIME_MAX), DEFAULT_SCENARIO.calmAt),
  phases: v.exactOptional(v.array(oneOf(PHASE_NAMES))),
  trouble: v.exactOptional(
    v.picklist(
      [...TROUBLE_NAMES, ...(Object.keys(EARLIER_TROUBLE_NAMES) as EarlierTroubleName[])],
      `expected one of ${TROUBLE_NAMES.join(", ")}`,
    ),
  ),
  sizes: v.exactOptional(exactly({ bytes: atLeast(count, 128), nodes: count, txns: count })),
  limits: v.exactOptional(limitsSchema),
  weights: v.exactOptional(v.array(atMost(natural, 1000))),
  groups: v.exactOptional(v.array(atMost(count, 1000))),
  turn: v.exactOptional(rangeFrom(1)),
  quorumSasl: v.exactOptional(flag),
  connectionTokens: v.exactOptional(count),
  passwords: v.exactOptional(
    exactly({
      publicOneIn: v.exactOptional(count),
      keyLostOneIn: v.exactOptional(count),
      foreignKeyAt: v.exactOptional(natural),
    }),
  ),
  probes: v.exactOptional(v.array(oneOf(PROBE_NAMES))),
  strict: v.exactOptional(flag),
  failFast: v.exactOptional(flag),
  procedure: v.exactOptional(procedureSchema),
};

/** The fields that `scenario` knows. The compiler checks that a file can have each of them. */
const FILE_ONLY = { version: true, failure: true, mutants: true, $schema: true } as const;
/** Includes the fields that only a file has, since a program may run a file that it has parsed itself. */
export const SCENARIO_FIELDS: OptionNames<Scenario> = { ...namesOf(SCENARIO, {}), ...FILE_ONLY };
export const CLIENT_FIELDS: OptionNames<ClientPlan> = namesOf(CLIENT, {});

const TOO_NEW = `this release reads versions up to ${FORMAT_VERSION}; the file needs a newer Vivarium`;
/** The schema of a file. The build turns it into dist/scenario.schema.json. descriptions.ts describes its keys. */
export const SCENARIO_FILE: Schema<ScenarioFile> = exactly({
  ...SCENARIO,
  version: v.optional(v.pipe(count, v.maxValue(FORMAT_VERSION, TOO_NEW))),
  failure: v.optional(v.unknown()),
  mutants: v.optional(v.array(text)),
  $schema: v.optional(text),
});

/**
 * Parses and validates a scenario file, and writes out its repetitions. Throws a {@link ScenarioError} that says where
 * it is wrong.
 */
export function readScenario(json: string): Scenario {
  let input: unknown;
  try {
    input = parseJson(json);
  } catch (error) {
    throw new ScenarioError(`this is not JSON: ${(error as Error).message}`, { cause: error });
  }
  const file = read(SCENARIO_FILE, input, (problems) => new ScenarioError(problems));
  const { version: _version, failure: _failure, mutants: _mutants, $schema: _schema, ...output } = file;
  const scenario = filledIn(output);
  const problems = [...problemsOf(scenario)];
  if (problems.length > 0) throw new ScenarioError(formatProblems(problems));
  return unrolled(scenario);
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
      // `at` and `op` are written first.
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

export function withoutDefaults(value: object, defaults: object): object {
  const known = defaults as Readonly<Record<string, unknown>>;
  const kept = Object.entries(value).filter(
    ([key, one]) => JSON.stringify(one, plain) !== JSON.stringify(known[key], plain),
  );
  return Object.fromEntries(kept);
}
