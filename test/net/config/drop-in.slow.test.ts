/**
 * Configurations that Apache ZooKeeper accepts start here with the same meaning, and the advice in errors is safe to
 * follow.
 */
import { execSync } from "node:child_process";
import dns from "node:dns/promises";
import { once } from "node:events";
import fs from "node:fs";
import net from "node:net";
import { afterEach, expect, test, vi } from "vitest";
import { readConfigFile } from "../../../net/config/file.ts";
import { diagnose } from "../../../net/doctor/doctor.ts";
import { freePort, isFree } from "../../../real/servers/free-port.ts";
import { testWith } from "../../support/features.ts";
import { eventually, leaderFirst, shell, Site, threeSites } from "../site.ts";

afterEach(() => vi.restoreAllMocks());

const refusal = (site: Site) =>
  site.start().then(
    () => "started",
    (error: Error) => error.message,
  );
const PRIVATE = [{ perms: 31, scheme: "digest", id: "owner:x" }];

/** Stopped, with /a and /b in two logs. */
async function withData(...lines: string[]) {
  const site = new Site("preAllocSize=4", ...lines);
  for (const node of ["/a", "/b"]) {
    const zk = await (await site.start()).connect();
    await zk.create(node, "");
    await zk.close();
    await site.server.stop();
  }
  return site;
}

const shellTest = testWith("a POSIX shell");

shellTest.each([
  ["dataLogDir is added", "true", ["dataLogDir=./log"]],
  ["dataDir is changed", "true", ["dataLogDir=./data", "dataDir=./snapshots"]],
  ["logs lie beside version-2", "mkdir log; mv data/version-2/log.* log", ["dataLogDir=./log"]],
  ["the newest log lies beside version-2", "mv data/version-2/log.4 data", []],
  ["everything lies beside version-2", "mv data/version-2/* data", []],
  [
    "the directories are swapped",
    "mkdir -p log/version-2; mv data/version-2/snap* log/version-2",
    ["dataLogDir=./log"],
  ],
  ["dataDir names version-2", "true", ["dataDir=./data/version-2"]],
])("if %s, the start fails with advice that restores the data", async (_, mishap, lines) => {
  const site = (await withData()).add(...lines);
  execSync(mishap, { cwd: site.root });
  expect((await diagnose(site.file, {})).ok).toBe(false);
  for (const line of (await refusal(site)).split("\n")) {
    const [, verb, advice] = /; (move them all:|write) (.*)/.exec(line)!;
    if (verb === "write") site.add(advice!);
    else execSync(advice!);
  }
  const zk = await (await site.start()).connect();
  expect((await zk.getChildren("/")).sort()).toEqual(["a", "b", "zookeeper"]);
});

test("a backup copy or a rotated text log beside version-2 does not prevent a start", async () => {
  const site = await withData();
  fs.copyFileSync(site.path("data/version-2/log.1"), site.path("data/log.1"));
  site.write("data/log.9", "INFO started");
  expect((await site.start()).log).toMatch(/warn .*holds log\.1 in/);
});

test("a new dataLogDir with old snapshots fails the start if txns are provably lost, and else warns", async () => {
  const site = (await withData("dataLogDir=./log")).add("dataLogDir=./other");
  await expect(site.start()).rejects.toThrow("transactions are missing");
  for (const name of fs.readdirSync(site.path("data/version-2")))
    if (!name.startsWith("snapshot.")) fs.rmSync(site.path(`data/version-2/${name}`));
  site.add("dataLogDir=./third");
  expect((await site.start()).log).toContain("dataLogDir: is new, but dataDir has snapshots");
});

shellTest("following the error's advice for an incomplete ensemble zoo.cfg gives a running member", async () => {
  const addresses = [];
  for (let i = 0; i < 2; i++) addresses.push(`127.0.0.1:${await freePort()}:${await freePort()}`);
  const site = new Site("standaloneEnabled=false", `server.1=${addresses.join("|")}`);
  site.write("zoo.cfg", fs.readFileSync(site.file, "utf8").replace(/^\w+Limit.*/gm, ""));
  for (let i = 0; i < 4; i++) {
    const advice = / write (?:e\.g\. )?(.*)/.exec(await refusal(site))![1]!;
    if (advice.startsWith("mkdir")) execSync(advice);
    else site.add(advice);
  }
  await leaderFirst([await site.start()]);
});

test("following the warning's advice for a plain-text superDigest makes the password work", async () => {
  const site = new Site("DigestAuthenticationProvider.superDigest=root:PASSWORD");
  const hash = execSync(readConfigFile(site.file).warnings[0]!.split("prints: ")[1]!).toString();
  await site.add(`DigestAuthenticationProvider.superDigest=root:${hash}`).start();
  const zk = await site.connect({ auth: [{ scheme: "digest", auth: "root:PASSWORD" }] });
  expect(await zk.getChildren(await zk.create("/a", "", { acl: PRIVATE }))).toEqual([]);
});

test.each([
  ["skipACL=true", /"true" has no effect: ACLs are checked/, "NOAUTH"],
  ["skipACL=YES", /ACLs are checked/, "NOAUTH"],
  ["skipAcl=yes", /unknown key $/m, "NOAUTH"],
  ["zookeeper.skipACL=yes", /ACLs are off, but Apache ZooKeeper ignores this line/, "readable"],
  ["autopurge.purgeInteval=12", /did you mean autopurge\.purgeInterval\?/, "NOAUTH"],
  ["client.secure=true", /client\.secure: unknown key/, "NOAUTH"],
  ["jaasLoginRenew=3600000\nrequireClientAuthScheme=sasl", /jaasLoginRenew.*\n.*requireClientAuthScheme/, "NOAUTH"],
  ["preAllocSize=64M\njute.maxbuffer=0x400000", /"64M" is not .*default: 65536/, "NOAUTH"],
  ["observerMasterPort=2191\njvm.pause.monitor=true\nssl.keyStore.password=", /not supported/, "NOAUTH"],
])("zoo.cfg with %j starts with a warning, but fails --strict and doctor", async (lines, warning, read) => {
  const site = new Site(lines);
  expect((await diagnose(site.file, {})).ok).toBe(false);
  await expect(site.start({ strict: true })).rejects.toMatchObject({ exitCode: 2 });
  const zk = await (await site.start()).connect();
  expect(site.log).toMatch(warning);
  await zk.create("/a", "", { acl: PRIVATE });
  expect(
    await zk.getChildren("/a").then(
      () => "readable",
      (error) => error.code,
    ),
  ).toBe(read);
});

test("security settings that cannot be honoured fail the start in one error, with no advice to drop them", async () => {
  const message = await refusal(
    new Site("ssl.crl=true", "ssl.clientAuth=required", "authProvider.1=com.example.Mine", "sslQuorum=yes"),
  );
  expect(message.match(/^zoo\.cfg:\d+/gm)).toEqual(["zoo.cfg:8", "zoo.cfg:9", "zoo.cfg:10", "zoo.cfg:11"]);
  expect(message).not.toMatch(/remove|write/);
});

test("-D flags have Apache's precedence and are logged without their values", () => {
  const env = {
    SERVER_JVMFLAGS: "-Xmx1g -Djute.maxbuffer=1 -Dzookeeper.snapCount=7 -DskipACL=yes -Dzookeeper.maxClientCnxns=1",
    JVMFLAGS: `-Djute.maxbuffer=0x400000 -Dzookeeper.ensembleAuthName="a, b" -Dzookeeper.ssl.keyStore.password=hunter2`,
  };
  const { server, notes, warnings } = readConfigFile(new Site("snapCount=9", "jute.maxbuffer=5").file, { env });
  expect(server).toMatchObject({
    juteMaxBuffer: 4_194_304,
    snapCount: 9,
    skipAcl: false,
    maxClientCnxns: 60,
    auth: { ensembleNames: ["a", "b"] },
  });
  expect(notes).toContain("JVMFLAGS: -Djute.maxbuffer is applied");
  expect([notes, warnings].join()).not.toContain("hunter2");
});

test.each(["data", "log"])("an initialize marker in %s allows one empty start", async (directory) => {
  const site = new Site("db.autocreate=false", "dataLogDir=./log");
  expect(await refusal(site)).toMatch(/autocreate/);
  site.write(`${directory}/initialize`, "");
  expect((await diagnose(site.file, {})).ok).toBe(true);
  await site.start();
  expect(fs.readdirSync(site.root, { recursive: true }).join()).not.toContain("initialize");
});

test("the server fsyncs the parent of each directory that it creates", async () => {
  const synced: number[] = [];
  vi.spyOn(fs, "fsyncSync").mockImplementation((fd) => void synced.push(fs.fstatSync(fd).ino));
  const site = await new Site().start();
  expect(synced.slice(0, 2)).toEqual([site.root, site.path("data")].map((each) => fs.statSync(each).ino));
});

test("an ensemble works with large ids, several addresses per member and leaderServes=no", async () => {
  const sites = await threeSites(["multiAddress.enabled=true", "leaderServes=no"], {
    ids: [1001, 1023, 5_000_000_000],
    addresses: 2,
  });
  for (const site of sites) {
    // The others' first addresses are dead.
    const others = new RegExp(`^server\\.(?!${fs.readFileSync(site.path("data/myid"), "utf8")})\\d+=`, "gm");
    site.write(
      "zoo.cfg",
      fs
        .readFileSync(site.file, "utf8")
        .replace(new RegExp(`(${others.source})[^|]+`, "gm"), `$1127.0.0.1:${await freePort()}:${await freePort()}`),
    );
    expect((await site.start()).log).toContain("server id 1001 is above 255");
  }
  const [leader, ...followers] = await leaderFirst(sites);
  for (const [i, site] of followers.entries())
    expect(await (await site.connect()).create(`/${i}`, "", { mode: "ephemeral" })).toBe(`/${i}`);
  await expect(leader!.connect({ connectTimeout: 300 })).rejects.toMatchObject({ code: "CONNECTIONLOSS" });
  await (await new Site("leaderServes=no").start()).connect();
});

test("a member answers ruok before its name resolves, then binds the IPv4 address", async () => {
  const lookup = vi.spyOn(dns, "lookup").mockRejectedValue(Object.assign(new Error("no name"), { code: "ENOTFOUND" }));
  const port = await freePort();
  const site = new Site("standaloneEnabled=false", `server.1=localhost:${await freePort()}:${port}`);
  site.write("data/myid", "1");
  expect(await (await site.start()).word("ruok")).toBe("imok");
  expect(site.log).toContain("localhost does not resolve");
  lookup.mockResolvedValue([
    { address: "::1", family: 6 },
    { address: "127.0.0.1", family: 4 },
  ] as never);
  await eventually(async () => expect(await isFree(port)).toBe(false));
});

test("vivarium doctor replays the data without changing it, and finds damage", async () => {
  const site = await withData();
  const listing = () =>
    fs.readdirSync(site.root, { recursive: true }).map((name) => [name, fs.statSync(site.path(String(name))).mtimeMs]);
  const before = listing();
  const healthy = await diagnose(site.file, {});
  expect([healthy.ok, listing()]).toEqual([true, before]);
  expect(JSON.stringify(healthy)).toContain("recovers to zxid 0x6");
  for (const name of fs.readdirSync(site.path("data/version-2")))
    if (name.startsWith("snapshot.")) fs.rmSync(site.path(`data/version-2/${name}`));
  expect((await diagnose(site.file, {})).findings).toContainEqual(
    expect.objectContaining({ check: "data", severity: "error" }),
  );
});

test("doctor accepts a port held by the ZooKeeper to be replaced, but not by another program", async () => {
  const port = await freePort();
  const site = await new Site(`clientPort=${port}`).start();
  const { ok, findings } = await diagnose(site.file, {});
  expect([ok, JSON.stringify(findings)]).toEqual([true, expect.stringContaining("server to be replaced still runs")]);
  await site.server.stop();
  const other = net.createServer((socket) => socket.destroy());
  await once(other.listen(port, "127.0.0.1"), "listening");
  expect((await diagnose(site.file, {})).ok).toBe(false);
  other.close();
});

test("setAcl -R goes on past a node that it cannot read", async () => {
  const site = await new Site().start();
  const zk = await site.connect();
  for (const node of ["/a", "/a/fixable", "/a/fixable/child", "/a/z"]) await zk.create(node, "");
  await zk.create("/a/locked", "", { acl: PRIVATE });
  await zk.setACL("/a/fixable", [{ perms: 16, scheme: "world", id: "anyone" }]);
  expect(await shell(`127.0.0.1:${site.server.clientPort}`, "setAcl -R /a world:anyone:r")).toContain("/a/locked");
  for (const node of ["/a", "/a/fixable/child", "/a/z"])
    expect((await zk.getACL(node)).acl).toMatchObject([{ perms: 1 }]);
});
