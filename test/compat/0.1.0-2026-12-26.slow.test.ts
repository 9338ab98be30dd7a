/** What users stored with 0.1.0 of 2026-12-26 opens whole. Its commit ecc76f8 wrote the fixtures; never regenerate them. */
import fs from "node:fs";
import { describe, expect, test } from "vitest";
import { eventually, leaderFirst, Site, threeSites } from "../net/site.ts";
import { metricOf, Release, SETTINGS, startAll } from "./release.ts";
import { fullOnly, fullTest, sample } from "../support/size.ts";

const release = new Release("0.1.0-2026-12-26");

describe("a standalone server's data directory written by 0.1.0 of 2026-12-26", () => {
  test("still opens, with all its znodes", async () => {
    await release.expectTree(await release.fill("standalone").start(), "standalone.json");
  });

  test("refuses to start if its newest txn log has been deleted", async () => {
    const site = release.fill("standalone");
    fs.rmSync(site.path("log/version-2/log.8"));
    await expect(site.start()).rejects.toThrow("log.8");
  });
});

describe("an ensemble's data directories written by 0.1.0 of 2026-12-26", () => {
  test.each([
    ["two that logged every write", ["member-1", "member-2"]],
    ["one of them just after a SNAP", ["member-1", undefined, "member-after-snap"]],
  ])("still form a quorum that serves all znodes: %s", async (_, names) => {
    const sites = await release.members(...names);
    await startAll(sites);
    for (const site of sites) {
      await release.expectTree(site, "members.json");
      expect(await metricOf(site, "repairs_finished")).toBe(0);
    }
  });

  test("record which members have joined, so a wiped member is known to have lost its data", async () => {
    const sites = await threeSites([...SETTINGS]);
    await startAll([release.fill("member-1", sites[0]!), release.fill("member-2", sites[1]!)]);
    await leaderFirst([sites[0]!, sites[1]!, await sites[2]!.start()]);
    await release.expectTree(sites[2]!, "members.json");
    expect(await metricOf(sites[2]!, "repairs_finished")).toBe(1);
    expect(sites[2]!.log).toContain("knows this server as a member");
  });

  test("finish an interrupted repair, and keep the damaged files that it had moved away", async () => {
    const sites = await release.members("member-1", "member-2", "member-in-repair");
    await startAll(sites);
    await release.expectTree(sites[2]!, "members.json");
    expect(await metricOf(sites[2]!, "repairs_finished")).toBe(1);
    const aside = fs
      .readdirSync(release.path("member-in-repair"), { recursive: true, encoding: "utf8" })
      .filter((name) => name.includes("damaged-"));
    expect(aside).toHaveLength(2);
    for (const name of aside)
      expect(fs.readFileSync(sites[2]!.path(name))).toEqual(fs.readFileSync(release.path(`member-in-repair/${name}`)));
  });

  test("keep the dynamic configuration of a reconfig that removed server 3", async () => {
    const DYNAMIC = "zoo.cfg.dynamic.100000009";
    // Only the paths and the ports change, because those of the fixture may be in use.
    const dynamic = await release.withFreePorts(`reconfigured-1/${DYNAMIC}`);
    const sites = [1, 2].map((id) => {
      const site = release.fill(`reconfigured-${id}`, new Site());
      site.write("zoo.cfg", release.read(`reconfigured-${id}/zoo.cfg`).replaceAll(/(?<==)\/.*\/r\d(?=\/)/g, site.root));
      site.write(DYNAMIC, dynamic);
      return site;
    });
    await startAll(sites);
    for (const site of sites) {
      await release.expectTree(site, "reconfigured.json");
      const conf = await site.word("conf");
      expect(conf.match(/^server\..*/gm)).toEqual(dynamic.trim().split("\n"));
      expect(conf).toContain("version=100000009");
    }
  });
});

test.each(sample(["standalone", "member-1", "member-after-snap", "reconfigured-1"]))(
  "data verify accepts the data directory %s written by 0.1.0 of 2026-12-26",
  (name) => release.expectVerifies(name),
);

test("a backup taken by 0.1.0 of 2026-12-26 can still be restored", async () => {
  const site = await release.restoreBackup();
  await eventually(() => release.expectTree(site, "standalone.json"));
});

test.each([
  ...fullOnly([
    "saved-run.json",
    "../0.1.0/lock.mjs",
    { property: "one at a time: the lock", at: expect.closeTo(1132, -1) },
  ]),
  ["saved-values.json", "jobs.mjs", { property: "no duplicates", what: '4 nodes for {"name":"a","jobs":3}' }],
])("the run %s saved by 0.1.0 of 2026-12-26 still fails the same way", (file, program, violation) => {
  expect(release.replayRun(file, program)).toMatchObject({ seed: 1, violation });
});

fullTest.each([
  ["failed-campaign/commit-without-quorum-seed-1.json", "Q1"],
  ["ack-before-sync-standalone-seed-1.shrunk.json", "D2"],
])("the old failure file %s is read with every field, and still violates invariant %s", (file, invariant) => {
  release.expectFailureReplays(file, invariant);
});

fullTest("a simulation campaign's report from 0.1.0 of 2026-12-26 keeps every field when merged", () => {
  release.expectReportMerges();
});

test("a chaos fault schedule from 0.1.0 of 2026-12-26 is read with every field", () => {
  release.expectScheduleReads();
});
