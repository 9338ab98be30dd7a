/** What users stored with release 0.8.0 opens whole. Its commit c080f107 wrote fixtures/0.8.0; never regenerate it. */
import { expect, test } from "vitest";
import { eventually } from "../net/site.ts";
import { Release } from "./release.ts";
import { sample } from "../support/size.ts";

const release = new Release("0.8.0");

test("a standalone server's data directory written by 0.8.0 still opens, with all its znodes", async () => {
  await release.expectTree(await release.fill("standalone").start(), "standalone.json");
});

test("members' data directories written by 0.8.0 still open without a repair, with all their znodes", () =>
  release.expectMembersOpen());

test.each(["standalone", "member-1"])("data verify accepts the data directory %s written by 0.8.0", (name) =>
  release.expectVerifies(name),
);

test("a backup saved by 0.8.0 can still be restored", async () => {
  const site = await release.restoreBackup();
  await eventually(() => release.expectTree(site, "standalone.json"));
});

test("an export of 0.8.0 is imported with its data, ACLs, modes, counters and versions", () =>
  release.expectImports("export.jsonl"));

test("a chaos schedule of 0.8.0 with a lagging reader is read with every field", () => {
  release.expectScheduleReads();
});

test("a scenario of 0.8.0 with lost disks and recoverFromBestCopy is read with every field, and passes", () => {
  release.expectScenarioReplays("scenario.json");
});

test("a saved run of 0.8.0 still fails the same way", () => {
  expect(release.replayRun("saved-run.json", "../0.1.0/lock.mjs")).toMatchObject({
    seed: 1,
    violation: { property: "one at a time: the lock", at: expect.closeTo(1132, -1) },
  });
});

test.each(sample(["failed-campaign/commit-without-quorum-seed-1.json", "commit-without-quorum-seed-1.shrunk.json"]))(
  "the failure file %s of 0.8.0 is read with every field, and still violates its invariant",
  (file) => release.expectFailureReplays(file, "Q1"),
);

test("a simulation campaign's report from 0.8.0 keeps every field when merged", () => {
  release.expectReportMerges();
});
