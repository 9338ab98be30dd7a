/** A saved run follows the program, not the clock. */
import fs from "node:fs";
import { expect, onTestFinished, test } from "vitest";
import { eventually, simulate } from "../../../testing/index.ts";
import { sized } from "../../support/size.ts";
import { failAndReplay, messageOf, muteConsole, ONCE, savedFailureOf } from "../failure.ts";
import { JOB, prepare, retry } from "../reported-bugs.ts";

muteConsole("warn", "log");

/** It drops its report if its session has ended during the work. */
const reports =
  (warmUp, { isFixed = false, awaits = false } = {}) =>
  async (world) => {
    await prepare(world, { "/report": "none" });
    const main = async ({ connect, sleep }) => {
      if (warmUp > 0) await sleep(warmUp);
      const zk = await connect();
      await sleep(1000);
      await retry(() => zk.setData("/report", "done")).catch((error) => isFixed && Promise.reject(error));
      await zk.close();
    };
    const { done } = world.process("job", main, JOB);
    eventually(world, "the report is stored", () => world.tree().get("/report").data === "done");
    if (awaits) await done;
  };
const regression = (file, body, options) => simulate({ ...ONCE, ...options, regressions: [file] }, body);

test.each([
  ["by default", {}, {}],
  ["without shrinking", { shrinkFor: 0 }, {}],
  ["with a faultPeriod", { faultPeriod: 4000 }, {}],
  ["with a body that awaits the job", {}, { awaits: true }],
])("%s, a failure with random faults still fails when the program starts later", async (_, options, settings) => {
  let saved = 0;
  for (let seed = 1; saved < sized(2, 8); seed += 9) {
    expect(seed).toBeLessThan(2000);
    const run = () => simulate({ seed, runs: 9, ...options }, reports(0, settings));
    if (await run().then(Boolean, () => false)) continue;
    saved++;
    const { file } = await failAndReplay(run);
    const { faultPeriod } = options;
    for (const warmUp of [3, 200, 2000, 8000]) {
      const later = regression(file, reports(warmUp, settings), { faultPeriod });
      await expect(later, `seed ${seed}, ${warmUp} ms`).rejects.toThrow(/^the report is stored/);
    }
    await regression(file, reports(2000, { ...settings, isFixed: true }), { faultPeriod });
  }
});

test("an older file with a timed fault gets a note, whose advice gives a file that follows the program", async () => {
  const faults = [{ when: { at: 500 }, fault: { kind: "pause", host: "job", lasts: 2400 } }];
  const { file } = await savedFailureOf(simulate({ ...ONCE, faults }, reports(0)));
  const older = JSON.stringify({ ...JSON.parse(fs.readFileSync(file, "utf8")), version: 8, drawn: true });
  fs.writeFileSync(file, older);
  const { warnings } = await regression(file, reports(0, { isFixed: true }));
  expect(warnings).toEqual([expect.stringContaining("To save it again, undo your fix")]);

  const message = await regression(file, reports(0)).catch((error) => error.message);
  const [, again] = /replace it with (\S+\.json)\./.exec(message);
  onTestFinished(() => fs.rmSync(again));
  expect(fs.readFileSync(file, "utf8")).toBe(older);
  expect((await regression(again, reports(0, { isFixed: true }))).warnings).toEqual([]);
  await expect(regression(again, reports(2000))).rejects.toThrow(/^the report is stored/);
});

test("a fault that the test has written keeps its time", async () => {
  const faults = [{ when: { at: 500 }, fault: { kind: "pause", host: "job", lasts: 2400 } }];
  expect(await messageOf(simulate({ runs: 1, faults }, reports(0)))).toMatch(/0\.[15]00 +job is paused/);
});
