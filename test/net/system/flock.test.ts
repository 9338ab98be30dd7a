import fs from "node:fs";
import { expect, onTestFinished } from "vitest";
import { diagnose } from "../../../net/doctor/doctor.ts";
import { claimDirectory, claimDirectoryAgain, isLocked, releaseDirectory } from "../../../net/system/directories.ts";
import { flock } from "../../../net/system/flock.ts";
import { canFlock, testWith } from "../../support/features.ts";
import { Site } from "../site.ts";
import { replaceFlock } from "./replace-flock.ts";

const test = testWith("flock", "/proc");
const IN_USE = "is in use by another process, which may run in another container";

function claim(directory: string): string {
  const file = claimDirectory(directory, "dataDir");
  onTestFinished(() => releaseDirectory(file));
  return file;
}

/** As a holder whose process is invisible. */
function hold(directory: string): void {
  const fd = fs.openSync(directory, "r");
  onTestFinished(() => fs.closeSync(fd));
  expect(flock(fd, () => true)).toBe("locked");
}

test("the lock outlasts a refused claim, a probe, a copy and the removal of its file, and ends with the release", () => {
  const site = new Site();
  const directory = site.path("long".repeat(50));
  fs.mkdirSync(directory);
  const file = claim(directory);
  expect(() => claim(directory)).toThrow("is in use by this process");
  fs.cpSync(directory, site.path("copy"), { recursive: true });
  fs.rmSync(file);
  expect([isLocked(directory), canFlock(directory), canFlock(site.path("copy"))]).toEqual([true, false, true]);
  releaseDirectory(file);
  expect([isLocked(directory), canFlock(directory), fs.readdirSync(directory)]).toEqual([false, true, []]);
});

test("a holder with this process's id and start time is another process, and keeps its file", () => {
  const { root } = new Site();
  const file = claim(root);
  const content = fs.readFileSync(file);
  releaseDirectory(file);
  hold(root);
  fs.writeFileSync(file, content);
  expect(() => claim(root)).toThrow(IN_USE);
  expect(fs.readFileSync(file)).toEqual(content);
});

test("a lock that is taken for a moment, as by doctor, refuses no start", () => {
  const site = new Site();
  replaceFlock(`[ -e "${site.path("tried")}" ] && exec flock "$@"; : > "${site.path("tried")}"; exit 1`);
  claim(site.root);
  expect(() => claim(site.root)).toThrow("is in use by this process");
});

test("a claim of 0.12.0 refuses a start, which then gives up its flock", () => {
  const { root } = new Site();
  const file = claim(root);
  releaseDirectory(file);
  fs.writeFileSync(file.replace(/vivarium\.\d+\.\d+/, `vivarium.${process.ppid}.0`), "");
  expect(() => claim(root)).toThrow(`is in use by process ${process.ppid}`);
  expect(canFlock(root)).toBe(true);
});

test("a running server does not take a new directory that another holds, and frees its old one", async () => {
  const site = new Site().withId(1);
  const file = claim(site.path("data"));
  fs.renameSync(site.path("data"), site.path("moved"));
  fs.mkdirSync(site.path("data"));
  hold(site.path("data"));
  await expect(claimDirectoryAgain(file, "dataDir")).rejects.toThrow(IN_USE);
  expect([fs.readdirSync(site.path("data")), canFlock(site.path("moved"))]).toEqual([[], true]);
});

test.for([
  ["is missing", undefined, "the program flock is missing; install util-linux"],
  ["is refused by the file system", "echo 'flock: 3: No locks available' >&2; exit 71", "flock: 3: No locks available"],
  ["fails as that of BusyBox does", "echo 'flock: Not supported' >&2; exit 1", "flock: Not supported"],
  ["is killed", "kill -9 $$", "flock has failed"],
])("if flock %s, the start and doctor warn, and the lock file still holds", async ([, script, reason]) => {
  replaceFlock(script);
  const site = await new Site("preAllocSize=16").start();
  const warning = `dataDir: the lock holds only within this container (${reason})`;
  expect(site.log).toContain(warning);
  expect(JSON.stringify(await diagnose(site.file, {}))).toContain(warning);
  await expect(site.start()).rejects.toThrow("is in use by this process");
});
