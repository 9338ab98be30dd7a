/** Only members join an ensemble: docs/internals/admission.md. */
import { describe, expect, test } from "vitest";
import { Code } from "../../../core/protocol/codes.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import { Peer } from "../../../core/server/peer/peer.ts";
import { DerivedState } from "../../../sim/checkers/derived-state.ts";
import { Ensemble, memberLine } from "../../../sim/ensemble/ensemble.ts";
import { ProbeHost } from "../../../sim/probes/host.ts";

const INIT_TIME = 2000;
const lines = (...ids) => ids.map((id) => memberLine(id, true)).join("\n");

/** `files` changes the settings of single hosts. Every member's derived state is audited after each of its events. */
function deploy(servers, files = {}, config = {}) {
  const logs = [];
  const ensemble = new Ensemble({
    seed: 1,
    servers,
    config: { skipAcl: true, ...config },
    ensemble: { verifyMembers: true, standaloneEnabled: false, initLimit: INIT_TIME / 100 },
    listeners: [{ onLog: (host, _level, message, fields) => logs.push({ host, message, ...fields }) }],
    boot(own, seed, _run, host) {
      const { serverId = own.serverId, ...changed } = files[host] ?? {};
      const isStored = own.ensemble.members.includes("version=");
      return new Peer({ ...own, serverId, ensemble: { ...own.ensemble, ...(!isStored && changed) } }, seed);
    },
  });
  const derived = new DerivedState(ensemble.world, (_, what) => expect.unreachable(JSON.stringify(what)));
  ensemble.world.inspectWith((host, event) => (derived.afterEvent(host, event), derived.auditAll()));
  const probe = new ProbeHost(ensemble.world);
  const status = (host) => ensemble.host(host).actor.monitor.status();
  const serve = (...hosts) => {
    ensemble.start(...hosts);
    expect(ensemble.settle(10_000, hosts)).toBe(true);
  };
  return {
    ensemble,
    probe,
    status,
    serve,
    logged: (host, text) => logs.filter((one) => one.host === host && one.message.includes(text)),
  };
}

const listing = (ids, hosts = ids) =>
  Object.fromEntries(hosts.map((id) => [`server${id}`, { members: lines(...ids) }]));
const errorIn = (reply) => [reply.int(), reply.long(), reply.int()].at(-1);
const hasData = (ensemble, host) => ensemble.host(host).actor.database.tree.lastProcessedZxid > 0;

describe.each([
  ["a key", true],
  ["no key", false],
])("a caller with %s", (_, verifyMembers) => {
  test.each([1, 4])("gets no data if its id %i is not listed", (id) => {
    const ids = [1, 2, 3, 4].filter((one) => one !== id);
    const host = `server${id}`;
    const { ensemble, probe, serve, status, logged } = deploy(4, { ...listing(ids), [host]: { verifyMembers } });
    serve(...ids.map((one) => `server${one}`));
    probe.connect(ensemble.leader()).handshake().call({ op: "create", path: "/a" });
    ensemble.start(host);
    probe.wait(5000);
    expect(hasData(ensemble, host)).toBe(false);
    expect(logged(ensemble.leader(), "refused a server")).toMatchObject([{ reason: `there is no line server.${id}` }]);
    if (!verifyMembers) return;
    expect(status(host).waiting).toMatchObject({ name: "notListed", reason: expect.stringContaining("reconfig -add") });
    expect(logged(host, "does not admit")).toHaveLength(3);
  });

  test.each([
    [1, "is stopped"],
    [2, "is stopped"],
    [2, "runs"],
  ])("is refused with the id %i of a member that %s", (id, state) => {
    const members = lines(1, 2, 3).replaceAll(`server${id}:`, "server4:");
    const { ensemble, probe, serve, status } = deploy(4, {
      ...listing([1, 2, 3]),
      server4: { serverId: id, members, verifyMembers },
    });
    serve("server1", "server2", "server3");
    const client = probe.connect("server3").handshake();
    if (state === "is stopped") ensemble.crash(`server${id}`);
    const roles = ensemble.roles.of(`server${id}`);
    ensemble.start("server4");
    probe.wait(1000);
    client.call({ op: "create", path: "/a" });
    expect(hasData(ensemble, "server4")).toBe(false);
    if (verifyMembers) expect(ensemble.host("server4").actor.roleHost.repair.isNeeded).toBe(false);
    expect(ensemble.roles.of(`server${id}`)).toBe(roles);
    expect(status("server3").role.learners).toHaveLength(state === "runs" ? 2 : 1);
    if (verifyMembers)
      expect(status("server4").waiting).toMatchObject({
        name: "notConfirmed",
        reason: expect.stringContaining(`the line server.${id} has server${id}:3888`),
      });
  });
});

test.each([1, 2, 3])("member %i joins and leads without the check, and the others name its id", (id) => {
  const { ensemble, probe, serve, status } = deploy(3, { [`server${id}`]: { verifyMembers: false } });
  serve("server1", "server2", "server3");
  for (const down of ensemble.names) {
    ensemble.crash(down);
    expect(
      ensemble.settle(
        2000,
        ensemble.names.filter((name) => name !== down),
      ),
    ).toBe(true);
    serve(...ensemble.names);
  }
  probe.wait(100);
  for (const host of ensemble.names.filter((name) => name !== `server${id}`))
    expect(status(host).unprotected).toEqual([expect.stringContaining(`the id of server ${id} is unprotected`)]);
});

test("members that all verify their callers refuse nothing, and name no id", () => {
  const { ensemble, serve, status, logged } = deploy(5);
  serve(...ensemble.names);
  for (const host of ensemble.names) {
    expect(status(host)).toMatchObject({ unprotected: [], refused: undefined });
    expect([...logged(host, "refused a server"), ...logged(host, "does not admit")]).toEqual([]);
  }
});

test("a member that has stalled takes no greeting for a sign of a wrong address", () => {
  const { ensemble, probe, logged } = deploy(3);
  ensemble.start("server3");
  probe.wait(50);
  ensemble.strike({ kind: "pause", host: "server3", lasts: 3500 });
  ensemble.strike({ kind: "block", from: "server1", to: "server2", lasts: 4000 });
  ensemble.start();
  expect(ensemble.settle(10_000)).toBe(true);
  expect(logged("server3", "refused a server")).toEqual([]);
});

test("a member with a wildcard in the others' lines is admitted, and its id is named", () => {
  const members = lines(1, 2, 3).replace("server1:2888:3888", "0.0.0.0:2888:3888");
  const { ensemble, serve, status } = deploy(3, { server2: { members }, server3: { members } });
  serve(...ensemble.names);
  expect(status("server3").unprotected).toEqual([expect.stringMatching(/server 1 is unprotected.*wildcard/)]);
});

test.each([
  [1, "refused"],
  [1, "unreachable"],
  [3, "refused"],
])("member %i says why it waits while its address is %s, and then joins", (id, how) => {
  const { ensemble, probe, serve, status } = deploy(3);
  const host = `server${id}`;
  serve(...ensemble.names.filter((name) => name !== host));
  ensemble.strike({ kind: "refuse", host, port: "election", how, lasts: 3000 });
  ensemble.start(host);
  probe.wait(2900);
  expect(status(host).waiting.name).toBe("notConfirmed");
  expect(status("server2").refused).toContain(`the line server.${id} has ${host}:3888, and no server answers there`);
  expect(ensemble.settle(1500)).toBe(true);
  expect(status("server2").refused).toBeUndefined();
});

test.each([1, 3])("member %i learns that a reconfig has moved its election port while it was down", (id) => {
  const { ensemble, probe, serve } = deploy(3, {}, { reconfigEnabled: true });
  serve(...ensemble.names);
  probe.wait(100);
  ensemble.crash(`server${id}`);
  expect(
    ensemble.settle(
      2000,
      ensemble.names.filter((name) => name !== `server${id}`),
    ),
  ).toBe(true);
  probe
    .connect("server2")
    .handshake()
    .call({ op: "reconfig", joining: memberLine(id, true, ["election"]) });
  serve(...ensemble.names);
});

test("a member joins whose own file has its address, where the stored list has a wildcard", () => {
  const members = lines(1, 2, 3).replace("server1:2888:3888", "0.0.0.0:2888:3888");
  const { ensemble, probe, serve } = deploy(
    3,
    { server2: { members }, server3: { members } },
    { reconfigEnabled: true },
  );
  serve("server2", "server3");
  probe.wait(100);
  serve(...ensemble.names);
});

describe("a reconfig that gives a running member another host", () => {
  const moved = { op: "reconfig", joining: memberLine(1, true).replace("server1:2888", "elsewhere:2888") };
  function start() {
    const deployed = deploy(3, {}, { reconfigEnabled: true });
    deployed.serve(...deployed.ensemble.names);
    return { ...deployed, admin: deployed.probe.connect("server3").handshake({ timeOut: 2000 }) };
  }

  test("ends the votes of the old host", () => {
    const { ensemble, probe, admin } = start();
    admin.call(moved);
    ensemble.crash("server2");
    admin.send({ op: "create", path: "/a" });
    probe.wait(3000);
    expect(admin.unread).toBe(0);
    expect(ensemble.leader()).toBeUndefined();
  });

  test("fails if the new quorum would need the old host", () => {
    const { ensemble, probe, admin } = start();
    ensemble.crash("server2");
    probe.wait(20);
    admin.call(moved, Code.NEWCONFIGNOQUORUM);
  });

  test.each([[[]], [["election"]]])(
    "keeps its clients if that is another name of its host (leader's moved ports: %j)",
    (ports) => {
      const { ensemble, probe, admin } = start();
      admin.call({ op: "reconfig", joining: memberLine(3, true, ports) });
      probe.wait(20);
      ensemble.world.network.listen("elsewhere:3888", ensemble.host("server1"), "election");
      const client = probe.connect("server1").handshake();
      admin.call(moved);
      client.call({ op: "create", path: "/a" });
    },
  );

  test("does not stop the leader if that member was removed, and forwards the request", () => {
    const { ensemble, probe } = start();
    const client = probe.connect("server1").handshake();
    client.call({ op: "reconfig", leaving: "1" });
    client.send(moved);
    probe.wait(100);
    expect(ensemble.leader()).toBe("server3");
  });
});

test("a leader that a reconfig removes disconnects its clients at once", () => {
  const { ensemble, probe, serve } = deploy(3, {}, { reconfigEnabled: true });
  serve(...ensemble.names);
  const client = probe.connect("server3").handshake({ timeOut: 2000 });
  client.call({ op: "reconfig", leaving: "3" });
  client.expectClosed("the reconfig", 20);
});

test("a member with reconfig that no server calls warns of a missed reconfig before it advises empty members", () => {
  const { ensemble, probe, serve, status } = deploy(3, {}, { reconfigEnabled: true });
  serve(...ensemble.names);
  for (const host of ["server2", "server3"]) ensemble.crash(host);
  probe.wait(2000);
  expect(status("server1").waiting.reason).toMatch(/^if a reconfig has changed the members.*empty directories/);
});

test("a member that has missed a reconfig, and lists no running member, says so before any other advice", () => {
  const { ensemble, probe, serve, status } = deploy(4, listing([1, 2, 3]), { reconfigEnabled: true });
  serve("server1", "server2", "server3");
  probe.wait(100);
  ensemble.crash("server1");
  ensemble.start("server4");
  probe
    .connect("server3")
    .handshake()
    .call({ op: "reconfig", joining: memberLine(4, true), leaving: "2" });
  probe.wait(100);
  for (const host of ["server2", "server3"]) ensemble.crash(host);
  ensemble.start("server1");
  probe.wait(2000);
  expect(status("server1").waiting).toMatchObject({ name: "missedReconfig", command: "vivarium status zoo.cfg" });
  serve("server1", "server3", "server4");
});

describe("a reconfig whose quorum needs its joiner", () => {
  const add = (id) => ({ op: "reconfig", joining: memberLine(id, true) });
  /** Of the voters 1 to 3, the first is down. So a fourth is needed for the new quorum. */
  function needsFourth(config) {
    const deployed = deploy(4, listing([1, 2, 3]), { reconfigEnabled: true, ...config });
    deployed.serve("server2", "server3");
    return { ...deployed, at: (host) => deployed.probe.connect(host).handshake({ timeOut: 2000 }) };
  }
  /** Sends pings for `lasts`, each of which must be answered at once. */
  function keepAlive(probe, lasts, ...clients) {
    for (let waited = 0; waited < lasts; waited += 200) {
      probe.wait(200);
      for (const client of clients) client.ping();
    }
  }

  test("grows one voter to two at the first request", () => {
    const { ensemble, probe, serve } = deploy(2, listing([1]), { reconfigEnabled: true });
    serve("server1");
    ensemble.start("server2");
    probe.wait(3000);
    probe.connect("server1").handshake().call(add(2));
    expect(ensemble.united()).toBe(true);
  });

  test.each(["server2", "server3"])("waits with its session's later requests at %s, and delays no other", (host) => {
    const { ensemble, probe, at } = needsFourth();
    const [admin, other] = [at(host), at(host)];
    admin.send(add(4)).send({ op: "create", path: "/a" });
    probe.wait(20);
    other.call({ op: "sync", path: "/" });
    other.call({ op: "exists", path: "/a" }, Code.NONODE);
    other.call({ op: "create", path: "/b" });
    admin.send({ op: "sync", path: "/" });
    probe.wait(500);
    expect(admin.unread).toBe(0);
    ensemble.start("server4");
    probe.wait(500);
    const errors = [1, 2, 3].map(() => errorIn(admin.frame("a reply")));
    expect(errors).toEqual([Code.OK, Code.OK, Code.OK]);
  });

  test("is not proposed before the joiner has stored the history", () => {
    const { ensemble, probe, at } = needsFourth();
    ensemble.start("server4");
    probe.wait(1000);
    const [admin, other] = [at("server3"), at("server2")];
    ensemble.strike({ kind: "slowDisk", host: "server4", by: 10, lasts: 1000 });
    admin.send(add(4));
    while (!ensemble.united(["server4"]) && admin.unread === 0) {
      expect(ensemble.host("server3").actor.view.pending).toBe(false);
      other.call({ op: "setData", path: "/" });
    }
    admin.expectReply("reconfig");
  });

  test("fails after initLimit, keeps its connection meanwhile, and leaves the joiner admitted", () => {
    const { ensemble, probe, at } = needsFourth();
    const admin = at("server2").send(add(4));
    keepAlive(probe, INIT_TIME - 400, admin);
    probe.wait(500);
    expect(errorIn(admin.frame("the reply to reconfig"))).toBe(Code.NEWCONFIGNOQUORUM);
    ensemble.start("server4");
    expect(ensemble.settle(2000, ["server4"])).toBe(true);
  });

  test("waits only briefly once another session has to wait behind it", () => {
    const { probe, at } = needsFourth();
    const other = at("server2");
    at("server2").send(add(4)).send({ op: "sync", path: "/" });
    probe.wait(20);
    const since = probe.now;
    other.call({ op: "sync", path: "/" });
    expect(probe.now - since).toBeLessThan(66);
  });

  test("ends before its session is resumed", () => {
    const { ensemble, probe, at } = needsFourth();
    const admin = at("server2").send(add(4)).send({ op: "create", path: "/a" });
    probe.wait(20);
    probe.connect("server3").resume(admin).call({ op: "exists", path: "/a" });
    ensemble.start("server4");
    probe.wait(1000);
    expect(ensemble.host("server3").actor.view.has(4)).toBe(false);
  });

  test("admits no server, and is not held, without the permission", () => {
    const { ensemble, probe, at } = needsFourth({ skipAcl: false });
    ensemble.start("server4");
    at("server3").call(add(4), Code.NEWCONFIGNOQUORUM);
    probe.wait(3000);
    expect(hasData(ensemble, "server4")).toBe(false);
  });

  test("does not count a server that an earlier request has admitted at another address", () => {
    const { ensemble, probe, at } = needsFourth();
    at("server3").send(add(4)).sendRaw(OpCode.closeSession);
    probe.wait(20);
    ensemble.start("server4");
    expect(ensemble.settle(2000, ["server4"])).toBe(true);
    at("server3").send({ op: "reconfig", joining: memberLine(4, true).replaceAll("server4", "elsewhere") });
    probe.wait(INIT_TIME + 100);
    expect(ensemble.host("server3").actor.view.has(4)).toBe(false);
  });
});
