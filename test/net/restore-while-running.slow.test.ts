/** An operator empties a running server, and unpacks a backup in its directory. */
import fs from "node:fs";
import { expect } from "vitest";
import {
  COMPLETE,
  compress,
  countAfterStart,
  filesOf,
  logs,
  posix,
  remove,
  replace,
  withNodes,
} from "./changed-files.ts";
import { ADMIN, eventually, leaderFirst, startThree } from "./site.ts";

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

posix("a restore of only the snapshot is reported, although no check has found the directory empty", async () => {
  const { site, zk } = await withNodes(3);
  await zk.close();
  replace(filesOf(site, "snapshot.")[0]);
  filesOf(site, "log.").forEach(remove);
  expect(await site.server.stop()).toMatchObject({ code: 3, reason: expect.stringContaining("original backup") });
  expect(await countAfterStart(site)).toBe(3);
});

posix("an online restore ends the report, and a later removal is repaired", async () => {
  const { site } = await restored({ prefix: "snapshot.", lines: ADMIN });
  const headers = { authorization: "ip" };
  const body = await (await site.http("snapshot", { headers })).arrayBuffer();
  expect((await site.http("restore", { method: "POST", body, headers })).status).toBe(200);
  await eventually(async () => expect(await site.word("srvr why")).not.toContain("Waiting"));
  remove(site.path("data/version-2"));
  expect(await site.server.stop()).toMatchObject({ code: 0 });
  expect(await countAfterStart(site)).toBe(3);
});

posix("a snapshot that is unpacked after all files were compressed is no restore", async () => {
  const { site, zk } = await withNodes(3);
  await zk.close();
  const [[snapshot], [log]] = [filesOf(site, "snapshot."), filesOf(site, "log.")];
  const bytes = fs.readFileSync(snapshot);
  for (const file of [snapshot, log]) compress(file);
  await logs(site, "has compressed a log");
  for (const file of [snapshot, log]) remove(`${file}.gz`);
  fs.writeFileSync(snapshot, bytes);
  expect(await site.server.stop()).toMatchObject({ code: 0 });
});

posix("a SNAP sets the restored files aside", async () => {
  const sites = await startThree("forceSnapshotSync=true");
  // The member with the lowest id wins no election among equals.
  const member = sites.find((site) => fs.readFileSync(site.path("data/myid"), "utf8") === "1");
  const zk = await sites[0].connect();
  await zk.create("/a");
  await zk.close();
  remove(member.path("data/version-2"));
  await logs(member, COMPLETE);
  const [leader] = await leaderFirst(sites);
  member.write("data/version-2/snapshot.5", "a backup");
  await logs(member, "files were restored");
  await leader.server.stop();
  await logs(member, "set aside transactions");
  const aside = fs.readdirSync(member.path("data")).find((name) => name.startsWith("set-aside"));
  expect(fs.readFileSync(member.path(`data/${aside}/version-2/snapshot.5`), "utf8")).toBe("a backup");
});
