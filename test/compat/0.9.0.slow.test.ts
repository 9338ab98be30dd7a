/** What users stored with release 0.9.0 opens whole. Its commit 4ef16144 wrote fixtures/0.9.0; never regenerate it. */
import { expect, test } from "vitest";
import { packZxid } from "../../core/base/zxid.ts";
import { Lineage } from "../../core/storage/member/lineage-file.ts";
import { eventually } from "../net/site.ts";
import { runJob } from "../support/disk-jobs.ts";
import { metricOf, Release, startAll } from "./release.ts";
import { sample } from "../support/size.ts";

const release = new Release("0.9.0");

test("a standalone server's data directory written by 0.9.0 still opens, with all its znodes", async () => {
  await release.expectTree(await release.fill("standalone").start(), "standalone.json");
});

test("members' data directories written by 0.9.0 still open without a repair, with all their znodes", () =>
  release.expectMembersOpen());

function lineageOf(name: string): Lineage {
  const lineage = new Lineage();
  runJob(release.diskOf(name), (io) => lineage.load(io, { lastZxid: packZxid(1, 12) }));
  return lineage;
}

// Members 2 and 3 lost their disks, and the ensemble recovered from member 1.
test("a loss that 0.9.0 has accepted stays on record", async () => {
  expect(lineageOf("member-1-after-loss").loss).toEqual({ time: 0x1a2d98d9e73, zxid: packZxid(1, 12) });
  const sites = await release.members("member-1-after-loss", "member-2-after-loss");
  await startAll(sites);
  for (const site of sites) {
    await release.expectTree(site, "members.json");
    expect(await metricOf(site, "loss_accepted_timestamp_seconds")).toBe(1798946266);
    expect(await metricOf(site, "repairs_finished")).toBe(0);
  }
});

test("a member whose logs 0.9.0 was waiting for reads that from the file lineage", () => {
  expect(lineageOf("member-awaiting-logs").areLogsAwaited).toBe(true);
});

test.each(["standalone", "member-1"])("data verify accepts the data directory %s written by 0.9.0", (name) =>
  release.expectVerifies(name),
);

test("a backup saved by 0.9.0 can still be restored", async () => {
  const site = await release.restoreBackup();
  await eventually(() => release.expectTree(site, "standalone.json"));
});

test("an export of 0.9.0 is imported with its data, ACLs, modes, counters and versions", () =>
  release.expectImports("export.jsonl"));

test("a chaos schedule of 0.9.0 that strands a follower of Apache is read with every field", () => {
  release.expectScheduleReads();
});

test("a scenario of 0.9.0 that unmounts and mounts logs is read with every field, and passes", () => {
  release.expectScenarioReplays("scenario.json");
});

test("a saved run of 0.9.0 still fails the same way", () => {
  expect(release.replayRun("saved-run.json", "../0.1.0/lock.mjs")).toMatchObject({
    seed: 1,
    violation: { property: "one at a time: the lock", at: expect.closeTo(1132, -1) },
  });
});

test("a saved run of 0.9.0 with the target apache still fails the same way", () => {
  expect(release.replayRun("saved-run-for-apache.json", "../0.1.0/lock.mjs")).toMatchObject({
    seed: 1,
    violation: { property: "one at a time: the lock", at: expect.closeTo(1140, -1) },
  });
});

test.each(sample(["failed-campaign/commit-without-quorum-seed-1.json", "commit-without-quorum-seed-1.shrunk.json"]))(
  "the failure file %s of 0.9.0 is read with every field, and still violates its invariant",
  (file) => release.expectFailureReplays(file, "Q1"),
);

test("a simulation campaign's report from 0.9.0 keeps every field when merged", () => {
  release.expectReportMerges();
});
