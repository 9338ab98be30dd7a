/** The files of an Apache server that has hashed the path /café in its default charset. */
import fs from "node:fs";
import { expect, test } from "vitest";
import type { Zxid } from "../../core/base/zxid.ts";
import { newestTree, treeAt } from "../../core/storage/past/tree-at.ts";
import { SnapshotWriter } from "../../core/storage/snapshot/snapshot-writer.ts";
import { readBackupDirectory, readBackupFile } from "../../net/backup/file.ts";
import { readConfigFile } from "../../net/config/file.ts";
import { pastFilesOf, pastFilesOfBackup } from "../../net/data/past-files.ts";
import { diagnose } from "../../net/doctor/doctor.ts";
import { History } from "../core/zab/scripted-leader.ts";
import type { Charset } from "../support/charsets.ts";
import { digestIn } from "../support/charsets.ts";
import { writeSnapshot } from "../support/disk-jobs.ts";
import { HistoryWriter } from "../support/storage-history.ts";
import { Site } from "./site.ts";

const FILES = "data/version-2";
const LAST = 0x4_0000_0002 as Zxid;

/**
 * Four epochs, with a log each, whose leaders have these charsets. The snapshot begins after the first txn and ends
 * after the second.
 */
function siteWith(charsets: readonly [Charset, Charset, Charset, Charset], top = "/café"): Site {
  const history = new History();
  const storage = new HistoryWriter();
  for (const [i, charset] of charsets.entries()) {
    history.beginEpoch(i + 1);
    history.digestOf = (tree) => digestIn(charset, tree);
    for (const path of [i === 0 ? top : `/n${i}`, `${top}/n${i}`]) {
      const { zxid, payload } = history.create(path);
      storage.disk.event((cx) => storage.log.append(cx, zxid, payload));
    }
    storage.roll();
    if (i > 0) continue;
    const writer = new SnapshotWriter(history.tree, [], history.txns[0]!.zxid, storage.config);
    const { high, low } = digestIn(charset, history.tree);
    writer.fuzzyEnd = { zxid: history.last, high, low };
    expect(writeSnapshot(storage.disk, writer, 1000)).toBeFalsy();
  }
  const site = new Site("admin.enableServer=false");
  for (const [name, bytes] of storage.files()) site.write(`${FILES}/${name.split("/").at(-1)}`, bytes);
  return site;
}

const all = (charset: Charset) => [charset, charset, charset, charset] as const;

/** What doctor says about the data. */
async function findingsOf(site: Site): Promise<string[]> {
  const { findings } = await diagnose(site.file, {});
  return findings
    .filter(({ check, message }) => check === "data" && !/a reboot|free|volume/.test(message))
    .map(({ severity, message }) => `${severity} ${message}`);
}

const RECOVERS = expect.stringMatching(/^note .* recovers to zxid 0x400000002/);
const NAMES_CHARSET = expect.stringMatching(/^warning .*default charset.*Before any repair.* path=\/café/);
const ADVISES_REPAIR = expect.stringMatching(/^error .*transactions are missing.*vivarium data repair/);

test.each([[all("ASCII")], [["ASCII", "UTF-8", "ASCII", "UTF-8"] as const]])(
  "digests in %j: doctor, backups and exports find the files intact",
  async (charsets) => {
    const site = siteWith(charsets);
    expect(await findingsOf(site)).toEqual([RECOVERS]);

    const config = readConfigFile(site.file);
    const snapshot = site.path(`${FILES}/snapshot.100000001`);
    const directory = readBackupDirectory(site.path(FILES), site.path(FILES), config.server);
    expect(directory).toMatchObject({ zxid: LAST, mayBeFuzzy: false });
    expect(readBackupFile(snapshot, config.server)).toMatchObject({ isExact: true });

    const files = pastFilesOf(config, (_, damage) => expect.fail(damage));
    for (const zxid of [0x3_0000_0001 as Zxid, LAST])
      expect(treeAt(files, zxid)).toMatchObject({ zxid, isExact: true });
    fs.copyFileSync(snapshot, site.path("download"));
    const download = pastFilesOfBackup(site.path("download"), config.server, (_, damage) => expect.fail(damage));
    expect(newestTree(download)).toMatchObject({ provenAt: 0x1_0000_0002 });
  },
);

test("digests in ASCII: a missing log is still found", async () => {
  const site = siteWith(all("ASCII"));
  fs.rmSync(site.path(`${FILES}/log.300000001`));
  expect(await findingsOf(site)).toEqual([NAMES_CHARSET, ADVISES_REPAIR]);
  const config = readConfigFile(site.file);
  expect(readBackupDirectory(site.path(FILES), site.path(FILES), config.server)).toHaveProperty("damage");
  expect(
    treeAt(
      pastFilesOf(config, () => {}),
      LAST,
    ),
  ).toBeUndefined();
});

test("doctor names no charset if all paths are ASCII", async () => {
  const site = siteWith(all("ASCII"), "/cafe");
  fs.rmSync(site.path(`${FILES}/log.300000001`));
  expect(await findingsOf(site)).toEqual([ADVISES_REPAIR]);
});

test("digests in another charset: doctor names the charset first, and passes without digests", async () => {
  const site = siteWith(all("ISO-8859-1"));
  const mismatch = expect.stringMatching(/^warning .*does not have the digest/);
  expect(await findingsOf(site)).toEqual([NAMES_CHARSET, mismatch, RECOVERS]);
  fs.rmSync(site.path(`${FILES}/snapshot.100000001`));
  expect(await findingsOf(site)).toEqual([NAMES_CHARSET, ADVISES_REPAIR]);
  expect(await findingsOf(site.add("digest.enabled=false"))).toEqual([RECOVERS]);
});
