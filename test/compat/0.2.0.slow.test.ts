/**
 * What users stored with release 0.2.0 opens whole. Its commit 00d93169 wrote fixtures/0.2.0; never regenerate it.
 * No release writes saved runs of version 4, but 0.2.0 reads them: commit 625bd1a0 wrote saved-network-4.json.
 */
import fs from "node:fs";
import { describe, expect, test } from "vitest";
import type { Zxid } from "../../core/base/zxid.ts";
import { packZxid as z } from "../../core/base/zxid.ts";
import { QuorumConfig } from "../../core/quorum/config.ts";
import { OwnMembers } from "../../core/server/own-members.ts";
import { DiskRunner } from "../../core/storage/disk/disk-runner.ts";
import { Lineage } from "../../core/storage/member/lineage-file.ts";
import { findKept } from "../../net/data/kept.ts";
import { eventually, leaderFirst, Site } from "../net/site.ts";
import { runJob } from "../support/disk-jobs.ts";
import { metricOf, Release, SETTINGS, startAll } from "./release.ts";
import { fullOnly, fullTest } from "../support/size.ts";

const release = new Release("0.2.0");

describe("a standalone server's data directory written by 0.2.0", () => {
  test("still opens, with all its znodes", async () => {
    await release.expectTree(await release.fill("standalone").start(), "standalone.json");
  });

  test.each([
    ["newestLog", ["log/version-2/log.8"], "had written"],
    ["reached", ["log/version-2", "data/version-2/snapshot.7", "data/version-2/newestLog.8"], "had reached"],
  ])("refuses to start if its history ends before the mark %s", async (_, lost, message) => {
    const site = release.fill("standalone");
    for (const file of lost) fs.rmSync(site.path(file), { recursive: true });
    await expect(site.start()).rejects.toThrow(message);
  });
});

describe("an ensemble's data directories written by 0.2.0", () => {
  const spansIn = (lineage: string) => lineage.match(/^span .*/gm)!;
  const setAsideIn = (site: Site) => fs.readdirSync(site.path("data")).filter((name) => name.startsWith("set-aside."));

  test("still form a quorum that serves all znodes, and continues their lineage", async () => {
    const sites = await release.members("member-1", "member-2");
    await startAll(sites);
    const stored = spansIn(release.read("member-1/data/version-2/lineage"));
    for (const site of sites) {
      await release.expectTree(site, "members.json");
      expect(await metricOf(site, "repairs_finished")).toBe(0);
      expect(setAsideIn(site)).toEqual([]);
      const spans = spansIn(fs.readFileSync(site.path("data/version-2/lineage"), "utf8"));
      expect(spans.slice(0, stored.length)).toEqual(stored);
      expect(spans.length).toBeGreaterThan(stored.length);
    }
  });

  test.each([
    ["before it has met the ensemble", "member-of-other-history"],
    ["after it has noted the other history", "member-noted-other"],
    ["in the middle of the set-aside", "member-in-set-aside"],
    ["after the set-aside", "member-with-set-aside"],
  ])("a member with another history joins, and its set-aside data can be served: stopped %s", async (_, name) => {
    const sites = await release.members("member-1", "member-2", name);
    await startAll(sites.slice(0, 2));
    const member = await sites[2]!.start();
    await leaderFirst(sites);
    await release.expectTree(member, "members.json");

    const aside = setAsideIn(member);
    expect(aside).toHaveLength(1);
    const kept = await findKept(member.path("data"), member.path("log"));
    // The retry of an interrupted repair keeps the snapshot that the first attempt received.
    const received = { files: [expect.stringMatching(/damaged-\d+-snapshot\.400000000$/)], isPermanent: false };
    const retried = name === "member-in-set-aside" ? [received] : [];
    expect(kept).toMatchObject([{ name: aside[0], isPermanent: true }, ...retried]);
    const reader = new Site(...SETTINGS);
    for (const volume of ["data", "log"])
      fs.cpSync(member.path(`${volume}/${aside[0]}`), reader.path(volume), { recursive: true });
    await release.expectTree(await reader.start(), "set-aside.json");
  });

  test("keep the dynamic configuration of a reconfig that removed server 3", async () => {
    const DYNAMIC = "zoo.cfg.dynamic.100000009";
    const dynamic = await release.withFreePorts(`reconfigured-1/${DYNAMIC}`);
    const sites = [1, 2].map((id) => {
      const site = release.fill(`reconfigured-${id}`);
      site.write("zoo.cfg", "tickTime=2000\ninitLimit=10\nsyncLimit=5\n4lw.commands.whitelist=*\n");
      site.write(DYNAMIC, dynamic);
      return site.add(...SETTINGS, "dataDir=./data", "reconfigEnabled=true", `dynamicConfigFile=./${DYNAMIC}`);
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

test.each([
  [
    "member-noted-other",
    {
      isGivenUp: true,
      seededEpoch: undefined,
      spans: [
        { from: z(1, 0), after: 0, id: 0x823ca450 },
        { from: z(2, 0), after: z(1, 7), id: 0x93920c48 },
        { from: z(3, 0), after: z(1, 7), id: 0x1a166fc6 },
      ],
    },
  ],
  ["clone-seeded", { identity: undefined, isGivenUp: false, seededEpoch: 2, spans: [] }],
])("the file lineage that 0.2.0 wrote in %s is read with every field", (name, fields) => {
  const lineage = new Lineage();
  runJob(release.diskOf(name), (io) => lineage.load(io, { lastZxid: z(3, 5) }));
  expect(lineage).toMatchObject(fields);
});

// The file has checksums of the members' addresses, so a server on free ports would take it for another ensemble's.
describe("the file ownMembers written by 0.2.0", () => {
  const BEFORE = release.read("reconfigured-1/zoo.cfg.dynamic.100000000");
  const AFTER = release.read("reconfigured-1/zoo.cfg.dynamic.100000009");
  const CLONE = release.read("clone/zoo.cfg.dynamic.300000000");
  const RECONFIG = z(1, 9);

  /** Whether a configuration of this version in the data counts, if the configuration files have the members `own`. */
  function counts(name: string, own: string, version: Zxid): boolean {
    const parse = (text: string) => QuorumConfig.parse(text) as QuorumConfig;
    const record = new OwnMembers(new DiskRunner());
    runJob(release.diskOf(name), (io) =>
      record.load(io, parse(own), { isEmpty: false, logged: parse(AFTER), wasMember: true }),
    );
    return record.counts(version);
  }

  test.each([
    ["the members before it, which the operator has put back", BEFORE, false],
    ["the members after it", AFTER, true],
    ["members that the operator has edited", AFTER.replace(/^server\.2/m, "server.4"), false],
  ])("decides whether a logged reconfig counts: started with %s", (_, own, expected) => {
    expect(counts("reconfigured-1", own, RECONFIG)).toBe(expected);
  });

  test.each([
    ["clone-seeded", false],
    ["clone", true],
  ])("in %s ignores the source's reconfig, and counts later ones only once the clone has served", (name, expected) => {
    expect([counts(name, CLONE, RECONFIG), counts(name, CLONE, z(3, 1))]).toEqual([false, expected]);
  });
});

fullTest.each(["standalone", "member-1", "member-with-set-aside", "clone"])(
  "data verify accepts the data directory %s written by 0.2.0",
  (name) => release.expectVerifies(name),
);

test("a backup taken by 0.2.0 can still be restored", async () => {
  const site = await release.restoreBackup();
  await eventually(() => release.expectTree(site, "standalone.json"));
});

test.each([
  ...fullOnly(
    ["saved-run.json", "../0.1.0/lock.mjs", 1, { property: "one at a time: the lock", at: expect.closeTo(1132, -1) }],
    ["saved-values.json", "../0.1.0-2026-12-26/jobs.mjs", 1, { what: '4 nodes for {"name":"a","jobs":3}' }],
    ["saved-period.json", "late.mjs", 6, { what: "the job was created twice" }],
  ),
  ["saved-network-4.json", "network.mjs", 1, { what: "SYN sent again, failover delayed" }],
  ["saved-network-5.json", "network.mjs", 1, { what: "SYN sent again, failover at once" }],
])("the saved run %s of 0.2.0 still fails the same way", (file, program, seed, violation) => {
  expect(release.replayRun(file, program)).toMatchObject({ seed, violation });
});

fullTest.each(["failed-campaign/commit-without-quorum-seed-1.json", "commit-without-quorum-seed-1.shrunk.json"])(
  "the failure file %s of 0.2.0 is read with every field, and still violates its invariant",
  (file) => release.expectFailureReplays(file, "Q1"),
);

fullTest("a simulation campaign's report from 0.2.0 keeps every field when merged", () => {
  release.expectReportMerges();
});

test("a chaos fault schedule from 0.2.0 is read with every field", () => {
  release.expectScheduleReads();
});
