/** What users stored with release 0.7.0 opens whole. Its commit 04bbbc74 wrote fixtures/0.7.0; never regenerate it. */
import { expect, test } from "vitest";
import { eventually, shell } from "../net/site.ts";
import { runVivarium } from "../support/launch.ts";
import { linesOf, Release } from "./release.ts";
import { sample } from "../support/size.ts";

const release = new Release("0.7.0");

test("a standalone server's data directory written by 0.7.0 still opens, with all its znodes", async () => {
  await release.expectTree(await release.fill("standalone").start(), "standalone.json");
});

test("members' data directories written by 0.7.0 still open without a repair, with all their znodes", () =>
  release.expectMembersOpen());

test.each(["standalone", "member-1"])("data verify accepts the data directory %s written by 0.7.0", (name) =>
  release.expectVerifies(name),
);

test("a backup saved by 0.7.0 can still be restored", async () => {
  const site = await release.restoreBackup();
  await eventually(() => release.expectTree(site, "standalone.json"));
});

test("an export of 0.7.0 is imported with its data, ACLs, modes, counters and versions", () =>
  release.expectImports("export.jsonl"));

// In standalone-with-wrong-acls, one session has given /app/bytes and /app/secret the ACL world:anyone:ra.
test("an export of version 3 by 0.7.0 restores the ACLs that a session had replaced", async () => {
  const site = await release.fill("standalone-with-wrong-acls").start();
  const zk = await site.connect();
  await zk.addAuth("digest", "ann:secret");
  const paths = ["/app/bytes", "/app/secret"];
  const acls = () => Promise.all(paths.map(async (path) => (await zk.getACL(path)).acl));
  expect(await acls()).toEqual(paths.map(() => [{ perms: 17, scheme: "world", id: "anyone" }]));
  const copy = site.write("acls.jsonl", release.read("acls.jsonl"));
  const output = await shell(`127.0.0.1:${site.server.clientPort}`, `import -y -acls "${copy}"\n`);
  const before = JSON.parse(release.read("standalone.json"));
  expect(await acls(), output).toEqual(paths.map((path) => before[path].acl));
});

test("an export of those ACLs has every value that 0.7.0 wrote", () => {
  const [{ version, ...head }, ...rest] = linesOf(release.read("acls.jsonl"));
  expect(version).toBe(3);
  const { file } = release.fill("standalone-with-wrong-acls");
  const { stdout } = runVivarium(["data", "export", file, "/app", "--acls-set-by", head.aclsSetBy]);
  expect(linesOf(stdout)).toMatchObject([head, ...rest]);
});

test("a chaos schedule of 0.7.0 with copy and delay is read with every field", () => {
  release.expectScheduleReads();
});

test("a scenario of 0.7.0 with removed files and an expired session is read with every field, and passes", () => {
  release.expectScenarioReplays("scenario.json");
});

test("a saved run of 0.7.0 still fails the same way", () => {
  expect(release.replayRun("saved-run.json", "../0.1.0/lock.mjs")).toMatchObject({
    seed: 1,
    violation: { property: "one at a time: the lock", at: expect.closeTo(1132, -1) },
  });
});

test.each(sample(["failed-campaign/commit-without-quorum-seed-1.json", "commit-without-quorum-seed-1.shrunk.json"]))(
  "the failure file %s of 0.7.0 is read with every field, and still violates its invariant",
  (file) => release.expectFailureReplays(file, "Q1"),
);

test("a simulation campaign's report from 0.7.0 keeps every field when merged", () => {
  release.expectReportMerges();
});
