/** The text of a saved run neither controls the terminal nor begins a line of a report. */
import fs from "node:fs";
import path from "node:path";
import { afterEach, expect, test, vi } from "vitest";
import { simulate } from "../../../testing/index.ts";
import { directoryForFile } from "../../support/file-directory.ts";

const TEXT = "x\x1b[31m\x1b]0;t\x07\x9b2J\r\nFORGED";
const directory = directoryForFile("vivarium-escapes-");
const SAVED = { version: 6, test: "mine", property: "p", seed: 1, faults: [] };
const pause = (when, host) => ({ faults: [{ when, fault: { kind: "pause", host, lasts: 10 } }] });

afterEach(() => {
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
});

test.each([
  ["test", { test: TEXT }],
  ["property", { property: TEXT }],
  ["build", { failure: { build: TEXT, what: TEXT, at: 1, hash: "0" } }],
  ["unknown key", { [TEXT]: 1 }],
  ["host", pause({ at: 10 }, TEXT)],
  ["trigger", pause({ process: "ann", passes: TEXT, nth: 1 }, "ann")],
])("a regression and a replay escape the %s of a saved run", async (_what, fields) => {
  const file = path.join(directory, "run.json");
  fs.writeFileSync(file, JSON.stringify({ ...SAVED, ...fields }));
  const printed = [];
  for (const method of ["log", "warn"]) vi.spyOn(console, method).mockImplementation((text) => printed.push(text));
  const body = (world) => void world.process("ann", ({ sleep }) => sleep(100));
  const run = (options) =>
    simulate({ name: "mine", runs: 1, faults: [], ...options }, body).catch(({ message }) => printed.push(message));
  await run({ regressions: [file] });
  vi.stubEnv("VIVARIUM_REPLAY", file);
  await run({});
  const lines = printed.join("\n").split("\n");
  expect(lines.filter((line) => /\p{Cc}|^FORGED/u.test(line)).map((line) => JSON.stringify(line))).toEqual([]);
  expect(lines.join()).toContain("FORGED");
});
