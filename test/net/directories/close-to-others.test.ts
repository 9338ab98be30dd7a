/** Other users of the machine cannot read a server's data, also if Apache or an earlier release wrote the files. */
import fs from "node:fs";
import path from "node:path";
import { expect, onTestFinished, vi } from "vitest";
import type { FileName } from "../../../core/actor.ts";
import { writeSmallFile } from "../../../core/storage/disk/small-file.ts";
import { setAside } from "../../../core/storage/rewrite/set-aside.ts";
import { readBackupDirectory } from "../../../net/backup/file.ts";
import { seed } from "../../../net/backup/seed.ts";
import { readConfigFile } from "../../../net/config/file.ts";
import { runJobWriting } from "../../../net/data/writing-host.ts";
import { diagnose } from "../../../net/doctor/doctor.ts";
import { testWith } from "../../support/features.ts";
import { Site } from "../site.ts";

const test = testWith("file modes");
const SECRET = "db-password-4711";
const KEY = "data/sessionKey";
const VOLUMES = ["data", "logs"];

/** A stopped server whose log and snapshot have the secret. */
async function withSecret(): Promise<Site> {
  const site = await new Site("dataLogDir=./logs", "preAllocSize=64").start();
  const zk = await site.connect();
  await zk.create("/private", SECRET);
  await zk.close();
  await site.server.stop();
  await restart(site);
  return site;
}

/** Returns what the start has logged about other users. */
async function restart(site: Site): Promise<string[]> {
  site.log = "";
  await site.start();
  const zk = await site.connect();
  expect(Buffer.from((await zk.getData("/private")).data!).toString()).toBe(SECRET);
  await zk.close();
  await site.server.stop();
  return site.log.match(/^.*other users.*$/gm) ?? [];
}

const modeOf = (file: string, bits = 0o777): string => (fs.statSync(file).mode & bits).toString(8);
const namesIn = (site: Site): string[] =>
  VOLUMES.flatMap((volume) =>
    fs.readdirSync(site.path(volume), { recursive: true }).map((name) => path.join(volume, String(name))),
  );
const isDirectory = (file: string): boolean => fs.statSync(file).isDirectory();

function secretFiles(site: Site): string[] {
  return namesIn(site).filter(
    (name) => !isDirectory(site.path(name)) && fs.readFileSync(site.path(name)).includes(SECRET),
  );
}

function readableByOthers(site: Site): string[] {
  const allows = (name: string, bit: number): boolean =>
    name === "." || ((fs.statSync(site.path(name)).mode & bit) !== 0 && allows(path.dirname(name), 0o001));
  return secretFiles(site).filter((name) => allows(name, 0o004));
}

/** As Apache and 0.11.0 leave it, which have no key. */
function openToAll(site: Site): void {
  for (const name of [...VOLUMES, ...namesIn(site)].filter((one) => one !== KEY))
    fs.chmodSync(site.path(name), isDirectory(site.path(name)) ? 0o755 : 0o644);
  expect(readableByOthers(site)).not.toEqual([]);
}

/** The modes depend on the umask of the machine. */
function expectNewModes(site: Site): void {
  const [file, directory] = [0o640, 0o770].map((mode) => (mode & fs.statSync(site.path("data")).mode).toString(8));
  const directories = namesIn(site).filter((name) => isDirectory(site.path(name)));
  const modes = (names: string[]) => [...new Set(names.map((name) => modeOf(site.path(name))))];
  expect([modes(secretFiles(site)), modes(directories)]).toEqual([[file], [directory]]);
}

function replaceChmod(replacement: (file: string, chmod: () => void) => void): void {
  const real = fs.chmodSync;
  const spy = vi.spyOn(fs, "chmodSync").mockImplementation((file, mode) => {
    replacement(String(file), () => real(file, mode));
  });
  onTestFinished(() => spy.mockRestore());
}

function refuse(): never {
  throw Object.assign(new Error("EPERM: operation not permitted"), { code: "EPERM" });
}

test("new logs and snapshots, and their directories, are closed to other users", async () => {
  const site = await withSecret();
  expect(secretFiles(site).join()).toMatch(/snapshot\..*log\./);
  expectNewModes(site);
  expect(site.log).not.toContain("other users");
});

test("a start closes the history that an earlier server left open, and logs that once", async () => {
  const site = await withSecret();
  for (const name of [
    "data/set-aside.17/version-2/snapshot.1",
    "logs/set-aside.17/version-2/log.1",
    "data/before-restore.100000001/snapshot.1",
    "data/abandoned-restore.100000001",
    "logs/old.20270105-102737/version-2/log.1",
    "data/seeding.tmp/version-2/snapshot.1",
    "logs/version-2/truncated-17-log.1",
  ])
    site.write(name, SECRET);
  site.write("data/old.notes/text", "another program's");
  openToAll(site);
  fs.chmodSync(site.path("data/version-2"), 0o2775);
  const groupBits = modeOf(site.path("data/version-2"), 0o7777).slice(0, -1);

  await diagnose(site.file, {});
  expect(modeOf(site.path("logs/version-2"))).toBe("755");
  expect(await restart(site)).toEqual([expect.stringMatching(/^info closed .*data.version-2.*logs.version-2/)]);
  expect(readableByOthers(site)).toEqual([]);
  // Kubernetes' fsGroup relies on these bits.
  expect(modeOf(site.path("data/version-2"), 0o7777)).toBe(`${groupBits}0`);
  for (const name of [...VOLUMES, "data/old.notes"]) expect(modeOf(site.path(name))).toBe("755");
  expect(await restart(site)).toEqual([]);
});

testWith("file modes", "symbolic links")("a start follows a link only to a history", async () => {
  const site = await withSecret();
  fs.renameSync(site.path("logs/version-2"), site.path("disk"));
  const links = { "logs/version-2": "disk", "data/set-aside.1": "set-aside.1", "data/set-aside.2": "shared" };
  for (const [link, target] of Object.entries(links)) {
    fs.mkdirSync(site.path(target), { recursive: true });
    fs.chmodSync(site.path(target), 0o755);
    fs.symlinkSync(site.path(target), site.path(link));
  }
  fs.symlinkSync(site.path("gone"), site.path("data/set-aside.3"));
  expect(await restart(site)).toHaveLength(1);
  expect(Object.values(links).map((name) => modeOf(site.path(name)))).toEqual(["750", "750", "755"]);
});

test("in a directory of another owner, a start closes the server's own files", async () => {
  const site = await withSecret();
  site.write("logs/set-aside.17/version-2/damaged-16-log.1", SECRET);
  openToAll(site);
  replaceChmod((file, chmod) => (isDirectory(file) ? refuse() : chmod()));
  expect(await restart(site)).toEqual([expect.stringMatching(/^info closed/)]);
  expect(readableByOthers(site)).toEqual([]);
  expect(await restart(site)).toEqual([]);
});

test.each([
  ["refused", refuse],
  ["ignored", () => {}],
])("a server starts with a warning if chmod is %s", async (_, chmod) => {
  const site = await withSecret();
  openToAll(site);
  fs.chmodSync(site.path(KEY), 0o644);
  replaceChmod(chmod);
  expect(await restart(site)).toEqual([
    expect.stringMatching(/^warn cannot close .*data.version-2.*logs.version-2/),
    expect.stringMatching(/^warn cannot close the file sessionKey .*data.sessionKey/),
  ]);
});

test.each(["644", "640", "602"])("a start closes a copied sessionKey of mode %s, and keeps its key", async (mode) => {
  const site = await withSecret();
  const key = fs.readFileSync(site.path(KEY));
  fs.chmodSync(site.path(KEY), mode);
  expect(await restart(site)).toEqual([expect.stringMatching(/^info closed the file sessionKey/)]);
  expect([modeOf(site.path(KEY)), fs.readFileSync(site.path(KEY))]).toEqual(["600", key]);
  expect(await restart(site)).toEqual([]);
});

testWith("file modes", "symbolic links")("a start warns of an open file to which sessionKey is a link", async () => {
  const site = await withSecret();
  fs.renameSync(site.path(KEY), site.path("mounted"));
  fs.symlinkSync(site.path("mounted"), site.path(KEY));
  expect(await restart(site)).toEqual([]);
  fs.chmodSync(site.path("mounted"), 0o644);
  expect(await restart(site)).toEqual([expect.stringMatching(/^warn cannot close the file sessionKey/)]);
  expect(modeOf(site.path("mounted"))).toBe("644");
});

test("the files of a seed and of an offline repair are closed to others, and belong to the server", async () => {
  const site = await withSecret();
  // Only root can run these commands on another user's files.
  if (process.getuid!() === 0) for (const name of [...VOLUMES, ...namesIn(site)]) fs.chownSync(site.path(name), 7, 8);
  const config = readConfigFile(site.file);
  await seed(config, readBackupDirectory(config.dataDir, config.dataLogDir, config.server));
  const copy = "data/version-2/copy" as FileName;
  runJobWriting(config, (io) => writeSmallFile(io, copy, SECRET));
  runJobWriting(config, (io) => setAside(io, 17, [copy]));

  expect(secretFiles(site).join()).toMatch(/^(?=.*data.version-2.snapshot)(?=.*set-aside\.17)(?=.*old\.)/);
  expectNewModes(site);
  const owners = [...VOLUMES, ...namesIn(site)].map((name) => fs.statSync(site.path(name)));
  expect(new Set(owners.map(({ uid, gid }) => `${uid}:${gid}`)).size).toBe(1);
  expect(await restart(site)).toEqual([]);
});
