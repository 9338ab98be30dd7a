import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { readConfigFile } from "../../net/config/file.ts";
import { diagnose } from "../../net/doctor/doctor.ts";
import { volumeWarnings } from "../../net/volume-size.ts";
import { Site } from "./site.ts";

const [MIB, GIB] = [2 ** 20, 2 ** 30];
const PURGE = "autopurge.purgeInterval=1";

/** With volumes of `size`: one for all, or one for each directory. */
function warningsOf(site: Site, size: number): string[] {
  const config = readConfigFile(site.file);
  return volumeWarnings(config, (directory) => ({ device: Number(directory === config.dataDir), size }));
}

function withFile(site: Site, name: string, size: number): Site {
  fs.truncateSync(site.write(name, ""), size);
  return site;
}

test("the default limits do not fit 10 GiB, and the limit that the warning gives fits twice", () => {
  const site = new Site(PURGE);
  const [warning] = warningsOf(site, 10 * GIB);
  expect(warning).toMatch(/dataDir: the volume of .* has 10\.0 GiB, and a purge can keep 16\.3 GiB of logs;/);
  expect(warningsOf(site, 17 * GIB)).toEqual([]);
  expect(warningsOf(site.add(/snapSizeLimitInKb=\d+/.exec(warning!)![0]), 5 * GIB)).toEqual([]);
});

test("snapshots and logs count for the volume that they are on", () => {
  const site = withFile(
    new Site(PURGE, "snapSizeLimitInKb=1024", "preAllocSize=1024"),
    "data/version-2/snapshot.1",
    3 * MIB,
  );
  expect(warningsOf(site, 19 * MIB)).toEqual([
    expect.stringMatching(/8 MiB of logs and 12 MiB of snapshots; enlarge the volume$/),
  ]);
  expect(warningsOf(site.add("dataLogDir=./log"), 12 * MIB)).toEqual([]);
  expect(warningsOf(site, 7 * MIB)).toEqual([
    expect.stringMatching(/dataDir: .* keep 12 MiB of snapshots;/),
    expect.stringMatching(/dataLogDir: .* keep 8 MiB of logs;/),
  ]);
});

test("without autopurge, only logs that exist give a warning", () => {
  expect(warningsOf(new Site(), 10 * MIB)).toEqual([]);
  expect(warningsOf(withFile(new Site(), "data/version-2/log.1", 3 * MIB), 10 * MIB)).toHaveLength(1);
});

test("doctor and the start compare with the real volume", async () => {
  const site = new Site(PURGE, "autopurge.snapRetainCount=1000000000");
  const message = expect.stringContaining("a purge can keep");
  expect((await diagnose(site.file, {})).findings).toContainEqual({ check: "data", severity: "warning", message });
  expect((await site.start()).log).toMatch(/^warn .*a purge can keep/m);
});

test("the manifest's volume holds two copies of what a purge keeps, with snapshots as large as its memory", () => {
  const manifest = fs.readFileSync(path.join(import.meta.dirname, "../../deploy/kubernetes/ensemble.yaml"), "utf8");
  const site = new Site(PURGE, /snapSizeLimitInKb=\d+/.exec(manifest)![0]);
  withFile(site, "data/version-2/snapshot.1", Number(/memory: (\d+)Mi/.exec(manifest)![1]) * MIB);
  expect(warningsOf(site, (Number(/storage: (\d+)Gi/.exec(manifest)![1]) * GIB) / 2)).toEqual([]);
});
