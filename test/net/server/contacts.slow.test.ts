/** Members that run, but refuse each other, say so. None advises starting a server that runs. */
import fs from "node:fs";
import net from "node:net";
import { Duplex } from "node:stream";
import tls from "node:tls";
import { expect, test } from "vitest";
import { certificate, eventually, JAAS, NO_WAIT, QUORUM_SASL, startAll, threeSites } from "../site.ts";

const TLS = [
  "sslQuorum=true",
  `ssl.quorum.keyStore.location=${certificate("server.pem")}`,
  `ssl.quorum.trustStore.location=${certificate("ca.pem")}`,
];

function expectStatus(site, cause) {
  return eventually(async () => {
    const text = await site.word("srvr why");
    expect(text).toMatch(cause);
    expect(text).not.toMatch(/vivarium serve|empty directories/);
  });
}

test.each([
  [0, false],
  [2, false],
  [0, true],
])("only the member at index %d has TLS; SASL: %s", async (index, hasSasl) => {
  const sites = await threeSites([
    NO_WAIT,
    ...(hasSasl ? [...QUORUM_SASL, "java.security.auth.login.config=./jaas.conf"] : []),
  ]);
  for (const site of sites) site.write("jaas.conf", JAAS);
  const [odd] = sites.splice(index, 1);
  await startAll(sites);
  await odd.add(...TLS).start();
  await expectStatus(odd, /^Waiting: authentication with server \d failed in the TLS handshake .*sslQuorum/m);
  for (const site of sites) await expectStatus(site, /^Warning: .*from 127.0.0.1 .*it uses TLS/m);
});

test.each([0, 2])("only the member at index %d lacks TLS", async (index) => {
  const sites = await threeSites([NO_WAIT]);
  const [odd] = sites.splice(index, 1);
  await startAll(sites.map((site) => site.add(...TLS)));
  await odd.start();
  await expectStatus(odd, /^Waiting: .*sslQuorum/m);
  for (const site of sites) await expectStatus(site, /^Warning: .*it does not use TLS/m);
});

test("two members have the same myid", async () => {
  const [one, two] = await threeSites();
  // The second takes its own address for that of server 1, as it would with 0.0.0.0 in that line.
  two.write(
    "zoo.cfg",
    fs.readFileSync(two.file, "utf8").replaceAll(/^server\.([12])/gm, (_, id) => `server.${3 - id}`),
  );
  await Promise.all([one.start(), two.withId(1).start()]);
  for (const site of [one, two]) await expectStatus(site, /^Waiting: .*the same myid.*it says it is 1/m);
});

test("members that agree report no refusal", async () => {
  for (const site of await startAll(await threeSites(TLS)))
    expect(await site.word("srvr why")).not.toMatch(/^(Warning|Waiting)/m);
});

test("a connection that is reset during its handshake is no refusal", async () => {
  const [site] = await startAll(await threeSites(TLS));
  const id = fs.readFileSync(site.path("data/myid"), "utf8");
  const [, electionPort] = new RegExp(`^server.${id}=.*:(\\d+)$`, "m").exec(fs.readFileSync(site.file, "utf8"));
  const socket = net.connect(Number(electionPort), "127.0.0.1").once("data", () => socket.resetAndDestroy());
  // It sends a ClientHello, and never gets the answer.
  tls.connect({ socket: new Duplex({ read() {}, write: (bytes, _, done) => void socket.write(bytes, done) }) });
  await eventually(() => expect(site.log).toMatch(/warn TLS handshake failed.*ECONNRESET/));
  expect(await site.word("srvr why")).not.toContain("ECONNRESET");
});

test("the command accepts no loss while the voter with the latest writes runs and is refused", async () => {
  const [ahead, emptied, behind] = await startAll(await threeSites());
  const zk = await ahead.connect();
  await zk.create("/early");
  await eventually(async () => expect(await behind.word("srvr")).toMatch(/Zxid: 0x\w+2\n/));
  await behind.server.stop();
  await zk.create("/late");
  await zk.close();
  await Promise.all([ahead, emptied].map(({ server }) => server.kill()));
  fs.rmSync(emptied.path("data/version-2"), { recursive: true });
  await Promise.all([ahead.add(...TLS), emptied, behind].map((site) => site.start()));
  await expectStatus(behind, /accept no loss of data.*\nCommand: vivarium (status|doctor) .*\nName: bestCopy/);
  await ahead.server.stop();
  await expectStatus(behind, /^Command: vivarium data accept-loss/m);
});
