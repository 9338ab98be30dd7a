/** The AdminServer's snapshot and restore commands. */
import fs from "node:fs";
import { expect, test } from "vitest";
import { digestId } from "../../../core/auth/providers.ts";
import type { ZooKeeper } from "../../../core/client/zookeeper.ts";
import { ADMIN, leaderFirst, Site, startThree } from "../site.ts";
import { expectLastingAtSites } from "../../support/restarts.ts";

const headers = { authorization: "digest root:secret" };
const SUPER = `DigestAuthenticationProvider.superDigest=${digestId("root:secret", "SHA1")}`;
const restore = (site: Site, body: Uint8Array, init: RequestInit = { headers }) =>
  site.http("restore", { method: "POST", body, ...init });

async function backup(site: Site) {
  const response = await site.http("snapshot", { headers });
  const bytes = Buffer.from(await response.arrayBuffer());
  expect(response.status, bytes.toString("latin1", 0, 200)).toBe(200);
  expect(Number(response.headers.get("snapshot_size"))).toBe(bytes.length);
  return { bytes, zxid: Number(response.headers.get("last_zxid")) };
}

async function contents(zk: ZooKeeper) {
  return Object.fromEntries(
    await Promise.all(
      (await zk.getChildren("/app")).map(async (name) => {
        const { data, stat } = await zk.getData(`/app/${name}`);
        return [name, `${Buffer.from(data!).toString().trim()}@${stat.mzxid}`];
      }),
    ),
  );
}

test("a backup taken under load restores, on every member, the tree as of its zxid", async () => {
  const start = () => startThree(...ADMIN, "admin.rateLimiterIntervalInMS=0", "reconfigEnabled=true");
  const sites = await start();
  const zk = await sites[0]!.connect();
  await zk.create("/app", "");
  // Large enough to be copied in many slices.
  await Promise.all(Array.from({ length: 1000 }, (_, i) => zk.create(`/app/${i}`, " ".repeat(10_000))));
  const expected = await contents(zk);
  const writes: { name: string; value: string; zxid: number }[] = [];
  const load = new AbortController();
  const writers = Array.from({ length: 20 }, async (_, writer) => {
    for (let i = 0; !load.signal.aborted; i++) {
      const name = i % 2 === 0 ? String((writer * 50 + i * 7) % 1000) : `new-${writer}-${i}`;
      if (i % 2 === 1) await zk.create(`/app/${name}`, `${i}`);
      const stat = await (i % 2 === 0 ? zk.setData(`/app/${name}`, `${i}`) : zk.exists(`/app/${name}`));
      writes.push({ name, value: `${i}`, zxid: stat!.mzxid });
    }
  });
  await zk.sync("/");
  const { bytes, zxid } = await backup(sites[1]!);
  load.abort();
  await Promise.all(writers);
  const included = writes.filter((write) => write.zxid <= zxid).sort((a, b) => a.zxid - b.zxid);
  expect(included.length).toBeGreaterThan(0);
  expect(included.length).toBeLessThan(writes.length);
  for (const write of included) expected[write.name] = `${write.value}@${write.zxid}`;
  await zk.close();

  // Restores through the leader, through a follower, and into a new ensemble.
  for (const [ensemble, member] of [
    [sites, 0],
    [sites, 2],
    [await start(), 1],
  ] as const) {
    const response = await restore((await leaderFirst(ensemble))[member]!, bytes);
    expect(await response.json()).toEqual({ last_zxid: zxid, command: "restore", error: null });
    for (const site of await leaderFirst(ensemble)) {
      const client = await site.connect();
      expect(await contents(client)).toEqual(expected);
      await client.create(`/after-${site.server.clientPort}`, "");
      await client.close();
      expect(site.log).not.toMatch(/^error/m);
    }
    if (member !== 0) await expectLastingAtSites(ensemble);
  }
});

test("a restore from backup survives a kill, keeps the old files and is rate limited", async () => {
  const site = await new Site(...ADMIN, "dataLogDir=./log").start();
  const zk = await site.connect({ retry: true });
  await zk.create("/kept", "");
  const { bytes } = await backup(site);
  await zk.create("/undone", "");
  expect([(await restore(site, bytes)).status, (await restore(site, bytes)).status]).toEqual([200, 429]);
  await zk.create("/later", "");
  await site.server.kill();
  expect((await (await (await site.start()).connect()).getChildren("/")).sort()).toEqual([
    "kept",
    "later",
    "zookeeper",
  ]);
  expect(fs.readdirSync(site.path("log/before-restore.100000001"))).toEqual(["log.1"]);
});

test("a restore that a crash interrupted is finished by the next start", async () => {
  const site = await new Site(...ADMIN).start();
  await (await site.connect()).create("/kept", "");
  await restore(site, (await backup(site)).bytes);
  const crashed = await new Site().start();
  await (await crashed.connect()).create("/undone", "");
  await crashed.server.kill();
  fs.copyFileSync(site.path("data/version-2/snapshot.100000001"), crashed.path("data/restore.100000001"));
  fs.rmSync(crashed.path("data/version-2/snapshot.0"));
  expect((await (await (await crashed.start()).connect()).getChildren("/")).sort()).toEqual(["kept", "zookeeper"]);
  await expectLastingAtSites([crashed]);
});

test("unauthenticated, damaged and oversized restores change nothing", async () => {
  const site = await new Site(...ADMIN, "admin.restore.maxBytes=5000").start();
  const zk = await site.connect();
  const { bytes } = await backup(site);
  await zk.create("/a", "");
  await zk.setACL("/", [
    { perms: 31, scheme: "digest", id: digestId("root:secret", "SHA1") },
    { perms: 15, scheme: "world", id: "anyone" },
  ]);
  for (const [authorization, status] of [
    ["", 401],
    ["Basic eDp5", 401],
    ["x509", 401],
    ["digest root:wrong", 403],
    ["ip", 403],
  ] as const) {
    const init = { headers: authorization ? { authorization } : {} };
    expect([(await restore(site, bytes, init)).status, (await site.http("snapshot", init)).status]).toEqual([
      status,
      status,
    ]);
  }
  for (const body of [Buffer.alloc(0), bytes.subarray(0, 200), Buffer.from(bytes).fill(7, 150, 151)])
    expect((await restore(site, body)).status).toBe(400);
  expect((await restore(site, Buffer.alloc(5001))).status).toBe(413);
  expect(await zk.getChildren("/")).toContain("a");
});

test("an open ACL on / does not let the AdminServer bypass enforced client authentication", async () => {
  const site = await new Site(...ADMIN, SUPER, "enforce.auth.enabled=true", "enforce.auth.schemes=digest").start();
  expect((await site.http("snapshot", { headers: { authorization: "ip" } })).status).toBe(403);
  await backup(site);
});

test("the snapshot command with streaming=false writes the snapshot into the data directory", async () => {
  const site = await new Site(...ADMIN).start();
  await (await site.connect()).create("/a", "");
  const response = await site.http("snapshot?streaming=false", { headers });
  expect(fs.statSync(site.path("data/version-2/snapshot.2")).size).toBe(Number(response.headers.get("snapshot_size")));
});
