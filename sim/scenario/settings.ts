/** Validates the server and ensemble settings that a scenario overrides. */
import * as v from "valibot";
import { DEFAULT_ENSEMBLE_CONFIG, DEFAULT_SERVER_CONFIG } from "../../core/config.ts";
import type { EnsembleConfig, ServerConfig } from "../../core/config.ts";
import { FAST_ELECTION, FAST_ENSEMBLE } from "../ensemble/ensemble.ts";
import type { Schema } from "../base/schema.ts";
import { ZXID_COUNTER_MAX } from "../../core/base/zxid.ts";
import { atMost, chosenFrom, exactly, flag, oneOf, text, whole } from "../base/schema.ts";

/** Settings that a scenario cannot set: the run sets them itself, or the checkers do not support them. */
const FIXED: ReadonlySet<string> = new Set<keyof ServerConfig | keyof EnsembleConfig>([
  "serverId",
  "members",
  "peerType",
  "slowRequestThreshold",
  "dbAutocreate",
  "emulate353TTLNodes",
]);

/** Lower bounds, below which a server does not start or makes no progress. */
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
/** Upper bounds, above which time limits exceed the length of a run, or a counter overflows. */
const MOST: ReadonlyMap<string, number> = new Map<keyof ServerConfig | keyof EnsembleConfig, number>([
  ["tickTime", 60_000],
  ["flushDelay", 100],
  ["snapCount", 2 ** 31 - 1],
  ["initLimit", 1000],
  ["syncLimit", 1000],
  ["initialCounter", ZXID_COUNTER_MAX],
]);
const COMPRESSIONS: readonly unknown[] = ["none", "gz", "snappy"] satisfies ServerConfig["snapshotCompression"][];

/** The problem with a setting's value, if any. `usual` is its default, which gives its type. */
function problemOf(name: string, value: unknown, usual: unknown): string | undefined {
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

/** The same rules, for the JSON Schema. */
function settingForm(name: string, usual: unknown): Schema<unknown> {
  if (name === "snapshotCompression") return oneOf(COMPRESSIONS as readonly string[]);
  if (typeof usual !== "number") return typeof usual === "string" ? text : flag;
  const number = atMost(Number.isInteger(usual) ? whole : v.number(), MOST.get(name) ?? Number.MAX_SAFE_INTEGER);
  const least = LEAST.get(name);
  return least === undefined ? number : v.pipe(number, v.minValue(least));
}

/** The settings that a scenario may set: those whose default is a number, a boolean or a string. */
export interface SettingsKind<T> {
  readonly names: readonly string[];
  /** The other settings of `T`, which a program can pass. */
  readonly namesOnlyInCode: readonly string[];
  readonly schema: Schema<Partial<T>>;
}

type OptionalKey<T> = { [Key in keyof T]-?: object extends Pick<T, Key> ? Key : never }[keyof T];

function settings<T extends object>(
  defaults: T,
  more: Partial<T>,
  optional: Record<OptionalKey<T>, true>,
): SettingsKind<T> {
  const known = { ...defaults, ...more } as Readonly<Record<string, unknown>>;
  const isPlain = (key: string): boolean => ["number", "boolean", "string"].includes(typeof known[key]);
  const names = Object.keys(known).filter((key) => isPlain(key) && !FIXED.has(key));
  const problemIn = (input: object): string | undefined =>
    Object.entries(input)
      .map(([key, value]) => problemOf(key, value, known[key]))
      .find((problem) => problem !== undefined);
  const schema = v.pipe(
    v.unknown(),
    v.check((input) => !Array.isArray(input), "expected { … } with settings"),
    v.record(
      v.picklist(names, `there is no such key; there are ${names.join(", ")}`),
      v.union([v.number(), v.boolean(), v.string()]),
    ),
    v.check(
      (input) => problemIn(input) === undefined,
      ({ input }) => problemIn(input as object)!,
    ),
  ) as unknown as Schema<Partial<T>>;
  const fields = Object.fromEntries(names.map((name) => [name, v.optional(settingForm(name, known[name]))]));
  const namesOnlyInCode = Object.keys({ ...known, ...optional }).filter((key) => !names.includes(key));
  return { names, namesOnlyInCode, schema: chosenFrom([exactly(fields)], () => schema) };
}

export const SERVER_SETTINGS: SettingsKind<ServerConfig> = settings(DEFAULT_SERVER_CONFIG, FAST_ENSEMBLE, {
  maxWatchBytesPerConnection: true,
  multiReadMaxOps: true,
  multiReadMaxResponseBytes: true,
  forceSync: true,
  keptSizeLimit: true,
  audit: true,
  sizes: true,
  limits: true,
});
export const ENSEMBLE_SETTINGS: SettingsKind<EnsembleConfig> = settings(
  DEFAULT_ENSEMBLE_CONFIG,
  {
    ...FAST_ELECTION,
    recoverFromBestCopy: false,
    leaderServes: true,
  },
  { recoverFromBestCopy: true, leaderServes: true, multiAddress: true },
);
