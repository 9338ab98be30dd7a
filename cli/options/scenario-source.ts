/**
 * Loads the scenario (the servers, requests and faults of a simulation) for `replay` and `shrink`: from a seed, a file,
 * the HTML page of a run, or the name of a built-in scenario. A mutant is a bug that is planted on purpose.
 */
import { existsSync } from "node:fs";
import type { MutantName } from "../../core/mutants.ts";
import { fitsHeap, readJsonText, TOO_MANY_VALUES } from "../../net/system/large-file.ts";
import { SCENARIOS, findScenario } from "../../scenarios/catalogue.ts";
import { MICROS_PER_MILLI } from "../../sim/base/time.ts";
import type { Choices } from "../../sim/explore/choices.ts";
import { scenarioToReplay } from "../../sim/explore/explore-seed.ts";
import type { Scenario } from "../../sim/scenario/scenario.ts";
import type { RecordedFailure } from "../../sim/explore/failure-file.ts";
import { readFailure, writeFailure } from "../../sim/explore/failure-file.ts";
import { readScenario } from "../../sim/scenario/file.ts";
import { ScenarioError } from "../../sim/scenario/scenario.ts";
import { repeatedKeys } from "../../sim/base/json.ts";
import { plain } from "../../sim/base/schema.ts";
import { buildName } from "./fingerprint.ts";
import { readPage } from "../../viewer/html.ts";
import { importUserModule, MODULE_FILE } from "./user-module.ts";
import { isMutant, suggestMutants } from "./mutants.ts";
import { nearest } from "../../core/base/nearest.ts";
import { quoted, UsageError } from "./usage.ts";
import { printable } from "../../core/base/printable.ts";

const PAGE = /^\s*<(!doctype )?html/i;

export interface Source {
  readonly scenario: Scenario;
  /** The failure that the file recorded, if any. */
  readonly failure?: RecordedFailure | undefined;
  /** The planted bugs of a run that passed. */
  readonly mutants?: readonly MutantName[];
  readonly isSeed?: true;
  readonly warnings?: readonly string[];
}

/** Throws a {@link UsageError}. `choices`, `bugs` and `progress` are for seeds. */
export async function scenarioFrom(
  what: string,
  choices: Choices,
  bugs: readonly string[] | false,
  progress?: (text: string) => void,
): Promise<Source> {
  if (/^\d+$/.test(what)) {
    const seed = Number(what);
    if (!Number.isSafeInteger(seed)) throw new UsageError(`${what} is too large for a seed`);
    let runs = 0;
    const onRun = (): void => progress?.(`searching seed ${seed} for a failure: run ${++runs}`);
    return { scenario: scenarioToReplay(seed, choices, mutantsFrom(bugs), onRun), isSeed: true };
  }
  const written = findScenario(what) ?? (isFile(what) ? await fromFile(what) : undefined);
  if (written !== undefined) {
    if (Object.values(choices).every((choice) => choice === false)) return written;
    throw new UsageError(
      `--standalone, --servers, --set and fault kinds in --only apply to seeds; ${what} defines its own`,
    );
  }
  const names = nearest(
    what,
    SCENARIOS.map(({ scenario }) => scenario.name),
  );
  const near = names.length === 0 ? " (vivarium scenarios lists them)" : `; is it ${names.join(", or ")}?`;
  throw new UsageError(`"${what}" is not a seed (a whole number), a file or a scenario name${near}`);
}

function isFile(what: string): boolean {
  return existsSync(what) || MODULE_FILE.test(what) || /[/\\]|\.(json|html)$/.test(what);
}

/** The scenario that a module exports, as JSON, so that it is validated like any other. */
async function exportedJson(file: string): Promise<string> {
  const scenario = await importUserModule(file, "scenario");
  if (typeof scenario === "object" && Object.keys(scenario ?? {}).length > 0) return JSON.stringify(scenario, plain);
  throw new Error("it exports no scenario object, as its default export or as `scenario`");
}

async function fromFile(file: string): Promise<Source> {
  let text: string;
  try {
    text = readJsonText(file, PAGE);
    // A JSON scenario may have any name.
    if (MODULE_FILE.test(file) && !/^\s*\{\s*"/.test(text)) text = await exportedJson(file);
  } catch (error) {
    throw new UsageError(`cannot read ${printable(file)}: ${(error as Error).message}`, { cause: error });
  }
  try {
    if (PAGE.test(text)) return fromPage(text);
    return {
      ...readFailure(text),
      warnings: repeatedKeys(text).map((warning) => printable(`${file}: warning: ${warning}`)),
    };
  } catch (error) {
    if (!(error instanceof ScenarioError)) throw error;
    // Recognize a saved run of testing/report/saved-run.ts.
    if (/"test":[^]*"property":/.test(text)) {
      const how = `set VIVARIUM_REPLAY=${quoted(file)} and run that test`;
      throw new UsageError(`${file} is a run of a test that uses vivarium/testing: ${how}`, { cause: error });
    }
    const lines = error.message.split("\n").map((line) => `${printable(file)}: ${line}`);
    throw new UsageError(lines.join("\n"), { cause: error });
  }
}

/** The scenario in a run page, with its failure as a failure file would record it. Throws a {@link ScenarioError}. */
function fromPage(html: string): Source {
  const page = readPage(html);
  if (page?.recording === undefined) throw new ScenarioError("this is not a run page, or it is cut off");
  if (page.experiment === undefined) {
    throw new ScenarioError("this page has no scenario: it shows a history, a real run or a test of vivarium/testing");
  }
  if (!fitsHeap(page.experiment.scenario)) throw new ScenarioError(TOO_MANY_VALUES);
  const scenario = readScenario(page.experiment.scenario);
  const mutants = mutantsFrom(page.experiment.mutants);
  const { violation: shown, hash = "0" } = page.recording;
  const violation = shown && {
    invariant: shown.invariant ?? shown.title.replace(/ \(.*/, ""),
    what: shown.what,
    at: Math.floor(shown.at / MICROS_PER_MILLI),
    ...(shown.subjects && { subjects: shown.subjects }),
  };
  const file = writeFailure(scenario, mutants, { violation, hash: Number.parseInt(hash, 16) }, buildName);
  return readFailure(file);
}

/** The bugs of `--mutant`, or else those that the file recorded; none with `--no-mutant`. Throws a {@link UsageError}. */
export function mutantsFrom(
  names: readonly string[] | false,
  recorded?: Pick<Source, "mutants">,
): ReadonlySet<MutantName> {
  if (names === false) return new Set();
  if (names.length === 0) return new Set(recorded?.mutants);
  const mutants = names.map((name) => {
    if (isMutant(name)) return name;
    throw new UsageError(`unknown planted bug ${name}; ${suggestMutants(name)}`);
  });
  return new Set(mutants);
}
