import { readdirSync, readFileSync } from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { bugsOf, MUTANT_NAMES, NO_BUGS } from "../../core/mutants.ts";

const CORE = path.join(import.meta.dirname, "../../core");
/** The lines of core that are code, apart from the list of planted bugs and the imports of it. */
const LINES = readdirSync(CORE, { recursive: true, encoding: "utf8" })
  .filter((name) => name.endsWith(".ts") && name !== "mutants.ts")
  .flatMap((name) => readFileSync(path.join(CORE, name), "utf8").split("\n"))
  .map((line) => line.trim())
  .filter((line) => !/^(\/\/|\/?\*|import |export .* from )/.test(line));

test("the number of planted-bug flags stays fixed; new planted bugs go in bench/search/bugs.json", () => {
  expect(MUTANT_NAMES).toHaveLength(92);
});

test("enabling a planted bug by name sets its own flag and no other", () => {
  expect(Object.values(bugsOf())).not.toContain(true);
  expect(bugsOf(new Set(["commit-without-quorum"]))).toEqual({ ...NO_BUGS, commitWithoutQuorum: true });
});

test("every planted-bug flag is read somewhere in core, and core reads no undefined flag", () => {
  const used = new Set(LINES.flatMap((line) => line.match(/(?<=\bbugs\.)\w+/g) ?? []));
  expect([...used].toSorted()).toEqual(Object.keys(NO_BUGS).toSorted());
});

test("core uses the set of enabled planted bugs only to compute their flags", () => {
  const allowed = /^requireKnownOptions\("\w+", options, |^readonly mutants\?: Mutants;$|bugsOf\(options\.mutants\)/;
  expect(LINES.filter((line) => /mutant/i.test(line) && !allowed.test(line))).toEqual([]);
});

test("core's source never copies a planted-bug flag into a variable of another name", () => {
  const inField = /^this\.[\w#.]+ = .*\bbugs\.\w/;
  const inVariableOrArgument = /[=,] !?[\w#.]*\bbugs\.\w+[;,)]/;
  const destructured = /\} = [\w#.]*\bbugs;|\bbugs\[/;
  const forms = [inField, inVariableOrArgument, destructured];
  expect(LINES.filter((line) => forms.some((form) => form.test(line)))).toEqual([]);
});

test("no file that checks access or credentials mentions a planted bug", () => {
  const files = ["auth", "server/quorum-auth"]
    .flatMap((folder) =>
      readdirSync(path.join(CORE, folder), { recursive: true }).map((name) => path.join(folder, String(name))),
    )
    .filter((name) => name.endsWith(".ts"))
    .concat("pipeline/read-access.ts", "pipeline/write-access.ts", "server/clients/auth.ts", "session/password.ts");
  expect(files.filter((name) => /\bbugs\b|planted/i.test(readFileSync(path.join(CORE, name), "utf8")))).toEqual([]);
});
