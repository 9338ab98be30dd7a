/** Which certificates a member accepts from a caller by default, and what the doctor says about them beforehand. */
import dns from "node:dns/promises";
import os from "node:os";
import { expect, onTestFinished, test, vi } from "vitest";
import { diagnose } from "../../../net/doctor/doctor.ts";
import { modeOf } from "../../../real/servers/four-letter-word.ts";
import { freePort } from "../../../real/servers/free-port.ts";
import { eventually, NO_WAIT, Site, startAll, threeSites } from "../site.ts";
import { issue, keyStoreOf, pemOf } from "./issue.ts";
import type { Traits } from "./issue.ts";

const CA = issue("ca", undefined, { isCa: true });
const TLS = ["sslQuorum=true", "ssl.quorum.keyStore.location=./own.pem", "ssl.quorum.trustStore.location=./ca.pem"];
const CLIENT_STORE = "ssl.quorum.client.keyStore.location";
/** Some machines have a name of their own for this address, or none. */
const REVERSE_NAME = await dns.lookupService("127.0.0.1", 0).then(
  ({ hostname }) => hostname,
  () => "localhost",
);

function withStores(site: Site, own: Traits = {}, calling?: Traits): Site {
  site.write("ca.pem", pemOf([CA]));
  site.write("own.pem", keyStoreOf([issue("own", CA, own)]));
  if (calling === undefined) return site;
  site.write("calling.pem", keyStoreOf([issue("calling", CA, calling)]));
  return site.add(`${CLIENT_STORE}=./calling.pem`);
}

test("a caller whose certificate has only the reverse DNS name of its address does not join", async () => {
  const [first, second, third] = await threeSites([...TLS, NO_WAIT]);
  const members = await startAll([first, second].map((site) => withStores(site)));
  await withStores(third, {}, { hosts: [REVERSE_NAME] }).start();
  for (const member of members)
    await eventually(() => expect(member.log).toMatch(/warn TLS handshake failed.*names neither its address nor/));
  expect(modeOf(await third.word("srvr"))).toBeUndefined();
});

/** Its own line has `host`. Every name resolves to loopback, and the machine has one further address. */
async function member(host: string, ...lines: string[]): Promise<Site> {
  const spies = [
    vi.spyOn(dns, "lookup").mockResolvedValue([{ address: "127.0.0.1", family: 4 }]),
    vi.spyOn(os, "networkInterfaces").mockReturnValue({
      lo: [{ address: "127.0.0.9", internal: true }],
      eth0: [{ address: "192.0.2.1", internal: false }],
    }),
  ];
  onTestFinished(() => spies.forEach((spy) => spy.mockRestore()));
  // With clientAuth=none, the doctor would otherwise dial the other members by their names.
  const site = new Site(...TLS, "verifyMembers=false", ...lines).withId(1);
  for (const [i, each] of [host, "zk2.test", "zk3.test"].entries())
    site.add(`server.${i + 1}=${each}:${await freePort()}:${await freePort()}`);
  return site;
}

/** Whether the doctor passes, and the severities and keys of its findings about the member as a caller. */
async function doctor(site: Site): Promise<unknown[]> {
  const { ok, findings } = await diagnose(site.file, {});
  const named = findings.filter(({ message }) => message.includes("names no listed host or address"));
  return [ok, ...named.map(({ severity, message }) => `${severity} ${/ssl\.quorum\S+(?=:)/.exec(message)![0]}`)];
}

const OWN = { hosts: ["zk1.test"] };
const UNLISTED = { hosts: ["unlisted.test"] };

test("doctor fails for a member's certificate that names no listed host or address", async () => {
  expect(await doctor(withStores(await member("zk1.test"), UNLISTED))).toEqual([
    false,
    "strict ssl.quorum.keyStore.location",
  ]);
  for (const calling of [UNLISTED, { hosts: [REVERSE_NAME] }, { address: "127.0.0.9" }])
    expect(await doctor(withStores(await member("zk1.test"), OWN, calling))).toEqual([false, `strict ${CLIENT_STORE}`]);
});

test.each([
  ["its own host", OWN],
  ["another member's host", { hosts: ["zk2.test"] }],
  ["the address of its host", { address: "127.0.0.1" }],
])("doctor passes a caller's certificate that names %s", async (_, calling) => {
  expect(await doctor(withStores(await member("zk1.test"), OWN, calling))).toEqual([true]);
});

test.each(["hostnameVerification=false", "clientHostnameVerification=false", "clientAuth=none"])(
  "doctor passes any name of a caller with ssl.quorum.%s",
  async (line) => {
    expect(await doctor(withStores(await member("zk1.test", `ssl.quorum.${line}`), OWN, UNLISTED))).toEqual([true]);
  },
);

test.each([
  ["its own line has a wildcard", "0.0.0.0", OWN, []],
  ["the certificate names another address of the machine", "zk1.test", { address: "192.0.2.1" }, []],
  ["the members ask reverse DNS", "zk1.test", UNLISTED, ["ssl.quorum.allowReverseDnsLookup=true"]],
])("doctor only warns if %s, since the others may accept it", async (_, host, calling, lines) => {
  expect(await doctor(withStores(await member(host, ...lines), OWN, calling))).toEqual([
    true,
    `warning ${CLIENT_STORE}`,
  ]);
});
