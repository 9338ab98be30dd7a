import { spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import path from "node:path";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { BOOT_FILE, bootId } from "../../../net/system/boot.ts";
import { claimDirectory, releaseDirectory } from "../../../net/system/directories.ts";
import { BootMarker } from "../../../net/data/power-loss.ts";
import { testWith } from "../../support/features.ts";
import { failCalls } from "../failing-calls.ts";
import { replaceFlock } from "./replace-flock.ts";
import { Site } from "../site.ts";
import { startErrorOf } from "../start-error.ts";

const EARLIER_BOOT = "00000000-0000-4000-8000-000000000000\n";
const YEAR_MS = 365 * 86_400_000;
const onLinux = testWith("/proc", "a POSIX shell");

function claim(site: Site): string {
  const lock = claimDirectory(site.root, "dataDir");
  onTestFinished(() => releaseDirectory(lock));
  return lock;
}
const locksOf = (site: Site) => fs.readdirSync(site.root).filter((name) => name.endsWith(".lock"));

/** Under the name that 0.6.0 writes and looks for. Its locks are empty. */
function leaveLock(site: Site, pid: number, content: string, time?: number): string {
  const stat = fs.readFileSync(`/proc/${pid}/stat`, "utf8");
  const start = stat.slice(stat.lastIndexOf(")") + 2).split(" ")[19];
  const { dev, ino } = fs.statSync(site.root, { bigint: true });
  const lock = site.write(`.vivarium.${pid}.${start}.${dev}-${ino}.lock`, content);
  if (time !== undefined) fs.utimesSync(lock, new Date(time), new Date(time));
  return lock;
}

describe.each([
  ["this process", process.pid],
  ["another live process", process.ppid],
])("a lock with the id and start time of %s", (_who, pid) => {
  onLinux.each([
    ["names an earlier boot", EARLIER_BOOT, undefined],
    ["is empty and older than the boot", "", 1000],
  ])("is dead if it %s", (_what, content, time) => {
    const site = new Site();
    leaveLock(site, pid, content, time);
    expect(fs.readFileSync(claim(site), "utf8")).toBe(bootId());
    expect(locksOf(site)).toHaveLength(1);
  });

  onLinux.each([0, 1, -1])("is live if new and empty, despite an old marker and a clock step of %i years", (years) => {
    const site = new Site();
    site.write(BOOT_FILE, EARLIER_BOOT);
    // The file system's clock may differ from this process's, by which its own lock is judged.
    const lock = leaveLock(site, pid, "", pid === process.pid ? Date.now() : undefined);
    const now = Date.now() + years * YEAR_MS;
    const spies = [vi.spyOn(Date, "now").mockReturnValue(now), vi.spyOn(fs, "fstatSync")];
    spies[1].mockImplementation((fd) => Object.assign(fs.statSync(`/proc/self/fd/${fd}`), { mtimeMs: now }));
    onTestFinished(() => spies.forEach((spy) => spy.mockRestore()));
    expect(() => claim(site)).toThrow("is in use by");
    expect(locksOf(site)).toEqual([path.basename(lock)]);
  });

  onLinux("is live if it cannot be read", () => {
    const site = new Site();
    failCalls(leaveLock(site, pid, EARLIER_BOOT), (call) => (call === "readFile" ? "EIO" : undefined));
    expect(() => claim(site)).toThrow("is in use by");
  });
});

onLinux("a lock of this name and boot that this process does not hold is taken over, as in a resumed VM", () => {
  const site = new Site();
  const lock = leaveLock(site, process.pid, bootId());
  expect(claim(site)).toBe(lock);
});

onLinux.each(["lock", "marker"])("a lock that looks old is live if the %s names this boot", (where) => {
  const site = new Site();
  leaveLock(site, process.ppid, where === "lock" ? bootId() : "", 1000);
  site.write(BOOT_FILE, where === "marker" ? bootId() : EARLIER_BOOT);
  expect(() => claim(site)).toThrow("is in use by");
});

onLinux.each(["lock", "log"])("an empty lock that looks old is live if its process has the %s open", async (which) => {
  const site = new Site();
  const holder = spawn("sh", ["-c", 'read -r file; exec 3<"$file"; echo; read -r _']);
  onTestFinished(async () => void (await once((holder.stdin.end(), holder), "close")));
  const lock = leaveLock(site, holder.pid!, "", 1000);
  holder.stdin.write(`${which === "lock" ? lock : site.write("version-2/log.1", "")}\n`);
  await once(holder.stdout, "data");
  expect(() => claim(site)).toThrow("is in use by");
});

test("a lock holds although the disk is too full for its content", () => {
  const site = new Site();
  failCalls(site.root, (call) => (call === "write" ? "ENOSPC" : undefined));
  fs.utimesSync(claim(site), 1, 1);
  expect(() => claim(site)).toThrow("is in use by this process");
});

test("without flock, a removed lock can be claimed again, and one release closes both", () => {
  const site = new Site();
  replaceFlock("exit 71");
  let open = 0;
  failCalls(site.root, (call) => void (open += Number(call === "open") - Number(call === "close")));
  fs.rmSync(claim(site));
  releaseDirectory(claim(site));
  expect([open, locksOf(site)]).toEqual([0, []]);
});

test("a directory that cannot be listed is refused with the cause, and left unlocked", () => {
  const site = new Site();
  const errors = ["EIO"];
  failCalls(site.root, (call) => (call === "readdir" ? errors.pop() : undefined));
  const { message, exitCode } = startErrorOf(() => claim(site));
  expect([message, exitCode, locksOf(site)]).toEqual([`dataDir: ${site.root} cannot be used (EIO)`, 3, []]);
});

onLinux.each(["open", "writeFile", "ftruncate", "fsync"])("boot marker: a failed %s warns once", (failing) => {
  const site = new Site();
  const levels: string[] = [];
  const marker = new BootMarker(site.root, true, { log: (level) => void levels.push(level) });
  const errors = ["ENOSPC", "ENOSPC"];
  failCalls(site.root, (call) => (call === failing ? errors.pop() : undefined));
  expect([marker.set(), marker.set()]).toEqual([false, false]);
  marker.retry();
  expect(levels).toEqual(["warn", "info"]);
  fs.rmSync(site.path(BOOT_FILE));
  expect(marker.set()).toBe(true);
  expect(fs.readFileSync(site.path(BOOT_FILE), "utf8")).toBe(bootId());
});
