import { expect, test } from "vitest";
import { LongTests } from "./long-tests.ts";

test("the reporter names the quick tests that take over a second, the longest first", () => {
  const printed: string[] = [];
  const reporter = new LongTests((text) => printed.push(text));
  const results = { short: ["test", 1000], long: ["test", 1500], longest: ["first", 9000], campaign: ["slow", 9000] };
  for (const [fullName, [name, duration]] of Object.entries(results))
    reporter.onTestCaseResult({
      fullName,
      project: { name },
      module: { relativeModuleId: "a.test.ts" },
      diagnostic: () => ({ duration }),
    });
  reporter.onTestRunEnd();
  reporter.onTestRunEnd();
  expect(printed.map((text) => text.split("\n").slice(1))).toEqual([
    ["   9.0 s  a.test.ts > longest", "   1.5 s  a.test.ts > long"],
  ]);
});
