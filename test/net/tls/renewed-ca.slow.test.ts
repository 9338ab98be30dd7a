/** Every port and command works while a CA and its renewal are both trusted. namesakes.slow.test.ts has the refusals. */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { COMMAND } from "../../support/project.ts";
import { fullOnly } from "../../support/size.ts";
import { ADMIN, leaderFirst, Site, threeSites } from "../site.ts";
import { issue, jksOf, keyStoreOf, pemOf, pkcs12Of } from "./issue.ts";
import type { Issued } from "./issue.ts";

const authority = () => issue("CA", undefined, { isCa: true });
const BOTH = [authority(), authority()] as const;
const SECURE = ["secureClientPort=0", "secureClientPortAddress=127.0.0.1"];

/** The site gets a certificate from `ca`, for clients and for the quorum. */
function withStores(site: Site, ca: Issued, trusted: string | Buffer = pemOf(BOTH)): Site {
  site.write("own.pem", keyStoreOf([issue("member", ca)]));
  site.write("trusted", trusted);
  const lines = ["keyStore.location=./own.pem", "trustStore.location=./trusted", "trustStore.password=secret"];
  return site.add(...["ssl.", "ssl.quorum."].flatMap((prefix) => lines.map((line) => prefix + line)));
}

test.each([
  ["JKS", jksOf(BOTH, "secret")],
  ...fullOnly<[string, string | Buffer]>(["PKCS12", pkcs12Of(BOTH)], ["PEM", pemOf(BOTH.toReversed())]),
])("members with certificates of both CAs in a %s store form an ensemble", async (_, trusted) => {
  const sites = await threeSites(["sslQuorum=true"]);
  await leaderFirst(await Promise.all(sites.map((site, i) => withStores(site, BOTH[i % 2]!, trusted).start())));
  expect(sites.map(({ log }) => log).join("")).not.toMatch(/SIGNATURE|UNABLE_TO/);
});

test("the secure client port and the admin port know callers of both CAs, and no others", async () => {
  const admin = [...ADMIN, "admin.forceHttps=true", "admin.needClientAuth=true", "admin.rateLimiterIntervalInMS=0"];
  const site = new Site(...SECURE, ...admin, "X509AuthenticationProvider.superUser=CN=caller");
  await withStores(site, BOTH[0]).start();
  const identity = (ca: Issued) => {
    const pem = keyStoreOf([issue("caller", ca)]);
    return { key: pem, cert: pem, ca: BOTH[0].pem };
  };
  for (const ca of BOTH) {
    const zk = await site.connect({ tls: identity(ca) });
    expect(JSON.stringify(await zk.whoAmI())).toContain("CN=caller");
    expect(await site.snapshotAs(identity(ca))).toBe(200);
  }
  expect(await site.snapshotAs(identity(authority()))).toBe("refused");
});

test.each([0, 1])("status and the shell trust a server of CA %i", async (i) => {
  const site = await withStores(new Site(...SECURE, "ssl.clientAuth=none"), BOTH[i]!).start();
  const address = `127.0.0.1:${site.server.secureClientPort}`;
  const env = {
    ...process.env,
    JVMFLAGS: "-Dzookeeper.client.secure=true -Dzookeeper.ssl.trustStore.location=trusted",
  };
  const run = async (...words: string[]) =>
    (await promisify(execFile)(process.execPath, [COMMAND, ...words], { env, cwd: site.root })).stdout;
  const [status, listing] = await Promise.all([run("status", address), run("shell", "-server", address, "ls", "/")]);
  expect(status).toContain("Mode: standalone");
  expect(listing).toContain("[zookeeper]");
});
