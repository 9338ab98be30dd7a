/** An operator empties a running server, and unpacks a backup in its directory. */
import fs from "node:fs";
import { expect } from "vitest";
import { COMPLETE, countAfterStart, filesOf, logs, posix, remove, withNodes } from "./changed-files.ts";
import { eventually } from "./site.ts";

async function restored({ prefix = "", volumes = ["data"], lines = [] }) {
  const { site, zk } = await withNodes(3, ...lines);
  const backup = volumes
    .flatMap((volume) => filesOf(site, prefix, volume))
    .map((file) => [file, fs.readFileSync(file)]);
  for (const volume of volumes) {
    site.log = "";
    filesOf(site, "", volume).forEach(remove);
    await logs(site, COMPLETE);
    await zk.setData("/", "meanwhile");
  }
  for (const [file, bytes] of backup) fs.writeFileSync(file, bytes);
  await logs(site, "files were restored under this running server");
  return { site, zk, backup };
}

posix.each([
  ["all files", {}],
  ["only the snapshot", { prefix: "snapshot." }],
  ["two directories that are emptied in turn", { volumes: ["log", "data"], lines: ["dataLogDir=./log"] }],
])("a restore of %s is reported, and neither copy is lost", async (_, options) => {
  const { site, zk, backup } = await restored(options);
  expect(await site.word("srvr why")).toMatch(/seed from the original backup[^]*Name: restoreIgnored/);
  await zk.create("/later");
  await zk.close();
  expect(await site.server.stop()).toMatchObject({ code: 3, reason: expect.stringContaining("original backup") });
  for (const [file, bytes] of backup) expect(fs.readFileSync(file)).toEqual(bytes);
  expect(await countAfterStart(site)).toBe(4);
});

posix("a purge leaves the restored files, and the report ends when they are moved away", async () => {
  const { site, zk, backup } = await restored({ lines: ["snapCount=20", "autopurge.purgeInterval=1s"] });
  while (!site.log.includes("removed old snapshots")) await zk.setData("/", "");
  await zk.close();
  for (const [file, bytes] of backup.filter(([name]) => /(log|snapshot)\.\w+$/.test(name))) {
    expect(fs.readFileSync(file)).toEqual(bytes);
    remove(file);
  }
  await eventually(async () => expect(await site.word("srvr why")).not.toContain("Waiting"));
  expect(await site.server.stop()).toMatchObject({ code: 0 });
});
