import path from "node:path";
import { expect, test } from "vitest";
import { replayCommand } from "../../../testing/report/replay-command.ts";

const LINUX = { argv: [], execArgv: [], platform: "linux" } as const;
const WINDOWS = { ...LINUX, platform: "win32" } as const;

function patternFor(name: string): RegExp {
  return new RegExp(/ -t '(.*)'$/.exec(replayCommand("run.json", { name }, LINUX))![1]!);
}

test("the printed pattern selects the failed test, and holds nothing that a shell interprets", () => {
  // Vitest matches the pattern against the titles joined by spaces.
  expect("locks one (of two) holds it").toMatch(patternFor("locks > one (of two) holds it"));
  expect("locks two of two hold it").not.toMatch(patternFor("locks > one (of two) holds it"));
  expect("it's there a > b").toMatch(patternFor("it's there > a > b"));
  const name = '-1 "$HOME" `x` %PATH% !a! ^ & | < \\ “é” [a]{2}+?';
  expect(name).toMatch(patternFor(name));
  // A leading dash would be parsed as an option.
  expect(patternFor(name).source).toMatch(/^\.[\w .é]+$/);
});

test("a script is rerun with its options and arguments", () => {
  const script = { argv: ["/bin/node", path.resolve("lock.mjs"), "it's $5"], execArgv: ["--import", "./first.mjs"] };
  expect(replayCommand("my runs/a.json", undefined, { ...LINUX, ...script })).toBe(
    `To replay:\n  VIVARIUM_REPLAY='my runs/a.json' node --import ./first.mjs lock.mjs 'it'\\''s $5'`,
  );
});

test("on Windows each shell has a command, which leaves the variable unset", () => {
  const failed = { name: "one holds it", file: path.resolve("my tests/lock.test.js") };
  const command = 'npx vitest run "my tests/lock.test.js" -t "one holds it"';
  expect(replayCommand(".vivarium\\a.json", failed, WINDOWS).split("\n")).toEqual([
    "To replay in PowerShell:",
    `  try { $env:VIVARIUM_REPLAY=".vivarium/a.json"; ${command} } finally { $env:VIVARIUM_REPLAY=$null }`,
    "In cmd.exe:",
    `  set "VIVARIUM_REPLAY=.vivarium\\a.json" && ${command} & set "VIVARIUM_REPLAY="`,
    "In Git Bash:",
    `  VIVARIUM_REPLAY=.vivarium/a.json ${command}`,
  ]);
});

test("on Windows a dollar sign in a path is quoted so that PowerShell does not expand it", () => {
  const lines = replayCommand("a.json", { file: path.resolve("routes/$id.test.js") }, WINDOWS).split("\n");
  expect(lines[1]).toContain("npx vitest run 'routes/$id.test.js' }");
  expect(lines[3]).toMatch(/npx vitest run "routes.\$id\.test\.js" &/);
});
