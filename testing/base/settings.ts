/** The `VIVARIUM_*` environment variables, and how a test is identified. */
import { toSeed } from "./seeds.ts";

export type RealKind = "vivarium" | "apache";

export interface Settings {
  /** The first seed. */
  readonly seed: number | undefined;
  readonly runs: number | undefined;
  /** A saved run. */
  readonly replay: string | undefined;
  /** A failure's timeline leaves nothing out. */
  readonly fullTimeline: boolean;
  /** The repetition of a failed run stops in the debugger just before the violation. */
  readonly breaks: boolean;
  /** The default of the option `failOnWarning`. */
  readonly failOnWarning: boolean;
  /** Under jest, the modules that the kit loads are instrumented for its coverage report. */
  readonly coverage: boolean;
  readonly real: RealKind | undefined;
  /** Factor for the timeouts of real servers. */
  readonly slower: number | undefined;
  /** The seeds are split into `of` shards, and this process runs the `nth`. */
  readonly shard: { readonly nth: number; readonly of: number };
  /** The file by which `vivarium spread` learns that its command has started a simulation. */
  readonly startedFile: string | undefined;
}

const REAL: Readonly<Record<string, RealKind | undefined>> = {
  "": undefined,
  0: undefined,
  1: "vivarium",
  vivarium: "vivarium",
  apache: "apache",
};

export function readSettings(env: NodeJS.ProcessEnv): Settings {
  return {
    seed: seedOf(valueOf(env, "VIVARIUM_SEED")),
    runs: wholeNumber(env, "VIVARIUM_RUNS", 1),
    replay: valueOf(env, "VIVARIUM_REPLAY") || undefined,
    fullTimeline: isSet(env, "VIVARIUM_TIMELINE", "full"),
    breaks: isSet(env, "VIVARIUM_BREAK", "1"),
    failOnWarning: isSet(env, "VIVARIUM_FAIL_ON_WARNING", "1"),
    coverage: isSet(env, "VIVARIUM_COVERAGE", "1"),
    real: realKind(valueOf(env, "VIVARIUM_REAL") ?? ""),
    slower: wholeNumber(env, "VIVARIUM_SLOWER", 1),
    shard: shardOf(valueOf(env, "VIVARIUM_SHARD") || "1/1"),
    startedFile: valueOf(env, "VIVARIUM_STARTED") || undefined,
  };
}

/** In cmd.exe, `set NAME="value" && …` makes the quotes and the blank part of the value. */
function valueOf(env: NodeJS.ProcessEnv, name: string): string | undefined {
  return env[name]?.trim().replace(/^"(.*)"$/, "$1");
}

function isSet(env: NodeJS.ProcessEnv, name: string, value: string): boolean {
  const text = valueOf(env, name) || "0";
  if (text === value || text === "0") return text === value;
  throw new RangeError(`${name} is ${text}: expected ${value}`);
}

function seedOf(text: string | undefined): number | undefined {
  try {
    return text ? toSeed(text) : undefined;
  } catch (error) {
    throw new RangeError(`VIVARIUM_SEED is ${text}: ${(error as Error).message}`, { cause: error });
  }
}

function realKind(text: string): RealKind | undefined {
  if (text in REAL) return REAL[text];
  throw new RangeError(`VIVARIUM_REAL is ${text}: expected 1 for servers of this package, or apache`);
}

function shardOf(text: string): Settings["shard"] {
  const [, nth, of] = /^(\d+)\/(\d+)$/.exec(text)?.map(Number) ?? [];
  if (nth !== undefined && of !== undefined && nth >= 1 && nth <= of) return { nth, of };
  throw new RangeError(`VIVARIUM_SHARD is ${text}: expected something like 1/4`);
}

function wholeNumber(env: NodeJS.ProcessEnv, name: string, least: number): number | undefined {
  const text = valueOf(env, name);
  if (text === undefined || text === "") return undefined;
  const value = Number(text);
  if (Number.isSafeInteger(value) && value >= least) return value;
  throw new RangeError(`${name} is ${text}: expected a whole number from ${least} on`);
}

export interface RunningTest {
  readonly runner?: "vitest" | "jest";
  readonly name: string | undefined;
  readonly file: string | undefined;
  /** Those of the runner's options that it needs to find the test. */
  readonly options?: () => readonly string[];
}

/** @fast-check/vitest and @fast-check/jest add a new seed to a test's name each time, but a saved run must find its test. */
export function withoutSeed(name: string): string {
  return name.replace(/ \(with seed=[^)]*\)$/, "");
}
