/** What users stored with 0.1.0 of 2026-12-25 opens whole. Its commit ed0b5ce wrote the fixtures; never regenerate them. */
import fs from "node:fs";
import { describe, expect, test } from "vitest";
import { eventually, leaderFirst, Site, threeSites } from "../net/site.ts";
import { Release, startAll } from "./release.ts";
import { fullTest } from "../support/size.ts";

const release = new Release("0.1.0-2026-12-25");

const BEFORE = ["before0", "before1", "before2"];
const ALL = ["after0", "after1", "after2", ...BEFORE];

async function nodesOf(site: Site) {
  const zk = await site.connect();
  await zk.sync("/");
  const names = (await zk.getChildren("/")).filter((name) => name !== "zookeeper").sort();
  await zk.close();
  return names;
}

async function threeMembers() {
  return (await threeSites(["dataLogDir=./log"])).map((site) => release.fill("member", site));
}

test("a failing run saved by 0.1.0 of 2026-12-25 replays with the same failure", () => {
  const violation = { property: "one at a time: the lock", at: expect.closeTo(1131, -1) };
  expect(release.replayRun("saved-run.json", "../0.1.0/lock.mjs")).toMatchObject({ seed: 1, violation });
});

test("two data directories written by 0.1.0 of 2026-12-25 form an ensemble that serves all znodes", async () => {
  const sites = (await threeMembers()).slice(1);
  await startAll(sites);
  for (const site of sites) expect(await nodesOf(site)).toEqual(ALL);
});

test.each(["repair-requested", "repair-receiving"])(
  "a member with 0.1.0 of 2026-12-25's repair marker file %s finishes its repair from the leader",
  async (note) => {
    const sites = await threeMembers();
    sites[2]!.write("data/version-2/rewriting", release.read(note));
    await startAll(sites);
    expect(await nodesOf(sites[2]!)).toEqual(ALL);
    expect(sites[2]!.log).toContain("repaired from the leader");
  },
);

test("a backup taken by 0.1.0 of 2026-12-25 can still be restored", async () => {
  expect(await nodesOf(await release.restoreBackup())).toEqual(BEFORE);
});

test("a failure file from 0.1.0 of 2026-12-25 keeps every field, and still violates its invariant", () => {
  release.expectFailureReplays("failed-campaign/commit-without-quorum-seed-1.json", "Q1");
});

fullTest("a simulation campaign's report from 0.1.0 of 2026-12-25 keeps every field when merged", () => {
  release.expectReportMerges();
});

test("a chaos fault schedule from 0.1.0 of 2026-12-25 is read with every field", () => {
  release.expectScheduleReads();
});

describe("a restore from backup that was interrupted under 0.1.0 of 2026-12-25", () => {
  const [LEFTOVER, MOVED] = ["data/restore.6500000001", "before-restore.6500000001"];
  function move(site: Site, from: string, to: string) {
    site.write(to, fs.readFileSync(site.path(from)));
    fs.rmSync(site.path(from));
  }
  /** The steps of that release, in its order. */
  const STEPS: ((site: Site) => void)[] = [
    (site) => move(site, "data/version-2/snapshot.0", `data/${MOVED}/snapshot.0`),
    (site) => move(site, "log/version-2/log.100000001", `log/${MOVED}/log.100000001`),
    (site) => ["accepted", "current"].forEach((kind) => site.write(`data/version-2/${kind}Epoch`, "101")),
    (site) => move(site, LEFTOVER, "data/version-2/snapshot.6500000001"),
  ];
  function interrupt(site: Site, steps: number) {
    release.fill("interrupted-restore", site);
    for (const step of STEPS.slice(0, steps)) step(site);
  }

  test.each([0, 1, 2, 3, 4])("after %i steps undoes no write of the other members", async (steps) => {
    const sites = await threeMembers();
    interrupt(sites[2]!, steps);
    // The highest id, and first to start: it wins any election that it may take part in.
    for (const site of sites.toReversed()) await site.start();
    await eventually(async () => {
      await leaderFirst(sites);
      for (const site of sites) expect(await nodesOf(site)).toEqual(ALL);
    });
    expect(fs.existsSync(sites[2]!.path(LEFTOVER))).toBe(false);
  });

  test.each([0, 1, 2, 3, 4])("after %i steps is finished by a standalone server", async (steps) => {
    const site = new Site("dataLogDir=./log");
    interrupt(site, steps);
    // Left by a later release before a downgrade.
    site.write("data/version-2/newestLog.100000001", "");
    expect(await nodesOf(await site.start())).toEqual(BEFORE);
    expect(fs.readdirSync(site.path(`log/${MOVED}`))).toEqual(["log.100000001"]);
  });
});
