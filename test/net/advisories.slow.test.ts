/** Apache's advisories that need a real client. SECURITY.md has the table. */
import { expect, test } from "vitest";
import { Site } from "./site.ts";

test("the client logs none of its passwords", async () => {
  const site = await new Site().start();
  const lines: string[] = [];
  const add = (line: string): number => lines.push(line);
  const logger = { debug: add, info: add, warn: add, error: add };
  await (await site.connect({ logger, auth: [{ scheme: "digest", auth: "bob:hunter2" }] })).close();
  // The server has no SASL, so this login fails.
  await expect(site.connect({ logger, sasl: { username: "bob", password: "hunter2" } })).rejects.toThrow();
  expect(lines.length).toBeGreaterThan(0);
  expect(lines.join() + site.log).not.toContain("hunter2");
});
