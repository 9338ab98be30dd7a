/** What users stored with release 0.10.0 opens whole. Its commit 3fb99553 wrote fixtures/0.10.0; never regenerate it. */
import { createHash } from "node:crypto";
import fs from "node:fs";
import { expect, test } from "vitest";
import { keptSets } from "../../core/storage/disk/kept-files.ts";
import { eventually, leaderFirst, type Site } from "../net/site.ts";
import { runVivarium } from "../support/launch.ts";
import { metricOf, Release, startAll } from "./release.ts";
import { sample } from "../support/size.ts";

const release = new Release("0.10.0");

/** For each directory, the SHA-256 of the files that 0.10.0 had kept when it had finished the change itself. */
const KEPT: Record<string, Record<string, string>> = JSON.parse(release.read("kept.json"));

/** The files of the set that the change in the directory `name` keeps. */
function keptIn(site: Site, name: string): Record<string, string> {
  const [prefix] = /truncated-\d+-/.exec(Object.keys(KEPT[name]!)[0]!)!;
  const files = ["data/version-2", "log/version-2"]
    .flatMap((folder) => fs.readdirSync(site.path(folder)).map((file) => `${folder}/${file}`))
    .filter((file) => file.includes(prefix));
  const hashOf = (file: string) =>
    createHash("sha256")
      .update(fs.readFileSync(site.path(file)))
      .digest("hex");
  return Object.fromEntries(files.map((file) => [file, hashOf(file)]));
}

test("a standalone server's data directory written by 0.10.0 still opens, with all its znodes", async () => {
  await release.expectTree(await release.fill("standalone").start(), "standalone.json");
});

test("members' data directories written by 0.10.0 still open without a repair, with all their znodes", () =>
  release.expectMembersOpen());

// Member 3 led, and logged four writes that no other member has. For a long tail, it had no lineage and read in chunks
// of 32 bytes, so that a few small logs were too long to read.
test.each([
  ["killed in a TRUNC", "member-in-trunc", /^newestReplaced$/],
  ["killed in a SNAP, before it copied the end of a log", "member-in-snap", /^nextTail$/],
  ["killed in a SNAP, after it renamed a long tail", "member-in-long-snap", /^nextTail$/],
  ["stopped after a SNAP with a long tail", "member-with-long-tail", /-tailBytes\.822$/],
])("a member of 0.10.0 joins without a repair, and keeps the same files: %s", async (_, name, marker) => {
  const stored = ["data", "log"].flatMap((volume) => fs.readdirSync(release.path(`${name}/${volume}/version-2`)));
  expect(stored).toContainEqual(expect.stringMatching(marker));
  const sites = await release.members("member-1", "member-2", name);
  await startAll(sites.slice(0, 2));
  const member = await sites[2]!.start();
  await leaderFirst(sites);
  await release.expectTree(member, "members.json");
  expect(await metricOf(member, "repairs_finished")).toBe(0);
  expect(await metricOf(member, "histories_set_aside")).toBe(0);
  expect(keptIn(member, name)).toEqual(KEPT[name]);
  expect(fs.readdirSync(member.path("data/version-2")).join()).not.toMatch(/rewriting|nextTail|newestReplaced/);
});

test("the file newestReplaced of 0.10.0 still shows that another server has written since a TRUNC", () => {
  const site = release.fill("member-in-trunc");
  site.write("log/version-2/log.100000025", fs.readFileSync(site.path("log/version-2/log.100000024")));
  expect(runVivarium(["data", "verify", site.file]).stdout).toContain("there are files from after it began");
});

test("a set of kept files still has the size that 0.10.0 recorded in tailBytes", () => {
  const names = fs.readdirSync(release.path("member-with-long-tail/log/version-2"));
  const log = names.map((name) => ({ name, size: 0 }));
  expect(keptSets([], log)).toMatchObject([{ kind: "truncated", tailBytes: 822 }]);
});

test.each(["standalone", "member-1", "member-2"])(
  "data verify accepts the data directory %s written by 0.10.0",
  (name) => release.expectVerifies(name),
);

test("a backup saved by 0.10.0 can still be restored", async () => {
  const site = await release.restoreBackup();
  await eventually(() => release.expectTree(site, "standalone.json"));
});

test("an export of 0.10.0 is imported with its data, ACLs, modes, counters and versions", () =>
  release.expectImports("export.jsonl"));

test("a chaos schedule of 0.10.0 is read with every field", () => {
  release.expectScheduleReads();
});

test("a scenario of 0.10.0 that initializes, unmounts and mounts dataDir is read with every field, and passes", () => {
  release.expectScenarioReplays("scenario.json");
});

test.each(
  sample([
    ["saved-run.json", 1132],
    ["saved-run-for-apache.json", 1140],
  ] as const),
)("the saved run %s of 0.10.0 still fails the same way", (file, at) => {
  expect(release.replayRun(file, "../0.1.0/lock.mjs")).toMatchObject({
    seed: 1,
    violation: { property: "one at a time: the lock", at: expect.closeTo(at, -1) },
  });
});

test.each(sample(["failed-campaign/commit-without-quorum-seed-1.json", "commit-without-quorum-seed-1.shrunk.json"]))(
  "the failure file %s of 0.10.0 is read with every field, and still violates its invariant",
  (file) => release.expectFailureReplays(file, "Q1"),
);

test("a simulation campaign's report from 0.10.0 keeps every field when merged", () => {
  release.expectReportMerges();
});
