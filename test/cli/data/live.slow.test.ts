/** The tools that read a server's files, while the test changes those files between two reads as a server would. */
import fs from "node:fs";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { verdictOn } from "../../../cli/data/inspect.ts";
import { intactEntries } from "../../../core/storage/log/log-scan.ts";
import { loggedFrom } from "../../../core/storage/past/files.ts";
import { readBackupDirectory } from "../../../net/backup/file.ts";
import { readConfigFile } from "../../../net/config/file.ts";
import { Findings } from "../../../net/config/findings.ts";
import { confirmed } from "../../../net/data/live-files.ts";
import { pastFilesOf } from "../../../net/data/past-files.ts";
import { readLog } from "../../../net/data/read-files.ts";
import { dryRunRecovery } from "../../../net/doctor/dry-run.ts";
import { claimDirectory, releaseDirectory } from "../../../net/system/directories.ts";
import { Site } from "../../net/site.ts";

const logOf = (config) => `${config.dataDir}/version-2/log.1`;

const zxidOf = (name) => Number.parseInt(name.split(".")[1], 16);
const newestSnapshot = (directory) =>
  fs
    .readdirSync(directory)
    .filter((name) => /^snapshot\.\w+$/.test(name))
    .sort((a, b) => zxidOf(b) - zxidOf(a))[0];

/** Each returns what it reports as wrong. */
const TOOLS = {
  verify(config) {
    const { files, recovery } = verdictOn(config);
    return [recovery.error, recovery.loss, ...files.map(({ damage }) => damage)].filter(Boolean);
  },
  doctor(config) {
    const findings = new Findings();
    dryRunRecovery(config, findings);
    return findings.messages("error");
  },
  "backup seed": ({ dataDir, server }) => [readBackupDirectory(dataDir, dataDir, server).damage].filter(Boolean),
  print: (config) => [...readLog(logOf(config), config.server)].flatMap(({ damage }) => damage ?? []),
  history(config) {
    const found = [];
    const files = pastFilesOf(config, (_, damage) => found.push(damage));
    Array.from(loggedFrom(files, 0));
    return found;
  },
};

function afterEachRead(action) {
  const { readSync } = fs;
  const spy = vi.spyOn(fs, "readSync").mockImplementation((...args) => {
    const count = readSync(...args);
    action({ fd: args[0], end: args[4] + count });
    return count;
  });
  onTestFinished(() => spy.mockRestore());
}

/** The files of a server that has taken `count` writes, and stopped. */
async function written(count, bytes, { withSnapshots = false } = {}) {
  const site = await new Site("preAllocSize=64", "forceSync=no", ...(withSnapshots ? ["snapCount=10"] : [])).start();
  const zk = await site.connect();
  for (let i = 0; i < count; i++) await zk.setData("/", Buffer.alloc(bytes, 7));
  const lacksSnapshot = () => withSnapshots && zxidOf(newestSnapshot(site.path("data/version-2"))) < count;
  while (lacksSnapshot()) await zk.setData("/", Buffer.alloc(bytes, 7));
  await zk.close();
  await site.server.stop();
  return readConfigFile(site.add("forceSync=yes").file);
}

/** A finished log, of which the test takes parts away and writes them again. */
class LiveLog {
  constructor(config) {
    this.whole = fs.readFileSync(logOf(config));
    this.offsets = Array.from(intactEntries(this.whole), ({ offset }) => offset);
    this.fd = fs.openSync(logOf(config), "r+");
    onTestFinished(() => fs.closeSync(this.fd));
  }

  erase(from, to = this.whole.length) {
    fs.writeSync(this.fd, Buffer.alloc(to - from), 0, to - from, from);
  }

  write(from, to) {
    fs.writeSync(this.fd, this.whole, from, to - from, from);
  }

  /** Whenever a read has seen the end of the entries, the writer overtakes it. */
  growFrom(length) {
    this.erase(length);
    afterEachRead(({ fd, end }) => {
      if (fs.fstatSync(fd).ino !== fs.fstatSync(this.fd).ino || end <= length) return;
      const next = Math.min(end + 1_200_000, this.whole.length);
      this.write(length, next);
      length = next;
    });
  }
}

/** A server has the directory, and `action` runs in place of each pause. */
function whileToolWaits(config, action) {
  const claim = claimDirectory(config.dataDir, "");
  onTestFinished(() => releaseDirectory(claim));
  const wait = vi.spyOn(Atomics, "wait").mockImplementation(action);
  onTestFinished(() => wait.mockRestore());
}

describe.each(Object.entries(TOOLS))("%s", (_, faultsOf) => {
  test("finds no damage in a log whose writer overtakes it again and again", async () => {
    const config = await written(120, 500_000);
    const log = new LiveLog(config);
    log.growFrom(log.offsets[2]);
    expect(faultsOf(config)).toEqual([]);
  });

  test("finds no damage in a new log that gets its header after the first read", async () => {
    const config = await written(14, 500_000);
    new LiveLog(config).growFrom(0);
    expect(faultsOf(config)).toEqual([]);
  });

  test("waits for a direct write whose later blocks have arrived first", async () => {
    const config = await written(5, 10_000);
    const log = new LiveLog(config);
    log.erase(12_288, 16_384);
    whileToolWaits(config, () => log.write(12_288, 16_384));
    expect(faultsOf(config)).toEqual([]);
  });

  test("reports a hole that stays in a growing log", async () => {
    const config = await written(14, 500_000);
    const log = new LiveLog(config);
    log.erase(log.offsets[2], log.offsets[3]);
    log.growFrom(log.offsets[5]);
    whileToolWaits(config, () => {});
    expect(faultsOf(config)[0]).toContain(`at offset ${log.offsets[2]}:`);
  });
});

test.each(["verify", "doctor", "backup seed"])(
  "%s finds no damage after any read that a purge follows",
  async (tool) => {
    const before = await written(12, 10, { withSnapshots: true });
    const old = `${before.dataDir}/version-2`;
    const purgedBelow = zxidOf(newestSnapshot(old)) + 20;
    const after = await written(purgedBelow + 30, 10, { withSnapshots: true });
    const purged = `${after.dataDir}/version-2`;
    for (const name of fs.readdirSync(purged)) if (zxidOf(name) < purgedBelow) fs.rmSync(`${purged}/${name}`);
    const config = readConfigFile(new Site().file);
    const show = (files) => {
      fs.rmSync(config.dataDir, { recursive: true, force: true });
      fs.cpSync(files, `${config.dataDir}/version-2`, { recursive: true });
    };
    let readsLeft = 0;
    afterEachRead(() => --readsLeft === 0 && show(purged));
    for (let reads = 1; ; reads++) {
      show(old);
      readsLeft = reads;
      expect(TOOLS[tool](config), `after read ${reads}`).toEqual([]);
      if (readsLeft > 0) break;
    }
  },
);

test("verify leaves out a snapshot that grows in place, as Apache's do, and reports one that stays short", async () => {
  const config = await written(30, 1000, { withSnapshots: true });
  const directory = `${config.dataDir}/version-2`;
  const file = `${directory}/${newestSnapshot(directory)}`;
  const whole = fs.readFileSync(file);
  let length = 100;
  fs.truncateSync(file, length);
  expect(TOOLS.verify(config)).toHaveLength(1);
  afterEachRead(() => fs.appendFileSync(file, whole.subarray(length, ++length)));
  expect(TOOLS.verify(config)).toEqual([]);
});

test("readings that fail in another way each time give no verdict", () => {
  let readings = 0;
  expect(() => confirmed(() => ++readings, String)).toThrow("Repeat the command");
});
