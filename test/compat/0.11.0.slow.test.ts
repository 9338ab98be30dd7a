/** What users stored with release 0.11.0 opens whole. Its commit ca0b44e6 wrote fixtures/0.11.0; never regenerate it. */
import { createHash } from "node:crypto";
import fs from "node:fs";
import path from "node:path";
import { expect, test, vi } from "vitest";
import { eventually, leaderFirst } from "../net/site.ts";
import type { Site } from "../net/site.ts";
import { runVivarium } from "../support/launch.ts";
import { sample } from "../support/size.ts";
import { metricOf, Release, startAll } from "./release.ts";

const release = new Release("0.11.0");

const RECORD = "data/version-2/newestReplaced";

/** For each directory, the SHA-256 of the files that 0.11.0 had kept when it had finished the change itself. */
const KEPT: Record<string, Record<string, string>> = JSON.parse(release.read("kept.json"));

/** The kept files that have the time of the change in the directory `name`. All of them, if the change has no time. */
function keptIn(site: Site, name: string): Record<string, string> {
  const [, , time = ""] = release.read(`${name}/data/version-2/rewriting`).split(" ");
  const kept = new RegExp(`/(truncated-|damaged-|set-aside\\.)${time}`);
  const files = fs
    .readdirSync(site.root, { recursive: true, encoding: "utf8" })
    .map((file) => file.replaceAll(path.sep, "/"))
    .filter((file) => kept.test(file) && fs.statSync(site.path(file)).isFile());
  const hashOf = (file: string) =>
    createHash("sha256")
      .update(fs.readFileSync(site.path(file)))
      .digest("hex");
  return Object.fromEntries(files.map((file) => [file, hashOf(file)]));
}

test("a standalone server's data directory written by 0.11.0 still opens, with all its znodes", async () => {
  await release.expectTree(await release.fill("standalone").start(), "standalone.json");
});

test("members' data directories written by 0.11.0 still open without a repair, with all their znodes", () =>
  release.expectMembersOpen());

// Member 3 led. Before the TRUNC, it logged writes that no other member has. Before the ordinary SNAP, it was behind.
// In after-loss-1 and after-loss-2, the other members have accepted the loss of writes that member 3 still had.
test.each([
  ["killed in a TRUNC, before it renamed its newest log", "member-in-trunc", "member"],
  ["killed in an ordinary SNAP, before it deleted its logs", "member-in-snap", "member"],
  ["killed in a SNAP, after it set its logs aside", "member-in-set-aside", "after-loss"],
])("a member of 0.11.0 joins without a repair, and keeps the same files: %s", async (_, name, others) => {
  expect(release.read(`${name}/${RECORD}`).split("\n")).toHaveLength(3);
  const sites = await release.members(`${others}-1`, `${others}-2`, name);
  await startAll(sites.slice(0, 2));
  const member = await sites[2]!.start();
  await leaderFirst(sites);
  await release.expectTree(member, "members.json");
  expect(await metricOf(member, "repairs_finished")).toBe(0);
  expect(await metricOf(member, "histories_set_aside")).toBe(0);
  expect(keptIn(member, name)).toEqual(KEPT[name]);
  expect(fs.readdirSync(member.path("data/version-2")).join()).not.toMatch(/rewriting|nextIdentity|newestReplaced/);
});

const LATER_FILES = "there are files from after it began";

// No log gets a name above the second line, so only the third line shows the difference.
test.each([
  ["another newest log after a TRUNC", "member-in-trunc", "version-2/log.100000023", "log.10000001e", LATER_FILES],
  ["another newest log after a SNAP", "member-in-snap", "version-2/log.10000000b", "log.200000001", LATER_FILES],
  [
    "that the newest log was not set aside",
    "member-in-set-aside",
    "set-aside.1799125510012/version-2/log.100000023",
    "elsewhere",
    "there is no transaction log",
  ],
])("the third line of newestReplaced of 0.11.0 still shows %s", (_, name, log, newName, refusal) => {
  const site = release.fill(name);
  const verify = () => runVivarium(["data", "verify", site.file]).stdout;
  expect(verify()).not.toContain(refusal);
  const file = site.path(`log/${log}`);
  fs.renameSync(file, path.join(path.dirname(file), newName));
  expect(verify()).toContain(refusal);
  site.write(RECORD, release.read(`${name}/${RECORD}`).replace(/\n\w+$/, ""));
  expect(verify()).not.toContain(refusal);
});

test.each(["standalone", "member-1", "member-2"])(
  "data verify accepts the data directory %s written by 0.11.0",
  (name) => release.expectVerifies(name),
);

test("a backup saved by 0.11.0 can still be restored", async () => {
  const site = await release.restoreBackup();
  await eventually(() => release.expectTree(site, "standalone.json"));
});

test("an export of 0.11.0 is imported with its data, ACLs, modes, counters and versions", () =>
  release.expectImports("export.jsonl"));

test("a chaos schedule of 0.11.0 is read with every field", () => {
  release.expectScheduleReads();
});

test("a scenario of 0.11.0 whose awaitLeader does not name the leader is read with every field, and passes", () => {
  release.expectScenarioReplays("scenario.json");
});

test.each(
  sample([
    ["saved-run.json", 1132],
    ["saved-run-for-apache.json", 1140],
  ] as const),
)("the saved run %s of 0.11.0 still fails the same way", (file, at) => {
  expect(release.replayRun(file, "../0.1.0/lock.mjs")).toMatchObject({
    seed: 1,
    violation: { property: "one at a time: the lock", at: expect.closeTo(at, -1) },
  });
});

// The trigger of the second cut has the field `after`, so that cut follows the program's call.
test.each([0, 4000])("a saved late write of 0.11.0 still fails the same way if the call is %i ms later", (later) => {
  vi.stubEnv("STARTS_AFTER", String(later));
  expect(release.replayRun("saved-late-write.json", "late-write.mjs")).toMatchObject({
    seed: 1,
    violation: { property: "two jobs", at: expect.closeTo(2140 + later, -1) },
  });
});

test.each(sample(["failed-campaign/commit-without-quorum-seed-1.json", "commit-without-quorum-seed-1.shrunk.json"]))(
  "the failure file %s of 0.11.0 is read with every field, and still violates its invariant",
  (file) => release.expectFailureReplays(file, "Q1"),
);

test("a simulation campaign's report from 0.11.0 keeps every field when merged", () => {
  release.expectReportMerges();
});
