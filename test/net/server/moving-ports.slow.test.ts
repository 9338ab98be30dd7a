/** A member's listeners follow its own name, and the client addresses in its member line. */
import dns from "node:dns/promises";
import fs from "node:fs";
import net from "node:net";
import { expect, onTestFinished, test, vi } from "vitest";
import { NO_FACTS } from "../../../core/actor.ts";
import type { Actor, Facts } from "../../../core/actor.ts";
import { readConfigFile } from "../../../net/config/file.ts";
import { startNetHost } from "../../../net/host/host.ts";
import { MovingPorts } from "../../../net/server/moving-ports.ts";
import { freePort } from "../../../real/servers/free-port.ts";
import { found, testWith } from "../../support/features.ts";
import { fullTest } from "../../support/size.ts";
import { certificate, eventually, leaderFirst, Site } from "../site.ts";
import { isOpen, listen } from "../loopback.ts";

const STORES = [
  `ssl.keyStore.location=${certificate("server.pem")}`,
  `ssl.trustStore.location=${certificate("ca.pem")}`,
];
const pem = fs.readFileSync(certificate("client.pem"));
const tls = { ca: fs.readFileSync(certificate("ca.pem")), cert: pem, key: pem };

/** Names resolve by the returned map alone. */
function zone(names: Record<string, string[]>): Map<string, string[]> {
  const map = new Map(Object.entries(names));
  const lookup = async (name: string) => {
    if (!map.has(name)) throw Object.assign(new Error("ENOTFOUND"), { code: "ENOTFOUND" });
    return map.get(name)!.map((address) => ({ address, family: 4 }));
  };
  const spy = vi.spyOn(dns, "lookup").mockImplementation(lookup as never);
  onTestFinished(() => spy.mockRestore());
  return map;
}

/** Without a client port of its own in zoo.cfg. */
function member(id: number, ...lines: string[]): Site {
  return new Site("standaloneEnabled=false", "reconfigEnabled=true", "skipACL=yes", ...lines)
    .withoutClientPort()
    .withId(id);
}

/** macOS has only 127.0.0.1. */
const canBindOthers = await new Promise<boolean>((resolve) => {
  const probe = net.createServer().on("error", () => resolve(false));
  probe.listen(0, "127.0.0.2", () => probe.close(() => resolve(true)));
});

testWith(found("all of 127.0.0.0/8", canBindOthers))(
  "a listener moves with its name, and stays while the name has no usable address",
  async () => {
    const names = zone({ own: ["127.0.0.1"] });
    const lines: unknown[] = [];
    const facts: Facts = { ...NO_FACTS, log: (level, _message, fields) => void lines.push({ level, ...fields }) };
    const listeners = [{ port: "election", host: "own", tcpPort: await freePort() } as const];
    const actor = { onStarted() {}, onAccepted() {}, onClosed() {}, deadline: () => Infinity } as unknown as Actor;
    const host = await startNetHost(actor, { listeners });
    onTestFinished(async () => void (await host.kill()));
    const moving = new MovingPorts(host, readConfigFile(new Site().file), listeners, facts);
    moving.start(false);
    const following = moving.followNames(1);
    const { tcpPort } = listeners[0]!;
    const openAfter = async (addresses: string[] | undefined): Promise<boolean[]> => {
      if (addresses === undefined) names.delete("own");
      else names.set("own", addresses);
      const { calls } = vi.mocked(dns.lookup).mock;
      const asked = calls.length;
      await eventually(() => expect(calls.length).toBeGreaterThan(asked + 2));
      return [await isOpen(tcpPort), await isOpen(tcpPort, "127.0.0.2")];
    };
    expect(await openAfter(undefined)).toEqual([true, false]);
    expect(await openAfter(["127.0.0.2", "127.0.0.1"])).toEqual([true, false]);
    expect(lines).toEqual([]);
    await listen(net.createServer(), tcpPort, "127.0.0.3");
    expect(await openAfter(["127.0.0.3"])).toEqual([true, false]);
    expect(await openAfter(["127.0.0.2"])).toEqual([false, true]);
    expect(await openAfter(["127.0.0.1"])).toEqual([true, false]);
    expect(lines).toMatchObject([
      { level: "warn", host: "own", from: "127.0.0.1", to: "127.0.0.3" },
      { level: "info", to: "127.0.0.2" },
      { level: "info", to: "127.0.0.1" },
    ]);
    await host.kill();
    await following;
  },
);

fullTest("two members that were bound to outdated addresses form a quorum", async () => {
  const names = zone({ zk1: ["127.0.0.1"], zk2: ["127.0.0.1"] });
  const lines: string[] = [];
  for (const id of [1, 2]) lines.push(`server.${id}=zk${id}:${await freePort()}:${await freePort()}`);
  const sites = [1, 2].map(() => new Site(...lines));
  for (const [i, site] of sites.entries()) {
    site.write("data/myid", String(i + 1));
    await site.start();
    names.set(`zk${i + 1}`, [`127.0.0.1${i + 1}`]);
  }
  expect(await leaderFirst(sites)).toHaveLength(2);
});

test("a reconfig adds, swaps and removes the client ports of a member line, and a restart keeps them", async () => {
  const own = `server.1=127.0.0.1:${await freePort()}:${await freePort()}:participant`;
  const [a, b] = [await freePort(), await freePort()];
  const site = await member(1, `${own};;127.0.0.1:${b}`, ...STORES).start();
  const zk = await site.connect({ tls });
  const change = async (plain: number | undefined, secure: number | undefined): Promise<void> => {
    const line = `${own};${[plain, secure].map((port) => (port ? `127.0.0.1:${port}` : "")).join(";")}`;
    await zk.reconfig({ joining: [line] });
    await eventually(() => expect(site.server).toMatchObject({ clientPort: plain, secureClientPort: secure }));
    expect((await zk.getConfig({ encoding: "utf8" })).data).toContain(`${line.replace(/;$/, "")}\n`);
  };
  await change(a, b);
  expect(await (await site.connect({ tls })).whoAmI()).toContainEqual(expect.objectContaining({ scheme: "x509" }));
  await change(b, a);
  await change(undefined, b);
  expect(await isOpen(a)).toBe(false);
  await eventually(() => expect(readConfigFile(site.file).clientPort).toBeUndefined());
  await zk.close();
  await site.server.stop();
  await site.start();
  expect(site.server).toMatchObject({ clientPort: undefined, secureClientPort: b });
  const again = await site.connect({ tls });
  await again.reconfig({ joining: [`${own};127.0.0.1:${a}`] });
  await eventually(() => expect(site.server).toMatchObject({ clientPort: a, secureClientPort: undefined }));
  expect(await isOpen(b)).toBe(false);
});

test("a reconfig opens a member's first plain client port without a restart", async () => {
  const own = `server.1=127.0.0.1:${await freePort()}:${await freePort()}`;
  const [a, b] = [await freePort(), await freePort()];
  const site = await member(1, own, `secureClientPort=${a}`, "secureClientPortAddress=127.0.0.1", ...STORES).start();
  await (await site.connect({ tls })).reconfig({ joining: [`${own};127.0.0.1:${b}`] });
  await eventually(() => expect(site.server).toMatchObject({ clientPort: b, secureClientPort: a }));
});

test("a reconfig cannot put the first TLS port in a member line, and the leader says why once", async () => {
  const own = `server.1=127.0.0.1:${await freePort()}:${await freePort()};127.0.0.1:${await freePort()}`;
  const site = await member(1, own, ...STORES).start();
  const zk = await site.connect();
  for (const change of [{ joining: [`${own};2281`] }, { members: [own, "server.2=127.0.0.1:1:2:observer;;2281"] }])
    await expect(zk.reconfig(change)).rejects.toMatchObject({ code: "BADARGUMENTS" });
  expect(site.log.match(/^warn refused a reconfig .* use secureClientPort/gm)).toHaveLength(1);
});

test("secureClientPort may repeat the member line, and leaves zoo.cfg when a reconfig moves the port", async () => {
  const own = `server.1=127.0.0.1:${await freePort()}:${await freePort()};;127.0.0.1:`;
  const [a, b] = [await freePort(), await freePort()];
  expect(() => readConfigFile(member(1, own + a, `secureClientPort=${b}`, ...STORES).file)).toThrow(
    /secureClientPort: .* differs from server\.1/,
  );
  const site = await member(1, own + a, `secureClientPort=${a}`, ...STORES).start();
  const zk = await site.connect({ tls });
  await zk.reconfig({ joining: [own + b] });
  await eventually(() => expect(readConfigFile(site.file).secureClientPort).toBe(b));
});

test("a member without a key store says why it cannot open the TLS port that a reconfig gives it", async () => {
  const own = `server.1=127.0.0.1:${await freePort()}:${await freePort()};127.0.0.1:${await freePort()}`;
  const site = await member(1, own, "server.2=127.0.0.1:1:2:observer;;2281").start();
  await (await site.connect()).reconfig({ joining: [`${own};127.0.0.1:${await freePort()}`] });
  await eventually(() => expect(site.log).toMatch(/^error a TLS port needs ssl\.keyStore\.location/m));
  expect(await site.word("ruok")).toBe("imok");
});
