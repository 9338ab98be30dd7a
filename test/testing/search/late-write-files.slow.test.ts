/** A saved late write follows the program's call. A file of 0.10.0 has a fixed time, and gets a note when that is outdated. */
import fs from "node:fs";
import path from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { simulate } from "../../../testing/index.ts";
import { failureOf, messageOf, muteConsole, ONCE, savedFailureOf } from "../failure.ts";
import { submitsOnce } from "./job-programs.ts";

muteConsole("warn", "log");

const sessionTimeout = 10_000;
const OPTIONS = { name: "one job", sessionTimeout, target: "apache" };
const OLD_FILE = path.join(import.meta.dirname, "../../compat/fixtures/0.10.0/saved-late-write.json");
const TIMED = expect.stringContaining("has a fault at a fixed time");
const program = (options) => submitsOnce({ sessionTimeout, syncs: true, ...options });
const regression = (file, options) => simulate({ ...OPTIONS, ...ONCE, regressions: [file] }, program(options));

test("a saved late write still fails when the program starts later, and passes with the fix", async () => {
  const { file } = await savedFailureOf(simulate(OPTIONS, program()));
  const saved = JSON.parse(fs.readFileSync(file, "utf8"));
  expect(saved.version).toBe(10);
  expect(saved.faults.map(({ when }) => when)).toContainEqual(expect.objectContaining({ after: 1100 }));
  for (const startsAfter of [0, 900, 1500, 4000])
    await expect(regression(file, { startsAfter })).rejects.toThrow(/^two jobs/);
  expect((await regression(file, { startsAfter: 900, mode: "persistent" })).warnings).toEqual([]);
});

test("a file of 0.10.0 still fails its program, and passes the fix with only the note about its fixed time", async () => {
  await expect(regression(OLD_FILE)).rejects.toThrow(/^two jobs/);
  expect((await regression(OLD_FILE, { mode: "persistent" })).warnings).toEqual([TIMED]);
});

test.each([100, 900])("that file gets a note %i ms later, whose edit finds the bug again", async (startsAfter) => {
  const { warnings } = await regression(OLD_FILE, { startsAfter });
  expect(warnings).toEqual([expect.stringContaining("may no longer test its late write"), TIMED]);
  const [, timed, trigger] = /replace (\{.*?\}) with (\{.*\})\.$/.exec(warnings[0]);
  const edited = path.join(".vivarium", `edited-late-write-${startsAfter}.json`);
  fs.mkdirSync(".vivarium", { recursive: true });
  fs.writeFileSync(edited, fs.readFileSync(OLD_FILE, "utf8").replace(timed, trigger));
  onTestFinished(() => fs.rmSync(edited));
  await expect(regression(edited, { startsAfter })).rejects.toThrow(/^two jobs/);
});

test("if the cut comes before the call and keeps another fault from striking, the error has that advice", () =>
  expect(regression(OLD_FILE, { startsAfter: 4000 })).rejects.toThrow(/did not strike[^]*replace \{"at":1000\} with/));

test("a replay of that file has the note too", async () => {
  vi.stubEnv("VIVARIUM_REPLAY", OLD_FILE);
  const { warnings } = await simulate(OPTIONS, program({ startsAfter: 900 }));
  expect(warnings).toEqual([expect.stringContaining("may no longer test its late write")]);
});

/** Reports the time between a read and the crash that it triggers. */
const crashesAfter = (when, faultPeriod) =>
  simulate({ ...ONCE, faultPeriod, faults: [{ when, fault: { kind: "crash", host: "ann", down: 0 } }] }, (world) => {
    let readAt;
    const main = async ({ connect, sleep, run }) => {
      if (run > 1) world.reportViolation("restarted", `after ${Math.round((world.now - readAt) / 100) * 100} ms`);
      const zk = await connect();
      readAt = world.now;
      await zk.exists("/", { signal: AbortSignal.timeout(1234) });
      await sleep(2000);
      await zk.close();
    };
    world.process("ann", main);
  });

test.each(["exists /", "timer of 1234 ms"])(
  '"after" delays a fault at "%s", and a healing cancels it',
  async (passes) => {
    const when = { process: "ann", nth: 1, passes, after: 700 };
    expect((await failureOf(crashesAfter(when, 3000))).violation.what).toBe("after 700 ms");
    expect(await messageOf(crashesAfter(when, 500))).toMatch(/700 ms after ann passes.*never struck/);
  },
);
