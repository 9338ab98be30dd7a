/** Real servers on damaged, cluttered and full disks. */
import fs from "node:fs";
import { expect, test } from "vitest";
import { SEED_MARK } from "../../net/directories/data-directory.ts";
import { has } from "../support/features.ts";
import { runVivarium } from "../support/launch.ts";
import { leaderFirst, Site, startThree } from "./site.ts";
import { BOOT_FILE } from "../../net/system/boot.ts";

const MiB = 2 ** 20;

async function write(site: Site, prefix: string, count: number, value: string | Uint8Array = "x"): Promise<void> {
  const zk = await site.connect();
  for (let i = 0; i < count; i++) await zk.create(`/${prefix}${i}`, value);
  await zk.close();
}
async function countOf(site: Site, prefix: string): Promise<number> {
  const zk = await site.connect();
  await zk.sync("/");
  const names = await zk.getChildren("/");
  await zk.close();
  return names.filter((name) => name.startsWith(prefix)).length;
}
function filesOf(site: Site, kind: string): string[] {
  const names = fs.readdirSync(site.path("data/version-2")).filter((name) => name.startsWith(`${kind}.`));
  return names.map((name) => site.path(`data/version-2/${name}`));
}
function editLog(site: Site, change: (bytes: Buffer) => unknown): void {
  const [file] = filesOf(site, "log");
  const bytes = fs.readFileSync(file!);
  change(bytes);
  fs.writeFileSync(file!, bytes);
}
const verify = (site: Site): number | null => runVivarium(["data", "verify", site.file]).status;

test("server and data verify both report a flipped bit next to zeros as damage, even after a power loss", async () => {
  const site = await new Site("preAllocSize=64").start();
  await write(site, "bitmap", 1, Buffer.concat([Buffer.from("HEADER"), Buffer.alloc(1024)]));
  await write(site, "acked", 50);
  await site.server.kill();
  editLog(site, (bytes) => (bytes[bytes.indexOf("HEADER")]! ^= 1));
  site.write(`data/${BOOT_FILE}`, "an earlier boot");
  expect(verify(site)).toBe(1);
  await expect(site.start()).rejects.toMatchObject({ exitCode: 3, message: expect.stringContaining("is damaged") });
});

test("server and data verify both report a long run of zeros in the txn log as damage", async () => {
  const site = await new Site().start();
  await write(site, "acked", 120, "x".repeat(100_000));
  await site.server.stop();
  editLog(site, (bytes) => bytes.fill(0, 4 * MiB, 8 * MiB));
  expect(verify(site)).toBe(1);
  await expect(site.start()).rejects.toMatchObject({ exitCode: 3, message: expect.stringContaining("is damaged") });
});

test("a standalone server exits with 3 without a log that only changed sessions and /zookeeper, and starts once it is back", async () => {
  const site = await new Site("preAllocSize=64", "txnLogSizeLimitInKb=1").start();
  for (const prefix of ["before", "zookeeper/own", "after"]) await write(site, prefix, 1, "x".repeat(2000));
  await site.server.stop();
  const middle = filesOf(site, "log").toSorted()[1]!;
  fs.renameSync(middle, site.path("moved"));
  expect(verify(site)).toBe(1);
  await expect(site.start()).rejects.toMatchObject({
    exitCode: 3,
    message: expect.stringContaining("transactions are missing"),
  });
  fs.renameSync(site.path("moved"), middle);
  expect(await countOf(await site.start(), "after")).toBe(1);
});

test("a dated backup directory next to version-2 only gets a warning, and a broken symlink is ignored", async () => {
  const site = await new Site().start();
  await write(site, "acked", 50);
  await site.server.stop();
  fs.copyFileSync(filesOf(site, "snapshot")[0]!, site.path("data/snapshot.20260105"));
  expect(verify(site)).toBe(0);
  expect(await countOf(await site.start(), "acked")).toBe(50);
  expect(site.log).toContain("warn dataDir: holds snapshot.20260105");
  await site.server.stop();
  if (has("symbolic links")) fs.symlinkSync("loop", site.path("data/loop"));
  expect(await countOf(await site.start(), "acked")).toBe(50);
});

test("a member without its snapshots is repaired from the leader", async () => {
  const sites = await startThree();
  const member = sites[1]!;
  await write(member, "acked", 5);
  await member.server.stop();
  for (const file of filesOf(member, "snapshot")) fs.rmSync(file);
  await member.start();
  await leaderFirst(sites);
  expect(await countOf(member, "acked")).toBe(5);
  expect(member.log).toContain("repaired from the leader");
});

test("with forceSync=no a server serves what precedes a hole, if the machine restarted even after a clean stop", async () => {
  const site = await new Site("forceSync=no", "preAllocSize=64").start();
  await write(site, "early", 20);
  await write(site, "late", 20, "y".repeat(1000));
  await site.server.stop();
  editLog(site, (bytes) => bytes.fill(0, 8192, 12_288));
  if (has("/proc")) expect(verify(site)).toBe(1);
  site.write(`data/${BOOT_FILE}`, "an earlier boot");
  expect(verify(site)).toBe(1);
  expect(await countOf(await site.start(), "early")).toBe(20);
});

test("a zeroed first byte of a log is damage after a power loss, also in a directory without marks", async () => {
  const site = await new Site("forceSync=no", "preAllocSize=64").start();
  await write(site, "acked", 50);
  await site.server.stop();
  editLog(site, (bytes) => (bytes[0] = 0));
  site.write(`data/${BOOT_FILE}`, "an earlier boot");
  fs.writeFileSync(site.file, fs.readFileSync(site.file, "utf8").replace("forceSync=no", "forceSync=yes"));
  expect(verify(site)).toBe(1);
  await expect(site.start()).rejects.toMatchObject({ exitCode: 3, message: expect.stringContaining("at offset 0") });
});

test("data verify and backup seed refuse a backup with a hole, from which a start would drop writes", async () => {
  const site = await new Site("forceSync=no", "preAllocSize=64").start();
  await write(site, "acked", 300);
  await site.server.stop();
  editLog(site, (bytes) => bytes.fill(0, 4096, 4608));
  fs.rmSync(site.path(`data/${BOOT_FILE}`), { force: true });
  expect(runVivarium(["data", "verify", site.file])).toMatchObject({
    status: 1,
    stdout: expect.stringMatching(/^DAMAGED log .* dropped=2\d\d[^]*^Recovery loses data/m),
  });
  expect(runVivarium(["data", "repair", site.file]).stdout).toContain("That start drops later writes");

  site.write(`data/${BOOT_FILE}`, "the boot of the machine that the backup is from");
  const target = new Site();
  const seed = () => runVivarium(["backup", "seed", target.file, site.path("data"), "--yes"]);
  const advice = has("/proc") ? "start a single server on a copy" : "is damaged";
  expect(seed()).toMatchObject({ status: 1, stderr: expect.stringContaining(advice) });
  const served = await countOf(await site.start(), "acked");
  await site.server.stop();
  expect(seed().status).toBe(0);
  expect(await countOf(await target.start(), "acked")).toBe(served);
});

test("data verify refuses the directory of an unfinished seed, as a start does", async () => {
  const site = await new Site().start();
  await site.server.stop();
  site.write(`data/${SEED_MARK}`, "");
  expect(verify(site)).toBe(3);
});

test("a copy of a log that was being written is refused with its cause, and serves after a repair", async () => {
  const site = await new Site("preAllocSize=64").start();
  await write(site, "before", 20);
  const firstBlock = fs.readFileSync(filesOf(site, "log")[0]!).subarray(0, 10_240);
  await write(site, "during", 20, "x".repeat(1000));
  await site.server.stop();
  editLog(site, (bytes) => bytes.set(firstBlock));
  const cause = "a copy that was made while the server wrote";
  expect(runVivarium(["data", "verify", site.file])).toMatchObject({
    status: 1,
    stdout: expect.stringContaining(cause),
  });
  await expect(site.start()).rejects.toMatchObject({ exitCode: 3, message: expect.stringContaining(cause) });
  expect(runVivarium(["data", "repair", site.file, "--yes"]).status).toBe(0);
  expect(await countOf(await site.start(), "before")).toBe(20);
});
