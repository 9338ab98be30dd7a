/** A failure file is a scenario file that also records the failure, so that a replay can tell whether it reproduced. */
import * as v from "valibot";
import type { MutantName, Mutants } from "../../core/mutants.ts";
import { MUTANT_NAMES } from "../../core/mutants.ts";
import { labelOf } from "../base/invariants.ts";
import { parseJson } from "../base/json.ts";
import type { Report, Violation } from "../run/report.ts";
import { runScenario } from "../replay/run-scenario.ts";
import type { Scenario } from "../scenario/scenario.ts";
import { FORMAT_VERSION, readScenario, writeScenario } from "../scenario/file.ts";
import { ScenarioError } from "../scenario/scenario.ts";
import { exactly, millis, oneOf, read, text } from "../base/schema.ts";
import { Trace } from "../world/kernel/trace.ts";
import type { Subjects } from "../base/finding.ts";

export interface RecordedFailure {
  /** The package's version and, after "+", the build's fingerprint as in report.json. */
  readonly build: string;
  readonly mutants: readonly MutantName[];
  readonly violation: Violation;
  readonly hash: string;
  /** Distinguishes an edited scenario from a changed build. */
  readonly scenarioHash: string;
}

/** Files carry the subjects for their readers. A replay finds them anew. */
export const SUBJECTS: v.ExactOptionalSchema<v.GenericSchema<unknown, Subjects>, undefined> = v.exactOptional(
  v.record(v.string(), v.unknown()),
);

const FILE = v.object({
  mutants: v.exactOptional(v.array(oneOf(MUTANT_NAMES))),
  failure: v.optional(
    exactly({
      build: text,
      mutants: v.array(oneOf(MUTANT_NAMES)),
      violation: exactly({ invariant: text, what: text, at: millis, subjects: SUBJECTS }),
      hash: text,
      scenarioHash: text,
    }),
  ),
});

/** `buildName` can take seconds, and is called only for a violation. */
export function writeFailure(
  scenario: Scenario,
  mutants: Mutants,
  { violation, hash }: Pick<Report, "violation" | "hash">,
  buildName: () => string,
): string {
  const written = writeScenario(scenario);
  if (violation === undefined) return withMutants(written, [...mutants]);
  const failure: RecordedFailure = {
    build: buildName(),
    mutants: [...mutants],
    violation,
    hash: hash.toString(16),
    scenarioHash: hashOf(scenario),
  };
  return withFields(written, { version: FORMAT_VERSION, failure });
}

/** A run that has passed has no `failure` to hold its planted bugs. */
function withMutants(written: string, mutants: readonly string[]): string {
  return mutants.length === 0 ? written : withFields(written, { mutants });
}

function withFields(written: string, fields: object): string {
  const head = JSON.stringify(fields, undefined, 2).slice(0, -2);
  return `${head}${written.includes('"') ? "," : ""}${written.slice(1)}`;
}

/** Reads any scenario file. Throws a {@link ScenarioError}. */
export function readFailure(json: string): {
  scenario: Scenario;
  failure?: RecordedFailure | undefined;
  mutants?: readonly MutantName[];
} {
  const file = {
    scenario: readScenario(json),
    ...read(FILE, parseJson(json), (message) => new ScenarioError(message)),
  };
  if (file.failure !== undefined && file.mutants !== undefined)
    throw new ScenarioError(
      'mutants: a failure file has its planted bugs in "failure"; keep only one of the two lists',
    );
  return file;
}

/**
 * Whether a file is as {@link writeFailure} left it. A failure records the hash of its scenario. Without one, only the
 * layout shows an edit.
 */
export function isAsWritten(json: string): boolean {
  try {
    const {
      version: _version,
      failure,
      mutants = [],
      ...fields
    } = JSON.parse(json) as { version?: number; failure?: RecordedFailure; mutants?: string[] };
    const scenario = readScenario(json);
    if (failure !== undefined) return failure.scenarioHash === hashOf(scenario);
    // The first spread keeps the order of the file's keys, and the last one that of the keys inside them.
    const isSameLayout = json === withMutants(writeScenario({ ...fields, ...scenario, ...fields }), mutants);
    return isSameLayout && !/"(?:repeat|\$schema)":/.test(json);
  } catch {
    return false;
  }
}

/** Says whether the recorded failure reproduced, and whether and why the run differs from the recorded one. */
export function compareWithRecord(
  recorded: RecordedFailure,
  scenario: Scenario,
  mutants: Mutants,
  { violation, hash }: Report,
  buildName: () => string,
): string[] {
  const { invariant, at } = recorded.violation;
  const instead = violation === undefined ? "" : ` ${labelOf(violation.invariant)} was violated instead.`;
  const outcome =
    violation?.invariant === invariant
      ? `The recorded failure reproduced: ${labelOf(invariant)}.`
      : `The recorded failure did NOT reproduce: ${labelOf(invariant)} at ${at} ms.${instead}`;
  if (hash.toString(16) === recorded.hash)
    return [outcome, `The run is identical to the recorded one (trace hash ${recorded.hash}).`];
  const bugs = (names: Iterable<string>): string => [...names].sort((a, b) => (a < b ? -1 : 1)).join(", ") || "none";
  const build = buildName();
  const reasons = [
    hashOf(scenario) !== recorded.scenarioHash && "the scenario or its seed was changed",
    bugs(mutants) !== bugs(recorded.mutants) &&
      `the planted bug is ${bugs(mutants)}, recorded with ${bugs(recorded.mutants)}`,
    build !== recorded.build && `this is build ${build}, recorded with ${recorded.build}`,
  ].filter(Boolean);
  const why =
    reasons.join("; ") || "scenario and planted bug are the same, so the server or simulator code has changed";
  return [
    outcome,
    `The run differs from the recorded one (trace hash ${hash.toString(16)}, recorded ${recorded.hash}): ${why}.`,
  ];
}

/** Runs a scenario with its own seed and `count` others, which vary the latencies. Returns the first that fails. */
export function findFailingSeed(
  scenario: Scenario,
  mutants: Mutants,
  count: number,
  fails: (report: Report, nth: number) => boolean = ({ violation }) => violation !== undefined,
): Scenario | undefined {
  for (let i = 0; i <= count; i++) {
    const other = { ...scenario, seed: scenario.seed + i };
    if (fails(runScenario(other, { mutants }), i)) return other;
  }
  return undefined;
}

/** Ignores the name, the description and the order of keys. */
function hashOf(scenario: Scenario): string {
  const sorted = (_key: string, value: unknown): unknown =>
    value?.constructor === Object ? Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)) : value;
  const trace = new Trace();
  trace.text(JSON.stringify(JSON.parse(writeScenario({ ...scenario, name: "", about: "" })), sorted));
  return trace.hash.toString(16);
}
