/** The printed command replays a test that its runner finds only through options, also if a worker has run that test. */
import { mkdirSync } from "node:fs";
import path from "node:path";
import { expect } from "vitest";
import { testWith } from "../../support/features.ts";
import { fullOnly } from "../../support/size.ts";
import { runNode } from "../../support/launch.ts";
import { userProject } from "../../support/user-project.ts";

const { project, write, node } = userProject();
const PROGRAMS = {
  jest: "--experimental-vm-modules node_modules/jest/bin/jest.js",
  vitest: "node_modules/vitest/vitest.mjs",
};
const FAILS = 'test("fails", () => simulate({ runs: 1, servers: 1, faults: [] }, () => false), 100_000);';

testWith("/proc").each([
  ["jest", "--no-cache -w 2", "--config e2e.json"],
  ["vitest", "run", "--root app --config e2e.mjs --project e2e"],
  ...fullOnly(["jest", "-i", "--config e2e.json"], ["vitest", "run --pool threads", "-r app -c e2e.mjs"]),
])("%s %s %s", (runner, others, kept) => {
  mkdirSync(path.join(project, "app"), { recursive: true });
  write("e2e.json", JSON.stringify({ testRegex: "jest[.]mjs$", transform: {} }));
  write("lock.jest.mjs", `import { simulate } from "vivarium/testing"; ${FAILS}`);
  write("other.jest.mjs", 'test("passes", () => {});');
  write("app/e2e.mjs", 'export default { test: { name: "e2e", globals: true, include: ["*.e2e.mjs"] } };');
  write("app/lock.e2e.mjs", `import { simulate } from "vivarium/testing"; ${FAILS}`);
  const [, file, words] = /VIVARIUM_REPLAY=(\S+) npx .*?(?:jest|vitest) ([ -~]+)/.exec(
    node(`${PROGRAMS[runner]} ${others} ${kept}`, 1),
  );
  expect(words).toContain(kept);
  const { stdout, stderr } = runNode(`${PROGRAMS[runner]} ${words}`.split(" "), {
    cwd: project,
    env: { VIVARIUM_REPLAY: file },
  });
  expect(stdout + stderr).toContain("The run is identical to the recorded one.");
});
