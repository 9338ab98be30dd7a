/** The test that vitest or jest is running. */
import type { RunningTest } from "../base/settings.ts";
import { withoutSeed } from "../base/settings.ts";
import { jestState } from "./jest.ts";
import { runnerOptions } from "./runner-options.ts";
import { hasBegunTest, vitestExports, vitestWorker } from "./vitest.ts";

/** Undefined if the test runner does not report it. With concurrent tests, the result may be another running test. */
export function currentTest(): RunningTest | undefined {
  const current = vitestWorker()?.current?.file;
  // Under `isolate: false`, vitest still names the last test of the file before.
  if (current !== undefined && !hasBegunTest(current)) return undefined;
  const vitest = vitestExports()?.expect.getState();
  const { currentTestName: name, testPath: file } = vitest ?? jestState() ?? {};
  const runner = vitest === undefined ? "jest" : "vitest";
  return name === undefined
    ? undefined
    : { name: withoutSeed(name), file, runner, options: () => runnerOptions(runner) };
}

/** Tells apart the tests of one name in the files that share a worker of vitest, and so this copy of the kit. */
export function keyOfTest(name: string): string {
  return `${vitestWorker()?.filepath}\0${name}`;
}
