import { expect, test } from "vitest";
import { ROOT } from "../support/project.ts";
import { fullTest, sized } from "../support/size.ts";
import { ServerFixture } from "./support/fixture.ts";
import { compileJava, runJava } from "./support/java.ts";
import { run } from "./support/processes.ts";
import { CURATOR_JARS } from "./support/servers.ts";

const PARTS = [
  "mutex",
  "read write lock",
  "semaphore",
  "leader latch",
  "simple queue",
  "queue",
  "double barrier",
  "atomic long",
  "children cache",
  "cache",
  "persistent node",
  "persistent TTL node",
];

const server = new ServerFixture();

test("Curator's recipes work against Vivarium's server", async () => {
  const classPath = await compileJava("CuratorRecipes", CURATOR_JARS);
  const { code, output } = await runJava(classPath, "CuratorRecipes", [server.address]);
  expect(output.match(/^ok .*/gm), output).toEqual(PARTS.map((part) => `ok ${part}`));
  expect(code, output).toBe(0);
});

fullTest(
  "bench:recipes: both sides finish, and only their own requests are counted",
  async () => {
    const only = sized(["--only", "tree-cache-changes"], []);
    const args = ["bench/recipes/main.ts", ...only, ..."--sizes 10 --sessions 2 --warm-up 0 --seconds 0".split(" ")];
    const { code, output } = await run(process.execPath, args, { cwd: ROOT, timeout: 240_000 });
    expect(code, output).toBe(0);
    expect(output).not.toContain("not finished");
    expect(output).toMatch(/^tree-cache-changes +vivarium +10 +\d+ /m);
    // Two caches read 11 nodes each. With the writer's requests there would be 33 or more.
    expect(output).toMatch(/^tree-cache-changes +curator +10 +2\d /m);
  },
  250_000,
);
