import { Command } from "commander";
import { expect, test } from "vitest";
import { duration, readTime, wholeDuration } from "../../../cli/options/time.ts";

test.each([
  ["2", "s", 2],
  ["2", "ms", 2],
  [".5", "min", 0.5],
  ["400ms", "s", 0.4],
  ["1.001s", "ms", 1001],
  ["90s", "min", 1.5],
  ["2m", "s", 120],
  ["2 min", "s", 120],
  ["1h", "min", 60],
])("time: %s in %s is %d", (text, unit, value) => expect(readTime(text, unit)).toBe(value));

test.each(["", "s", "-1s", "1e3", "2d", "1s2", "1,5s", "0ms", "9".repeat(400)])("time: %j is no duration", (text) => {
  expect(() => duration("s")(text)).toThrow("with a unit");
});

test("time: an option of whole seconds neither rounds nor leaves its range", () => {
  const parse = wholeDuration("s", 1, 60);
  expect(parse("2000ms")).toBe(2);
  for (const text of ["1500ms", "2min"]) expect(() => parse(text)).toThrow("whole number of seconds from 1 to 60");
});

test.each([
  ["chaos", { duration: 120, timeout: 120, "session-timeout": 120_000, grace: 120_000, "shrink-seconds": 120 }],
  ["explore", { minutes: 2, "hang-seconds": 120, "shrink-seconds": 120 }],
  ["replay", { from: 120, until: 120 }],
  ["shrink", { seconds: 120 }],
])(
  "time: the options of %s take units, and bare numbers keep their unit",
  { timeout: 60_000 },
  async (name, values) => {
    const command = new Command(name);
    (await import(`../../../cli/${name}/command.ts`)).register(command);
    for (const [flag, value] of Object.entries(values)) {
      const { parseArg } = command.options.find(({ long }) => long === `--${flag}`);
      expect([parseArg("2min"), parseArg(`${value}`)], flag).toEqual([value, value]);
    }
  },
);
