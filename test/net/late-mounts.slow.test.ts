/** Disks are mounted under members that have started without them. */
import fs from "node:fs";
import { expect, vi, onTestFinished } from "vitest";
import { BOOT_FILE } from "../../net/system/boot.ts";
import { testWith } from "../support/features.ts";
import { logs, posix, remove } from "./changed-files.ts";
import {
  contentsOf,
  countWrites,
  killAll,
  mount,
  RESTART,
  startMembers,
  unmount,
  waitsWith,
  WARNING,
  write,
} from "./late-mounts.ts";
import { leaderFirst, Site, startAll } from "./site.ts";

/** Stops one member after 30 writes. The others acknowledge 20 more, and crash. */
async function lagAndCrash(lines?: string[]) {
  const [leader, follower, lagging] = await startMembers(lines);
  await write(lagging, "early", 30);
  await lagging.server.stop();
  await write(leader, "late", 20);
  await killAll([leader, follower]);
  return { lagging, others: [leader, follower] };
}

const stopAll = (sites) => Promise.all(sites.map(({ server }) => server.stop()));

posix.each([
  ["the sample's settings", undefined],
  ["db.autocreate", []],
])("with %s, waiting members change nothing on disks that appear just before they write", async (_, lines) => {
  const { lagging, others } = await lagAndCrash(lines);
  const disks = others.map((site) => unmount(site));
  await Promise.all(others.map((site) => site.start()));
  // The first message of the third member makes them note their loss. The disks arrive at the first call for that.
  const before = [];
  const { stat } = fs.promises;
  let isDue = () => false;
  vi.spyOn(fs.promises, "stat").mockImplementation((...args) => {
    for (const [i, site] of others.entries()) if (isDue(site)) before[i] ??= mount(site, disks[i]);
    return stat(...args);
  });
  onTestFinished(() => void vi.restoreAllMocks());
  isDue = (site) => site.log.includes("may have had one");
  for (const site of others) site.log = "";
  await lagging.start();
  for (const site of others) await logs(site, "may have had one");
  const halts = await Promise.all(others.map(({ server }) => server.halted));
  for (const { reason } of halts) expect(reason).toMatch(/writes nothing there.*If a disk was mounted under/);
  expect(others.map(contentsOf)).toEqual(before);
  await Promise.all(others.map((site) => site.start()));
  expect(await countWrites([lagging, ...others])).toBe(50);
});

posix.each([
  ["logs", ["log"], "logsAppeared"],
  ["dataDir", ["data"], "foreignFiles"],
  ["disks", ["data", "log"], "logsAppeared"],
])("members that started without their %s advise a restart, also after a crash", async (_, volumes, name) => {
  const sites = await startMembers();
  await write(sites[0], "n", 30);
  await killAll(sites);
  const disks = sites.map((site) => unmount(site, volumes));
  for (let run = 0; run < 2; run++) {
    if (run > 0) await killAll(sites);
    await Promise.all(sites.map((site) => site.start()));
    for (const site of sites) await waitsWith(site, { kind: "data" });
  }
  const before = sites.map((site, i) => mount(site, disks[i]));
  for (const site of sites) await waitsWith(site, { ...RESTART, name });
  for (const { reason } of await stopAll(sites)) expect(reason).toContain("start this server again");
  expect(sites.map(contentsOf)).toEqual(before);
  for (const { log } of sites) expect(log).not.toMatch(/only copy|were restored/);
  expect(await countWrites(await startAll(sites))).toBe(30);
});

posix.each([
  ["it serves", false],
  ["a crash", true],
])("a member that has served under its mount points warns against a stop: after %s", async (_, crashes) => {
  const [leader, follower, member] = await startMembers();
  await write(member, "early", 30);
  await member.server.stop();
  const disks = unmount(member);
  await leaderFirst([leader, follower, await member.start()]);
  await write(member, "late", 20);
  await killAll([leader, follower]);
  if (crashes) {
    await member.server.kill();
    await member.start();
  }
  await waitsWith(member, { name: "noQuorum" });
  const before = mount(member, disks);
  await waitsWith(member, WARNING);
  // A leader would have it accept an epoch.
  await startAll([leader, follower]);
  await waitsWith(member, WARNING);
  expect(contentsOf(member)).toEqual(before);
});

posix("a member that has data under its mount points keeps running if it is elected as the disks appear", async () => {
  const [leader, follower, member] = await startMembers();
  await member.server.stop();
  const disks = unmount(member);
  await leaderFirst([leader, follower, await member.start()]);
  await write(member, "n", 20);
  await killAll([leader, follower, member]);
  await member.start();
  let before;
  const { stat } = fs.promises;
  member.log = "";
  vi.spyOn(fs.promises, "stat").mockImplementation((...args) => {
    if (/leading|following|elected/.test(member.log)) before ??= mount(member, disks);
    return stat(...args);
  });
  onTestFinished(() => void vi.restoreAllMocks());
  await follower.start();
  await waitsWith(member, WARNING);
  expect(contentsOf(member)).toEqual(before);
});

posix("a waiting member whose directories are removed and made again is repaired", async () => {
  const [leader, follower, member] = await startMembers();
  await write(member, "n", 30);
  await killAll([leader, follower, member]);
  await member.start();
  for (const volume of ["data", "log"]) {
    fs.renameSync(member.path(`${volume}/version-2`), member.path(`${volume}/old`));
    fs.mkdirSync(member.path(`${volume}/version-2`), { recursive: true });
    remove(member.path(`${volume}/old`));
  }
  await logs(member, "are complete again");
  await follower.start();
  expect(await countWrites([member, follower])).toBe(30);
});

posix("members that started without their logs advise a restart when the logs are copied back", async () => {
  const sites = await startMembers();
  await write(sites[0], "n", 30);
  await killAll(sites);
  for (const site of sites) fs.renameSync(site.path("log"), site.path("away"));
  await Promise.all(sites.map((site) => site.start()));
  for (const site of sites) await waitsWith(site, { name: "logsMissing" });
  for (const site of sites) fs.cpSync(site.path("away/version-2"), site.path("log/version-2"), { recursive: true });
  for (const site of sites) await waitsWith(site, { name: "logsAppeared" });
  await stopAll(sites);
  expect(await countWrites(await startAll(sites))).toBe(30);
});

/** A killed server whose log disk has the marker of an earlier boot, and is not mounted. */
async function afterPowerLoss(isMember: boolean) {
  const sites = isMember
    ? await startMembers()
    : [await new Site("dataLogDir=./log", "preAllocSize=16").withId(1).start()];
  const [site] = sites;
  if (isMember) await write(site, "n", 3);
  await killAll(sites);
  site.write(`log/${BOOT_FILE}`, "an earlier boot");
  // A disk is recognized by a server's files.
  if (!isMember) site.write("log/version-2/log.1", "");
  const [disk] = unmount(site, ["log"]);
  onTestFinished(() => void vi.restoreAllMocks());
  return { site, disk };
}

const SERVERS = [
  ["a member", true],
  ["a single server", false],
] as const;
const REFUSED = { exitCode: 3, message: expect.stringMatching(/^\S.* is not the directory that this server started/) };

testWith("/proc").each(SERVERS)("%s ends its start at whichever check finds a late log disk", async (_, isMember) => {
  const { site, disk } = await afterPowerLoss(isMember);
  const { stat } = fs.promises;
  let [left, before, refusals] = [-1, undefined, 0];
  vi.spyOn(fs.promises, "stat").mockImplementation((file, options) => {
    const isStarting = !fs.existsSync(site.path(`log/${BOOT_FILE}`));
    if (isStarting && file === site.path("log/version-2") && left-- === 0) [, before] = mount(site, [disk]);
    return stat(file, options);
  });
  for (; ; refusals++) {
    [left, site.log] = [refusals, ""];
    const outcome = await site.start().catch((error) => error);
    if (left >= 0) break;
    expect(outcome).toMatchObject(REFUSED);
    expect(contentsOf(site)[1]).toEqual(before);
    disk.unmount();
  }
  left = -1;
  expect(refusals).toBeGreaterThan(5);
});

testWith("/proc").each(SERVERS)(
  "%s leaves the boot marker of a disk that appears as it is opened",
  async (_, isMember) => {
    const { site, disk } = await afterPowerLoss(isMember);
    const { openSync } = fs;
    let before;
    vi.spyOn(fs, "openSync").mockImplementation((file, flags, mode) => {
      if (String(file).endsWith(BOOT_FILE) && flags & fs.constants.O_CREAT) before ??= mount(site, [disk])[1];
      return openSync(file, flags, mode);
    });
    await expect(site.start()).rejects.toMatchObject(REFUSED);
    expect(contentsOf(site)[1]).toEqual(before);
  },
);
