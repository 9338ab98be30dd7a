/** The names of the built package: exports and their members, commands, flags, variables and names given as values. */
import { execFile } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import path from "node:path";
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
import { SCENARIOS } from "../../scenarios/catalogue.ts";
import { FAULT_KINDS } from "../../sim/faults/table.ts";
import { INVARIANTS } from "../../sim/base/invariants.ts";
import { ENSEMBLE_SETTINGS, SERVER_SETTINGS } from "../../sim/scenario/settings.ts";
import { STEP_SCHEMAS } from "../../sim/workload/steps.ts";
import { MODES } from "../../torture/modes.ts";
import { documentedExports, shownCode, shownWords } from "../docs/shown-names.ts";
import { type Declaration, entryPoints } from "../support/declarations.ts";
import { COMMAND, ROOT } from "../support/project.ts";

/** Names by where they are found, such as `vivarium/sim`, `vivarium/sim Report` or `$ vivarium replay`. */
export type Names = Record<string, string[]>;

const run = promisify(execFile);

/** Every name, whether or not the manual shows it. */
export async function allNames(): Promise<Names> {
  return { ...exportsAndMembers(), ...scriptsAndVariables(), ...(await commands(COMMAND, [])), ...vocabulary() };
}

/** What a release promises. `--help` shows every flag, and the reference has a table of each vocabulary. */
export async function documentedNames(): Promise<Names> {
  const [names, code, words] = [await allNames(), shownCode(), shownWords()];
  const documented: Names = {
    "npm run": names["npm run"].filter(
      (script) => code.includes(`npm run ${script}`) || code.includes(`npm ${script}`),
    ),
    environment: names["environment"].filter((name) => code.includes(name)),
  };
  for (const [entry, exports] of documentedExports()) {
    documented[entry] = exports;
    for (const name of exports) {
      const members = names[`${entry} ${name}`]?.filter((member) => words.has(member)) ?? [];
      if (members.length > 0) documented[`${entry} ${name}`] = members;
    }
  }
  return { ...documented, ...(await commands(COMMAND, [])), ...vocabulary() };
}

/** The members of an export that several entry points have are listed once, under the last of them. */
function exportsAndMembers(): Names {
  const names: Names = {};
  const places = new Map<Declaration | undefined, string>();
  for (const [entry, exports] of entryPoints()) {
    names[entry] = [...exports.keys()];
    for (const [name, declaration] of exports) places.set(declaration, `${entry} ${name}`);
  }
  for (const [declaration, place] of places) names[place] = declaration?.members ?? [];
  return names;
}

/** A variable's name that ends in `_` is a prefix. */
function scriptsAndVariables(): Names {
  const read = (...parts: string[]) => readFileSync(path.join(ROOT, ...parts), "utf8");
  const variables = readdirSync(path.join(ROOT, "dist"), { recursive: true, encoding: "utf8" })
    .filter((file) => file.endsWith(".js") && !/^(test|api)\b/.test(file))
    .flatMap((file) => read("dist", file).match(VARIABLE) ?? []);
  return {
    "npm run": Object.keys(JSON.parse(read("package.json")).scripts),
    environment: [...new Set(variables)].sort(),
  };
}

const VARIABLE =
  /\b((VIVARIUM|ZOOKEEPER|ZOO|ZK)_[A-Z\d_]+|[A-Z_]*JVMFLAGS|KAFKA_OPTS|KRB5_CONFIG|ALLOW_ANONYMOUS_LOGIN)\b/g;

async function commands(program: string, words: string[]): Promise<Names> {
  const { stdout } = await run(process.execPath, [program, ...words, "--help"]);
  const flags = [...stdout.matchAll(/^ {2}(--?[\w-]+)(?:, (--[\w-]+))?/gm)].flatMap((match) => match.slice(1));
  // The program's own help has a heading for each group of commands.
  const section = words.length === 0 ? stdout : /^Commands:\n((?: .*\n)+)/m.exec(stdout)?.[1];
  const listed = section?.match(/(?<=^ {2})(?!help)[a-z][a-z-]*/gm) ?? [];
  const below = await Promise.all(listed.map((name) => commands(program, [...words, name])));
  return Object.assign({ [["$ vivarium", ...words].join(" ")]: flags.filter(Boolean) }, ...below);
}

/** Names and numbers that users write into files, programs, command lines and dashboards. */
function vocabulary(): Names {
  const routes = [...COMMANDS, STATUS_COMMAND, TOP_COMMAND, ...backupCommands(ADMIN_DEFAULTS)];
  return {
    "zoo.cfg": CONFIG_KEYS.map(({ key }) => key),
    faults: FAULT_KINDS.map(({ kind }) => kind),
    invariants: INVARIANTS.map(({ id }) => id),
    mutants: [...MUTANT_NAMES],
    scenarios: SCENARIOS.map(({ scenario }) => scenario.name),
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
