import { existsSync } from "node:fs";
import { expect, onTestFinished, test, vi } from "vitest";
import { simulate } from "../../testing/index.ts";

test("a failed test writes an HTML page of the run, and its replay says whether the failure reproduced", async () => {
  const run = (delay: number, name = "a") =>
    simulate({ name: "saved run", faults: [] }, (world) => {
      world.process(name, ({ sleep }) => sleep(delay).then(() => Promise.reject(new Error("broken"))));
    }).catch((error) => error);
  const { file, message } = await run(10);
  expect(existsSync(/Run page: (.*)/.exec(message)![1]!)).toBe(true);
  vi.stubEnv("VIVARIUM_REPLAY", file);
  onTestFinished(() => void vi.unstubAllEnvs());
  expect((await run(10)).message).toMatch(/failure reproduced.*identical/);
  expect((await run(20)).message).toMatch(/failure reproduced.*differs.*code under test/);
  expect((await run(20, "b")).message).toContain("did NOT reproduce");
});
