/** Searches for one planted bug as `vivarium explore` would: seed after seed, until a check fails. */
import type { MutantName } from "../../../core/mutants.ts";
import { STORAGE_MUTANTS } from "../../../core/mutants.ts";
import { exploreSeed } from "../../../sim/explore/explore-seed.ts";
import type { Scenario } from "../../../sim/index.ts";
import { shrink } from "../../../sim/shrink/shrink.ts";

/** The size of a scenario, as a measure of how much there is to read. */
export interface Size {
  readonly requests: number;
  readonly faults: number;
}
export function sizeOf({ clients, faults }: Scenario): Size {
  const requests = clients.reduce((sum, { steps, plays }) => sum + steps.length + (plays === undefined ? 0 : 1), 0);
  return { requests, faults: faults.length };
}

export interface Hunted {
  readonly mutant: MutantName;
  /** For each successful attempt: the seeds and the seconds of one core that it took. */
  readonly found: readonly { readonly seeds: number; readonly seconds: number }[];
  /** The violated invariants, most frequent first. */
  readonly invariants: readonly string[];
  /** The size of the shrunk scenario, and the seconds that shrinking took. Undefined without `shrink`. */
  readonly shrunk: (Size & { readonly seconds: number }) | undefined;
}

export interface HuntTask {
  readonly mutant: MutantName;
  readonly tries: number;
  /** The time limit of each attempt, in seconds of one core. */
  readonly seconds: number;
  readonly shrink: boolean;
}

/** The distance between the attempts' first seeds, so that they share none. */
const APART = 1_000_000;
const SHRINK_SECONDS = 25;

export function work({ mutant, tries, seconds, shrink: small }: HuntTask): Hunted {
  const mutants = new Set([mutant]);
  const choices = { mutant, ...(STORAGE_MUTANTS.some((name) => name === mutant) && { standalone: true }) };
  const found: { seeds: number; seconds: number }[] = [];
  const invariants = new Map<string, number>();
  let caught: Scenario | undefined;
  for (let attempt = 0; attempt < tries; attempt++) {
    const began = performance.now();
    const elapsed = (): number => (performance.now() - began) / 1000;
    for (let seeds = 1; elapsed() < seconds; seeds++) {
      const { violation, scenario } = exploreSeed(attempt * APART + seeds, choices);
      if (violation === undefined) continue;
      found.push({ seeds, seconds: elapsed() });
      invariants.set(violation.invariant, (invariants.get(violation.invariant) ?? 0) + 1);
      caught ??= scenario;
      break;
    }
  }
  const often = [...invariants].sort((a, b) => b[1] - a[1]).map(([name]) => name);
  return { mutant, found, invariants: often, shrunk: small && caught ? shrunkFrom(caught, mutants) : undefined };
}

function shrunkFrom(scenario: Scenario, mutants: ReadonlySet<MutantName>): Hunted["shrunk"] {
  const began = performance.now();
  const elapsed = (): number => (performance.now() - began) / 1000;
  const least = shrink(scenario, { mutants, goOn: () => elapsed() < SHRINK_SECONDS });
  if (least === undefined) return undefined;
  return { ...sizeOf(least.scenario), seconds: elapsed() };
}
