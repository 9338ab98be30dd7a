/** Who may use the AdminServer: ACLs, Host and Origin, the audit log, and settings that are not met. */
import { once } from "node:events";
import fs from "node:fs";
import http from "node:http";
import { buffer } from "node:stream/consumers";
import { describe, expect, test } from "vitest";
import { digestId } from "../../../core/auth/providers.ts";
import { OPEN_ACL_UNSAFE, Perms, READ_ACL_UNSAFE } from "../../../core/protocol/data.ts";
import type { Acl } from "../../../core/protocol/data.ts";
import { readConfigFile } from "../../../net/config/file.ts";
import { ADMIN_DEFAULTS } from "../../../net/config/monitoring-keys.ts";
import { diagnose } from "../../../net/doctor/doctor.ts";
import { crossOriginCheck } from "../../../net/http/cross-origin.ts";
import { ADMIN, certificate, Site, threeSites } from "../site.ts";

type Headers = Record<string, string>;
const ANONYMOUS = { authorization: "ip" };
const BOB = { authorization: "digest bob:hunter2" };
const SUPER = { authorization: "digest root:hunter3" };
const AS_SUPER = { auth: [{ scheme: "digest", auth: "root:hunter3" }] };
const world = (perms: number): Acl => ({ perms, scheme: "world", id: "anyone" });
const bob = (perms: number): Acl => ({ perms, scheme: "digest", id: digestId("bob:hunter2", "SHA1") });
const NO_ADMIN = Perms.ALL & ~Perms.ADMIN;
const STORES = [
  `ssl.quorum.keyStore.location=${certificate("server.pem")}`,
  `ssl.quorum.trustStore.location=${certificate("ca.pem")}`,
];

const newSite = (...lines: string[]) =>
  new Site(
    ...ADMIN,
    "forceSync=no",
    "admin.rateLimiterIntervalInMS=0",
    `DigestAuthenticationProvider.superDigest=${digestId("root:hunter3", "SHA1")}`,
    ...lines,
  );

/** Not `fetch`, which overwrites Host. */
function open(site: Site, command: string, headers: Headers, method = "GET") {
  const path = command.startsWith("/") ? command : `/commands/${command}`;
  const request = http.request({ host: "127.0.0.1", port: site.server.adminPort, path, headers, method });
  const reply = (once(request, "response") as Promise<[http.IncomingMessage]>).then(async ([response]) => ({
    status: response.statusCode!,
    body: await buffer(response),
  }));
  return { request, reply };
}
function send(site: Site, command: string, headers: Headers, body?: Uint8Array) {
  const { request, reply } = open(site, command, headers, body === undefined ? "GET" : "POST");
  request.end(body);
  return reply;
}
const statusOf = async (...args: Parameters<typeof send>) => (await send(...args)).status;
async function backup(site: Site) {
  const { status, body } = await send(site, "snapshot", SUPER);
  expect(status).toBe(200);
  return body;
}

describe("with an open ACL on /", () => {
  const address = (id: string): Acl => ({ perms: Perms.ALL, scheme: "ip", id });
  test.each<[string, readonly Acl[], Headers, number, number]>([
    ["an open node", OPEN_ACL_UNSAFE, ANONYMOUS, 200, 200],
    ["another user's node", [bob(Perms.ALL)], ANONYMOUS, 403, 403],
    ["a wrong password", [bob(Perms.ALL)], { authorization: "digest bob:guess" }, 403, 403],
    ["the caller's own node", [bob(Perms.ALL)], BOB, 200, 200],
    ["the super user", [bob(Perms.READ)], SUPER, 200, 200],
    ["a node with the ACL of /zookeeper/config", READ_ACL_UNSAFE, ANONYMOUS, 200, 403],
    ["a node that denies READ", [world(Perms.ALL & ~Perms.READ)], ANONYMOUS, 403, 403],
    ["a node that denies DELETE", [world(Perms.ALL & ~Perms.DELETE)], ANONYMOUS, 200, 403],
    ["a hash that getACL hides", [world(NO_ADMIN), bob(Perms.ALL)], ANONYMOUS, 403, 403],
    ["a hash that getACL shows", [world(Perms.ALL), bob(Perms.ALL)], ANONYMOUS, 200, 200],
    ["the caller's own hash", [bob(Perms.READ)], BOB, 200, 403],
    ["a node for the caller's address", [address("127.0.0.1")], BOB, 200, 200],
    ["a node for another address", [address("192.0.2.1")], ANONYMOUS, 403, 403],
  ])("snapshot and restore obey the ACL of every node: %s", async (_, acl, headers, snapshot, restore) => {
    const site = await newSite().start();
    const empty = await backup(site);
    await (await site.connect()).create("/vault", "protected value", { acl });
    const { status, body } = await send(site, "snapshot", headers);
    expect([status, body.includes("protected value")]).toEqual([snapshot, snapshot === 200]);
    expect(body.includes("vault")).toBe(snapshot === 200);
    expect(await statusOf(site, "restore", headers, empty)).toBe(restore);
    expect((await (await site.connect()).getChildren("/")).includes("vault")).toBe(restore === 403);
  });

  test("snapshot and restore still obey a node's ACL after a restart, until the node is deleted", async () => {
    const site = await newSite().start();
    await (await site.connect()).create("/a", "", { acl: READ_ACL_UNSAFE });
    const bytes = await backup(site);
    expect(await statusOf(site, "restore", SUPER, bytes)).toBe(200);
    await site.server.stop();
    await site.start();
    expect(await statusOf(site, "restore", ANONYMOUS, bytes)).toBe(403);
    await (await site.connect()).delete("/a");
    expect(await statusOf(site, "restore", ANONYMOUS, bytes)).toBe(200);
  });

  test("one restrictive ACL among thousands of nodes is enough to refuse access", async () => {
    const site = await newSite().start();
    const [zk, empty] = [await site.connect(), await backup(site)];
    await Promise.all(
      Array.from({ length: 3000 }, (_, i) =>
        zk.create(`/${i}`, "", { acl: [world(Perms.ALL), { ...bob(Perms.ALL), id: `user${i}:hash` }] }),
      ),
    );
    expect(await statusOf(site, "snapshot", ANONYMOUS)).toBe(200);
    await zk.create("/vault", "", { acl: [bob(Perms.ALL)] });
    expect([await statusOf(site, "snapshot", ANONYMOUS), await statusOf(site, "restore", ANONYMOUS, empty)]).toEqual([
      403, 403,
    ]);
  });

  test("a node that gets a restrictive ACL while a snapshot is streamed is not sent", async () => {
    const site = await newSite().start();
    const zk = await site.connect();
    await Promise.all(Array.from({ length: 30 }, (_, i) => zk.create(`/${i}`, new Uint8Array(500_000))));
    // Repeated until the create falls between the first check and the end of the copy.
    while (!site.log.includes("snapshot failed")) {
      const { request, reply } = open(site, "snapshot", ANONYMOUS);
      await once(request.end(), "finish");
      await zk.create("/vault", "protected value", { acl: [bob(Perms.ALL)] });
      expect((await reply).body.includes("protected value")).toBe(false);
      await zk.delete("/vault");
    }
    expect(site.log).toMatch(/snapshot failed .*denies the caller READ/);
  });

  test.each(["/", "/a"])("an ACL set on %s during the upload stops the restore", async (path) => {
    const site = await newSite().start();
    const [zk, empty] = [await site.connect(AS_SUPER), await backup(site)];
    await zk.create("/a", "");
    const { request, reply } = open(site, "restore", { ...ANONYMOUS, expect: "100-continue" }, "POST");
    await once(request, "continue");
    await zk.setACL(path, [bob(Perms.ALL)]);
    request.end(empty);
    expect((await reply).status).toBe(403);
    expect(await zk.getChildren("/")).toContain("a");
  });

  test.each(["ACL", "children"])("a restore cannot change the %s of /zookeeper/config", async (part) => {
    const [source, site] = [await newSite().start(), await newSite().start()];
    const zk = await source.connect(AS_SUPER);
    if (part === "ACL") await zk.setACL("/zookeeper/config", OPEN_ACL_UNSAFE);
    else await zk.create("/zookeeper/config/a", "");
    const bytes = await backup(source);
    const { status, body } = await send(site, "restore", ANONYMOUS, bytes);
    expect([status, String(body)]).toEqual([403, expect.stringContaining("/zookeeper/config")]);
    expect(await statusOf(source, "restore", ANONYMOUS, bytes)).toBe(part === "ACL" ? 200 : 403);
    expect(await statusOf(site, "restore", SUPER, bytes)).toBe(200);
  });

  test("a snapshot with streaming=false sends no node, so it needs permission only on /", async () => {
    const site = await newSite().start();
    await (await site.connect()).create("/vault", "", { acl: [bob(Perms.ALL)] });
    expect(await statusOf(site, "snapshot?streaming=false", ANONYMOUS)).toBe(200);
  });
});

describe("a client that has claimed /", () => {
  const ANN = { authorization: "digest ann:hunter1" };
  const ann: Acl = { perms: Perms.ALL, scheme: "digest", id: digestId("ann:hunter1", "SHA1") };
  test.each<[string, readonly Acl[]]>([
    ["every permission", [bob(Perms.ALL)]],
    ["ADMIN", [world(NO_ADMIN), bob(Perms.ADMIN)]],
  ])("can neither save nor replace another user's node: %s", async (_, rootAcl) => {
    const site = await newSite().start();
    const [zk, empty] = [await site.connect(), await backup(site)];
    await zk.create("/vault", "protected value", { acl: [ann] });
    await zk.setACL("/", rootAcl);
    const errorOf = async (...args: Parameters<typeof send>) => {
      const { status, body } = await send(...args);
      return `${status} ${JSON.parse(String(body)).error}`;
    };
    expect(await errorOf(site, "snapshot", BOB)).toMatch(/^403 .* denies the caller READ; use the super user/);
    expect(await errorOf(site, "restore", BOB, empty)).toMatch(/^403 .* all permissions; use the super user/);
    expect(await errorOf(site, "snapshot", ANN)).toMatch(/^403 .*the ACL of \/ .*; use the super user/);
    expect((await backup(site)).includes("protected value")).toBe(true);
    expect(await statusOf(site, "restore", SUPER, empty)).toBe(200);
  });

  test("can save and replace a tree whose ACLs all admit it", async () => {
    const site = await newSite().start();
    const zk = await site.connect();
    await zk.create("/vault", "protected value", { acl: [ann, bob(Perms.ALL)] });
    await zk.setACL("/", [bob(Perms.ALL)]);
    const { body } = await send(site, "snapshot", BOB);
    expect([body.includes("protected value"), await statusOf(site, "restore", BOB, body)]).toEqual([true, 200]);
  });
});

test("with skipACL, snapshot and restore ignore the nodes' ACLs", async () => {
  const site = await newSite("skipACL=yes").start();
  await (await site.connect()).create("/vault", "protected value", { acl: [bob(Perms.ALL)] });
  const { body } = await send(site, "snapshot", ANONYMOUS);
  expect(body.includes("protected value")).toBe(true);
  expect(await statusOf(site, "restore", ANONYMOUS, body)).toBe(200);
});

test("X-Forwarded-For does not give a caller another address", async () => {
  const site = await newSite().start();
  await (await site.connect()).setACL("/", [{ perms: Perms.ALL, scheme: "ip", id: "192.0.2.1" }]);
  expect(await statusOf(site, "snapshot", { ...ANONYMOUS, "x-forwarded-for": "192.0.2.1" })).toBe(403);
});

test("snapshot and restore need each of the five permissions on /", async () => {
  const site = await newSite().start();
  const [zk, image] = [await site.connect(AS_SUPER), await backup(site)];
  for (const missing of [Perms.READ, Perms.WRITE, Perms.CREATE, Perms.DELETE, Perms.ADMIN]) {
    await zk.setACL("/", [bob(Perms.ALL & ~missing)]);
    expect([await statusOf(site, "snapshot", BOB), await statusOf(site, "restore", BOB, image)]).toEqual([403, 403]);
  }
});

describe("vivarium doctor, with snapshot or restore on", () => {
  const DIGEST = `DigestAuthenticationProvider.superDigest=${digestId("root:hunter3", "SHA1")}`;
  const X509 = "X509AuthenticationProvider.superUser=CN=admin";
  const HTTPS = ["admin.forceHttps=true", ...STORES];
  const TRUST = `ssl.trustStore.location=${certificate("ca.pem")}`;
  const warnings = async ({ file }: Site) =>
    (await diagnose(file, {})).findings
      .filter(({ message }) => message.includes("no super user"))
      .map(({ severity, message }) => `${severity} ${message}`);

  test.each<[string, string[], number]>([
    ["the defaults", [], 1],
    ["a digest super user", [DIGEST], 0],
    ["no digest scheme", [DIGEST, "DigestAuthenticationProvider.enabled=false"], 1],
    ["a SASL super user", ["superUser=admin"], 1],
    ["an x509 super user", [X509, ...HTTPS, TRUST, "admin.needClientAuth=true"], 0],
    ["no request for a certificate", [X509, ...HTTPS, TRUST], 1],
    ["no trust store for clients", [X509, ...HTTPS, "admin.needClientAuth=true"], 1],
    ["plain HTTP", [X509, TRUST, "admin.needClientAuth=true"], 1],
    ["skipACL", ["skipACL=yes"], 0],
    ["no AdminServer", ["admin.enableServer=false"], 0],
  ])("warns unless a super user can log in to the AdminServer: %s", async (_, lines, count) => {
    expect(await warnings(new Site(...ADMIN, ...lines))).toHaveLength(count);
  });

  test("also warns for a member of an ensemble", async () => {
    const [site] = await threeSites(ADMIN);
    expect(await warnings(site!)).toEqual([expect.stringMatching(/^warning .*snapshot and restore.*superDigest/)]);
  });

  test("names only the commands that are on", async () => {
    const site = new Site(...ADMIN, "admin.snapshot.enabled=false");
    expect(await warnings(site)).toEqual([expect.stringMatching(/admin\.restore\.enabled: .* so restore /)]);
    expect(await warnings(site.add("admin.restore.enabled=false"))).toEqual([]);
  });
});

describe("an AdminServer on a loopback address", () => {
  const READS = ["/", "/ready", "/commands", "ruok", "status", "dump", "top?seconds=0"];
  const PRIVILEGED = ["snapshot", "snap", "srst", "crst", "orst", "set_trace_mask?traceMask=4"];
  /** The distinct statuses of the reading and of the privileged commands. */
  async function statuses(site: Site, headers: Headers) {
    const result: number[] = [];
    for (const commands of [READS, PRIVILEGED]) {
      const seen = new Set<number>();
      for (const command of commands) seen.add(await statusOf(site, command, { ...SUPER, ...headers }));
      result.push(...seen);
    }
    return result;
  }

  test.each(["127.0.0.1", "localhost"])("on %s refuses cross-site requests, but not scripts", async (address) => {
    const site = await newSite(`admin.serverAddress=${address}`).start();
    const port = site.server.adminPort!;
    for (const [headers, ...expected] of [
      [{}, 200, 200],
      [{ host: "LOCALHOST.:1" }, 200, 200],
      [{ host: `[::1]:${port}` }, 200, 200],
      [{ origin: `http://localhost:${port}`, "sec-fetch-site": "same-origin" }, 200, 200],
      [{ host: "localhost:1", origin: "http://localhost:1" }, 200, 200],
      [{ "sec-fetch-site": "none" }, 200, 200],
      [{ "sec-fetch-site": "cross-site" }, 200, 403],
      [{ "sec-fetch-site": "same-site" }, 200, 403],
      [{ host: "page.example", "x-forwarded-host": "localhost" }, 200, 403],
      [{ host: "127.0.0.1.page.example" }, 200, 403],
      [{ host: "page.example@localhost" }, 200, 403],
      [{ host: "[" }, 200, 403],
      [{ host: `page.example:${port}`, origin: `http://page.example:${port}` }, 403, 403],
      [{ origin: "https://page.example" }, 403, 403],
      [{ origin: "http://localhost:1" }, 403, 403],
      [{ origin: "null" }, 403, 403],
    ] as [Headers, number, number][])
      expect(await statuses(site, headers), JSON.stringify(headers)).toEqual(expected);
  });

  test("refuses commands with a foreign Host header, and its error names admin.allowedHosts", async () => {
    const site = await newSite().start();
    const [empty, mask] = [await backup(site), await send(site, "gtmk", {})];
    await (await site.connect()).create("/a", "");
    const headers = { ...SUPER, host: "proxy.example" };
    const { status, body } = await send(site, "restore", headers, empty);
    expect([status, JSON.parse(String(body))]).toEqual([
      403,
      { command: "restore", error: expect.stringMatching(/Host "proxy.example".*admin\.allowedHosts/) },
    ]);
    await send(site, "stmk?traceMask=1", headers);
    expect(await send(site, "gtmk", {})).toEqual(mask);
    expect(await (await site.connect()).getChildren("/")).toContain("a");
  });

  test("lets the pages in admin.memberPages read status, and nothing else", async () => {
    const site = await newSite("admin.memberPages=1=http://127.0.0.1:1/, 2=https://ZK2.example:443").start();
    const ask = async (command: string, origin: string) => {
      const url = `http://127.0.0.1:${site.server.adminPort!}/commands/${command}`;
      const { status, headers } = await fetch(url, { headers: { origin } });
      return [status, headers.get("access-control-allow-origin")];
    };
    for (const origin of ["http://127.0.0.1:1", "https://zk2.example"]) {
      expect(await ask("status", origin)).toEqual([200, origin]);
      expect(await ask("dump", origin)).toEqual([403, null]);
    }
    expect(await ask("status", "http://127.0.0.1:2")).toEqual([403, null]);
  });

  test("accepts the Host headers that admin.allowedHosts lists", async () => {
    const site = await newSite("admin.allowedHosts=Proxy.example, 2001:db8:0::1").start();
    expect(await statuses(site, { host: "proxy.example:8443" })).toEqual([200, 200]);
    expect(await statuses(site, { host: "[2001:db8::1]" })).toEqual([200, 200]);
    expect(await statuses(site, { origin: "https://proxy.example" })).toEqual([200, 200]);
    expect(await statuses(site, { host: "a.proxy.example" })).toEqual([200, 403]);
    expect(await statuses(site, { host: "proxy.example", origin: "https://page.example" })).toEqual([403, 403]);
  });
});

test.each([undefined, "0.0.0.0", "192.0.2.1"])("on %s instead checks Host only by admin.allowedHosts", (address) => {
  const refuses = (allowedHosts: string[], host: string) => {
    const request = { headers: { host }, socket: { localAddress: "192.0.2.1" } } as http.IncomingMessage;
    return crossOriginCheck({ ...ADMIN_DEFAULTS, allowedHosts }, address)(request, true) !== undefined;
  };
  expect(refuses([], "page.example")).toBe(false);
  expect(["page.example", "zk", "192.0.2.1:8080"].map((host) => refuses(["zk"], host))).toEqual([true, false, false]);
});

test("snapshot and restore are audited with the user and without the password", async () => {
  const site = await newSite("audit.enable=true", "log.dir=./logs").start();
  const bytes = await backup(site);
  await (await site.connect()).create("/vault", "", { acl: [bob(Perms.ALL)] });
  await send(site, "ruok", BOB);
  await send(site, "snap", {});
  await send(site, "snapshot", { authorization: "digest hunter2" });
  await send(site, "snapshot", { authorization: "bob:hunter2" });
  await send(site, "snapshot", { authorization: "digest a\tresult=success:hunter2" });
  await send(site, "snapshot", { ...BOB, host: "page.example" });
  await send(site, "restore", ANONYMOUS, bytes);
  await send(site, "restore", BOB, bytes.subarray(0, 100));
  await send(site, "rest", SUPER, bytes);
  const text = fs.readFileSync(site.path("logs/zookeeper_audit.log"), "utf8");
  const line = (user: string, operation: string, result: string) =>
    `user=127.0.0.1${user}\tip=127.0.0.1\toperation=${operation}\tresult=${result}`;
  expect(text.match(/(?<=Logger: )user=127.*/g)).toEqual([
    line(",root", "snapshot", "success"),
    line("", "snapshot", "failure"),
    line("", "snapshot", "failure"),
    line("", "snapshot", "failure"),
    line(",a\\u0009result=success", "snapshot", "failure"),
    line(",bob", "snapshot", "failure"),
    line("", "restore", "failure"),
    line(",bob", "restore", "failure"),
    line(",root", "restore", "invoked"),
    line(",root", "restore", "success"),
  ]);
  expect(text + site.log).not.toContain("hunter");
});

describe("an admin setting that has no effect", () => {
  test.each([
    [["admin.needClientAuth=true"], "admin.needClientAuth: has no effect on plain HTTP"],
    [["admin.needClientAuth=true", "admin.portUnification=true"], "admin.needClientAuth: admin.portUnification also"],
    [["admin.forceHttps=true", "admin.portUnification=true"], "admin.portUnification: has no effect"],
    [["admin.restore.enable=true"], "admin.restore.enable: unknown key; did you mean admin.restore.enabled?"],
    [["admin.allowedHosts=proxy:443"], 'admin.allowedHosts: "proxy:443" is not a comma-separated list of host names'],
    [["admin.allowedHosts=*"], 'admin.allowedHosts: "*" is not'],
    [["admin.memberPages=1=javascript:x"], 'admin.memberPages: "1=javascript:x" is not'],
    [[`admin.memberPages=1=http://a;"b`], "is not a comma-separated list of id=http"],
    [["admin.enableServer=false"], "admin.serverPort has no effect: the AdminServer is off"],
  ])("gets a warning from the server and from vivarium doctor: %j", async (lines, message) => {
    const site = await newSite(...STORES, ...lines).start();
    expect(site.log).toContain(message);
    expect((await diagnose(site.file, {})).findings.map((each) => each.message).join("\n")).toContain(message);
  });

  test("gets no warning in a configuration where it does have an effect", () => {
    const site = newSite(...STORES, "admin.needClientAuth=true", "admin.forceHttps=true", "admin.httpVersion=11");
    expect(readConfigFile(site.file).warnings).toEqual([]);
  });
});
