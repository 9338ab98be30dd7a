/** Key and trust stores as Java takes them. */
import fs from "node:fs";
import tls from "node:tls";
import { expect, test } from "vitest";
import { tlsContext } from "../../../net/tls/context.ts";
import { certificate, leaderFirst, Site, threeSites } from "../site.ts";

const read = (name: string) => fs.readFileSync(certificate(name));

function secureSite(keyStore: string, trustStore: string, ...lines: string[]) {
  const site = new Site("secureClientPort=0", "secureClientPortAddress=127.0.0.1", "ssl.protocol=TLS");
  for (const [store, name] of Object.entries({ keyStore, trustStore })) {
    site.add(`ssl.${store}.location=${site.write(`${store}.jks`, read(name))}`, `ssl.${store}.password=secret`);
  }
  return site.add(...lines);
}

function isServed(site: Site, keyStore: string, trustStore = "ca.pem") {
  const context = tlsContext(
    { keyStore: certificate(keyStore), trustStore: certificate(trustStore) },
    { prefix: "ssl.", where: String },
  );
  const socket = tls.connect({
    ...context,
    host: "127.0.0.1",
    port: site.server.secureClientPort!,
    servername: "localhost",
  });
  socket.on("error", () => {}).write("ruok");
  return new Promise((resolve) => socket.on("data", () => resolve(true)).on("close", () => resolve(false)));
}

test.each([
  ["server.jks", "trust.jks"],
  ["server.p12", "trust.p12"],
  ["rc2.p12", "ca.pem"],
])("key store %s and trust store %s load whatever their file names", async (keys, trust) => {
  const site = await secureSite(keys, trust).start();
  expect([await isServed(site, "client.pem"), await isServed(site, "stranger.pem")]).toEqual([true, false]);
  await expect(secureSite(keys, trust, "ssl.keyStore.password=wrong").start()).rejects.toThrow("cannot be decrypted");
});

test.each([
  ["intermediate.pem", "below-intermediate.pem"],
  ["client.pem", "client.pem"],
])("a trust store with only %s admits the client that it vouches for", async (anchor, client) => {
  const site = await secureSite("server.pem", anchor).start();
  expect([await isServed(site, client, "server.pem"), await isServed(site, "server.pem")]).toEqual([true, false]);
});

test("members whose trust stores hold only leaf certificates form an ensemble", async () => {
  const sites = await threeSites([
    "sslQuorum=true",
    ...["key", "trust"].map((store) => `ssl.quorum.${store}Store.location=${certificate("server.pem")}`),
  ]);
  expect(await leaderFirst(await Promise.all(sites.map((site) => site.start())))).toHaveLength(3);
});

test("passwordPath wins over the inline password", async () => {
  const site = secureSite(
    "server.jks",
    "ca.pem",
    "ssl.keyStore.password=stale",
    "ssl.keyStore.passwordPath=./password",
  );
  site.write("password", "secret\n");
  expect(await isServed(await site.start(), "client.pem")).toBe(true);
});

test("clientHostnameVerification refuses a certificate that does not name the client", async () => {
  const site = await secureSite("server.pem", "trust.p12", "ssl.clientHostnameVerification=true").start();
  expect([await isServed(site, "server.pem"), await isServed(site, "elsewhere.pem")]).toEqual([true, false]);
});

test("key stores are reloaded when they change, but a half-written one is not", async () => {
  const site = await secureSite("server.pem", "ca.pem", "client.certReload=true").start();
  site.write("keyStore.jks", "");
  expect(await isServed(site, "client.pem")).toBe(true);
  expect(site.log).toContain("the previous certificates stay in use");
  site.write("keyStore.jks", read("by-name.pem"));
  site.write("trustStore.jks", read("stranger.pem"));
  expect([
    await isServed(site, "stranger.pem", "by-name.pem"),
    await isServed(site, "client.pem", "by-name.pem"),
  ]).toEqual([true, false]);
});
