/** What programs can rely on in a built package: exports, class members, commands, flags and names given as values. */
import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { COMMAND_NAMES } from "../../cli/shell/session.ts";
import { MUTANT_NAMES } from "../../core/mutants.ts";
import { CONFIG_KEYS } from "../../net/config/keys.ts";
import { findScenario, SCENARIOS } from "../../scenarios/catalogue.ts";
import { FORMER_NAMES } from "../../scenarios/former-names.ts";
import { FAULT_KINDS } from "../../sim/faults/table.ts";
import { INVARIANTS } from "../../sim/checkers/invariants.ts";

/** Names by where they are found, such as `vivarium/sim` or `vivarium replay`. */
export type Surface = Record<string, string[]>;

const run = promisify(execFile);

export async function surfaceOf(root: string): Promise<Surface> {
  const manifest = JSON.parse(readFileSync(path.join(root, "package.json"), "utf8"));
  const surface: Surface = { "npm run": Object.keys(manifest.scripts) };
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

async function commands(program: string, words: string[]): Promise<Surface> {
  const { stdout } = await run(process.execPath, [program, ...words, "--help"]);
  const flags = [...stdout.matchAll(/^ {2}(--?[\w-]+)(?:, (--[\w-]+))?/gm)].flatMap((match) => match.slice(1));
  const listed = /^Commands:\n((?: .*\n)+)/m.exec(stdout)?.[1]!.match(/(?<=^ {2})(?!help)[a-z-]+/gm) ?? [];
  const below = await Promise.all(listed.map((name) => commands(program, [...words, name])));
  return Object.assign({ [["$ vivarium", ...words].join(" ")]: flags.filter(Boolean) }, ...below);
}

/** Names that users write into files and command lines. */
export function vocabulary(): Surface {
  return {
    "zoo.cfg": CONFIG_KEYS.map(({ key }) => key),
    faults: FAULT_KINDS.map(({ kind }) => kind),
    invariants: INVARIANTS.map(({ id }) => id),
    mutants: [...MUTANT_NAMES],
    scenarios: [...SCENARIOS.map(({ scenario }) => scenario.name), ...FORMER_NAMES.keys()].filter(findScenario),
    shell: [...COMMAND_NAMES],
  };
}
