/** Another process changes the files of real servers while they run. */
import fs from "node:fs";
import path from "node:path";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { diagnose } from "../../net/doctor/doctor.ts";
import { has } from "../support/features.ts";
import { runVivarium } from "../support/launch.ts";
import {
  COMPLETE,
  compress,
  contentsOf,
  countAfterStart,
  errorsOf,
  filesOf,
  lockOf,
  logs,
  posix,
  remove,
  replace,
  underWrites,
  withNodes,
} from "./changed-files.ts";
import { ADMIN, eventually, leaderFirst, Site, startThree } from "./site.ts";

function flipByte(file) {
  const bytes = fs.readFileSync(file);
  bytes[bytes.length >> 1] ^= 1;
  fs.writeFileSync(file, bytes);
}

/** Changes what `stat` reports for the files of a site. */
function distortStat(site, distort) {
  const [statSync, stat] = [fs.statSync, fs.promises.stat];
  const distorted = (file, found) =>
    String(file).startsWith(site.root) && typeof found?.ino === "bigint" ? Object.assign(found, distort(found)) : found;
  vi.spyOn(fs, "statSync").mockImplementation((file, options) => distorted(file, statSync(file, options)));
  vi.spyOn(fs.promises, "stat").mockImplementation(async (file, options) => distorted(file, await stat(file, options)));
  onTestFinished(() => void vi.restoreAllMocks());
}

describe("a single server", () => {
  const targets = {
    "its current log": (site) => filesOf(site, "log.", "log").at(-1),
    "a log between the snapshot and the current one": (site) => filesOf(site, "log.", "log").at(-2),
    "its newest snapshot": (site) => filesOf(site, "snapshot.").at(-1),
    "its mark": (site) => filesOf(site, "newestLog.").at(-1),
    "its lock": lockOf,
    "version-2 of its logs": (site) => site.path("log/version-2"),
    "its whole dataDir": (site) => site.path("data"),
    ...(has("/proc") && { "its boot marker": (site) => site.path("log/.vivarium.boot") }),
  };
  posix.each(Object.entries(targets))("that loses %s says so, and then survives a kill", async (_, select) => {
    const { site, zk } = await withNodes(30, "dataLogDir=./log", "txnLogSizeLimitInKb=1");
    const file = select(site);
    remove(file);
    await logs(site, COMPLETE);
    expect(errorsOf(site)[0]).toContain(file);
    expect(await site.word("mntr")).toMatch(/zk_lost_files_count\t[1-9]/);
    expect(fs.existsSync(lockOf(site))).toBe(true);
    expect(fs.existsSync(site.path("log/.vivarium.boot"))).toBe(has("/proc"));
    await zk.create("/later");
    await zk.close();
    await site.server.kill();
    expect(await countAfterStart(site)).toBe(31);
  });

  posix("that is stopped right after a cleaner has emptied its directory saves its tree first", async () => {
    const { site, zk } = await withNodes(10);
    await zk.close();
    filesOf(site, "").forEach(remove);
    expect(await site.server.stop()).toMatchObject({ code: 0 });
    expect(await countAfterStart(site)).toBe(10);
  });

  posix("whose next log cannot be created without its directory fails no write", async () => {
    const { site, zk } = await withNodes(0, "snapCount=20");
    remove(site.path("data/version-2"));
    await Promise.all(Array.from({ length: 200 }, (_, i) => zk.create(`/n${i}`)));
    await zk.close();
    await site.server.kill();
    expect(await countAfterStart(site)).toBe(200);
  });

  const conflicts = {
    "its log is replaced": (site) => replace(filesOf(site, "log.")[0]),
    "its log is cut in place": (site) => fs.truncateSync(filesOf(site, "log.")[0], 100),
    "an older copy is written over its files": (site) => {
      for (const file of filesOf(site, "")) {
        const bytes = fs.readFileSync(file);
        fs.writeFileSync(file, path.basename(file).startsWith("log.") ? bytes.fill(0, 100) : bytes);
      }
    },
    "its snapshot is replaced by another of the same size": (site) => {
      flipByte(filesOf(site, "snapshot.")[0]);
      replace(filesOf(site, "snapshot.")[0]);
    },
    "a byte of its snapshot is changed in place": (site) => flipByte(filesOf(site, "snapshot.")[0]),
    "a later snapshot appears": (site) => site.write("data/version-2/snapshot.ffff", "other"),
    "an older copy takes the place of its directory": (site) => {
      fs.cpSync(site.path("data/version-2"), site.path("copy"), { recursive: true });
      remove(site.path("data/version-2"));
      fs.cpSync(site.path("copy"), site.path("data/version-2"), { recursive: true });
    },
    "a server in another container takes the lock": (site) =>
      fs.renameSync(lockOf(site), site.path("data/.vivarium.1.1.1-1.lock")),
    "its volume is unmounted": (site) => {
      filesOf(site, "").forEach(remove);
      distortStat(site, ({ dev }) => ({ dev: dev + 1n }));
    },
  };
  posix.each(Object.entries(conflicts))("writes nothing, serves a backup and exits with 3 if %s", async (_, act) => {
    const { site, zk } = await withNodes(5, ...ADMIN);
    act(site);
    const before = contentsOf(site);
    await logs(site, "taking no writes");
    await expect(zk.create("/refused")).rejects.toMatchObject({ code: "NOTREADONLY" });
    expect(await (await site.connect()).getChildren("/")).toHaveLength(6);
    expect(await (await site.http("status")).json()).toMatchObject({ waiting: { name: "foreignFiles" } });
    expect(await site.word("mntr")).toContain("zk_files_incomplete\t1");
    expect(await site.word("isro")).toBe("ro");
    expect(await (await site.http("isro")).json()).toMatchObject({ read_only: true });
    expect((await site.http("../ready")).status).toBe(200);
    expect(await (await site.http("snapshot", { headers: { authorization: "ip" } })).text()).toContain("/n4");
    expect(await site.server.stop()).toMatchObject({ code: 3 });
    expect(contentsOf(site)).toEqual(before);
  });

  test("exits with 3 if an older copy is written over its log right after a write", async () => {
    const { site, zk } = await withNodes(5);
    const [log] = filesOf(site, "log.");
    const older = fs.readFileSync(log);
    await zk.create("/later");
    await zk.close();
    fs.writeFileSync(log, older);
    expect(await site.server.stop()).toMatchObject({ code: 3, reason: expect.stringContaining(log) });
  });

  posix("goes on if its newest snapshot is compressed", async () => {
    const { site, zk } = await withNodes(5);
    compress(filesOf(site, "snapshot.")[0]);
    await logs(site, COMPLETE);
    await zk.close();
    expect(await site.server.stop()).toMatchObject({ code: 0 });
    expect(await countAfterStart(site)).toBe(5);
  });

  posix.each(["before", "after"])("names a compressed log, which is moved away %s the stop", async (when) => {
    const { site, zk } = await withNodes(5);
    await zk.close();
    const [log] = filesOf(site, "log.");
    compress(log, "1.gz");
    await logs(site, "move them out of that directory");
    expect(site.log).not.toContain(COMPLETE);
    if (when === "before") remove(`${log}.1.gz`);
    expect(await site.server.stop()).toMatchObject({ code: when === "before" ? 0 : 3 });
    if (when === "after") {
      await expect(site.start()).rejects.toThrow(`${log}.1.gz is compressed`);
      expect(runVivarium(["data", "repair", site.file, "--yes"]).stdout).toContain(`set ${log}.1.gz aside`);
    }
    expect(await countAfterStart(site)).toBe(5);
  });

  test("does not start from a log that is only partly decompressed", async () => {
    const { site, zk } = await withNodes(10);
    await zk.close();
    await site.server.stop();
    const [log] = filesOf(site, "log.");
    const part = fs.readFileSync(log).subarray(0, 300);
    compress(log);
    fs.writeFileSync(log, part);
    await expect(site.start()).rejects.toThrow("is compressed");
  });

  posix("does not take its own lock of an earlier directory for another server's", async () => {
    const { site } = await withNodes(1);
    fs.renameSync(lockOf(site), lockOf(site).replace(/\d+\.lock$/, "1.lock"));
    await logs(site, COMPLETE);
    expect(await site.server.stop()).toMatchObject({ code: 0 });
  });

  posix("writes no txn into a file that has taken the name of its log", async () => {
    const { site, zk } = await withNodes(1, "preAllocSize=1024");
    const [log] = filesOf(site, "log.");
    replace(log);
    const before = fs.readFileSync(log);
    // A large write opens the log once more, for direct access.
    await zk.create("/large", "x".repeat(100_000)).catch(() => {});
    expect(fs.readFileSync(log).equals(before)).toBe(true);
  });

  test("does not append to another process's file with the name of its next log", async () => {
    const site = await new Site().start();
    const log = site.write("data/version-2/log.1", "from a backup");
    await expect((await site.connect()).create("/refused")).rejects.toMatchObject({ code: "NOTREADONLY" });
    expect(fs.readFileSync(log, "utf8")).toBe("from a backup");
    expect(JSON.stringify(await diagnose(site.file, {}))).toContain("a server is running on this directory");
  });

  test.each(["at once", "after it has refused writes"])("that cannot list its files exits with 3, %s", async (when) => {
    const { site, zk } = await withNodes(1);
    const denied = Object.assign(new Error("EACCES: permission denied"), { code: "EACCES" });
    const spy = vi.spyOn(fs.promises, "readdir").mockRejectedValue(denied);
    onTestFinished(() => spy.mockRestore());
    if (when !== "at once") {
      await logs(site, "taking no writes");
      await expect(zk.create("/refused")).rejects.toMatchObject({ code: "NOTREADONLY" });
    }
    expect(await site.server.stop()).toMatchObject({ code: 3, reason: expect.stringContaining("EACCES") });
  });

  posix("refuses writes while its files cannot be written, and takes them again afterwards", async () => {
    const { site, zk } = await withNodes(5);
    remove(site.path("data/version-2"));
    site.write("data/version-2", "a file in the way");
    await eventually(async () => expect(await site.word("srvr why")).toContain("filesUnwritable"));
    await expect(zk.create("/refused")).rejects.toMatchObject({ code: "NOTREADONLY" });
    remove(site.path("data/version-2"));
    await logs(site, COMPLETE);
    expect(await site.word("isro")).toBe("rw");
    await zk.create("/later");
    await zk.close();
    await site.server.kill();
    expect(await countAfterStart(site)).toBe(6);
  });
});

describe("no alarm", () => {
  const expectQuiet = async (site) => {
    expect(await site.server.stop()).toMatchObject({ code: 0 });
    expect(errorsOf(site)).toEqual([]);
  };

  test("for a purge of all but the newest snapshot and the later logs, a copy, or new times", async () => {
    const { site, zk } = await withNodes(0, "snapCount=40");
    let count = 0;
    const snapshots = () => filesOf(site, "snapshot.").filter((file) => !file.endsWith(".tmp"));
    while (snapshots().length < 5) await zk.create(`/n${count++}`);
    await zk.create("/last");
    await zk.close();
    const [newest, ...older] = snapshots().toReversed();
    const zxid = (file) => Number.parseInt(path.extname(file).slice(1), 16);
    [
      ...older,
      ...filesOf(site, "log.")
        .slice(0, -1)
        .filter((log) => zxid(log) <= zxid(newest)),
    ].forEach(remove);
    site.write("data/version-2/snapshot.1.gz", "an old snapshot, compressed");
    for (const file of [newest, ...filesOf(site, "log.")]) {
      fs.copyFileSync(file, site.path(path.basename(file)));
      fs.utimesSync(file, 1, 1);
    }
    await expectQuiet(site);
    expect(await countAfterStart(site)).toBe(count + 1);
  });

  let serial = 0n;
  test.each([
    ["all 0", () => 0n],
    ["different at each call", () => ++serial],
  ])("if inode numbers are %s, and there are no times of birth", async (_, inode) => {
    const site = new Site();
    distortStat(site, (found) => ({ birthtimeNs: found.ctimeNs, ...(found.isFile() && { ino: inode() }) }));
    const zk = await (await site.start()).connect();
    for (let i = 0; i < 50; i++) await zk.create(`/n${i}`);
    await zk.close();
    await expectQuiet(site);
  });

  test("for a replaced myid", async () => {
    const [site] = await startThree();
    replace(site.path("data/myid"));
    await expectQuiet(site);
  });
});

describe("three members", () => {
  posix.each(["data/version-2", "data"])("lose no write if every %s is removed under load", async (name) => {
    const sites = await startThree("preAllocSize=64", "snapCount=500");
    const { more, expectAfterKill } = await underWrites(sites);
    await more();
    for (const site of sites) remove(site.path(name));
    for (const site of sites) await logs(site, COMPLETE);
    await more();
    await expectAfterKill();
  });

  posix(
    "a leader with a replaced epoch file leaves its role, says why, and returns once that file is gone",
    async () => {
      const [leader, ...others] = await startThree();
      const file = leader.path("data/version-2/acceptedEpoch");
      replace(file);
      await eventually(async () => expect(await leader.word("srvr why")).toContain(`${file} was replaced`));
      expect(await leader.word("srvr")).toContain("not currently serving");
      await leaderFirst(others);
      expect(fs.readFileSync(file, "utf8")).toBe("1");
      remove(file);
      await leaderFirst([leader, ...others]);
    },
  );
});
