/**
 * `vivarium scenarios`: lists the built-in simulation scenarios as text or JSON, or prints one as a file to edit. They
 * are grouped in themes. `historic` names the ZooKeeper bug that a scenario reproduces, and `mutant` the planted bug
 * that it detects.
 */
import type { Command } from "commander";
import { SCENARIOS, findScenario } from "../scenarios/catalogue.ts";
import { THEMES } from "../scenarios/themes.ts";
import type { NamedScenario } from "../scenarios/catalogue.ts";
import { writeScenario } from "../sim/scenario/file.ts";
import { wrap } from "../sim/base/text.ts";
import { nearest } from "../core/base/nearest.ts";
import { differencesOf } from "../real/world.ts";
import type { Terminal } from "./replay/terminal.ts";
import { TERMINAL } from "./replay/terminal.ts";

export interface ScenariosOptions {
  readonly json?: true;
}

/** The width to assume if the terminal reports none. */
const COLUMNS = 100;
const GAP = "  ";

export function register(command: Command): void {
  command
    .argument("[name]", "print this scenario as a file")
    .option("--json", 'print the catalogue as JSON; "real" says whether a scenario also runs on real servers')
    .addHelpText(
      "after",
      `
Examples:
  vivarium scenarios                           list the catalogue
  vivarium replay two-leaders                  print the timeline of one
  vivarium replay two-leaders --real           the same with real server processes
  vivarium scenarios two-leaders > mine.json   a file to change
  vivarium replay mine.json`,
    )
    .action((name: string | undefined, options: ScenariosOptions) => {
      process.exitCode = showScenarios(name, options, process.stdout.columns ?? COLUMNS, TERMINAL);
    });
}

/** Returns the exit code. */
export function showScenarios(
  name: string | undefined,
  { json }: ScenariosOptions,
  columns: number,
  { print, complain }: Terminal,
): number {
  if (name === undefined) {
    print(json === true ? JSON.stringify(SCENARIOS.map(describe), undefined, 2) : formatCatalogue(columns));
    return 0;
  }
  const entry = findScenario(name);
  if (entry === undefined) {
    const names = nearest(
      name,
      SCENARIOS.map(({ scenario }) => scenario.name),
    );
    const near = names.length === 0 ? '"vivarium scenarios" lists them' : `is it ${names.join(", or ")}?`;
    complain(`there is no scenario "${name}"; ${near}`);
    return 2;
  }
  print(writeScenario(entry.scenario).trimEnd());
  return 0;
}

function describe({ scenario, historic, mutant }: NamedScenario): object {
  const { name, about, voters, observers } = scenario;
  return { name, about, voters, observers, historic, mutant, real: differencesOf(scenario).length === 0 };
}

function formatCatalogue(columns: number): string {
  const names = SCENARIOS.map(({ scenario }) => scenario.name.length);
  const width = Math.max(...names);
  const lines = THEMES.flatMap(({ title, scenarios }) => [
    title,
    ...scenarios.flatMap((entry) => formatEntry(entry, width, columns)),
    "",
  ]);
  return [...lines, '"vivarium replay NAME" runs one of them.'].join("\n");
}

function formatEntry(entry: NamedScenario, width: number, columns: number): string[] {
  const { scenario, historic } = entry;
  const text = historic === undefined ? scenario.about : `${scenario.about} (${historic})`;
  const [first, ...rest] = wrap(text, Math.max(30, columns - width - 2 * GAP.length));
  const margin = " ".repeat(width);
  return [`${GAP}${scenario.name.padEnd(width)}${GAP}${first}`, ...rest.map((line) => `${GAP}${margin}${GAP}${line}`)];
}
