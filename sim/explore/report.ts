/** The `report.json` of a campaign. */
import * as v from "valibot";
import type { MutantName } from "../../core/mutants.ts";
import { MUTANT_NAMES } from "../../core/mutants.ts";
import { FAULT_KINDS } from "../faults/table.ts";
import { ENSEMBLE_SETTINGS, SERVER_SETTINGS } from "../scenario/settings.ts";
import { parseJson } from "../base/json.ts";
import type { Schema } from "../base/schema.ts";
import { count, flag, millis, oneOf, text, whole } from "../base/schema.ts";
import type { Coverage } from "../search/coverage.ts";
import type { Choices } from "./choices.ts";
import { exploreSeed } from "./explore-seed.ts";
import type { Violation } from "../run/report.ts";
import { SUBJECTS } from "./failure-file.ts";

/** `count` seeds: `first`, `first + every`, … */
export interface Seeds {
  readonly first: number;
  readonly every: number;
  readonly count: number;
}

/** Failures that look alike may be different bugs, so a few more seeds are kept. */
export const ALSO_MAX = 9;

export interface Failure extends Violation {
  /** The first seed that failed like this. */
  readonly seed: number;
  /** The trace hash of that seed's run, in hexadecimal. */
  readonly hash: string;
  readonly times: number;
  /** The next such seeds, up to {@link ALSO_MAX}. */
  readonly also: readonly number[];
}

export interface SearchSums {
  runs: number;
  /** Generated faults that wait for a protocol step, and how many of them were injected. */
  triggers: number;
  struck: number;
  /** For each invariant, the number of runs in which it was violated under a waiver. */
  readonly excused: Record<string, number>;
  readonly faultPoints: Coverage;
  /** For each threshold and mode, the runs that crossed it. Absent in reports of older releases. */
  crossed?: Record<string, number>;
  /** The runs of which a part was not checked against the specification. Absent if there are none. */
  partlyChecked?: number;
}

export interface CampaignReport {
  readonly choices: Choices;
  /** The build's {@link fingerprint}. */
  readonly build: string;
  /** One entry, or one for each report that was joined. */
  readonly seeds: readonly Seeds[];
  /** All seeds that were asked for are done. */
  readonly finished: boolean;
  /** A hexadecimal hash of all seeds and their runs, equal on every machine. */
  readonly hash: string;
  /** Elapsed real time. */
  readonly seconds: number;
  readonly events: number;
  readonly simulatedSeconds: number;
  readonly marks: Readonly<Record<string, number>>;
  readonly premises: Readonly<Record<string, number>>;
  /** Runs under each waiver. Absent in reports of older releases. */
  readonly waivers?: Readonly<Record<string, number>>;
  /** Absent in reports of older releases, which had one run for each seed. */
  readonly search?: SearchSums;
  readonly failures: readonly Failure[];
}

/** The message says what is wrong with a report. The caller puts the file's name before it. */
export class ReportError extends Error {
  override readonly name = "ReportError";
}

const hexadecimal = v.pipe(text, v.regex(/^[0-9a-f]+$/, "expected hexadecimal digits"));
const notNegative = v.pipe(v.number("expected a number"), v.minValue(0, "expected 0 or more"));
const tallies = v.record(v.string(), whole);
const REPORT = v.strictObject({
  choices: v.strictObject({
    servers: v.exactOptional(v.tuple([count, count])),
    only: v.exactOptional(v.array(oneOf(FAULT_KINDS.map(({ kind }) => kind)))),
    config: v.exactOptional(SERVER_SETTINGS.schema),
    ensemble: v.exactOptional(ENSEMBLE_SETTINGS.schema),
    standalone: v.exactOptional(flag),
    planner: v.exactOptional(flag),
    mutant: v.exactOptional(oneOf(MUTANT_NAMES) as Schema<MutantName>),
  }),
  build: hexadecimal,
  seeds: v.pipe(
    v.array(v.strictObject({ first: whole, every: count, count: notNegative })),
    v.minLength(1, "expected a list of seeds"),
  ),
  finished: flag,
  hash: hexadecimal,
  seconds: notNegative,
  events: notNegative,
  simulatedSeconds: notNegative,
  marks: tallies,
  premises: tallies,
  waivers: v.exactOptional(tallies),
  search: v.exactOptional(
    v.strictObject({
      runs: whole,
      triggers: whole,
      struck: whole,
      excused: tallies,
      faultPoints: v.record(v.string(), tallies),
      crossed: v.exactOptional(tallies),
      partlyChecked: v.exactOptional(whole),
    }),
  ),
  failures: v.array(
    v.strictObject({
      seed: whole,
      invariant: text,
      what: text,
      at: millis,
      subjects: SUBJECTS,
      hash: hexadecimal,
      times: count,
      also: v.optional(v.array(whole), []),
    }),
  ),
});

/** Throws a {@link ReportError}. */
export function readReport(json: string): CampaignReport {
  let input: unknown;
  try {
    input = parseJson(json);
  } catch (error) {
    throw new ReportError(`is not JSON, or only the beginning of it (${(error as Error).message})`, { cause: error });
  }
  const result = v.safeParse(REPORT, input, { abortPipeEarly: true });
  if (result.success) return result.output;
  const [issue] = result.issues;
  throw new ReportError(`is not a report of a campaign: ${v.getDotPath(issue) ?? "as a whole"}: ${issue.message}`);
}

/** `build` is the fingerprint. It may be empty if the report will not be saved. */
export function newReport(choices: Choices, first: number, every: number, build: string): CampaignReport {
  return {
    choices,
    build,
    seeds: [{ first, every, count: 0 }],
    finished: false,
    hash: "0",
    seconds: 0,
    events: 0,
    simulatedSeconds: 0,
    marks: {},
    premises: {},
    failures: [],
  };
}

/** Why this build cannot resume a campaign; undefined if it can. Every recorded failure must still occur. */
export function changeSince({ build, choices, failures }: CampaignReport, fingerprint: string): string | undefined {
  if (build !== fingerprint) return "the same seeds now give different runs";
  for (const { seed, hash, invariant } of failures) {
    const { violation, ...now } = exploreSeed(seed, choices);
    if (violation?.invariant !== invariant) return `seed ${seed} no longer violates ${invariant}`;
    if (now.hash.toString(16) !== hash) return `seed ${seed} now gives a different run`;
  }
  return undefined;
}
