/** What users stored with release 0.4.0 opens whole. Its commit 9db64552 wrote fixtures/0.4.0; never regenerate it. */
import fs from "node:fs";
import { describe, expect, test } from "vitest";
import { LINEAGE_FILE } from "../../core/storage/disk/files.ts";
import { finishRewrite } from "../../core/storage/rewrite/history-rewrite.ts";
import { parseLineage } from "../../core/storage/member/lineage-file.ts";
import { eventually, leaderFirst, Site } from "../net/site.ts";
import { runJob } from "../support/disk-jobs.ts";
import { SimStorage } from "../support/sim-storage.ts";
import { configWith } from "../support/storage-history.ts";
import { metricOf, Release, SETTINGS, startAll } from "./release.ts";
import { fullTest } from "../support/size.ts";

const release = new Release("0.4.0");

test("a standalone server's data directory written by 0.4.0 still opens, with all its znodes", async () => {
  await release.expectTree(await release.fill("standalone").start(), "standalone.json");
});

// Member 3 had another ensemble's data. After accept-loss it was killed as soon as it had written the file rewriting.
describe("a member that 0.4.0 left with the file nextIdentity", () => {
  const NAME = "member-in-set-aside";

  // Without a leader, which would send the identity again.
  test("takes every field of its identity from that file", () => {
    const names = fs.readdirSync(release.path(`${NAME}/data/version-2`)).map((name) => `data/version-2/${name}`);
    const disk = new SimStorage(new Map(names.map((name) => [name, fs.readFileSync(release.path(`${NAME}/${name}`))])));
    runJob(disk, (io) => finishRewrite(io, configWith()));
    expect(parseLineage(new TextDecoder().decode(disk.files().get(LINEAGE_FILE)))).toMatchObject({
      identity: { id: 0x78719e0f, beganEmpty: true, since: 0x1a2c6d14f4b },
      spans: [],
    });
  });

  test("joins the other members of 0.4.0, and the data that it sets aside can be served", async () => {
    const sites = await release.members("member-1", "member-2", NAME);
    const [others, member] = [sites.slice(0, 2), sites[2]!];
    await startAll(others);
    await member.start();
    await leaderFirst(sites);
    for (const site of sites) await release.expectTree(site, "members.json");
    for (const site of others) expect(await metricOf(site, "repairs_finished")).toBe(0);

    const reader = new Site(...SETTINGS);
    for (const volume of ["data", "log"])
      fs.cpSync(member.path(`${volume}/set-aside.1798631940260`), reader.path(volume), { recursive: true });
    await release.expectTree(await reader.start(), "set-aside.json");
  });
});

fullTest.each(["standalone", "member-1"])("data verify accepts the data directory %s written by 0.4.0", (name) =>
  release.expectVerifies(name),
);

test("a backup taken by 0.4.0 can still be restored", async () => {
  const site = await release.restoreBackup();
  await eventually(() => release.expectTree(site, "standalone.json"));
});

fullTest.each([
  ["saved-run.json", "../0.1.0/lock.mjs", 1, { property: "one at a time: the lock", at: expect.closeTo(1132, -1) }],
  ["saved-clock.json", "clock.mjs", 1, { what: "3 newer nodes for 2 jobs of a" }],
  ["saved-commands.json", "../0.3.0/commands.mjs", 1, { what: "3 nodes for add 41, add 0" }],
  ["saved-example.json", "example.mjs", 2, { what: "2 nodes for /second-" }],
])("the saved run %s of 0.4.0 still fails the same way", (file, program, seed, violation) => {
  expect(release.replayRun(file, program)).toMatchObject({ seed, violation });
});

fullTest("a scenario of 0.4.0 with late events and a library client's options keeps every field, and replays", () => {
  // No event falls within its faults.
  release.expectScenarioReplays("scenario.json", "Failed: 3 faults did not happen as written.");
});

fullTest.each(["failed-campaign/commit-without-quorum-seed-1.json", "commit-without-quorum-seed-1.shrunk.json"])(
  "the failure file %s of 0.4.0 is read with its subjects, and still violates its invariant",
  (file) => release.expectFailureReplays(file, "Q1"),
);

fullTest("a simulation campaign's report from 0.4.0 keeps every field when merged", () => {
  release.expectReportMerges();
});

test("a chaos fault schedule from 0.4.0 is read with every field", () => {
  release.expectScheduleReads();
});
