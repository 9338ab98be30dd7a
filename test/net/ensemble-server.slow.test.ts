/** Members of an ensemble in this process, on real sockets and disks. */
import dns from "node:dns";
import fs from "node:fs";
import net from "node:net";
import { expect, onTestFinished, test, vi } from "vitest";
import type { ZooKeeper } from "../../core/client/zookeeper.ts";
import type { Facts } from "../../core/actor.ts";
import { NO_FACTS } from "../../core/actor.ts";
import { connect } from "../../net/client/client.ts";
import { startServer } from "../../net/server.ts";
import { freePort } from "../../real/servers/free-port.ts";
import { has } from "../support/features.ts";
import { until } from "../support/until.ts";
import { fourLetterWord, modeOf } from "../../real/servers/four-letter-word.ts";
import { listen } from "./loopback.ts";
import { certificate, leaderFirst, Site, startAll } from "./site.ts";

const TLS = [
  `ssl.quorum.keyStore.location=${certificate("server.pem")}`,
  `ssl.quorum.trustStore.location=${certificate("trust.p12")}`,
  "ssl.quorum.trustStore.password=secret",
];
const COMMON = ["initLimit=20", "syncLimit=10", "forceSync=no"];

/** A member with the client port in its line. */
type Member = Site & { readonly clientPort: number; readonly quorumPort: number };

/** Three members, not yet started. */
async function members(...more: string[]): Promise<Member[]> {
  const ports: number[] = [];
  while (ports.length < 9) ports.push(await freePort());
  const ids = [1, 2, 3];
  const lines = ids.map((id) => `server.${id}=127.0.0.1:${ports[id + 2]}:${ports[id + 5]};127.0.0.1:${ports[id - 1]}`);
  return ids.map((id) => {
    const site = new Site(...lines, "tickTime=200", ...COMMON, "electionPortBindRetry=2", ...more);
    return Object.assign(site.withoutClientPort().withId(id), {
      clientPort: ports[id - 1]!,
      quorumPort: ports[id + 2]!,
    });
  });
}

async function client(all: readonly { readonly clientPort: number }[]): Promise<ZooKeeper> {
  const hosts = all.map(({ clientPort }) => `127.0.0.1:${clientPort}`).join(",");
  const zk = await connect(hosts, { sessionTimeout: 4000, connectTimeout: 15_000, reconnectDelayMax: 20 });
  onTestFinished(() => zk.close().catch(() => {}));
  return zk;
}

/** The mode at the member's first client port; undefined while it does not serve there. */
const modeAt = async ({ clientPort }: Member) => modeOf(await fourLetterWord(clientPort, "srvr"));

test("three members start, elect a leader, and keep serving when it stops", async () => {
  const all = await members();
  const first = await all[0]!.start();
  expect(first.server.clientPort).toBe(first.clientPort);
  expect(await modeAt(first)).toBeUndefined();
  for (const member of all.slice(1)) await member.start();
  const zk = await client(all);
  await zk.create("/a", new TextEncoder().encode("x"));
  const [leader, ...followers] = (await leaderFirst(all)) as Member[];
  expect(await Promise.all(followers.map(modeAt))).toEqual(["follower", "follower"]);
  expect((await leader!.server.stop()).code).toBe(0);
  const other = await client(followers);
  await other.create("/b");
  expect(await other.getChildren("/")).toEqual(expect.arrayContaining(["a", "b", "zookeeper"]));
});

test.each([
  ["fail", () => Promise.reject(new Error("EAI_AGAIN")), []],
  ["hang", () => new Promise<never>(() => {}), [...TLS, "sslQuorum=true"]],
])("a leader is replaced while DNS look-ups %s, and the log names the hosts", async (_, down, more) => {
  const all = await members(...more);
  for (const { file } of all)
    fs.writeFileSync(file, fs.readFileSync(file, "utf8").replaceAll(/^(server\.(\d))=127\.0\.0\.1/gm, "$1=zk$2.test"));
  const lookup = vi.spyOn(dns.promises, "lookup").mockResolvedValue([{ address: "127.0.0.1", family: 4 }] as never);
  onTestFinished(() => lookup.mockRestore());
  const [leader, ...followers] = (await startAll(all)) as Member[];
  lookup.mockImplementation(down);
  await leader!.server.kill();
  await (await client(followers)).create("/a");
  expect(all.map(({ log }) => log).join()).toMatch(
    /does not resolve; using its last known address \{"host":"zk\d\.test/,
  );
});

test("servers form a quorum over TLS, also during a rolling switch from plaintext", async () => {
  // As in the middle of a rolling change: all take both, only one dials with TLS yet.
  const all = await members(...TLS, "portUnification=true");
  for (const member of all) await member.add(`sslQuorum=${member === all[1]}`).start();
  await (await client(all)).create("/mixed");
  await Promise.all(all.map(({ server }) => server.stop()));
  for (const member of all) await member.add("portUnification=false", "sslQuorum=true").start();
  expect(await (await client(all)).getChildren("/")).toContain("mixed");
});

test("binding a busy quorum or election port is retried, and then reported", async () => {
  const first = (await members())[0]!;
  // Lines that override the site's own would get warnings too.
  first.write("zoo.cfg", fs.readFileSync(first.file, "utf8").replace("tickTime=200\ninitLimit=20\nsyncLimit=10\n", ""));
  const { quorumPort } = first;
  const warnings: string[] = [];
  const blocker = net.createServer();
  await listen(blocker, quorumPort);
  const facts: Facts = {
    ...NO_FACTS,
    log(level, message) {
      if (level !== "warn" || message.includes("directories cannot be synced")) return;
      warnings.push(message);
      blocker.close();
    },
  };
  await (await startServer(first.file, { facts })).stop();
  const complaint = `zoo.cfg:6: server.1: ${quorumPort} is in use (127.0.0.1, port ${quorumPort}); stop what listens there or choose another port`;
  expect(warnings).toEqual([`${complaint}; trying again`]);
  await listen(blocker, quorumPort);
  const refused = first.add("electionPortBindRetry=1").start();
  await expect(refused).rejects.toThrow(complaint);
  await expect(refused).rejects.toMatchObject({ exitCode: 14 });
});

test("non-members' connections to the quorum and election ports are closed, with no other effect", async () => {
  const all = await members();
  for (const member of all) await member.start();
  const zk = await client(all);
  const text = fs.readFileSync(all[0]!.file, "utf8");
  const ports = [...text.matchAll(/^server\.\d=127\.0\.0\.1:(\d+):(\d+)/gm)].flatMap(([, q, e]) => [
    Number(q),
    Number(e),
  ]);
  const garbage = [
    Buffer.from("GET / HTTP/1.1\r\nHost: x\r\n\r\n"),
    Buffer.alloc(4096, 0xff),
    Buffer.alloc(64),
    Buffer.from("16030100a5010000", "hex"),
    Buffer.alloc(0),
  ];
  await Promise.all(
    ports.flatMap((port) =>
      garbage.map(
        (bytes) =>
          new Promise<void>((resolve) => {
            const socket = net.connect(port, "127.0.0.1", () => socket.end(bytes));
            socket.on("error", () => {}).on("close", () => resolve());
            socket.resume();
          }),
      ),
    ),
  );
  await zk.create("/still");
  expect(await zk.exists("/still")).not.toBeNull();
  expect((await Promise.all(all.map(modeAt))).filter((mode) => mode === "leader").length).toBe(1);
});

test("a reconfiguration moves a server's client port, and existing connections stay open", async () => {
  const all = await members("reconfigEnabled=true", "skipACL=yes");
  for (const { file } of all) fs.chmodSync(file, 0o600);
  for (const member of all) await member.start();
  const third = all[2]!;
  const there = await client([third]);
  const before = await there.getConfig();
  const port = await freePort();
  const entry = new TextDecoder().decode(before.data!).match(/^server\.3=.*;/m)![0];
  await (await client(all)).reconfig({ joining: [`${entry}127.0.0.1:${port}`] });
  await until("the port has moved", () => third.server.clientPort === port);
  await there.sync("/");
  const after = new TextDecoder().decode((await there.getConfig()).data!);
  expect(after).toContain(`${entry}127.0.0.1:${port}\n`);
  await (await client([{ clientPort: port }])).create("/moved");
  expect(await modeAt(third)).toBeUndefined();
  // On disk too: the configuration file names the one in force.
  const text = await until("the file is written", () => {
    const written = fs.readFileSync(third.file, "utf8");
    return written.includes(`zoo.cfg.dynamic.${/version=(\w+)$/.exec(after)![1]}`) && written;
  });
  expect(text).not.toMatch(/^server\./m);
  // There may be passwords in it, and in the copy of what it was.
  if (has("file modes"))
    for (const name of [third.file, `${third.file}.bak`]) expect(fs.statSync(name).mode & 0o777).toBe(0o600);
  await third.server.stop();
  expect((await third.start()).server.clientPort).toBe(port);
});

test("a reconfiguration to a busy client port frees the old one, and a later one opens a port again", async () => {
  const all = await members("reconfigEnabled=true", "skipACL=yes");
  for (const member of all) await member.start();
  const third = all[2]!;
  const { server } = third;
  const there = await client([third]);
  const entry = new TextDecoder().decode((await there.getConfig()).data!).match(/^server\.3=.*;/m)![0];
  const busy = all[0]!.clientPort;
  await there.reconfig({ joining: [`${entry}127.0.0.1:${busy}`] });
  await until("the port is closed", () => third.log.includes(`${busy} is in use`));
  expect(server.clientPort).toBeUndefined();
  expect(await modeAt(third)).toBeUndefined();
  // Over the connection that it had before.
  await there.reconfig({ joining: [`${entry}127.0.0.1:${third.clientPort}`] });
  await until("the port is open", () => server.clientPort === third.clientPort);
  expect(await (await client([third])).create("/back")).toBe("/back");
});

test("ports bound to all interfaces stay open when their configuration is activated", async () => {
  const [clientPort, quorumPort, electionPort] = [await freePort(), await freePort(), await freePort()];
  const line = `server.1=0.0.0.0:${quorumPort}:${electionPort};0.0.0.0:${clientPort}`;
  const site = new Site(...COMMON, "standaloneEnabled=false", "reconfigEnabled=true", line);
  await site.withoutClientPort().withId(1).start();
  await (await client([{ clientPort }])).create("/a");
  expect(site.log).toContain("a new configuration is active");
  expect(site.log).not.toContain("listener moved");
});
