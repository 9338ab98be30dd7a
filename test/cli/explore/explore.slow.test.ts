/** `vivarium explore` as it is built: real threads, real signals. */
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, expect, test, vi } from "vitest";
import { drawStandalone, hasStandaloneFault } from "../../../sim/explore/draw-standalone.ts";
import type { CampaignReport } from "../../../sim/explore/report.ts";
import { Process } from "../../interop/support/processes.ts";
import { until } from "../../support/until.ts";
import { COMMAND } from "../../support/project.ts";
import { fullTest, sample, sized } from "../../support/size.ts";

const root = fs.mkdtempSync(path.join(os.tmpdir(), "vivarium-explore-"));
afterAll(() => fs.rmSync(root, { recursive: true, force: true }));

// Each test starts several CPU-bound processes, which are slow on a busy machine.
vi.setConfig({ testTimeout: 300_000 });

function start(...args: readonly string[]) {
  const run = new Process(process.execPath, [COMMAND, ...args], { cwd: root });
  return { child: run.child, ended: run.ended.then((code) => ({ code, out: run.out, err: run.err })) };
}
const explore = (...args: readonly string[]) => start("explore", ...args).ended;
/** For tests of what the command does with any seeds. A standalone server's seed takes far less time. */
const ANY_SEEDS = sized(["--standalone"], []);
const exploreAny = (...args: readonly string[]) => explore(...ANY_SEEDS, ...args);
const hashOf = ({ out }: { out: string }): string | undefined => /^hash ([0-9a-f]{16})$/m.exec(out)?.[1];
const reportIn = (name: string): CampaignReport =>
  JSON.parse(fs.readFileSync(path.join(root, name, "report.json"), "utf8")) as CampaignReport;

fullTest("explore: worker threads give the same result as the main thread", async () => {
  const [threads, main] = await Promise.all([
    explore("--seeds", "6", "--workers", "2"),
    explore("--seeds", "6", "--workers", "0"),
  ]);
  expect(threads.code).toBe(0);
  expect(threads.out).toMatch(/^6 seeds from 1 to 6 in .*: \d+ runs, [\d,]+ simulated seconds, [\d,]+ events\n/);
  expect(threads.out).toMatch(/^(All invariants held|Passed, with relaxed checks .*)$/m);
  expect(hashOf(threads)).toMatch(/./);
  expect(hashOf(main)).toBe(hashOf(threads));
});

fullTest("explore: a shard of the seeds resumes where it stopped, and shard reports can be merged", async () => {
  const [whole] = await Promise.all([
    exploreAny("--seeds", "5", "--workers", "0"),
    exploreAny("--seeds", "5", "--workers", "0", "--shard", "1/2", "--out", "one"),
    exploreAny("--seeds", "3", "--workers", "0", "--shard", "2/2", "--out", "two"),
  ]);
  const rest = await exploreAny("--seeds", "5", "--workers", "0", "--shard", "2/2", "--out", "two");
  expect(rest.out).toContain("2 seeds from 2 to 4 in");
  const merged = await explore("merge", "one", "two", "--out", "both");
  expect(merged).toMatchObject({ code: 0, err: "" });
  expect(hashOf(merged)).toBe(hashOf(whole));
  expect(reportIn("both").hash).toBe(hashOf(whole));
  expect(fs.readFileSync(path.join(root, "both/junit.xml"), "utf8")).toContain("5 seeds passed");
  expect((await explore("merge", "one", "two", "--out", "both")).code).toBe(0);
  const again = await exploreAny("--seeds", "5", "--shard", "2/2", "--out", "two");
  expect(again.out).toContain("this campaign is already complete");
});

test("explore: an empty shard saves a report to merge, and a merge of only such reports fails", async () => {
  const shard = (i: number) => exploreAny("--seeds", "1", "--workers", "0", "--shard", `${i}/2`, "--out", `shard${i}`);
  const [full, empty] = await Promise.all([shard(1), shard(2)]);
  expect(empty).toMatchObject({
    code: 0,
    out: "shard 2/2 has no seed with --seeds 1; its empty report can be merged\n",
  });
  const [both, alone] = await Promise.all([explore("merge", "shard1", "shard2"), explore("merge", "shard2")]);
  expect([both.code, hashOf(both)]).toEqual([0, hashOf(full)]);
  expect(alone).toEqual({ code: 2, out: "", err: "vivarium: no seed has run in shard2\n" });
});

test("explore --standalone: --only accepts every kind of fault that its seeds draw", () => {
  const faults = Array.from({ length: 100 }, (_, seed) => drawStandalone(seed, {}).faults).flat();
  const kinds = [...new Set(faults.map(({ fault }) => fault.kind))];
  expect(kinds).toContain("diskFull");
  expect(kinds.filter((kind) => !hasStandaloneFault([kind], false))).toEqual([]);
});

test("explore: a failure is printed, saved as a scenario, and reproduced by the printed command", async () => {
  const found = await explore(
    "--mutant",
    "commit-without-quorum",
    "--only",
    "crash",
    "--out",
    "found",
    "--shrink-seconds",
    "1",
  );
  expect(found.code).toBe(1);
  expect(found.out).toMatch(
    /^Planted bug commit-without-quorum .*its own log is durable\.\n\nseed \d+ violates Q1 \(.*\) at \d+ ms: server\d commits .*\n {2}A transaction is committed only when/,
  );
  const [, command] = /^ {2}(?:npx vivarium|node \S*main\.ts) (replay .*)$/m.exec(found.out)!;
  expect(command).toMatch(/^replay found\/commit-without-quorum-seed-\d+\.json$/);
  const replayed = await start(...command!.split(" ")).ended;
  expect(replayed.code).toBe(1);
  expect(replayed.out).toContain("Q1");
  expect(replayed.out).toMatch(/The recorded failure reproduced: Q1 .*\nThe run is identical/);
  const [, shrunk, page] = /is violated[^]* became [^]*replay (.*shrunk.json)\nRun page: (.*)/.exec(found.out)!;
  expect((await start("replay", shrunk!).ended).out).toContain("The run is identical");
  expect(fs.readFileSync(path.join(root, page!), "utf8")).toContain("Q1 (commits need a quorum)");
  expect(reportIn("found")).toMatchObject({ finished: false, failures: [{ invariant: "Q1", times: 1 }] });
});

fullTest("explore: with --keep-going the first failure of each kind is saved, and the others are counted", async () => {
  const { code, out } = await explore(
    "--mutant",
    "commit-without-quorum",
    "--keep-going",
    "--seeds",
    "6",
    "--no-shrink",
    "--no-html",
    "--no-timeline",
  );
  expect(code).toBe(1);
  expect(out).not.toMatch(/Shrinking|is violated|Run page/);
  expect(out).toMatch(/\nviolated: .*Q1 .* in \d seeds: 1, \d/);
  expect(out).toContain("6 seeds from 1 to 6");
  expect(fs.existsSync(path.join(root, "data/failures/commit-without-quorum-seed-1.json"))).toBe(true);
});

fullTest("explore: Ctrl-C finishes the running seeds, and saves the results so far", async () => {
  const { child, ended } = start("explore", ...ANY_SEEDS, "--seeds", "1000000", "--out", "long");
  await until("a report", () => fs.existsSync(path.join(root, "long/report.json")));
  const clash = await exploreAny("--seeds", "1000000", "--out", "long");
  expect(clash).toMatchObject({ code: 2, out: "" });
  expect(clash.err).toMatch(/^vivarium: --out: long is in use by process \d+; stop it or choose another directory\n$/);
  child.kill("SIGINT");
  const { code, out, err } = await ended;
  expect(code).toBe(0);
  expect(err).toContain("finishing the running seeds (SIGINT)\n");
  const report = reportIn("long");
  expect(report.finished).toBe(false);
  expect(report.seeds[0]!.count).toBeGreaterThan(0);
  expect(out).toMatch(
    /^stopped after \d+ of 1000000 seeds; the same command resumes from there\n.*\nhash .*\nStopped .+\n$/,
  );
  expect(out).toContain(`hash ${report.hash}\n`);
  expect((await explore("merge", "long")).out).toMatch(/^not finished: long; rerun the original command to resume\n/);
  expect(fs.readdirSync(path.join(root, "long")).toSorted((a, b) => (a < b ? -1 : 1))).toEqual([
    "junit.xml",
    "report.json",
  ]);
});

// These run at the same time, and `--out` locks its directory, so no two rows may name the same one.
const unusable: readonly (readonly [args: string, complaint: string])[] = [
  ["--seeds abc", "argument 'abc' is invalid. Write a whole number, 1 or more."],
  ["--shard 3/2", "argument '3/2' is invalid. Write i/n with i from 1 to n, e.g. 1/4 for the first of four."],
  ["--seeds 5 --minutes 1", "option '-m, --minutes <m>' cannot be used with option '-n, --seeds <n>'"],
  ["--seeds 2 --shard 3/4", "vivarium: shard 3/4 has no seed with --seeds 2"],
  ["--minutes 0.00000000001", "vivarium: no seed has run: --minutes is too short"],
  ["--standalone --only twin --seeds 1", "vivarium: --only: a standalone server gets no fault of these kinds"],
  ["--minutes soon", "Write a number of minutes above 0, or such a time with a unit"],
  ["--servers 7..3", "Write a number from 1 to 9, or a range such as 3..7."],
  ["--only crash,flood", 'Unknown fault kind "flood"; there are crash, '],
  ["--set colour=red", 'no setting is "colour"; there are tickTime, '],
  ["--set localSessionsEnabled=yes", "expected localSessionsEnabled to be a boolean."],
  ["--mutant unknown", "There are ack-before-sync, "],
  ["--out /dev/null/x", "vivarium: --out: /dev/null/x cannot be used (part of the path is a file)"],
  ["--out other", "vivarium: --out: other is not empty and holds no campaign; choose another directory"],
  ["--out torn", "vivarium: torn/report.json is not JSON, or only the beginning of it"],
  ["--out small --only crash", "vivarium: --out: small holds another campaign, of seeds 1, 2, 3, … with the defaults"],
  ["--seed 7", "To run one seed: vivarium replay 7"],
  ["merge small nowhere", "vivarium: nowhere holds no report of a campaign"],
  ["merge copy --out copy", "vivarium: --out: copy holds a campaign of its own; choose another directory"],
  ["--from 9007199254740991 -n 4", "Write a whole number from 0 to 4503599627370496."],
  ["merge small small", "vivarium: small and small are not parts of one campaign: both have seed 1"],
];
test("explore: invalid input prints one sentence, exits with 2, and overwrites nothing", async () => {
  await explore("--seeds", sized("1", "2"), "--out", "small");
  for (const name of ["copy", "torn"]) fs.cpSync(path.join(root, "small"), path.join(root, name), { recursive: true });
  fs.truncateSync(path.join(root, "torn/report.json"), 100);
  fs.mkdirSync(path.join(root, "other"));
  fs.writeFileSync(path.join(root, "other/thesis.txt"), "years of work");
  const files = (): unknown[] =>
    ["small", "copy", "torn", "other"].map((name) =>
      fs.readdirSync(path.join(root, name)).map((file) => [file, fs.readFileSync(path.join(root, name, file), "utf8")]),
    );
  const before = files();
  const cases = sample(unusable, 6);
  const answers = await Promise.all(cases.map(([args]) => explore(...args.split(" "))));
  cases.forEach(([args, complaint], i) => {
    const { code, out, err } = answers[i]!;
    expect({ args, code, out }).toEqual({ args, code: 2, out: "" });
    expect(err).toContain(complaint);
    if (err.includes("error: ")) expect(err).toContain("(vivarium explore --help lists the options)");
  });
  expect(files()).toEqual(before);
});
