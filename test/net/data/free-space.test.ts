/** A full volume: the findings of doctor, the metrics, the last message, and the alerts' metrics. */
import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { parse } from "yaml";
import { METRICS } from "../../../core/server/monitoring/metrics.ts";
import { readConfigFile } from "../../../net/config/file.ts";
import { withFullDiskAdvice } from "../../../net/data/free-space.ts";
import { freeSpaceFindings } from "../../../net/directories/volume-size.ts";
import { ROOT } from "../../support/project.ts";
import { eventually, Site } from "../site.ts";

const MIB = 1024 * 1024;
const read = (file: string): string => fs.readFileSync(path.join(ROOT, file), "utf8");

test.each([
  [0, true, "error", "is full: 0 KiB are free"],
  [900 * MIB, false, "error", "no inode"],
  [10 * MIB, true, "warning", "has 10 MiB free, and the next snapshot or log can take 64 MiB"],
  [900 * MIB, true, undefined, ""],
])("doctor: %i free bytes and inodes %s give the finding %s", async (free, hasInodes, severity, text) => {
  const config = readConfigFile(new Site().file);
  const findings = await freeSpaceFindings(config, () => Promise.resolve({ free, size: 1024 * MIB, hasInodes }));
  expect(findings).toEqual(severity ? [{ severity, message: expect.stringContaining(text) }] : []);
});

test("metrics: a server reports the size and the free space of both volumes", async () => {
  const site = await new Site("dataLogDir=./logs").start();
  const { blocks, bsize } = fs.statfsSync(site.root);
  for (const volume of ["snapshot", "log"]) {
    const lines = new RegExp(
      `^zk_${volume}_volume_free_bytes\t\\d+\nzk_${volume}_volume_size_bytes\t${blocks * bsize}$`,
      "m",
    );
    await eventually(async () => expect(await site.word("mntr")).toMatch(lines));
  }
});

test("last message: only a full disk adds the name of its procedure", () => {
  const cause = "acceptedEpoch cannot be written: ";
  for (const code of ["ENOSPC", "EDQUOT"]) expect(withFullDiskAdvice(cause + code)).toContain('"A full disk"');
  expect(withFullDiskAdvice(`${cause}EIO`)).toBe(`${cause}EIO`);
});

test("alerts: each reads metrics that exist", () => {
  const names = ["up", ...METRICS.map(({ name }) => name)];
  for (const { alert, expr } of parse(read("deploy/alerts.yml")).groups[0].rules) {
    for (const [, name] of String(expr).matchAll(/(\w+)\{/g)) expect(names, alert).toContain(name);
  }
});
