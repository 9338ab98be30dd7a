/** The AdminServer, the Prometheus endpoint and the audit log. */
import { once } from "node:events";
import fs from "node:fs";
import net from "node:net";
import { expect, test } from "vitest";
import { digestId } from "../../../core/auth/providers.ts";
import { COMMANDS } from "../../../net/http/commands.ts";
import { ADMIN, certificate, eventually, PROMETHEUS, Site, startThree } from "../site.ts";

const scrape = async (site: Site) => (await fetch(`http://127.0.0.1:${site.server.metricsPort}/metrics`)).text();

test("every AdminServer command answers, and no secret appears in a reply, a metric or the log", async () => {
  const hash = digestId("root:hunter2", "SHA1");
  const site = new Site(
    ...ADMIN,
    ...PROMETHEUS,
    "ssl.keyStore.password=hunter2",
    "ssl.keystore.pasword=hunter2",
    "# hunter2",
    `DigestAuthenticationProvider.superDigest=${hash}`,
  );
  await site.start({ env: { JVMFLAGS: "-Dzookeeper.ssl.trustStore.password=hunter2 -Dother=hunter2" } });
  const zk = await site.connect({ auth: [{ scheme: "digest", auth: "root:hunter2" }] });
  await zk.getData(await zk.create("/a", "", { mode: "ephemeral" }), { watch() {} });
  let all = await scrape(site);
  for (const { names } of COMMANDS) {
    const text = await (await site.http(`${names.at(-1)}?traceMask=4`)).text();
    expect(JSON.parse(text)).toMatchObject({
      command: names[0],
      error: names[0] === "leader" ? "server is not initialized" : null,
    });
    all += text;
  }
  expect(all).toContain(`"/a" : [ ${zk.session.id} ]`);
  for (const secret of ["hunter2", hash.slice(5)]) expect(all + site.log).not.toContain(secret);
  expect(await site.word("cons")).toContain("lzxid=0xffffffffffffffff");
});

test("a long reply is complete, also if the caller half-closes after the request", async () => {
  const site = await new Site(...ADMIN).start();
  const zk = await site.connect();
  const paths = Array.from({ length: 3000 }, (_, i) => `/${i}`.padEnd(200, "x"));
  await Promise.all(paths.map((path) => zk.exists(path, { watch() {} })));
  const socket = net.connect({ port: site.server.adminPort, host: "127.0.0.1", allowHalfOpen: true });
  let text = "";
  for await (const piece of socket.end("GET /commands/wchp HTTP/1.0\r\n\r\n")) text += piece;
  expect(Object.keys(JSON.parse(text.slice(text.indexOf("{"))).path_to_session_ids)).toEqual(paths);
});

test("no HTTP port is opened unless configured, and a busy HTTP port only gets a warning", async () => {
  expect((await new Site().start()).server.adminPort).toBeUndefined();
  expect((await new Site(...ADMIN, "admin.enableServer=false").start()).server.adminPort).toBeUndefined();
  const { adminPort } = (await new Site(...ADMIN).start()).server;
  const site = await new Site(...ADMIN, `admin.serverPort=${adminPort}`).start();
  expect(site.log).toMatch(/warn .*admin\.serverPort: .*EADDRINUSE/);
  expect(await site.word("ruok")).toBe("imok");
});

test("oversized, slow and surplus HTTP requests are refused while others are served", async () => {
  const site = await new Site(...ADMIN, "admin.idleTimeout=1500").start();
  expect((await site.http("ruok", { headers: { large: "x".repeat(9000) } })).status).toBe(431);
  const sockets = Array.from({ length: 300 }, () =>
    net
      .connect(site.server.adminPort!, "127.0.0.1")
      .on("error", () => {})
      .resume(),
  );
  const closed = sockets.map((socket) => new Promise((resolve) => socket.on("close", resolve)));
  await Promise.all(sockets.map((socket) => once(socket, "connect")));
  for (const socket of sockets) socket.write("GET /commands/ruok HTTP/1.1\r\nSlow: ");
  const drip = setInterval(() => sockets.forEach((socket) => socket.write("x")), 300);
  expect(await (await site.http("ruok")).text()).toBe('{\n  "command" : "ruok",\n  "error" : null\n}');
  await (await site.connect()).create("/a", "");
  await Promise.all(closed);
  clearInterval(drip);
});

test.each(["forceHttps", "portUnification"])("admin.%s serves HTTPS with x509 auth", async (key) => {
  const stores = [
    `ssl.quorum.keyStore.location=${certificate("server.pem")}`,
    `ssl.quorum.trustStore.location=${certificate("ca.pem")}`,
    `ssl.trustStore.location=${certificate("ca.pem")}`,
  ];
  const site = await new Site(...ADMIN, ...stores, `admin.${key}=true`, "admin.needClientAuth=true").start();
  await (await site.connect()).setACL("/", [{ perms: 31, scheme: "x509", id: "CN=localhost,O=Vivarium tests" }]);
  const status = (name: string) => {
    const pem = fs.readFileSync(certificate(name));
    return site.snapshotAs({ ca: fs.readFileSync(certificate("ca.pem")), key: pem, cert: pem });
  };
  expect([await status("server.pem"), await status("client.pem"), await status("stranger.pem")]).toEqual([
    200,
    403,
    "refused",
  ]);
  expect(
    await site.http("ruok").then(
      ({ ok }) => ok,
      () => false,
    ),
  ).toBe(key === "portUnification");
});

test("Prometheus metrics count the server's activity, and reflect its current role", async () => {
  const [leader, follower, third] = (await startThree(...ADMIN, ...PROMETHEUS)) as [Site, Site, Site];
  const zk = await follower.connect();
  await zk.getData(await zk.create('/a "b', "xyz"), { watch() {} });
  await zk.setData('/a "b', "");
  expect((await scrape(leader)).split("\n")).toEqual(
    expect.arrayContaining(["synced_followers 2", "commit_count 3", "znode_count 6"]),
  );
  const text = await scrape(follower);
  expect(text.split("\n")).toEqual(
    expect.arrayContaining([
      'write_per_namespace_sum{key="a \\"b"} 13',
      'read_per_namespace_sum{key="a \\"b"} 76',
      "node_changed_watch_count_sum 1",
      "learner_commit_received_count 3",
      "learner_commit_received_count_total 3",
      "op_count_get_data_total 1",
      "# TYPE ttl_node_created_count_total counter",
      "follower_sync_time_count 1",
    ]),
  );
  expect(text).not.toMatch(/_total_total|znode_count_total/);
  expect(text).toMatch(/^updatelatency\{quantile="0.99"\} \d+$/m);
  expect(text + (await follower.word("mntr"))).not.toMatch(/synced_|leader_uptime|proposal_size/);
  const ready = async () => (await follower.http("../ready")).status;
  expect(await ready()).toBe(200);
  await Promise.all([leader.server.kill(), third.server.kill()]);
  await eventually(async () => expect(await ready()).toBe(503));
  expect(await (await follower.http("ruok")).text()).toContain("not currently serving");
  expect(await scrape(follower)).not.toContain("znode_count");
});

test("soft and hard quota violations are logged and counted", async () => {
  const site = await new Site("enforceQuota=true").start();
  const zk = await site.connect();
  for (const node of ["/q", "/zookeeper/quota/q"]) await zk.create(node, "");
  await zk.create("/zookeeper/quota/q/zookeeper_limits", "count=1,bytes=-1=;countHardLimit=3");
  await zk.create("/zookeeper/quota/q/zookeeper_stats", "count=0,bytes=0");
  for (const node of ["/q/a", "/q/b"]) await zk.create(node, "");
  await expect(zk.create("/q/c", "")).rejects.toMatchObject({ code: "QUOTAEXCEEDED" });
  expect(site.log.match(/Quota.*\]/g)).toEqual([
    "Quota exceeded: /q [current count=2, softCountLimit=1]",
    "Quota exceeded: /q [current count=4, hardCountLimit=3]",
  ]);
  expect(await site.word("mntr")).toContain(
    "zk_q_quota_exceeded_error_per_namespace\t1\nzk_q_quota_exceeded_warning_per_namespace\t2\n",
  );
});

test("a follower's audit log has Apache's fields, and a user name cannot forge one", async () => {
  const site = (await startThree("audit.enable=true", "log.dir=./logs"))[1]!;
  const zk = await site.connect({ auth: [{ scheme: "digest", auth: "a\tb\n:secret" }] });
  await zk.create("/a", "");
  await zk.delete("/missing").catch(() => {});
  await zk.transaction().create("/a/e", "", { mode: "ephemeral_sequential" }).setData("/a", "").commit();
  await zk
    .transaction()
    .setData("/a", "")
    .delete("/missing")
    .commit()
    .catch(() => {});
  await zk.setACL("/a", [{ perms: 31, scheme: "digest", id: "bob:hash" }]);
  await zk.close();
  await site.server.stop();
  const lines = fs.readFileSync(site.path("logs/zookeeper_audit.log"), "utf8").trimEnd().split("\n");
  expect(lines[1]).toMatch(/^[\d-]+ [\d:,]+ INFO \S+: session=0x\w+\tuser=127.0.0.1,a\\u0009b\\u000a\tip=127.0.0.1\t/);
  expect(lines.map((line) => line.split("operation=")[1]!.replaceAll("\t", " "))).toEqual([
    "serverStart result=success",
    "create znode=/a znode_type=persistent result=success",
    "delete znode=/missing result=failure",
    "create znode=/a/e0000000000 znode_type=ephemeral_sequential result=success",
    "setData znode=/a result=success",
    "multiOperation result=failure",
    "setAcl znode=/a acl=digest:bob:x:cdrwa result=success",
    "ephemeralZNodeDeletionOnSessionCloseOrExpire znode=/a/e0000000000 result=success",
    "serverStop result=invoked",
  ]);
});
