import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { readConfigFile } from "../../../net/config/file.ts";
import { diagnose } from "../../../net/doctor/doctor.ts";
import { volumeWarnings } from "../../../net/directories/volume-size.ts";
import { Site } from "../site.ts";

const [MIB, GIB] = [2 ** 20, 2 ** 30];
const PURGE = "autopurge.purgeInterval=1";
const MEMBERS = [1, 2, 3].map((id) => `server.${id}=127.0.0.1:${2887 + id}:${3887 + id}`);

/** With volumes of `size`: one for all, or one for each directory. */
function warningsOf(site: Site, size: number): Promise<string[]> {
  const config = readConfigFile(site.file);
  return volumeWarnings(config, (directory) => ({ device: Number(directory === config.dataDir), size }));
}

function withFile(site: Site, name: string, size: number): Site {
  fs.truncateSync(site.write(name, ""), size);
  return site;
}

test("the default limits do not fit 10 GiB, and the limit that the warning gives fits twice", async () => {
  const site = new Site(PURGE);
  const [warning] = await warningsOf(site, 10 * GIB);
  expect(warning).toMatch(/dataDir: the volume of .* has 10\.0 GiB, and a purge can keep 16\.3 GiB of logs;/);
  expect(await warningsOf(site, 17 * GIB)).toEqual([]);
  expect(await warningsOf(site.add(/snapSizeLimitInKb=\d+/.exec(warning!)![0]), 5 * GIB)).toEqual([]);
});

test("snapshots and logs count for the volume that they are on", async () => {
  const site = withFile(
    new Site(PURGE, "snapSizeLimitInKb=1024", "preAllocSize=1024"),
    "data/version-2/snapshot.1",
    3 * MIB,
  );
  expect(await warningsOf(site, 19 * MIB)).toEqual([
    expect.stringMatching(/8 MiB of logs and 12 MiB of snapshots; enlarge the volume$/),
  ]);
  expect(await warningsOf(site.add("dataLogDir=./log"), 12 * MIB)).toEqual([]);
  expect(await warningsOf(site, 7 * MIB)).toEqual([
    expect.stringMatching(/dataDir: .* keep 12 MiB of snapshots;/),
    expect.stringMatching(/dataLogDir: .* keep 8 MiB of logs;/),
  ]);
});

test("without autopurge, only logs that exist give a warning", async () => {
  expect(await warningsOf(new Site(), 10 * MIB)).toEqual([]);
  expect(await warningsOf(withFile(new Site(), "data/version-2/log.1", 3 * MIB), 10 * MIB)).toHaveLength(1);
});

test("doctor and the start compare with the real volume", async () => {
  const site = new Site(PURGE, "autopurge.snapRetainCount=1000000000");
  const message = expect.stringContaining("a purge can keep");
  expect((await diagnose(site.file, {})).findings).toContainEqual({ check: "data", severity: "warning", message });
  expect((await site.start()).log).toMatch(/^warn .*a purge can keep/m);
});

/** It is never started. */
const member = (...lines: string[]): Site => new Site(PURGE, ...MEMBERS, ...lines).withId(1);

test("a member also needs room for kept files and a repair", async () => {
  const site = member();
  const [warning] = await warningsOf(site, 36 * GIB);
  expect(warning).toContain("16.3 GiB of logs; kept files and a repair can take 20.3 GiB more;");
  expect(await warningsOf(site, 37 * GIB)).toEqual([]);
  expect(await warningsOf(site.add(/snapSizeLimitInKb=\d+/.exec(warning!)![0]), 18 * GIB)).toEqual([]);
});

test("a limit for kept files counts on each volume, and files that were set aside on their own", async () => {
  const site = member("snapSizeLimitInKb=1024", "preAllocSize=1024", "autopurge.keptSizeLimitInKb=10240");
  withFile(site.add("dataLogDir=./log"), "data/version-2/snapshot.1", 2 * MIB);
  withFile(site, "log/version-2/truncated-1-log.1", 5 * MIB);
  expect(await warningsOf(site, 20 * MIB)).toEqual([]);
  expect(await warningsOf(site, 19 * MIB)).toHaveLength(2);
  withFile(site, "log/set-aside.1/version-2/log.1", MIB);
  expect(await warningsOf(site, 20 * MIB)).toEqual([expect.stringMatching(/dataLogDir: .* take 13 MiB more;/)]);
});

test("the manifest's volume holds a repair, kept files and a set-aside history, with snapshots as large as its memory", async () => {
  const manifest = fs.readFileSync(path.join(import.meta.dirname, "../../../deploy/kubernetes/ensemble.yaml"), "utf8");
  const site = member(...manifest.match(/\S+SizeLimitInKb=\d+/g)!);
  withFile(site, "data/version-2/snapshot.1", Number(/memory: (\d+)Mi/.exec(manifest)![1]) * MIB);
  expect(await warningsOf(site, 5 * GIB)).toHaveLength(1);
  expect(await warningsOf(site, 5.1 * GIB)).toEqual([]);
  withFile(site, "data/set-aside.1/version-2/log.1", 3.25 * GIB);
  expect(await warningsOf(site, (Number(/storage: (\d+)Gi/.exec(manifest)![1]) - 1.6) * GIB)).toEqual([]);
});
