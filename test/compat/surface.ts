/** What programs can rely on in a built package: exports, class members, commands, flags and names given as values. */
import { execFile } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { COMMAND_NAMES } from "../../cli/shell/session.ts";
import { CALL_OPTIONS, CLIENT_OPTIONS } from "../../core/client/options.ts";
import { MUTANT_NAMES } from "../../core/mutants.ts";
import { FOUR_LETTER_WORDS } from "../../core/protocol/words.ts";
import { METRICS } from "../../core/server/monitoring/metrics.ts";
import { CONFIG_KEYS } from "../../net/config/keys.ts";
import { ADMIN_DEFAULTS } from "../../net/config/monitoring-keys.ts";
import { backupCommands } from "../../net/http/backup-commands.ts";
import { COMMANDS } from "../../net/http/commands.ts";
import { STATUS_COMMAND } from "../../net/http/status-page.ts";
import { TOP_COMMAND } from "../../net/http/top-command.ts";
import { ExitCode } from "../../net/system/start-error.ts";
import { CATEGORIES } from "../../real/chaos/faults.ts";
import { findScenario, SCENARIOS } from "../../scenarios/catalogue.ts";
import { FORMER_NAMES } from "../../scenarios/former-names.ts";
import { FAULT_KINDS } from "../../sim/faults/table.ts";
import { INVARIANTS } from "../../sim/base/invariants.ts";
import { ENSEMBLE_SETTINGS, SERVER_SETTINGS } from "../../sim/scenario/settings.ts";
import { STEP_SCHEMAS } from "../../sim/workload/steps.ts";
import { MODES } from "../../torture/modes.ts";
import { VARIABLES } from "./variables.ts";

/** Names by where they are found, such as `vivarium/sim` or `vivarium replay`. */
export type Surface = Record<string, string[]>;

const run = promisify(execFile);

export async function surfaceOf(root: string): Promise<Surface> {
  const manifest = JSON.parse(readFileSync(path.join(root, "package.json"), "utf8"));
  const surface: Surface = { "npm run": Object.keys(manifest.scripts), environment: variables(root) };
  const entries = Object.entries<string | { default: string }>(manifest.exports)
    .filter(([name]) => name !== "./package.json")
    .map(([name, target]) => [`vivarium${name.slice(1)}`, typeof target === "string" ? target : target.default]);
  for (const [name, file] of entries) surface[`${name} (declared)`] = declaredNames(path.join(root, file!));
  // In a process of its own: the testing kit replaces globals when it is loaded.
  const lister = readFileSync(fileURLToPath(new URL("list-exports.mjs", import.meta.url)), "utf8");
  const names = entries.map(([name]) => name!);
  const listed = await run(process.execPath, ["--input-type=module", "-e", lister, ...names], { cwd: root });
  return { ...surface, ...JSON.parse(listed.stdout), ...(await commands(path.join(root, manifest.bin.vivarium), [])) };
}

/** Types and values that the declaration file of a module exports. */
function declaredNames(module: string): string[] {
  const text = readFileSync(module.replace(/\.[jt]s$/, ".d.ts"), "utf8");
  const all = (pattern: RegExp) => [...text.matchAll(pattern)].map((match) => match[1]!);
  return [
    ...all(/^export (?:type )?\{([^}]*)\}/gm).flatMap((list) => list.match(/\w+(?=\s*(?:,|$))/g) ?? []),
    ...all(/^export (?:declare )?(?:abstract )?(?:const|function|class|interface|type|\* as) (\w+)/gm),
    ...all(/^export \* from "(.*)"/gm).flatMap((file) => declaredNames(path.join(path.dirname(module), file))),
  ];
}

/** The names in capitals that the files of a folder contain. */
export function capitalNames(folder: string, extension: string): Set<string> {
  return new Set(
    readdirSync(folder, { recursive: true, encoding: "utf8" })
      .filter((file) => file.endsWith(extension) && !/^(internals|test|api)\b/.test(file))
      .flatMap((file) => readFileSync(path.join(folder, file), "utf8").match(/\b[A-Z][A-Z\d_]+/g) ?? []),
  );
}

/** The listed environment variables that the built code names. */
function variables(root: string): string[] {
  const built = capitalNames(path.join(root, "dist"), ".js");
  return VARIABLES.filter((name) => built.has(name));
}

async function commands(program: string, words: string[]): Promise<Surface> {
  const { stdout } = await run(process.execPath, [program, ...words, "--help"]);
  const flags = [...stdout.matchAll(/^ {2}(--?[\w-]+)(?:, (--[\w-]+))?/gm)].flatMap((match) => match.slice(1));
  // The program's own help has a heading for each group of commands.
  const section = words.length === 0 ? stdout : /^Commands:\n((?: .*\n)+)/m.exec(stdout)?.[1];
  const listed = section?.match(/(?<=^ {2})(?!help)[a-z][a-z-]*/gm) ?? [];
  const below = await Promise.all(listed.map((name) => commands(program, [...words, name])));
  return Object.assign({ [["$ vivarium", ...words].join(" ")]: flags.filter(Boolean) }, ...below);
}

/** Names and numbers that users write into files, programs, command lines and dashboards. */
export function vocabulary(): Surface {
  const routes = [...COMMANDS, STATUS_COMMAND, TOP_COMMAND, ...backupCommands(ADMIN_DEFAULTS)];
  return {
    "zoo.cfg": CONFIG_KEYS.map(({ key }) => key),
    faults: FAULT_KINDS.map(({ kind }) => kind),
    invariants: INVARIANTS.map(({ id }) => id),
    mutants: [...MUTANT_NAMES],
    scenarios: [...SCENARIOS.map(({ scenario }) => scenario.name), ...FORMER_NAMES.keys()].filter(findScenario),
    shell: [...COMMAND_NAMES],
    steps: Array.from(STEP_SCHEMAS, ([op]) => op),
    "chaos faults": [...CATEGORIES],
    "torture modes": MODES.map(({ number, breaks }) => `${number} ${breaks}`),
    "client options": Object.keys(CLIENT_OPTIONS),
    "call options": [...new Set(Object.values(CALL_OPTIONS).flatMap((options) => Object.keys(options)))],
    "admin commands": routes.flatMap(({ names, method = "GET" }) => names.map((name) => `${method} ${name}`)),
    "four-letter words": [...FOUR_LETTER_WORDS],
    metrics: METRICS.map(({ name }) => name),
    "exit codes of a server": Object.values(ExitCode).map(String),
    "option config": [...SERVER_SETTINGS.names],
    "option ensemble": [...ENSEMBLE_SETTINGS.names],
  };
}
