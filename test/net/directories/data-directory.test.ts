import { spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterEach, expect, test } from "vitest";
import { configFromSettings, parseConfig } from "../../../net/config/file.ts";
import type { Settings } from "../../../net/config/file.ts";
import { openDirectories } from "../../../net/directories/data-directory.ts";
import type { DataDirectories } from "../../../net/directories/data-directory.ts";
import { startServer } from "../../../net/server.ts";
import { has, testWith } from "../../support/features.ts";
import { until } from "../../support/until.ts";
import { startErrorOf } from "../start-error.ts";

const root = fs.mkdtempSync(path.join(os.tmpdir(), "vivarium-directories-"));
let count = 0;
const opened: DataDirectories[] = [];
afterEach(() => {
  for (const directories of opened.splice(0)) directories.release();
  fs.rmSync(root, { recursive: true, force: true });
});

function fresh(): string {
  return path.join(root, String(count++));
}
function open(settings: Settings): DataDirectories {
  const directories = openDirectories(configFromSettings({ clientPort: 0, ...settings }));
  opened.push(directories);
  return directories;
}
const complaint = (settings: Settings) => startErrorOf(() => open(settings));

/** The file with which a process claims a directory. */
function claimOf(directory: string, pid: number, began: number): string {
  const { dev, ino } = fs.statSync(directory, { bigint: true });
  return path.join(directory, `.vivarium.${pid}.${began}.${dev}-${ino}.lock`);
}

test("missing data directories are created, each with its version-2", () => {
  const [dataDir, dataLogDir] = [path.join(fresh(), "deep"), fresh()];
  open({ dataDir, dataLogDir });
  expect(fs.statSync(path.join(dataDir, "version-2")).isDirectory()).toBe(true);
  expect(fs.statSync(path.join(dataLogDir, "version-2")).isDirectory()).toBe(true);
});

test("datadir.autocreate=false does not create missing directories", () => {
  const dataDir = fresh();
  const { message, exitCode } = complaint({ dataDir, "datadir.autocreate": false });
  expect(message).toBe(
    `dataDir: ${path.join(dataDir, "version-2")} does not exist and datadir.autocreate is false; check that the volume is mounted`,
  );
  expect(exitCode).toBe(3);
});

test("a path that cannot be a directory is a one-line error that names the file and key", () => {
  const dataDir = fresh();
  fs.mkdirSync(root, { recursive: true });
  fs.writeFileSync(dataDir, "");
  const config = parseConfig(`clientPort=0\ndataDir=${dataDir.replaceAll("\\", "\\\\")}`, "zoo.cfg");
  expect(() => openDirectories(config)).toThrow(
    `zoo.cfg:2: dataDir: ${dataDir} cannot be used (part of the path is a file)`,
  );
});

test("a directory in use is refused, and free again after release", () => {
  const dataDir = fresh();
  const first = open({ dataDir });
  expect(complaint({ dataDir }).message).toMatch(/is in use by this process/);
  first.release();
  open({ dataDir });
});

test("releasing a directory tolerates a lock file that cannot be removed", () => {
  const dataDir = fresh();
  const directories = open({ dataDir });
  // As on a file system with errors: every operation on the lock file fails.
  fs.rmSync(dataDir, { recursive: true });
  fs.writeFileSync(dataDir, "");
  directories.release();
  expect(fs.readFileSync(dataDir, "utf8")).toBe("");
});

test("a directory locked by a live process is refused; a dead process or a recycled pid holds no lock", () => {
  const dataDir = fresh();
  fs.mkdirSync(dataDir, { recursive: true });
  // Only Linux tells when a process started.
  const stat = has("/proc") ? fs.readFileSync(`/proc/${process.ppid}/stat`, "utf8") : undefined;
  const start = Number(stat?.slice(stat.lastIndexOf(")") + 2).split(" ")[19] ?? 0);
  const claim = (pid: number, began: number): string => claimOf(dataDir, pid, began);
  fs.writeFileSync(claim(process.ppid, start), "");
  const { message, exitCode } = complaint({ dataDir });
  const hint = `. If that process runs no server, delete ${claim(process.ppid, start)}`;
  expect(message).toBe(`dataDir: ${dataDir} is in use by process ${process.ppid}; stop that server first${hint}`);
  expect(exitCode).toBe(3);
  if (stat === undefined) fs.rmSync(claim(process.ppid, start));
  else fs.renameSync(claim(process.ppid, start), claim(process.ppid, start + 1));
  fs.writeFileSync(claim(0x7fff_fff0, start), "");
  open({ dataDir });
  expect(fs.readdirSync(dataDir).filter((name) => name.endsWith(".lock")).length).toBe(1);
});

test("a copy of a data directory can be opened while a server runs on the original", () => {
  const [dataDir, copy] = [fresh(), fresh()];
  open({ dataDir });
  fs.cpSync(dataDir, copy, { recursive: true });
  open({ dataDir: copy });
  expect(fs.readdirSync(copy).filter((name) => name.endsWith(".lock")).length).toBe(1);
  expect(complaint({ dataDir }).message).toMatch(/is in use by this process/);
});

test("the server id is read from the myid file if there is one", () => {
  const dataDir = fresh();
  expect(open({ dataDir }).serverId).toBeUndefined();
  opened.pop()!.release();
  fs.writeFileSync(path.join(dataDir, "myid"), "7\n");
  expect(open({ dataDir }).serverId).toBe(7);
  opened.pop()!.release();
  fs.writeFileSync(path.join(dataDir, "myid"), "seven\n");
  expect(complaint({ dataDir }).message).toMatch(/myid:1: "seven" is not a server id/);
});

test.each<[string, Settings]>([
  ["a single server", {}],
  ["a member", { "server.255": "localhost:1:2", standaloneEnabled: false, initLimit: 5, syncLimit: 5 }],
])("%s does not start with TTL nodes if its id makes session ids look like TTLs", (_who, settings) => {
  const dataDir = fresh();
  fs.mkdirSync(dataDir, { recursive: true });
  fs.writeFileSync(path.join(dataDir, "myid"), "255\n");
  const { message, exitCode } = complaint({ dataDir, extendedTypesEnabled: true, ...settings });
  expect(message).toBe(
    `extendedTypesEnabled: requires a server id of at most 254, and ${path.join(dataDir, "myid")} says 255`,
  );
  expect(exitCode).toBe(2);
  expect(open({ dataDir, ...settings }).serverId).toBe(255);
});

test("txn logs in the snapshot directory, or snapshots in the log directory, are detected", async () => {
  const [dataDir, dataLogDir] = [fresh(), fresh()];
  const start = () => startServer({ clientPort: 0, clientPortAddress: "127.0.0.1", dataDir, dataLogDir });
  await (await start()).stop();
  fs.writeFileSync(path.join(dataDir, "version-2/log.1"), "");
  await expect(start()).rejects.toThrow(/^dataDir: holds log\.1/);
  fs.rmSync(path.join(dataDir, "version-2/log.1"));
  fs.writeFileSync(path.join(dataLogDir, "version-2/snapshot.0"), "");
  await expect(start()).rejects.toThrow(/^dataLogDir: holds snapshot\.0/);
});

testWith("links to directories")("a dataLogDir that is a link to dataDir counts as the same directory", async () => {
  const [dataDir, dataLogDir] = [fresh(), fresh()];
  fs.mkdirSync(dataDir, { recursive: true });
  fs.symlinkSync(dataDir, dataLogDir, "junction");
  for (let i = 0; i < 2; i++) {
    const server = await startServer({ clientPort: 0, clientPortAddress: "127.0.0.1", dataDir, dataLogDir });
    expect((await server.stop()).code).toBe(0);
  }
});

test("a dataLogDir that differs from dataDir only in case is the same directory if the file system says so", () => {
  const [dataDir, dataLogDir] = [path.join(root, "data"), path.join(root, "DATA")];
  open({ dataDir, dataLogDir });
  expect(fs.readdirSync(dataLogDir).filter((name) => name.endsWith(".lock"))).toHaveLength(1);
});

testWith("/proc", "a POSIX shell")("a zombie process does not keep a data directory locked", async () => {
  const dataDir = fresh();
  fs.mkdirSync(dataDir, { recursive: true });
  // The shell execs `sleep`, which never reaps the shell's child, so that child becomes a zombie.
  const child = 'while read -r name < /proc/$$/comm && [ "$name" != sleep ]; do :; done';
  const parent = spawn("sh", ["-c", `{ ${child}; } & echo $!; exec sleep 60`], {
    stdio: ["ignore", "pipe", "ignore"],
  });
  try {
    const [line] = (await once(parent.stdout, "data")) as [Buffer];
    const stat = (): string[] => fs.readFileSync(`/proc/${Number(String(line))}/stat`, "utf8").split(" ");
    await until("the child has ended", () => stat()[2] === "Z");
    fs.writeFileSync(claimOf(dataDir, Number(String(line)), Number(stat()[21])), "");
    open({ dataDir });
  } finally {
    parent.kill("SIGKILL");
  }
});
