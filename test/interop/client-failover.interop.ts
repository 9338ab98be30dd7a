/** Sessions survive a hung server and an expired certificate, on three real servers behind one name. */
import { randomInt } from "node:crypto";
import { appendFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { expect, onTestFinished } from "vitest";
import { connect } from "../../net/connect.ts";
import { issue, keyStoreOf } from "../net/tls/issue.ts";
import { found, testWith } from "../support/features.ts";
import { sample, sized } from "../support/size.ts";
import { until } from "../support/until.ts";
import { Ensemble, QUICK } from "./support/ensemble.ts";
import { freePort, temporaryDirectory } from "./support/processes.ts";
import type { ServerKind } from "./support/servers.ts";

const NAME = "zk.test";
const LIMIT_MS = 60_000;
const ca = issue("ca", undefined, { isCa: true });
const addressOf = (id: number): string => `127.0.0.${id}`;
const canBindOthers = await new Promise<boolean>((resolve) => {
  const probe = createServer().on("error", () => resolve(false));
  probe.listen(0, addressOf(2), () => probe.close(() => resolve(true)));
});
const hasAddresses = found("all of 127.0.0.0/8", canBindOthers);

function credentials(name: string, expiresAt?: number) {
  const issued = issue(name, ca, { expiresAt });
  return { ca: ca.pem, cert: issued.pem, key: keyStoreOf([issued]) };
}

/** Answers with all members, in a new order each time. */
function lookup(_name, _options, callback): void {
  const answer = [];
  for (const id of [1, 2, 3]) answer.splice(randomInt(id), 0, { address: addressOf(id), family: 4 });
  callback(null, answer);
}

/** The members have the same TLS port, each on its own address. */
async function start(kind: ServerKind, settings = {}) {
  const directory = temporaryDirectory("failover");
  const [keyStore, trustStore] = [join(directory, "server.pem"), join(directory, "ca.pem")];
  writeFileSync(keyStore, keyStoreOf([issue(NAME, ca)]));
  writeFileSync(trustStore, ca.pem);
  const config = {
    ...QUICK,
    syncLimit: 10,
    secureClientPort: await freePort(),
    serverCnxnFactory: "org.apache.zookeeper.server.NettyServerCnxnFactory",
    "ssl.keyStore.location": keyStore,
    "ssl.trustStore.location": trustStore,
    ...settings,
  };
  const ensemble = await Ensemble.prepare({ kinds: [kind, kind, kind], proxied: false, config });
  const clients = [];
  onTestFinished(async () => {
    await Promise.allSettled(clients.map((zk) => zk.close()));
    await ensemble.close();
  }, LIMIT_MS);
  for (const member of ensemble.members) {
    appendFileSync(member.configFile, `secureClientPortAddress=${addressOf(member.id)}\n`);
    member.launch();
  }
  await ensemble.awaitServing(LIMIT_MS);
  const open = async (options) => {
    const zk = await connect(`${NAME}:${config.secureClientPort}`, { lookup, retry: true, ...options });
    clients.push(zk);
    return zk;
  };
  return { ensemble, open, leader: await ensemble.awaitLeader(LIMIT_MS) };
}

testWith(
  hasAddresses,
  "POSIX signals",
  sized(false, true),
)("none of 100 clients loses its session when a follower hangs", async () => {
  const { ensemble, open, leader } = await start("vivarium");
  const options = { tls: credentials("client"), sessionTimeout: sized(15_000, 30_000) };
  const clients = [];
  while (clients.length < 100) clients.push(await open(options));
  await clients[0].create("/members");
  await Promise.all(clients.map((zk, i) => zk.create(`/members/${i}`, "", { mode: "ephemeral" })));

  const moved = new Set();
  for (const zk of clients) zk.onState(() => moved.add(zk));
  ensemble.members.find((member) => member !== leader).pause();
  // A client of the hung follower gets its reply only when another server has resumed its session.
  await Promise.all(clients.map((zk) => zk.exists("/")));

  expect(moved.size).toBeGreaterThan(0);
  await clients[0].sync("/members");
  expect(await clients[0].getChildren("/members")).toHaveLength(100);
});

testWith(hasAddresses).each(sample<ServerKind>(["vivarium", "apache"]))(
  "%s: a session outlives its certificate and its leader",
  async (kind) => {
    // The client must lose its connection, whichever member it has chosen.
    const { open, leader } = await start(kind, { electionHoldTime: 0 });
    const expiresAt = Date.now() + sized(5000, 15_000);
    let current = credentials("old", expiresAt);
    let attempts = 0;
    const tls = () => {
      attempts++;
      return current;
    };
    const zk = await open({ tls, sessionTimeout: LIMIT_MS });
    await zk.create("/member", "", { mode: "ephemeral" });
    const before = await zk.exists("/member");
    // A certificate is valid throughout its last second.
    await until("the certificate has expired", () => Date.now() > expiresAt + 1000);

    await leader.kill();
    const witness = await open({ tls: credentials("witness") });
    await until("the client is disconnected", () => zk.state === "connecting");
    await witness.sync("/");
    attempts = 0;
    await until("the client has tried each address with the expired certificate", () => attempts > 3);
    expect(zk.state).toBe("connecting");

    current = credentials("renewed");
    expect(await zk.whoAmI()).toContainEqual({ scheme: "x509", user: "CN=renewed" });
    expect(await zk.exists("/member")).toEqual(before);
  },
);
