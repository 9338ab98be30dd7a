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
const PAUSE = { kind: "pause", host: "job", lasts: 2400 };
const TIMED = [{ when: { at: 500 }, fault: PAUSE }];

const regression = (file, body, options) => simulate({ ...ONCE, ...options, regressions: [file] }, body);

test.each([
  ["by default", {}, {}],
  ["without shrinking", { shrinkFor: 0 }, {}],
  ["with a faultPeriod", { faultPeriod: 4000 }, {}],
  ["with a body that awaits the job", {}, { awaits: true }],
])(
  "%s, a failure with random faults still fails when the program starts later, or gets a note",
  async (_, options, settings) => {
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
        const outcome = await later.then(
          ({ warnings }) => warnings.join(),
          ({ message }) => message,
        );
        // A failure that needs an election also depends on the servers' own timers.
        expect(outcome, `seed ${seed}, ${warmUp} ms`).toMatch(
          /^the report is stored|a server now fails \d+ ms earlier or later/,
        );
      }
      await regression(file, reports(2000, { ...settings, isFixed: true }), { faultPeriod });
    }
  },
);

test("an older file with a timed fault gets a note, whose advice gives a file that follows the program", async () => {
  const file = await olderFile(TIMED);
  const older = fs.readFileSync(file, "utf8");
  const { warnings } = await regression(file, reports(0, { isFixed: true }));
  expect(warnings).toEqual([expect.stringContaining("To save it again, undo your fix")]);

  const message = await regression(file, reports(0)).catch((error) => error.message);
  const [, again] = /replace it with a copy of (\S+\.json)\./.exec(message);
  onTestFinished(() => fs.rmSync(again));
  expect(fs.readFileSync(file, "utf8")).toBe(older);
  expect((await regression(again, reports(0, { isFixed: true }))).warnings).toEqual([]);
  await expect(regression(again, reports(2000))).rejects.toThrow(/^the report is stored/);
});

/** Resolves with a file of format 8 with these generated faults. */
async function olderFile(faults) {
  const { file } = await savedFailureOf(simulate({ ...ONCE, faults: TIMED }, reports(0)));
  const saved = JSON.parse(fs.readFileSync(file, "utf8"));
  fs.writeFileSync(file, JSON.stringify({ ...saved, version: 8, drawn: true, faults }));
  return file;
}

test("a trigger at an event of a server is tied to a call too, in a file that replaces no other regression", async () => {
  const file = await olderFile([{ when: { host: "server3", event: "deadline", nth: 6 }, fault: PAUSE }]);
  const saveAgain = async (others) => {
    const { message } = await simulate({ ...ONCE, regressions: [file, ...others] }, reports(0)).catch((error) => error);
    const [, again] = /a copy of (\S+\.json)\./.exec(message);
    onTestFinished(() => fs.rmSync(again));
    return again;
  };
  const first = await saveAgain([]);
  await expect(regression(first, reports(2000))).rejects.toThrow(/^the report is stored/);
  expect(await saveAgain([first])).not.toBe(first);
});

test("a fault before the program's first call is tied to that call", async () => {
  const crash = (host) => ({ kind: "crash", host, seed: 0, down: 2900 });
  const file = await olderFile([
    { when: { at: 1 }, fault: crash("server1") },
    { when: { process: "job", nth: 1, passes: "session" }, fault: crash("server3") },
  ]);
  const { message } = await regression(file, reports(0)).catch((error) => error);
  const [, again] = /a copy of (\S+\.json)\./.exec(message);
  onTestFinished(() => fs.rmSync(again));
  await expect(regression(again, reports(8000))).rejects.toThrow(/^the report is stored/);
});

test("an older file waits for a call that now comes after the fault period", async () => {
  const file = await olderFile([{ when: { process: "job", nth: 1, passes: "session" }, fault: PAUSE }]);
  await expect(regression(file, reports(8000))).rejects.toThrow(/^the report is stored/);
  expect((await regression(file, reports(8000, { isFixed: true }))).faults).toBe(1);
});

test("a fault that the test has written keeps its time", async () => {
  expect(await messageOf(simulate({ runs: 1, faults: TIMED }, reports(0)))).toMatch(/0\.[15]00 +job is paused/);
});
