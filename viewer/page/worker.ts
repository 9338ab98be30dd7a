/**
 * Runs the simulator in a web worker of the page. Validates every scenario, since one may come from the URL. An
 * experiment is a scenario with its mutants (bugs planted on purpose), and the catalogue lists the built-in scenarios.
 */
import { MUTANT_NAMES, MUTANTS } from "../../core/mutants.ts";
import type { MutantRow } from "../../core/mutants.ts";
import { THEMES } from "../../scenarios/themes.ts";
import { scenarioOf } from "../../sim/explore/explore-seed.ts";
import { findFailingSeed, readFailure, writeFailure } from "../../sim/explore/failure-file.ts";
import { computeFingerprint } from "../../sim/explore/fingerprint.ts";
import { FAULT_KINDS } from "../../sim/faults/table.ts";
import { runScenario } from "../../sim/replay/run-scenario.ts";
import { departuresOf } from "../../sim/run/account-notes.ts";
import { writeScenario } from "../../sim/scenario/file.ts";
import { isWritten } from "../../sim/scenario/origin.ts";
import { recordScenario } from "../record/scenario.ts";
import type { Draft, Experiment, PageData } from "../recording.ts";
import { windowed } from "../recording.ts";

/** The package's version, from build.mjs. */
declare const VERSION: string;

/** packaging/fingerprint.mjs records it for a package. The page of a clone computes it for its first download. */
const scope = globalThis as { fingerprint?: string };
const buildName = (): string => `${VERSION}+${(scope.fingerprint ??= computeFingerprint())}`;

export interface Catalogue {
  readonly themes: readonly { title: string; entries: readonly (Experiment & { label: string })[] }[];
  readonly mutants: readonly MutantRow[];
  readonly faults: readonly { readonly kind: string }[];
}
export interface Api {
  catalogue(): Catalogue;
  run(draft: Draft): Required<PageData>;
  /** The scenario with the first seed that fails: its own, or one of `count` others. */
  findFailure(draft: Draft, count: number): { readonly scenario: string; readonly isOwnSeed: boolean } | undefined;
  /** The scenario as a file for `vivarium replay`. */
  file(draft: Draft): { readonly name: string; readonly text: string };
}

const CHARACTERS_MAX = 1_000_000;
const HOSTS_MAX = 64;

function textOf({ scenario, seed }: Draft): string {
  if (seed === undefined) return scenario;
  if (!/^\d+$/.test(seed) || !Number.isSafeInteger(Number(seed)))
    throw new Error(`A seed is a whole number from 0 to ${Number.MAX_SAFE_INTEGER}.`);
  return writeScenario(scenarioOf(Number(seed), {}));
}

function parse(draft: Draft): Parameters<typeof recordScenario> {
  const text = textOf(draft);
  if (text.length > CHARACTERS_MAX) throw new Error(`The page runs scenarios of at most ${CHARACTERS_MAX} characters.`);
  const { scenario, failure, mutants: recorded = failure?.mutants } = readFailure(text);
  if (recorded !== undefined && recorded.join() !== draft.mutants.join())
    throw new Error(
      `The text records ${recorded.join(", ") || "no planted bug"}. Choose the same under "Planted bug".`,
    );
  if (scenario.voters + scenario.observers + scenario.clients.length > HOSTS_MAX)
    throw new Error(`The page runs at most ${HOSTS_MAX} hosts.`);
  const mutants = draft.mutants.map((name) => {
    const known = MUTANT_NAMES.find((mutant) => mutant === name);
    if (known === undefined) throw new Error(`Unknown planted bug ${name}.`);
    return known;
  });
  return [scenario, new Set(mutants)];
}

const api: Api = {
  catalogue: () => ({
    themes: THEMES.map(({ title, scenarios }) => ({
      title,
      entries: scenarios.map(({ scenario, mutant, historic }) => ({
        label: historic ? `${scenario.name} (${historic})` : scenario.name,
        scenario: writeScenario(scenario),
        mutants: mutant ? [mutant] : [],
      })),
    })),
    mutants: MUTANTS,
    faults: FAULT_KINDS.map(({ example }) => example),
  }),
  run(draft) {
    const data = recordScenario(...parse(draft));
    return { ...data, recording: windowed(data.recording) };
  },
  findFailure(draft, count) {
    const [scenario, mutants] = parse(draft);
    const found = findFailingSeed(
      scenario,
      mutants,
      count,
      ({ violation, account }) =>
        violation !== undefined || (isWritten({ scenario }) && departuresOf(scenario, account).length > 0),
    );
    return found && { scenario: writeScenario(found), isOwnSeed: found.seed === scenario.seed };
  },
  file(draft) {
    const [scenario, mutants] = parse(draft);
    return {
      name: scenario.name,
      text: writeFailure(scenario, mutants, runScenario(scenario, { mutants }), buildName),
    };
  },
};

addEventListener("message", ({ data: [method, args], ports: [port] }: MessageEvent<[keyof Api, unknown[]]>) => {
  try {
    port!.postMessage({ result: Reflect.apply(api[method], api, args) });
  } catch (error) {
    port!.postMessage({ error: (error as Error).message });
  }
});
