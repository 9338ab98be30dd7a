/** Members with the production sample's settings, whose disks can be mounted while they run. */
import { execFileSync, spawnSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { expect, onTestFinished } from "vitest";
import { ADMIN, eventually, leaderFirst, startAll, threeSites } from "./site.ts";

const SAMPLE = ["db.autocreate=false"];

/** `unmount` leaves the mount point with what was written under it. */
interface Disk {
  mount(): void;
  unmount(): void;
}

/**
 * Moves a directory to a disk of its own, which is mounted there. `REAL_MOUNTS` is `bind` for the same device, or `tmpfs`
 * for another, and needs a private mount namespace: see .ci/full. Without it, two renames stand for a bind mount.
 */
function diskAt(directory: string): Disk {
  const kind = process.env["REAL_MOUNTS"];
  return kind === undefined ? renamedDisk(directory) : realDisk(directory, kind);
}

function renamedDisk(directory: string): Disk {
  fs.mkdirSync(`${directory}.under`);
  const exchange = (away: string, back: string) => {
    fs.renameSync(directory, `${directory}.${away}`);
    fs.renameSync(`${directory}.${back}`, directory);
  };
  return { mount: () => exchange("under", "disk"), unmount: () => exchange("disk", "under") };
}

function realDisk(directory: string, kind: string): Disk {
  const device = `${directory}.disk`;
  fs.mkdirSync(device);
  if (kind === "tmpfs") execFileSync("mount", ["-t", "tmpfs", "none", device]);
  fs.cpSync(directory, device, { recursive: true });
  fs.rmSync(directory, { recursive: true });
  fs.mkdirSync(directory);
  onTestFinished(() => [directory, device].forEach((one) => spawnSync("umount", ["--lazy", one])));
  const mount = () => void execFileSync("mount", ["--bind", device, directory]);
  mount();
  return { mount, unmount: () => void execFileSync("umount", [directory]) };
}

/** Every file of both volumes, with its bytes. A member takes its own lock away when it stops. */
export function contentsOf(site) {
  return ["data", "log"].map((volume) => contentsBelow(site.path(volume)));
}

function contentsBelow(directory: string) {
  const names = fs.readdirSync(directory, { recursive: true, encoding: "utf8" }).toSorted();
  const files = names.filter((name) => !name.endsWith(".lock") && fs.statSync(path.join(directory, name)).isFile());
  return Object.fromEntries(files.map((name) => [name, fs.readFileSync(path.join(directory, name), "base64")]));
}

/** Three members that serve, the leader first. */
export async function startMembers(lines = SAMPLE) {
  const sites = await threeSites(["dataLogDir=./log", "tickTime=200", "preAllocSize=16", ...ADMIN, ...lines]);
  for (const site of sites) site.write("data/initialize", "");
  return startAll(sites);
}

export async function write(site, prefix: string, count: number) {
  const zk = await site.connect();
  for (let i = 0; i < count; i++) await zk.create(`/${prefix}${i}`);
  await zk.close();
}

export async function countWrites(sites) {
  const zk = await (await leaderFirst(sites))[0].connect();
  return (await zk.getChildren("/")).length - 1;
}

export const killAll = (sites) => Promise.all(sites.map(({ server }) => server.kill()));

/** Takes disks away from a stopped member. As in a container, `myid` is under the mount point too. */
export function unmount(site, volumes = ["data", "log"]): Disk[] {
  const id = fs.readFileSync(site.path("data/myid"));
  const disks = volumes.map((volume) => diskAt(site.path(volume)));
  for (const disk of disks) disk.unmount();
  site.write("data/myid", id);
  return disks;
}

/** Mounts the disks, and returns what the member's directories then hold. */
export function mount(site, disks: readonly Disk[]) {
  for (const disk of disks) disk.mount();
  return contentsOf(site);
}

async function waitingOf(site) {
  return (await (await site.http("status")).json()).waiting;
}

export const waitsWith = (site, expected) =>
  eventually(async () => expect(await waitingOf(site)).toMatchObject(expected));

export const RESTART = { reason: expect.stringContaining("Once all its disks are mounted, stop this server") };
export const WARNING = { name: "foreignFiles", reason: expect.stringContaining("may have the only copy") };
