/** What a server and the doctor make of `ssl.*` in zoo.cfg. */
import fs from "node:fs";
import { expect, test } from "vitest";
import { readClientConfig } from "../../../net/config/client.ts";
import { readConfigFile } from "../../../net/config/file.ts";
import { diagnose } from "../../../net/doctor/doctor.ts";
import { certificate, Site, threeSites } from "../site.ts";

const store = (key: string, name: string): string => `ssl.${key}.location=${certificate(name).replaceAll("\\", "/")}`;
const SECURE = ["secureClientPort=0", "secureClientPortAddress=127.0.0.1", store("keyStore", "server.pem")];
const TRUSTING = [...SECURE, store("trustStore", "ca.pem")];

test("ssl.server.trustStore alone decides which clients are admitted, and the shell uses ssl.client.keyStore", async () => {
  const site = await new Site(...TRUSTING, store("server.trustStore", "client-only.pem")).start({ strict: true });
  const flags = ["client.secure=true", ...TRUSTING, store("client.keyStore", "client-only.pem")];
  const { tls } = readClientConfig(undefined, {
    CLIENT_JVMFLAGS: flags.map((each) => `"-Dzookeeper.${each}"`).join(" "),
  });
  expect(await (await site.connect({ tls })).whoAmI()).toContainEqual(expect.objectContaining({ scheme: "x509" }));
  const other = fs.readFileSync(certificate("client.pem"));
  await expect(site.connect({ tls: { ...tls, key: other, cert: other }, connectTimeout: 300 })).rejects.toThrow();
  expect(readConfigFile(new Site(...SECURE, store("server.trustStore", "ca.pem")).file).warnings).toEqual([]);
});

test("an unknown ssl key stops a server with TLS, unless it cannot be a restriction", () => {
  const read = (lines: string[], JVMFLAGS = "") => readConfigFile(new Site(...lines).file, { env: { JVMFLAGS } });
  expect(() => read([...TRUSTING, "ssl.allowedSubjects=CN=a"])).toThrow(/ssl\.allowedSubjects: is unknown, and may/);
  expect(() => read([...TRUSTING, "ssl.server.truststore.location=/a"])).toThrow(
    /mean ssl\.server\.trustStore\.location/,
  );
  expect(() => read(TRUSTING, "-Dzookeeper.ssl.server.crl=true")).toThrow(/-Dzookeeper\.ssl\.server\.crl: is unknown/);
  expect(() => read(TRUSTING, "-Dcom.sun.net.ssl.checkRevocation=true")).toThrow(/revocation lists are not read/);
  for (const line of ["ssl.keyStore.alias=a", "ssl.client.enable=true", "ssl.pins=", "ssl.server.trustStore.type=PEM"])
    expect(read([...TRUSTING, line]).warnings).toEqual([expect.stringContaining(line.split("=")[0]!)]);
  expect(read(["ssl.allowedSubjects=CN=a"]).warnings).toEqual([expect.stringContaining("unknown key")]);
});

test("doctor fails for a quorum certificate that cannot dial, and passes with the advice that it gives", async () => {
  const stores = [store("quorum.keyStore", "server-only.pem"), store("quorum.trustStore", "ca.pem")];
  const site = (await threeSites(["sslQuorum=true", ...stores]))[0]!;
  const { ok, findings } = await diagnose(site.file, {});
  expect([ok, findings.filter(({ severity }) => severity === "strict").map(({ message }) => message)]).toEqual([
    false,
    [expect.stringMatching(/"CN=server-only" lacks the extended key usage clientAuth.*ssl\.quorum\.client\.keyStore/)],
  ]);
  expect((await diagnose(site.add(store("quorum.client.keyStore", "client-only.pem")).file, {})).ok).toBe(true);
  expect((await diagnose(site.add(store("quorum.server.trustStore", "absent.pem")).file, {})).ok).toBe(false);
});
