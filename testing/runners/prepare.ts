/** Adapts the test runner to simulated processes. */
import { jestListeners } from "../platform/jest.ts";
import { watchKeptFunctions } from "../runtime/kept-functions.ts";
import { keepExit } from "../runtime/process.ts";
import { observeExpects } from "./expect-calls.ts";
import { simulateNodeWaits } from "./node-test.ts";
import { isVitest, reportMissing, vitestExports, vitestWorker } from "../platform/vitest.ts";
import { correctSourceMapLookup } from "./vitest-source-maps.ts";
import { simulateVitestWaits } from "./vitest-waits.ts";

/** Idempotent. Call it outside the simulation, before the first `await`. */
export function prepareTestRunner(): void {
  const endWatch = watchKeptFunctions();
  // jest loads the kit anew for each test file.
  if (endWatch !== undefined) jestListeners()?.push(({ name }) => void (name === "teardown" && endWatch()));
  observeExpects();
  if (!isVitest()) return simulateNodeWaits();
  keepExit();
  simulateVitestWaits();
  correctSourceMapLookup();
  if (vitestExports() === undefined) {
    const consequence = "the kit sees neither the test's name nor the calls of expect and vi.waitFor";
    reportMissing("__vitest_index__", consequence);
  }
  if (vitestWorker()?.resolvingModules === undefined)
    reportMissing("resolvingModules", "virtual time may not wait for an import() in a process");
}
