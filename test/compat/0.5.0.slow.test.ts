/** What users stored with release 0.5.0 opens whole. Its commit 217ddc24 wrote fixtures/0.5.0; never regenerate it. */
import { describe, expect, test } from "vitest";
import { packZxid } from "../../core/base/zxid.ts";
import { Lineage } from "../../core/storage/member/lineage-file.ts";
import { ADMIN, eventually, shell, Site } from "../net/site.ts";
import { runJob } from "../support/disk-jobs.ts";
import { runVivarium } from "../support/launch.ts";
import { metricOf, Release, SETTINGS, startAll } from "./release.ts";
import { fullTest, sample } from "../support/size.ts";

const release = new Release("0.5.0");

const linesOf = (text: string) =>
  text
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line));

/** The nodes of an export by their paths, without their versions and the fields that 0.5.0 did not write. */
function nodesOf(text: string) {
  const nodes = linesOf(text).slice(1, -1);
  return Object.fromEntries(
    nodes.map(({ version: _version, counter: _counter, czxid: _czxid, ...node }) => [node.path, node]),
  );
}

test("a standalone server's data directory written by 0.5.0 still opens, with all its znodes", async () => {
  await release.expectTree(await release.fill("standalone").start(), "standalone.json");
});

// Members 1 and 2 went back to old volumes, and member 3 has later writes.
describe("a member that 0.5.0 left waiting for a choice between two histories", () => {
  test("reads every field of that choice from the file lineage", () => {
    const lineage = new Lineage();
    runJob(release.diskOf("member-with-choice"), (io) => lineage.load(io, { lastZxid: packZxid(4, 5) }));
    expect(lineage.openChoice).toEqual({ kind: "fork", id: 0xddf61ffc, spanIds: [0x8c3122d4, 0x79a39755, 0xeabdb5] });
  });

  test("still waits, while the other members serve their data", async () => {
    const sites = await release.members("member-1", "member-2", "member-with-choice");
    const member = await sites[2]!.add(...ADMIN).start();
    const others = sites.slice(0, 2);
    await startAll(others);
    await eventually(async () =>
      expect(await (await member.http("status")).json()).toMatchObject({
        server_state: "not serving",
        waiting: { kind: "ensemble", reason: expect.stringContaining("--copy ddf61ffc:0x400000005") },
      }),
    );
    for (const site of others) {
      await release.expectTree(site, "members.json");
      expect(await metricOf(site, "repairs_finished")).toBe(0);
    }
  });

  test("has all its later writes", async () => {
    await release.expectTree(await release.fill("member-with-choice").start(), "later.json");
  });
});

fullTest.each(["standalone", "member-1"])("data verify accepts the data directory %s written by 0.5.0", (name) =>
  release.expectVerifies(name),
);

test("a backup saved by 0.5.0 can still be restored", async () => {
  const site = await release.restoreBackup();
  await eventually(() => release.expectTree(site, "standalone.json"));
});

test("a server does not start from a seed in which 0.5.0 was killed, until the seed is repeated", async () => {
  const site = release.fill("standalone-in-seed");
  await expect(site.start()).rejects.toThrow("seeding.unfinished");
  expect(runVivarium(["backup", "seed", site.file, release.path("backup")]).status).toBe(0);
  await release.expectTree(await site.start(), "standalone.json");
});

test.each(sample(["export.jsonl", "live-export.jsonl"]))(
  "%s of 0.5.0 is imported with its data, ACLs and modes",
  async (file) => {
    const site = await new Site(...SETTINGS).start();
    const output = await shell(`127.0.0.1:${site.server.clientPort}`, `import -y "${release.path(file)}"\n`);
    expect(output).toContain("this export lacks sequence counters");
    await site.server.stop();
    const { stdout } = runVivarium(["data", "export", site.file, "/app"]);
    expect(nodesOf(stdout), output).toEqual(nodesOf(release.read(file)));
  },
);

fullTest("a saved run of 0.5.0 still fails the same way", () => {
  expect(release.replayRun("saved-run.json", "../0.1.0/lock.mjs")).toMatchObject({
    seed: 1,
    violation: { property: "one at a time: the lock", at: expect.closeTo(1132, -1) },
  });
});

fullTest.each(["failed-campaign/commit-without-quorum-seed-1.json", "commit-without-quorum-seed-1.shrunk.json"])(
  "the failure file %s of 0.5.0 is read with every field, and still violates its invariant",
  (file) => release.expectFailureReplays(file, "Q1"),
);

fullTest("a simulation campaign's report from 0.5.0 keeps every field when merged", () => {
  release.expectReportMerges();
});
