import { expect, test } from "vitest";
import { ServerFixture } from "./support/fixture.ts";
import { compileJava, runJava } from "./support/java.ts";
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
