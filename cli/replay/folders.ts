/** Finds the scenario files in the folders that `vivarium replay` is given. */
import { readdirSync, statSync } from "node:fs";
import path from "node:path";
import { findScenario } from "../../scenarios/catalogue.ts";
import { byName } from "../../sim/base/text.ts";
import { UsageError } from "../options/usage.ts";
import { MODULE_FILE } from "../options/user-module.ts";

/** A module needs `.scenario` in its name, because reading it runs it. */
const SCENARIO_FILE = /\.(jsonc?|scenario\.[cm]?[jt]s)$/i;
/** The files of a campaign and of a project. */
const OTHER_JSON = /^(report|package|package-lock|tsconfig)\.json$/;
/** `shrink` writes one beside each scenario. */
const TEST_FILE = /\.test\.\w+$/;

/** A seed or a name from the catalogue comes before a folder of that name. */
export function isFolder(what: string): boolean {
  if (/^\d+$/.test(what) || findScenario(what) !== undefined) return false;
  try {
    return statSync(what).isDirectory();
  } catch {
    // Reading it as a file reports the error.
    return false;
  }
}

/** The scenario files in a folder and below it, in order of name. Throws a {@link UsageError} if there are none. */
export function scenarioFilesIn(folder: string, warn: (text: string) => void): string[] {
  let files: string[];
  try {
    files = filesBelow(folder, warn);
  } catch (error) {
    throw new UsageError(`cannot read ${folder}: ${(error as Error).message}`, { cause: error });
  }
  if (files.length > 0) return files;
  throw new UsageError(`${folder} has no scenario file (*.json, *.jsonc, *.scenario.js or *.scenario.ts)`);
}

function filesBelow(folder: string, warn: (text: string) => void): string[] {
  const entries = readdirSync(folder, { withFileTypes: true }).sort((a, b) => byName(a.name, b.name));
  return entries.flatMap((entry) => {
    const { name } = entry;
    const file = path.join(folder, name);
    if (name.startsWith(".") || name === "node_modules") return [];
    if (entry.isDirectory()) return filesBelow(file, warn);
    if (entry.isSymbolicLink() && isFolder(file)) warn(`${file} is skipped: it is a link to a folder`);
    else if (OTHER_JSON.test(name)) warn(`${file} is skipped: its name is that of another kind of file`);
    else if (SCENARIO_FILE.test(name)) return file;
    else if (MODULE_FILE.test(name) && !TEST_FILE.test(name))
      warn(`${file} is skipped: in a folder, a module needs a name like NAME.scenario.ts`);
    return [];
  });
}
