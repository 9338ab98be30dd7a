/** Real members keep their clients through an election. The hold is long, so that a busy machine does not end it. */
import { once } from "node:events";
import net from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { Reader } from "../../core/jute/reader.ts";
import { Writer } from "../../core/jute/writer.ts";
import { readConnectResponse, writeConnectRequest } from "../../core/protocol/headers.ts";
import { OpCode } from "../../core/protocol/op-codes.ts";
import { connect } from "../../net/client/client.ts";
import { freePort } from "../../real/servers/free-port.ts";
import { writeBody } from "../../sim/workload/encode.ts";
import { testWith } from "../support/features.ts";
import { eventually, JAAS, leaderFirst, SASL_PROVIDER, serveApart, threeSites } from "./site.ts";
import { issue, keyStoreOf } from "./tls/issue.ts";

const SESSION = 300_000;
const root = issue("root", undefined, { isCa: true });

async function ensemble() {
  const sites = await threeSites([
    "syncLimit=90",
    "initLimit=90",
    `maxSessionTimeout=${SESSION}`,
    "electionHoldTime=90000",
    "ssl.keyStore.location=./server.pem",
    "ssl.clientAuth=none",
    "secureClientPortAddress=127.0.0.1",
    SASL_PROVIDER,
    "java.security.auth.login.config=./jaas.conf",
  ]);
  for (const site of sites) {
    site.securePort = await freePort();
    site.write("server.pem", keyStoreOf([issue("server", root)]));
    site.write("jaas.conf", JAAS);
    await serveApart(site.add(`secureClientPort=${site.securePort}`));
  }
  return leaderFirst(sites);
}

/** A client that repeats no request, and the states that it has entered since it connected. */
async function open(port, options) {
  const zk = await connect(`127.0.0.1:${port}`, { sessionTimeout: SESSION, ...options });
  onTestFinished(() => zk.close());
  const states = [];
  zk.onState((state) => states.push(state));
  return Object.assign(zk, { states });
}

function frame(write) {
  const w = new Writer();
  w.int(0);
  write(w);
  w.patchInt(0, w.length - 4);
  return w.take();
}

testWith("POSIX signals")("a stop of the leader spares the other members' clients", { timeout: 300_000 }, async () => {
  const [leader, ...followers] = await ensemble();
  const secure = { tls: { ca: root.pem }, sasl: { username: "bob", password: "hunter2é" } };
  const idle = await Promise.all(followers.map(({ server }) => open(server.clientPort)));
  const busy = [await open(followers[0].server.clientPort), await open(followers[1].securePort, secure)];
  const events = [];
  for (const zk of idle) await zk.exists("/later", { watch: ({ type }) => events.push(type) });

  const epochs = [0, 0];
  async function write(zk, i) {
    const path = await zk.create(`/counter${i}`);
    for (let version = 0; epochs[i] < 2; version += 4) {
      // Each write needs the version that the one before it leaves. The read must see two of them exactly.
      const set = (nth) => zk.setData(path, "x", { version: version + nth });
      const [, , read] = await Promise.all([set(0), set(1), zk.exists(path), set(2), set(3)]);
      expect(read.version).toBe(version + 2);
      epochs[i] = Math.floor(read.mzxid / 2 ** 32);
    }
  }
  const writers = Promise.all(busy.map(write));
  await eventually(() => expect(epochs).toEqual([1, 1]));
  leader.child.kill("SIGTERM");
  await writers;
  await busy[0].create("/later");
  await eventually(() => expect(events).toEqual(["nodeCreated", "nodeCreated"]));
  expect([...idle, ...busy].flatMap(({ states }) => states)).toEqual([]);
  expect(await busy[1].whoAmI()).toContainEqual(expect.objectContaining({ user: "bob" }));
  expect(await followers[0].word("mntr")).toMatch(/^zk_election_connections_kept\t2$/m);
});

test("an abandoned connection cannot write after an election", { timeout: 300_000 }, async () => {
  const [leader, first, second] = await ensemble();
  const bystander = await open(first.server.clientPort);
  const abandoned = net.connect(first.server.clientPort, "127.0.0.1").on("error", () => {});
  onTestFinished(() => void abandoned.destroy());
  const hello = { protocolVersion: 0, lastZxidSeen: 0, timeOut: SESSION, sessionId: 0n, passwd: new Uint8Array(16) };
  abandoned.write(frame((w) => writeConnectRequest(w, hello)));
  const { sessionId, passwd } = readConnectResponse(new Reader((await once(abandoned, "data"))[0], 4));
  const present = await open(second.server.clientPort, {
    session: { id: sessionId, password: new Uint8Array(passwd) },
  });
  await present.sync("/");
  const closed = new Promise((resolve) => abandoned.on("close", resolve));

  leader.child.kill("SIGKILL");
  await leaderFirst([first, second]);
  const late = { op: "create", path: "/late" };
  abandoned.write(frame((w) => (w.int(1), w.int(OpCode.create), writeBody(w, late))));
  await closed;
  await present.create("/own");
  await bystander.sync("/");
  expect([await bystander.exists("/late"), bystander.states, present.states]).toEqual([null, [], []]);
});
