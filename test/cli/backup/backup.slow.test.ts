/** `vivarium backup` as it is built, against servers in this process, and against scripted HTTP replies. */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import http from "node:http";
import type { AddressInfo } from "node:net";
import { pathToFileURL } from "node:url";
import { gzipSync } from "node:zlib";
import { expect, onTestFinished, test } from "vitest";
import { freePort } from "../../../real/servers/free-port.ts";
import { ADMIN, certificate, leaderFirst, NO_WAIT, Site, startAll, threeSites } from "../../net/site.ts";
import { has } from "../../support/features.ts";
import { writeOldData } from "../../support/old-data.ts";
import { COMMAND } from "../../support/project.ts";
import { expectLastingAtSites } from "../../support/restarts.ts";
import { fullTest } from "../../support/size.ts";

interface Result {
  readonly code: unknown;
  readonly output: string;
}

function vivarium(site: Site, args: readonly string[], { input = "", env = {} } = {}): Promise<Result> {
  return new Promise((resolve) => {
    const options = { cwd: site.root, env: { ...process.env, ...env } };
    execFile(process.execPath, [COMMAND, ...args], options, (error, out, err) =>
      resolve({ code: error?.code ?? 0, output: out + err }),
    ).stdin!.end(input);
  });
}
const backup = (site: Site, ...args: string[]): Promise<Result> => vivarium(site, ["backup", ...args]);
const result = (code: number, text: string): Result => ({ code, output: expect.stringContaining(text) as string });
const addressOf = ({ server }: Site): string => `127.0.0.1:${server.adminPort}`;

/** A single server with the node /saved, and a download that was made without its headers. */
async function downloaded(...lines: string[]) {
  const site = await new Site(...ADMIN, ...lines).start();
  const zk = await site.connect();
  await zk.create("/saved", "value");
  const bytes = Buffer.from(await (await site.http("snapshot", { headers: { authorization: "ip" } })).arrayBuffer());
  site.write("download", bytes);
  return { site, zk, bytes };
}

async function scripted(handler: http.RequestListener): Promise<string> {
  const server = http.createServer(handler).listen(0, "127.0.0.1");
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, "listening");
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test("backup: save, status and restore bring back the saved tree, after a confirmation", async () => {
  const { site, zk } = await downloaded();
  fs.mkdirSync(site.path("backups"));
  const saved = JSON.parse((await backup(site, "save", addressOf(site), "backups", "--json")).output);
  expect(saved).toMatchObject({ ok: true, zxid: "0x2", nodes: 5, sessions: 1, exact: true });
  expect(fs.readdirSync(site.path("backups"))).toEqual([expect.stringMatching(/^zookeeper-.*\.backup$/)]);
  if (has("file modes")) expect(fs.statSync(site.path(saved.file)).mode & 0o777).toBe(0o600);
  expect(JSON.parse((await backup(site, "status", saved.file, "--json")).output)).toEqual(saved);
  expect(await backup(site, "save", addressOf(site), saved.file)).toEqual(result(2, "a backup replaces no file"));

  await zk.create("/later");
  const restore = ["backup", "restore", addressOf(site), saved.file];
  expect(await vivarium(site, restore)).toEqual(result(1, "serves now: 6 nodes at zxid 0x3, as standalone"));
  expect(await zk.exists("/later")).toBeTruthy();
  expect(await vivarium(site, [...restore, "--memory-only"])).toEqual(result(2, "is for Apache's servers"));
  expect(await vivarium(site, restore, { input: "yes\n" })).toEqual(result(0, "Restored"));
  expect((await (await site.connect()).getChildren("/")).toSorted()).toEqual(["saved", "zookeeper"]);
  expect(await vivarium(site, [...restore, "--yes"])).toEqual(result(1, "the data is unchanged: HTTP 429"));
  await expectLastingAtSites([site]);
});

fullTest("backup: the owner of / is told to use the super user once another client has a private node", async () => {
  const { site, zk } = await downloaded();
  await zk.addAuth("digest", "root:secret");
  await zk.create("/vault", "", { acl: [{ perms: 31, scheme: "digest", id: "ann:hash" }] });
  await zk.setACL("/", [{ perms: 31, scheme: "auth", id: "" }]);
  expect(
    await vivarium(site, ["backup", "save", addressOf(site), "a"], { env: { VIVARIUM_AUTH: "root:secret" } }),
  ).toEqual(
    result(1, "the ACL of a node denies the caller READ; use the super user; give USER:PASSWORD in VIVARIUM_AUTH"),
  );
  expect(fs.existsSync(site.path("a"))).toBe(false);
});

fullTest("backup: credentials come from a file or a variable, and no message repeats them", async () => {
  const { site, zk } = await downloaded();
  await zk.addAuth("digest", "root:sécret");
  await zk.setACL("/", [{ perms: 31, scheme: "auth", id: "" }]);
  const save = (name: string, auth: string): Promise<Result> =>
    vivarium(site, ["backup", "save", addressOf(site), name], { env: { VIVARIUM_AUTH: auth } });
  expect(await save("a", "root:sécret")).toEqual(result(0, "Saved a: 5 nodes"));
  site.write("auth", "root:sécret\r\n");
  expect(await backup(site, "save", addressOf(site), "b", "--auth-file", "auth")).toEqual(result(0, "Saved b"));
  const refused = [
    await save("c", "root:hunter2"),
    await save("c", "root:hunter2 x"),
    await backup(site, "save", `http://root:hunter2@${addressOf(site)}`, "c"),
  ];
  expect(refused).toEqual([result(1, "HTTP 403"), result(2, "without spaces"), result(2, "must not hold credentials")]);
  expect(JSON.stringify(refused)).not.toContain("hunter2");
});

fullTest("backup: HTTPS with a client certificate, from a zoo.cfg's stores or from a client's", async () => {
  const stores = (prefix: string, name: string): string[] => [
    `${prefix}.keyStore.location=${certificate(name)}`,
    `${prefix}.trustStore.location=${certificate("ca.pem")}`,
  ];
  const https = ["admin.forceHttps=true", "admin.needClientAuth=true", ...stores("ssl.quorum", "server.pem")];
  const site = await new Site(
    `admin.serverPort=${await freePort()}`,
    "admin.serverAddress=127.0.0.1",
    ...https,
    `ssl.trustStore.location=${certificate("ca.pem")}`,
  ).start();
  expect(await backup(site, "save", "zoo.cfg", "a")).toEqual(result(0, "Saved a"));
  site.write("client.cfg", stores("zookeeper.ssl", "client.pem").join("\n"));
  const [url, flags] = [`https://${addressOf(site)}`, ["--client-configuration", "client.cfg"]];
  expect(await backup(site, "restore", url, "a", "--yes", ...flags)).toEqual(result(0, "Restored"));
  expect(await backup(site, "save", url, "b")).toEqual(result(1, "--client-configuration"));
  expect(await backup(site, "save", addressOf(site), "b", ...flags)).toEqual(result(2, "is plain HTTP"));
  await expectLastingAtSites([site]);
});

fullTest("backup save: a failed download leaves no file", async () => {
  const { site, bytes } = await downloaded();
  const headers = { "content-type": "application/octet-stream", snapshot_size: bytes.length };
  const replies: Record<string, (response: http.ServerResponse) => unknown> = {
    "not currently serving": (response) =>
      response
        .writeHead(200, { "content-type": "application/json" })
        .end('{"command":"snapshot","error":"not currently serving"}'),
    [`has ${bytes.length - 21} of`]: (response) => response.writeHead(200, headers).end(bytes.subarray(0, -21)),
    "not a usable backup": (response) => response.writeHead(200, headers).end(Buffer.from(bytes).fill(7, 60, 64)),
    "nothing was saved": (response) => response.writeHead(200, headers).write(bytes.subarray(0, 50)),
  };
  const before = fs.readdirSync(site.root);
  for (const [message, reply] of Object.entries(replies)) {
    const address = await scripted((_, response) => void reply(response));
    const timeout = message === "nothing was saved" ? "1" : "60";
    expect(await backup(site, "save", address, "file", "--timeout", timeout)).toEqual(result(1, message));
  }
  expect(fs.readdirSync(site.root)).toEqual(before);
});

fullTest("backup restore: only a reply that proves it counts as restored or as unchanged", async () => {
  const { site } = await downloaded();
  const own = (error: string | null): string => JSON.stringify({ command: "restore", error });
  const outcomes: [version: string, status: number, body: string, code: number][] = [
    ["vivarium", 500, own("The restore failed: no room. The data is unchanged"), 1],
    ["vivarium", 500, own("The outcome is unknown: the server has stopped"), 4],
    ["vivarium", 504, "<html>Gateway Timeout</html>", 4],
    ["vivarium", 0, "", 4],
    ["3.9.4", 500, own(null), 4],
    ["3.9.4", 200, own("This ZooKeeper instance is not currently serving requests"), 1],
  ];
  for (const [version, status, body, code] of outcomes) {
    const address = await scripted((request, response) => {
      const stats = { server_state: "leader", last_processed_zxid: 1 };
      if (request.method === "GET")
        response.end(JSON.stringify({ command: "server_stats", version, node_count: 5, server_stats: stats }));
      else request.resume().on("end", () => (status === 0 ? response.destroy() : response.writeHead(status).end(body)));
    });
    const flags = version === "vivarium" ? ["--yes"] : ["--yes", "--memory-only"];
    expect(await backup(site, "restore", address, "download", ...flags), `${status} ${body}`).toEqual(
      result(code, code === 4 ? "may or may not take effect" : "the data is unchanged"),
    );
  }
});

test("backup seed: a download under any name starts an ensemble, and verify refuses one that was named by hand", async () => {
  const { bytes } = await downloaded();
  const sites = await threeSites(["dataLogDir=./logs", NO_WAIT]);
  const seeded = sites[0]!;
  fs.mkdirSync(seeded.path("logs/version-2"), { recursive: true });
  const misnamed = seeded.write("data/version-2/snapshot.0", bytes);
  expect(await vivarium(seeded, ["data", "verify", "zoo.cfg"])).toEqual(result(1, "vivarium backup seed"));
  seeded.write("data/seeding.tmp/version-2/snapshot.9", "left by a command that was killed");
  expect(await backup(seeded, "seed", "zoo.cfg", misnamed, "--yes")).toEqual(result(0, "Seeded"));
  expect(fs.readdirSync(seeded.path("data")).toSorted()).toEqual([
    "myid",
    expect.stringMatching(/^old\./),
    "version-2",
  ]);
  expect(fs.readdirSync(seeded.path("data/version-2"))).toEqual(["snapshot.2"]);
  await Promise.all(sites.slice(0, 2).map((site) => site.start()));
  await leaderFirst(sites.slice(0, 2));
  expect(await (await sites[1]!.connect()).exists("/saved")).toBeTruthy();
  await expectLastingAtSites(sites.slice(0, 2));
});

test("backup seed: with the production sample's settings, the ensemble serves after the advised steps", async () => {
  const source = new Site();
  writeOldData(source.path("old"), { logs: 1 });
  const sites = await threeSites(["db.autocreate=false"]);
  const results = await Promise.all(sites.map((site) => backup(site, "seed", "zoo.cfg", source.path("old"))));
  expect(results[0]).toEqual(result(0, "Seeded. Seed every voter with the same backup"));
  await startAll(sites);
});

test.each([
  ["db.autocreate=true", "Seed every voter with the same backup, because an empty one waits for all voters"],
  ["server.1=127.0.0.1:1:2:observer", "Seed every voter with the same backup, because this member is an observer"],
  [NO_WAIT, "then only as many empty voters as a quorum needs"],
])("backup seed: the advice for a member with %s", async (line, advice) => {
  const site = (await threeSites([line]))[0]!;
  writeOldData(site.path("old"), { logs: 1 });
  expect(await backup(site, "seed", "zoo.cfg", "old")).toEqual(result(0, advice));
});

test("backup seed: it warns of a backup that leaves few epochs", async () => {
  const site = new Site();
  writeOldData(site.path("old"), { logs: 1, epoch: 2 ** 21 - 3 });
  expect(await backup(site, "seed", "zoo.cfg", "old", "--yes")).toEqual(result(0, "leaves 2 of 2097151 epochs"));
});

fullTest("backup seed: a running server, a bad backup or a missing confirmation changes nothing", async () => {
  const { site, zk, bytes } = await downloaded();
  await zk.create("/later", "x".repeat(5000));
  expect(await backup(site, "seed", "zoo.cfg", "download", "--yes")).toEqual(result(3, "is in use by process"));
  await zk.close();
  await site.server.stop();
  const files = (): string[] => fs.readdirSync(site.path("data"), { recursive: true, encoding: "utf8" });
  const before = files();
  site.write("cut", bytes.subarray(0, -60));
  expect(await backup(site, "status", "cut")).toEqual(result(1, "not a usable backup"));
  expect(await backup(site, "seed", "zoo.cfg", "cut", "--yes")).toEqual(result(1, "not a usable backup"));
  expect(await backup(site, "seed", "zoo.cfg", "download")).toEqual(result(1, "Nothing was changed"));
  expect(await backup(site, "seed", "download", "zoo.cfg")).toEqual(result(2, "is not a zoo.cfg"));
  expect(files()).toEqual(before);

  const small = new Site("jute.maxbuffer=1024", "jute.maxbuffer.extrasize=1024");
  expect(await backup(small, "seed", "zoo.cfg", site.path("data"))).toEqual(result(3, "jute.maxbuffer"));
  expect(fs.readdirSync(small.path("data"))).toEqual([]);

  site.write("compressed", gzipSync(bytes));
  expect(await backup(site, "seed", "zoo.cfg", "compressed", "--yes")).toEqual(result(0, "The previous files are in"));
  const old = files().find((name) => name.startsWith("old."))!;
  expect(await backup(site, "seed", "zoo.cfg", `data/${old}`, "--yes")).toEqual(result(0, "6 nodes at zxid 0x4"));
  expect(await (await (await site.start()).connect()).exists("/later")).toBeTruthy();
  await expectLastingAtSites([site]);
});

fullTest("backup: the exit code tells the outcome, also if the output is closed", async () => {
  const { site, zk, bytes } = await downloaded();
  const unread = async (...args: string[]): Promise<unknown> => {
    const child = spawn(process.execPath, [COMMAND, ...args], { cwd: site.root });
    child.stdout.destroy();
    return (await once(child, "exit"))[0];
  };
  await zk.create("/later");
  site.write("cut", bytes.subarray(0, -60));
  expect(await unread("backup", "status", "cut")).toBe(1);
  expect(await unread("backup", "restore", addressOf(site), "download", "--yes")).toBe(0);
  expect(await (await site.connect()).exists("/later")).toBeFalsy();
  const other = new Site();
  expect(await unread("backup", "seed", other.path("zoo.cfg"), "download")).toBe(0);
  expect(fs.readdirSync(other.path("data/version-2"))).toEqual(["snapshot.2"]);

  other.write("data/version-2/snapshot.3", bytes.subarray(0, -60));
  expect(await unread("data", "verify", other.path("zoo.cfg"))).toBe(1);
  await expectLastingAtSites([site]);
});

test("backup seed: a server does not start from a seed that has died or failed halfway", async () => {
  const { site, zk } = await downloaded("dataLogDir=./logs");
  await zk.close();
  await site.server.stop();
  /** The renames move dataDir's files, dataLogDir's files, and the backup. */
  const seedUntil = (rename: number, fault: string): Promise<Result> => {
    const script = `import fs from "node:fs";
      const { renameSync } = fs;
      let count = 0;
      fs.renameSync = (from, to) => { if (++count === ${rename}) ${fault}; renameSync(from, to); };`;
    const env = { NODE_OPTIONS: `--import=${pathToFileURL(site.write("fault.mjs", script)).href}` };
    return vivarium(site, ["backup", "seed", "zoo.cfg", "download", "--yes"], { env });
  };
  const fail = 'throw new Error("EBUSY")';
  expect(await seedUntil(1, fail)).toEqual(result(3, "nothing was changed: EBUSY"));
  expect(await vivarium(site, ["doctor", "zoo.cfg"])).toEqual(result(0, "Check passed"));

  await seedUntil(3, 'process.kill(process.pid, "SIGKILL")');
  await expect(site.start()).rejects.toThrow("has not finished; run it again");
  expect(fs.existsSync(site.path("data/version-2"))).toBe(false);
  expect(await seedUntil(1, fail)).toEqual(result(3, "The seed has not finished"));
  expect(await vivarium(site, ["doctor", "zoo.cfg"])).toEqual(result(1, "seeding.unfinished"));

  expect(await backup(site, "seed", "zoo.cfg", "download")).toEqual(result(0, "Seeded"));
  expect(await (await (await site.start()).connect()).exists("/saved")).toBeTruthy();
  await expectLastingAtSites([site]);
});
