/** What Apache 3.10 adds to monitoring: `shed_connections`, and the counters of requests and TTL nodes. */
import fs from "node:fs";
import { expect, onTestFinished, test } from "vitest";
import { connect } from "../../../net/client/client.ts";
import { ADMIN, eventually, leaderFirst, Site, startAll, threeSites } from "../site.ts";

async function shed(site, body, headers = { authorization: "ip" }, command = "shed_connections") {
  const response = await site.http(command, { method: "POST", body, headers });
  return { status: response.status, ...(await response.json()) };
}
const sessionsOn = async (site) => (await site.word("cons")).match(/sid=/g)?.length ?? 0;

test("half of a member's 100 clients move to the others, and keep their sessions", async () => {
  const sites = await startAll(await threeSites(["maxClientCnxns=0", ...ADMIN]));
  const [, busy] = await leaderFirst(sites);
  // Until the clients are connected, only one member's name resolves.
  let reachable = [busy];
  const lookup = (name, _, done) =>
    reachable.includes(sites[name.at(-1)]) ? done(null, "127.0.0.1", 4) : done(new Error("not found"));
  const hosts = sites.map(({ server }, i) => `zk${i}:${server.clientPort}`).join();
  const clients = await Promise.all(
    Array.from({ length: 100 }, () => connect(hosts, { lookup, sessionTimeout: 30_000 })),
  );
  onTestFinished(async () => void (await Promise.all(clients.map((zk) => zk.close()))));
  const nodes = await Promise.all(clients.map((zk) => zk.create("/n", null, { mode: "ephemeral_sequential" })));
  reachable = sites;
  expect(await shed(busy, '{"percentage": 50}')).toEqual({
    status: 200,
    connections_shed: 50,
    percentage_requested: 50,
    command: "shed_connections",
    error: null,
  });
  for (const [i, zk] of clients.entries())
    await eventually(async () => expect((await zk.exists(nodes[i])).ephemeralOwner).toBe(zk.session.id));
  expect(await sessionsOn(busy)).toBe(50);
});

test("a request needs all permissions on / and a valid body, and each is audited", async () => {
  const site = await new Site(...ADMIN, "audit.enable=true", "log.dir=./logs").start();
  const zk = await site.connect();
  const all = '{"percentage": 100}';
  const invalid = ["", "{", "null", "{}", '{"percentage": 1, "port": 2}'];
  for (const body of [...invalid, ...[-1, 101, 0.5, "[1]", '"half"', null].map((one) => `{"percentage": ${one}}`)])
    expect(await shed(site, body), body).toMatchObject({ status: 400 });
  expect(await shed(site, " ".repeat(2000))).toMatchObject({ status: 413 });
  expect(await shed(site, all, {})).toMatchObject({ status: 401 });
  expect(await shed(site, all, { authorization: "ip", "sec-fetch-site": "cross-site" })).toMatchObject({ status: 403 });
  expect((await site.http("shed")).status).toBe(405);
  await zk.addAuth("digest", "ann:secret");
  await zk.setACL("/", [{ scheme: "auth", id: "", perms: 31 }]);
  expect(await shed(site, all)).toMatchObject({ status: 403 });
  expect(site.log).not.toContain("shed connections");
  expect(await shed(site, all, { authorization: "digest ann:secret" }, "shed")).toMatchObject({ connections_shed: 1 });
  const results = () =>
    fs.readFileSync(site.path("logs/zookeeper_audit.log"), "utf8").match(/(?<=shed_connections\tresult=)\w+/g);
  await eventually(() => expect(results()).toEqual([...Array(16).fill("failure"), "success"]));
});

test("a local session stays, because it would expire on another member", async () => {
  const [, site] = await startAll(await threeSites(["localSessionsEnabled=true", ...ADMIN]));
  await site.connect();
  expect(await shed(site, '{"percentage": 100}')).toMatchObject({ connections_shed: 0 });
});

test("requests are counted by type, except for failed writes, and so are TTL nodes", async () => {
  const site = await new Site("extendedTypesEnabled=true", "znode.container.checkIntervalMs=20").start();
  const counters = async () => {
    const found = (await site.word("mntr")).matchAll(/^zk_(?:op_count_|(?=ttl_))(\w+)\t([1-9]\d*)/gm);
    const {
      ping = 0,
      total = 0,
      ...others
    } = Object.fromEntries(Array.from(found, ([, name, n]) => [name, Number(n)]));
    return { ...others, total: total - ping };
  };
  const zk = await site.connect();
  await zk.create("/a");
  await expect(zk.create("/a")).rejects.toMatchObject({ code: "NODEEXISTS" });
  await expect(zk.getData("/missing")).rejects.toMatchObject({ code: "NONODE" });
  for (const ttl of [1, 600_000, 700_000]) await zk.create(`/t${ttl}`, null, { ttl });
  await zk.delete("/t600000");
  await zk.sync("/");
  await zk.close();
  const requests = { create_session: 1, create: 4, get_data: 1, delete: 1, sync: 1, close_session: 1, total: 9 };
  await eventually(async () =>
    expect(await counters()).toEqual({ ...requests, ttl_node_created_count: 3, ttl_node_deleted_count: 2 }),
  );
  await site.word("srst");
  expect(await counters()).toEqual({ total: 0 });
});
