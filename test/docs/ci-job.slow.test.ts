/** Runs the test steps of the manual's CI job. */
import { readdirSync } from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { parse } from "yaml";
import { runNode } from "../support/launch.ts";
import { userProject } from "../support/user-project.ts";
import { readPage } from "./pages.ts";

const { project, write } = userProject();
const { steps } = parse(/```yaml\n(.*?)```/s.exec(readPage("docs/testing/debugging.md"))![1]!).jobs.simulate;
const [whole, sharded] = steps.filter(({ run }) => run?.startsWith("npx vitest"));

function runStep({ run, env = {} }, shard: number): string {
  const fill = (value: unknown) =>
    String(value).replace("${{ github.sha }}", "c0ffee".repeat(6)).replace("${{ matrix.shard }}", `${shard}`);
  const variables = Object.fromEntries(Object.entries(env).map(([name, value]) => [name, fill(value)]));
  const words = run.replace("npx vitest", "node_modules/vitest/vitest.mjs").split(" ");
  const options = { cwd: project, env: { ...process.env, ...variables, NO_COLOR: "1" }, timeout: 110_000 };
  const { stdout, stderr } = runNode([...words, "--reporter=verbose", "--testTimeout=100000"], options);
  return stdout + stderr;
}

test("the job fails for a violation and saves its run, and fails for a conclusion from all runs", () => {
  write(
    "job.test.mjs",
    `import { test } from "vitest";
    import { simulate, sometimes } from "vivarium/testing";
    const SMALL = { servers: 1, faults: [] };
    test("one run", () => simulate({ ...SMALL, runs: 1 }, () => {}));
    test("violates", () => simulate(SMALL, () => false));
    test("never reaches", () => simulate({ ...SMALL, runs: 101 }, (world) => sometimes(world, "p", () => false)));`,
  );
  const ofShard = runStep(sharded, 4);
  for (const line of [/✓ .*one run/, /× .*violates/, /✓ .*never reaches/]) expect(ofShard).toMatch(line);
  const saved = readdirSync(path.join(project, steps.at(-1).with.path)).find((name) => name.endsWith(".json"));
  expect(ofShard).toContain(saved);
  expect(runStep(whole, 1)).toMatch(/× .*never reaches/);
});
