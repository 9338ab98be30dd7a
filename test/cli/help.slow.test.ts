import { expect, test } from "vitest";
import { SUBCOMMANDS } from "../../cli/subcommands.ts";
import { runVivarium } from "../support/launch.ts";

test("--help has every command in one of three groups, and each begins with the command that it suggests", () => {
  const { stdout } = runVivarium(["--help"]);
  const groups = Array.from(stdout.matchAll(/start with "vivarium (.+)"\):\n((?: .*\n)+)/g), ([, line, rows]) => ({
    words: line.split(" "),
    names: rows.match(/(?<=^ {2})\w+/gm),
  }));
  expect(groups.flatMap(({ names }) => names)).toEqual(SUBCOMMANDS.map(({ name }) => name));
  expect(groups.map(({ names }) => names[0])).toEqual(["ensemble", "replay", "chaos"]);
  for (const { words, names } of groups) expect(words[0]).toBe(names[0]);
  // An ensemble runs until it is stopped, and has tests of its own.
  for (const { words } of groups.slice(1)) expect(runVivarium(words).status).toBe(0);
});
