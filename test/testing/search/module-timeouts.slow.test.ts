/** A `setTimeout` in a module that the kit loads gets its outage, and a process may give up in that outage. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { afterAll, expect, test } from "vitest";
import { eventually, simulate } from "../../../testing/index.ts";
import { failAndReplay, messageOf, muteConsole, ONCE } from "../failure.ts";

const OPTIONS = { runs: 10, servers: 1, shrinkFor: 0, faults: ["partition"], strict: true };
const THROWS = 'throw new Error("stuck")';

muteConsole("warn");
const directory = mkdtempSync(path.join(tmpdir(), "vivarium-watchdog-"));
afterAll(() => rmSync(directory, { recursive: true }));
let files = 0;

/** The entry is CommonJS, so that the kit loads the module, and not vitest. */
function moduleOf(main, type = "cjs") {
  const file = path.join(directory, `job ${++files}.${type}`);
  writeFileSync(file, `${type === "cjs" ? "module.exports =" : "export default"} ${main}`);
  writeFileSync(`${file}.cjs`, `module.exports = require(${JSON.stringify(file)});`);
  return `${file}.cjs`;
}
const jobWith = (onTimeout, delay = 20_000) => `async ({ connect }) => {
  const watchdog = setTimeout(() => { ${onTimeout}; }, ${delay});
  await (await connect()).close();
  clearTimeout(watchdog);
}`;

test.each([
  ["throws", jobWith(THROWS), "cjs"],
  ["exits", jobWith("process.exit(1)"), "mjs"],
  ["is longer than connect waits", jobWith(THROWS, 40_000), "mts"],
])("a watchdog that %s gets a warning, which restartAfter resolves", async (_, main, type) => {
  const file = moduleOf(main, type);
  const run = (options) =>
    simulate(OPTIONS, async (world) => {
      let isDone = false;
      eventually(world, "done", () => isDone);
      await world.process("ann", file, options).done;
      isDone = true;
    });
  expect((await run({})).warnings).toEqual([expect.stringMatching(/^ann gave up in an outage.*restartAfter/)]);
  expect((await run({ restartAfter: 100 })).warnings).toEqual([]);
});

test("a bug in the handling of the timeout fails the test, and replays", async () => {
  const file = moduleOf(jobWith("undefined.close()"));
  const { message } = await failAndReplay(() => simulate(OPTIONS, (world) => void world.process("ann", file)));
  expect(message).toMatch(/^ann fails: TypeError/);
});

test("a watchdog that fires without that outage fails the test", async () => {
  const file = moduleOf(`({ sleep }) => { setTimeout(() => { ${THROWS}; }, 500); return sleep(1000); }`);
  expect(await messageOf(simulate(OPTIONS, (world) => void world.process("ann", file)))).toContain("stuck");
});

test("a trigger from 0.5.0 does not count the module's setTimeout", async () => {
  const file = moduleOf(`async ({ sleep, log }) => {
    await new Promise((resolve) => setTimeout(resolve, 200));
    log("sleeps");
    await sleep(200);
  }`);
  const when = { process: "ann", passes: "timer of 200 ms", nth: 1 };
  const lines = [];
  await simulate({ ...ONCE, faults: [{ when, fault: { kind: "crash", host: "ann", seed: 0, down: 1 } }] }, (world) => {
    world.onLog((_, text) => lines.push(text));
    world.process("ann", file);
  });
  expect(lines).toEqual(["sleeps", "sleeps"]);
});
