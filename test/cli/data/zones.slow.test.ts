/** In a process of its own, because the time zone would remain for later test files. */
import { execFileSync } from "node:child_process";
import { expect, test } from "vitest";
import { moduleUrl } from "../../support/project.ts";

const CASES = [
  ["Asia/Shanghai", "Mon Mar 03 14:30:05 CST 2025", "2025-03-03T06:30:05.000Z"],
  ["America/Winnipeg", "Mon Mar 03 14:30:05 CST 2025", "2025-03-03T20:30:05.000Z"],
  ["Asia/Singapore", "Mon Mar 03 14:30:05 CST 2025", expect.stringContaining("CST is used in")],
  ["UTC", "2025-03-03 14:30 ist", expect.stringContaining("IST is used in")],
  ["Asia/Jerusalem", "2025-03-03 14:30 IST", "2025-03-03T12:30:00.000Z"],
  ["Europe/Dublin", "2025-07-03 14:30 IST", "2025-07-03T13:30:00.000Z"],
  ["Africa/Tunis", "2025-07-03 14:30 CET", "2025-07-03T13:30:00.000Z"],
  ["UTC", "2025-03-03 14:30 NST", "2025-03-03T18:00:00.000Z"],
  ["UTC", "2025-03-03 14:30 -03:30", "2025-03-03T18:00:00.000Z"],
  ["UTC", "2025-03-03 14:30 JST", "2025-03-03T05:30:00.000Z"],
];

test("moments: an abbreviation means the machine's zone if that uses it, and is refused if it is ambiguous", () => {
  const script = `const { parseTarget } = await import(process.argv[1]);
    for (const [zone, text] of JSON.parse(process.argv[2])) {
      process.env.TZ = zone;
      console.log(await parseTarget("--at", text, new Date("2026-06-01")).then(({ time }) => new Date(time).toJSON(), String));
    }`;
  const moment = moduleUrl("cli/data/moment");
  const output = execFileSync(process.execPath, ["--input-type=module", "-e", script, moment, JSON.stringify(CASES)]);
  expect(String(output).trim().split("\n")).toEqual(CASES.map(([, , expected]) => expected));
});
