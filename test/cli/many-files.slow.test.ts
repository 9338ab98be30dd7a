/**
 * The work of a server and of its tools is linear in the number of files. V8 counts how often each block of the product
 * runs, at two sizes. INTEROP_PROGRAM names another release's command.
 */
import fs from "node:fs";
import path from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { Ensemble } from "../interop/support/ensemble.ts";
import { leaveBehind, metric } from "../interop/support/old-members.ts";
import { fourLetterWord, Process, run } from "../interop/support/processes.ts";
import { directoryForFile } from "../support/file-directory.ts";
import { BUSY_NODE, oldData, writeOldData } from "../support/old-data.ts";
import { BUILT_COMMAND } from "../support/project.ts";
import { until } from "../support/until.ts";
import { fullOnly } from "../support/size.ts";

const PROGRAM = process.env["INTEROP_PROGRAM"] ?? BUILT_COMMAND;
const FEW = 60;
const MANY = 10 * FEW;
const root = directoryForFile("vivarium-many-files-");
const newDirectory = () => fs.mkdtempSync(path.join(root, "run-"));

/** For each function, the count of its busiest block. */
async function countSteps(act, logs) {
  const directory = newDirectory();
  await act({ logs, logsPerEpoch: 1, preAllocBytes: 512 }, { NODE_V8_COVERAGE: directory });
  const scripts = fs
    .readdirSync(directory)
    .flatMap((name) => JSON.parse(fs.readFileSync(path.join(directory, name), "utf8")).result);
  const steps = new Map();
  for (const { url, functions } of scripts.filter((script) => /\/dist\/(core|net|cli)\//.test(script.url)))
    for (const { functionName, ranges } of functions)
      steps.set(`${url} ${functionName}@${ranges[0].startOffset}`, Math.max(...ranges.map(({ count }) => count)));
  return steps;
}

/** Sorting grows by a factor of 16, and a square by 100. Timers add steps too, but far fewer than a square has. */
async function expectLinear(act) {
  const few = await countSteps(act, FEW);
  const many = await countSteps(act, MANY);
  const grownBy = (factor) => [...many].filter(([place, count]) => count > factor * (few.get(place) ?? 0));
  expect(grownBy(8).filter(([, count]) => count >= MANY)).not.toEqual([]);
  expect(grownBy(40).filter(([, count]) => count > MANY ** 2 / 4)).toEqual([]);
}

const CHANGES = {
  "intact data": () => {},
  "only the oldest snapshot": (files) =>
    snapshotsOf(files)
      .slice(1)
      .forEach((file) => fs.rmSync(file)),
  "snapshots that are cut short": (files) =>
    snapshotsOf(files)
      .slice(1)
      .forEach((file) => fs.truncateSync(file, 20)),
  "every other log": (files) =>
    files.filter((file, i) => /log\.\w+$/.test(file) && i % 2 === 0).forEach((file) => fs.rmSync(file)),
  "snapshots whose digests the logs contradict": (files, age) => {
    const other = oldData({ ...age, left: 3 }).files;
    for (const file of snapshotsOf(files)) fs.writeFileSync(file, other.get(`data/version-2/${path.basename(file)}`));
    fs.rmSync(snapshotsOf(files).at(-1));
  },
};
const snapshotsOf = (files) => files.filter((file) => /snapshot\.\w+$/.test(file));

test.each([
  ["doctor CFG", "only the oldest snapshot", 0],
  ["doctor CFG", "snapshots that are cut short", 0],
  ["data verify CFG", "intact data", 0],
  ["data purge CFG -n 3", "intact data", 0],
  ...fullOnly([`data history CFG ${BUSY_NODE}`, "intact data", 0]),
  [`data history CFG ${BUSY_NODE}`, "every other log", 0],
  ["data export CFG / --at 0x1", "every other log", 1],
  ...fullOnly(["data export CFG /", "snapshots whose digests the logs contradict", 1]),
])("%s is linear in the number of files, with %s", async (command, change, exitCode) => {
  await expectLinear(async (age, env) => {
    const dataDir = newDirectory();
    writeOldData(dataDir, { ...age, isMember: false });
    const names = fs
      .readdirSync(path.join(dataDir, "version-2"))
      .sort((a, b) => a.length - b.length || (a < b ? -1 : 1));
    CHANGES[change](
      names.map((name) => path.join(dataDir, "version-2", name)),
      age,
    );
    const config = path.join(dataDir, "zoo.cfg");
    fs.writeFileSync(config, `dataDir=${dataDir.replaceAll("\\", "/")}\nclientPort=0\nclientPortAddress=127.0.0.1\n`);
    const args = command.split(" ").map((word) => (word === "CFG" ? config : word));
    const { code, output } = await run(process.execPath, [PROGRAM, ...args], { env });
    expect(code, output.slice(-2000)).toBe(exitCode);
  });
});

/** Starts a member that is due for a SNAP, and stops it once it serves. It must succeed at its first attempt. */
async function join(age, env, config = {}) {
  const ensemble = await Ensemble.prepare({ kinds: ["vivarium", "vivarium", "vivarium"], proxied: false, config });
  onTestFinished(() => ensemble.close());
  const { member, leader } = await leaveBehind(ensemble, age);
  const before = await metric(leader, "snap_count");
  const server = new Process(process.execPath, [PROGRAM, "serve", member.configFile], { env });
  onTestFinished(async () => void (await server.stop()));
  const follows = async () => (await fourLetterWord(member.clientPort, "srvr", 1000))?.includes("Mode: follower");
  await until("the member follows", follows, 60_000);
  expect((await metric(leader, "snap_count")) - before).toBe(1);
  await server.stop();
  await ensemble.close();
  return fs.readdirSync(path.join(member.dataDir, "version-2"));
}

test.each([["a SNAP", {}], ...fullOnly(["a purge", { "autopurge.purgeInterval": 1 }])])(
  "a start with %s is linear in the number of files",
  async (_, config) => {
    await expectLinear((age, env) => join(age, env, config));
  },
);

test("a member joins although its old logs take longer than initLimit, and keeps each of them once", async () => {
  const slowDisk = path.join(root, "slow-disk.cjs");
  // 80 reads in turn take 8 s, and initLimit is 5 s.
  fs.writeFileSync(
    slowDisk,
    'const fs = require("fs"), { read } = fs; fs.read = (...args) => void setTimeout(read, 100, ...args);',
  );
  const names = await join({ logs: 80 }, { NODE_OPTIONS: `--require ${JSON.stringify(slowDisk)}` }, { tickTime: 500 });
  expect(names.filter((name) => name.startsWith("truncated-"))).toHaveLength(80);
});
