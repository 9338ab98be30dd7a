/** The option `followReconfig`. */
import net from "node:net";
import { expect, test } from "vitest";
import type { Address } from "../../../core/actor.ts";
import { Membership } from "../../../core/client/membership.ts";
import { connect } from "../../../net/client/client.ts";
import { simulate } from "../../../testing/index.ts";
import { warningsOf } from "../../support/warnings.ts";

const CONFIG = `server.1=a:2888:3888:participant;0.0.0.0:2181
server.2=[fd00::2]:2888:3888|b:2888:3888:observer;[::]:2182
server.3=c:2888:3888:participant;front:2183
server.4=d:2888:3888:participant;0:0:0:0:0:0:0:0:2184
server.5=e:2888:3888:participant
server.6=f:2888:3888:participant;2186
server.7=0.0.0.0:2888:3888:participant;0.0.0.0:2187
version=100000000`;

test("membership: the servers are the members' client addresses, and those given that never were members", () => {
  const membership = new Membership(["localhost:2181", "a:2181"] as Address[], false);
  expect(membership.configured(CONFIG)).toEqual([
    "a:2181",
    "[fd00::2]:2182",
    "front:2183",
    "d:2184",
    "f:2186",
    "localhost:2181",
  ]);
  for (const config of [CONFIG, ""]) expect(membership.configured(config)).toBeUndefined();
  expect(membership.configured("server.6=f:1:2:participant;fd00::6:1")).toEqual(["[fd00::6]:1", "localhost:2181"]);
});

test("membership: with TLS every member has the port of the connect string", () => {
  const servers = new Membership(["a:2281"] as Address[], true).configured(CONFIG);
  expect(servers).toEqual(["a", "[fd00::2]", "front", "d", "e", "f"].map((host) => `${host}:2281`));
  expect(new Membership(["_zk._tcp.a:0"] as Address[], true).configured(CONFIG)).toBeUndefined();
});

test("membership: a listed TLS address is used with TLS, and only then", () => {
  const config = "server.1=a:1:2:participant;0.0.0.0:2181;front:2282\nserver.2=b:1:2:participant;;0.0.0.0:2283";
  expect(new Membership(["x:1"] as Address[], true).configured(config)).toEqual(["front:2282", "b:2283", "x:1"]);
  expect(new Membership(["x:1"] as Address[], false).configured(config)).toEqual(["a:2181", "x:1"]);
});

test("membership: members without client addresses give a warning, and a standalone server gives none", async () => {
  const membership = new Membership(["a:2181"] as Address[], false);
  const configure = (config: string) => () => expect(membership.configured(config)).toBeUndefined();
  expect(await warningsOf(configure(""))).toEqual([]);
  expect(await warningsOf(configure("server.1=a:2888:3888:participant\nversion=0"))).toEqual([
    expect.stringContaining('"followReconfig" has no effect'),
  ]);
});

test("followReconfig: a client with a chroot leaves its only server when that is removed, and keeps its session", () =>
  simulate({ runs: 1, faults: [], servers: 4, config: { reconfigEnabled: true, skipAcl: true } }, async (world) => {
    const admin = await world.connect({ hosts: "server2", retry: true });
    await admin.create("/app");
    const zk = await world.connect({ hosts: "server1/app", followReconfig: true, retry: true });
    await zk.create("/mine", "", { mode: "ephemeral" });
    expect(zk.server).toBe("server1:2181");
    await admin.reconfig({ leaving: [1] });
    await world.until(() => zk.server !== undefined && zk.server !== "server1:2181");
    expect(await zk.getEphemerals()).toEqual(["/mine"]);
  }));

test("membership: a member on loopback is used only while the connect string has such a server", async () => {
  const hosts = "localhost LOCALHOST. zk.localhost 127.0.0.1 127.1.2.3 [::1] [0:0:0:0:0:0:0:1] [::ffff:127.0.0.1]";
  const warnings = await warningsOf(() => {
    for (const host of hosts.split(" ")) {
      const config = `server.1=a:1:2;${host}:3\nserver.2=${host}:1:2;4\nserver.3=127.example:1:2;5`;
      const membership = new Membership(["localhost.example:9"] as Address[], false);
      const given = (server: string): Address[] => membership.given([server as Address]);
      expect(membership.configured(config)).toEqual(["127.example:5", "localhost.example:9"]);
      expect(given("127.0.0.1:9")).toEqual([`${host}:3`, `${host}:4`, "127.example:5", "127.0.0.1:9"]);
      expect(given("[1::1]:9")).toEqual(["127.example:5", "[1::1]:9"]);
    }
  });
  expect(warnings).toEqual([expect.stringContaining('"followReconfig" skips members')]);
});

test.each(["127.0.1.1", "::1"])(
  "membership: a name that resolves to %s allows members on loopback only at a member's port",
  (ip) => {
    const membership = new Membership(["zk:9"] as Address[], false, new Map([["zk", ip]]));
    expect(membership.configured("server.1=localhost:1:2;3")).toBeUndefined();
    expect(membership.configured("server.1=localhost:1:2;3\nserver.2=b:1:2;9")).toEqual(["b:9", "zk:9"]);
    const remote = new Membership(["zk:9"] as Address[], false, new Map([["zk", "10.0.0.1"]]));
    expect(remote.configured("server.1=localhost:1:2;9")).toBeUndefined();
    expect(membership.configured("server.1=localhost:1:2;3\nserver.2=localhost:7:8;9")).toEqual([
      "localhost:3",
      "localhost:9",
      "zk:9",
    ]);
  },
);

test("followReconfig: a client that reaches only a balancer keeps its session when a connection goes silent", () =>
  simulate({ runs: 4, faults: [], sessionTimeout: 4000, faultPeriod: 10_000 }, async (world) => {
    let freeze: () => void;
    const forward = (near: net.Socket): void => {
      const far = net.connect(2181, "server1");
      for (const socket of [near, far]) socket.on("error", () => {});
      near.pipe(far).pipe(near);
      freeze = () => void [near.unpipe(far), far.unpipe(near)];
    };
    await world.process("balancer", () => net.createServer(forward).listen(2181), { daemon: true }).done;
    world.partition([["ann"], world.servers], 9000);
    world.process("ann", async ({ sleep }) => {
      const zk = await connect("balancer", { sessionTimeout: 4000, followReconfig: true });
      await zk.create("/mine", "", { mode: "ephemeral" });
      freeze();
      await sleep(8000);
      expect(await zk.getEphemerals()).toEqual(["/mine"]);
      await zk.close();
    });
  }));

test("followReconfig: updateServerList moves the session, and the members remain as fallbacks", () =>
  simulate({ runs: 4, faults: [] }, async (world) => {
    const zk = await world.connect({ hosts: "server1", followReconfig: true, retry: true });
    await zk.create("/mine", "", { mode: "ephemeral" });
    for (const server of ["server2:2181", "server3:2181"]) {
      await zk.updateServerList(server);
      await zk.sync("/");
      expect(zk.server).toBe(server);
    }
    await zk.updateServerList("server1:9");
    expect(await zk.getEphemerals()).toEqual(["/mine"]);
  }));
