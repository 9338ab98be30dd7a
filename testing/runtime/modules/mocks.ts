/** Which modules the running test has mocked. The test kit's registry cannot apply a mock, and must say so. */
import { readFileSync } from "node:fs";
import { currentTest } from "../../platform/current-test.ts";
import { jestMocksIn } from "../../syntax/modules.ts";
import { resolveModule } from "./resolve.ts";
import { isMockedByVitest } from "./vitest.ts";

const jestMocks = new Map<string, readonly string[]>();

export function isMocked(file: string): boolean {
  const { runner, file: test } = currentTest() ?? {};
  if (runner !== "jest" || test === undefined) return isMockedByVitest(file.replace(/^node:/, ""));
  // jest does not expose its registry, so the calls are read from the test file.
  if (!jestMocks.has(test)) {
    const specifiers = jestMocksIn(test, readFileSync(test, "utf8"));
    jestMocks.set(
      test,
      specifiers.flatMap((specifier) => resolveIfReal(specifier, test)),
    );
  }
  return jestMocks.get(test)!.includes(file);
}

function resolveIfReal(specifier: string, test: string): string[] {
  try {
    return [resolveModule(specifier, test, "require")];
  } catch {
    // A virtual mock has no file.
    return [];
  }
}
