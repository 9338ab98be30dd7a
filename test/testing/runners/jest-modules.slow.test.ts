/** Under jest, the modules that the kit loads have their files in call sites and in the coverage report. */
import { expect, onTestFinished, test, vi } from "vitest";
import { fullOnly } from "../../support/size.ts";
import { userProject } from "../../support/user-project.ts";

const { write, node } = userProject();
const JEST = "node_modules/jest/bin/jest.js --cacheDirectory cache --no-watchman --testTimeout 60000 --coverage";
const SERVICE = `// A comment
function unused() {
  return 1;
}
function imported() {
  return 2;
}
function locate() {
  const { prepareStackTrace } = Error;
  Error.prepareStackTrace = (_, sites) => sites;
  const [site] = new Error().stack;
  Error.prepareStackTrace = prepareStackTrace;
  return site.getFileName();
}
`;

test.each([
  ["cjs", `${JEST} --preset vivarium`, 'const { never, simulate } = require("vivarium/testing");'],
  ...fullOnly([
    "mjs",
    `--experimental-vm-modules ${JEST}`,
    `import { never, simulate } from "vivarium/testing"; import { createRequire } from "node:module";
    const require = createRequire(import.meta.url);`,
  ]),
])("call sites and coverage have the modules of a test in %s", (type, command, header) => {
  write("plain.cjs", `${SERVICE}module.exports = { locate, imported };`);
  write("module.mjs", `${SERVICE}export { locate };`);
  write("typed.ts", `${SERVICE}export { locate }; export const size: number = <number>1;`);
  write(
    `sites.test.${type}`,
    `${header}
    test("the test imports a module too", () => void require("./plain.cjs").imported());
    test("a condition is followed in the sandbox", async () => {
      const isBad = () => {};
      const { warnings } = await simulate({ runs: 1, faults: [] }, (world) => never(world, "p", () => isBad()));
      expect(warnings.join()).toContain("only ever returned undefined");
    });
    test.each(["plain.cjs", "module.mjs", "typed.ts"])("%s", (name) => simulate({ runs: 2, faults: [] }, (world) => {
      world.process("ann", async ({ load }) => expect((await load("./" + name)).locate()).toContain(name));
    }));`,
  );
  vi.stubEnv("VIVARIUM_COVERAGE", "1");
  onTestFinished(() => void vi.unstubAllEnvs());
  const output = node(`${command} sites.test.${type} --coverageReporters=text`);
  const uncovered = Array.from(output.matchAll(/^ (\w+\.\w+) .*\| ([\d,-]*) *$/gm), (row) => row.slice(1).join(" "));
  expect(uncovered, output).toEqual(["module.mjs 3-6", "plain.cjs 3", "typed.ts 3-6"]);
});
