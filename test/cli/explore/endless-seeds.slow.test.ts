/** The built commands, with a planted bug that loops or exhausts memory. */
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, expect, test, vi } from "vitest";
import { Process } from "../../interop/support/processes.ts";
import { testWith } from "../../support/features.ts";
import { BUILT_COMMAND } from "../../support/project.ts";
import { fullTest, sized } from "../../support/size.ts";
import { until } from "../../support/until.ts";

const root = fs.mkdtempSync(path.join(os.tmpdir(), "vivarium-endless-"));
afterAll(() => fs.rmSync(root, { recursive: true, force: true }));
vi.setConfig({ testTimeout: 300_000 });

const NODE = ["--max-old-space-size=128", "--import", new URL("./endless-seeds.mjs", import.meta.url).href];
const QUICK = "--standalone --no-planner";

function start(bug: string, args: string): Process {
  return new Process(process.execPath, [...NODE, BUILT_COMMAND, ...args.split(" ")], {
    cwd: root,
    env: { ENDLESS: bug },
  });
}
async function run(bug: string, args: string) {
  const command = start(bug, args);
  return { code: await command.ended, out: command.out, err: command.err };
}
const read = (file: string): string => fs.readFileSync(path.join(root, file), "utf8");

/** Starts a campaign whose only worker is in an endless loop. */
async function looping() {
  const command = start("seed loop", `explore ${QUICK} --from 2 --seeds 1`);
  const pid = Number(await until("the loop", () => /looping in (\d+)/.exec(command.out)?.[1], 120_000));
  // An orphan that nothing reaps stays as a zombie.
  const isGone = (): boolean =>
    !fs.existsSync(`/proc/${pid}`) || /\) Z /.test(fs.readFileSync(`/proc/${pid}/stat`, "utf8"));
  return { command, pid, isGone };
}

fullTest("explore: a seed that aborts V8 is named and reported, and --keep-going runs the later seeds", async () => {
  const { code, out, err } = await run("seed array", `explore ${QUICK} --seeds 3 --workers 1 --keep-going --out abort`);
  expect(code).toBe(1);
  expect(out).toContain(
    `seed 2 did not finish: it ran out of memory\n  npx vivarium explore --from 2 --seeds 1 ${QUICK}\n`,
  );
  expect(err).not.toContain("FATAL");
  expect(JSON.parse(read("abort/report.json"))).toMatchObject({
    finished: true,
    seeds: [{ count: 3 }],
    failures: [{ seed: 2, invariant: "the simulator", what: "it ran out of memory" }],
  });
  expect(read("abort/junit.xml")).toMatch(/2 seeds passed[^]*name="seed 2"/);
});

fullTest("explore: a seed that fills the heap ends the campaign, with several workers too", async () => {
  const { code, out } = await run("seed objects", `explore ${QUICK} --seeds 9 --workers 2`);
  expect(code).toBe(1);
  expect(out).toMatch(/^seed 2 did not finish: it ran out of memory\n[^]*\n2 seeds from 1 to 2 in/);
});

test("explore: a seed that hangs is named, with a command that repeats it", async () => {
  const command = `explore --from 2 --seeds 1 ${QUICK} --hang-seconds 1`;
  const { code, out } = await run("seed loop", command);
  expect(code).toBe(1);
  expect(out).toContain(`seed 2 did not finish: one run took more than 1 s of CPU time\n  npx vivarium ${command}\n`);
});

fullTest("explore: after a seed that hangs, --keep-going runs the later seeds", async () => {
  const { out } = await run("seed loop", `explore ${QUICK} --seeds 4 --workers 1 --keep-going --hang-seconds 20`);
  expect(out).toMatch(/\n4 seeds from 1 to 4 in [^]*\ndid not finish: seed 2\n/);
});

testWith("/proc", sized(false, true))(
  "explore: a worker in an endless loop ends when the command is killed",
  async () => {
    const { command, isGone } = await looping();
    command.child.kill("SIGKILL");
    await command.ended;
    await until("the end of the worker", isGone);
  },
);

testWith(
  "POSIX signals",
  "/proc",
  sized(false, true),
)("explore: a worker ignores signals that the command handles", async () => {
  const { command, pid } = await looping();
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP", "SIGKILL"]) process.kill(pid, signal);
  expect(await command.ended).toBe(1);
  expect(command.out).toContain("seed 2 did not finish: its process was killed");
  expect(command.out.match(/looping/g)).toHaveLength(1);
});

fullTest("shrink: if a trial run aborts V8, the smallest scenario so far is saved", async () => {
  const { code, out } = await run("shrinker array", "shrink uncommitted-write-truncated --mutant diff-when-absent");
  expect(code).toBe(0);
  expect(out).toContain("Shrinking did not finish: it ran out of memory.");
  const [, file] = /npx vivarium replay (.*)/.exec(out)!;
  expect((await run("none", `replay ${file}`)).out).toContain("The recorded failure reproduced");
});

fullTest("explore: if shrinking aborts V8, the failure is still explained and the summary printed", async () => {
  const { code, out } = await run("shrinker array", "explore --mutant commit-without-quorum --only crash --no-html");
  expect(code).toBe(1);
  expect(out).toMatch(/Shrinking did not finish: it ran out of memory\.[^]*\nviolated: Q1/);
  expect(out).toContain(" is violated: ");
});
