/** Which certificates a server trusts. test/interop/trust.interop.ts compares that with Java. */
import fs from "node:fs";
import tls from "node:tls";
import { expect, onTestFinished, test } from "vitest";
import { diagnose } from "../../../net/doctor/doctor.ts";
import { tlsContext } from "../../../net/tls/context.ts";
import { freePort } from "../../../real/servers/free-port.ts";
import { Process } from "../../interop/support/processes.ts";
import { COMMAND } from "../../support/project.ts";
import { ADMIN, certificate, eventually, Site, threeSites } from "../site.ts";
import type { TlsSettings } from "../../../net/tls/settings.ts";

const read = (name: string) => fs.readFileSync(certificate(name));
const load = (settings: TlsSettings) => tlsContext(settings, { prefix: "ssl.", where: String });
const store = (key: string, name: string) => [`${key}.location=${certificate(name)}`, `${key}.password=secret`];
const SECURE = ["secureClientPort=0", "secureClientPortAddress=127.0.0.1", ...store("ssl.keyStore", "server.pem")];
const HTTPS = [...ADMIN, "admin.forceHttps=true", ...store("ssl.quorum.keyStore", "server.pem")];

/** For each key store, whether a client with it gets an answer to `request`. */
function answered(port: number, keyStores: (string | undefined)[], request = "ruok"): Promise<boolean[]> {
  const ask = (name: string | undefined) => {
    const identity = name === undefined ? {} : load({ keyStore: certificate(name), keyStorePassword: "secret" });
    const socket = tls.connect({ ...identity, host: "127.0.0.1", port, rejectUnauthorized: false });
    socket.on("error", () => {}).write(request);
    return new Promise<boolean>((resolve) => socket.on("data", () => resolve(true)).on("close", () => resolve(false)));
  };
  return Promise.all(keyStores.map(ask));
}

test.each(["key-and-trust.p12", "key-and-trust.jks"])(
  "a private key entry in %s is not trusted, except itself on the admin port",
  async (name) => {
    const stores = [...store("ssl.trustStore", name), ...store("ssl.quorum.trustStore", name)];
    const { server } = await new Site(...SECURE, ...HTTPS, "admin.needClientAuth=true", ...stores).start();
    const clients = ["client.pem", "colleague.pem", "company.p12"];
    expect(await answered(server.secureClientPort!, clients)).toEqual([true, false, false]);
    const request = "GET /commands/ruok HTTP/1.0\r\nHost: localhost\r\n\r\n";
    expect(await answered(server.adminPort!, clients, request)).toEqual([true, false, true]);
  },
);

test.each(["unmarked.p12", "company.p12", "server.jks"])("trust store %s has no trusted entry, so fails", (name) => {
  expect(() => load({ trustStore: certificate(name), trustStorePassword: "secret" })).toThrow("marked as trusted");
});

test("a damaged certificate in a PEM trust store is refused", () => {
  const trustStore = new Site().write("ca.pem", `${String(read("ca.pem"))}${String(read("ca.pem")).slice(0, 200)}`);
  expect(() => load({ trustStore })).toThrow("cannot be decoded");
});

test("a PEM store and a password file may be in UTF-16, as PowerShell's redirection writes them", () => {
  const site = new Site();
  const inUtf16 = (name, text) => site.write(name, Buffer.from(`\ufeff${text}`, "utf16le"));
  const { key, cert } = load({ keyStore: certificate("company.p12"), keyStorePassword: "secret" });
  const keyStorePasswordPath = inUtf16("password", "secret\r\n");
  expect(load({ keyStore: certificate("company.p12"), keyStorePasswordPath })).toMatchObject({ key, cert });
  expect(load({ keyStore: inUtf16("key.pem", key + cert) })).toMatchObject({ key: key + cert, cert: key + cert });
  const trustStore = inUtf16("ca.pem", String(read("ca.pem")));
  expect(load({ trustStore })).toEqual(load({ trustStore: certificate("ca.pem") }));
});

test("a PKCS12 key store may hold a secret key, or have a password beyond ASCII", () => {
  expect(load({ keyStore: certificate("key-and-trust.p12"), keyStorePassword: "secret" }).cert).toBe(
    load({ keyStore: certificate("company.p12"), keyStorePassword: "secret" }).cert,
  );
  expect(load({ keyStore: certificate("non-ascii.p12"), keyStorePassword: "sécret" }).key).toContain("PRIVATE KEY");
});

test("a port that needs certificates does not open without a trust store", async () => {
  const site = new Site(...SECURE, `ssl.truststore.location=${certificate("ca.pem")}`);
  const message = expect.stringContaining("ssl.trustStore.location: is missing");
  await expect(site.start()).rejects.toMatchObject({ exitCode: 2, message });
  expect((await diagnose(site.file, {})).ok).toBe(false);
  const [member] = await threeSites(["sslQuorum=true", ...store("ssl.quorum.keyStore", "server.pem")]);
  await expect(member!.start()).rejects.toThrow("ssl.quorum.trustStore.location: is missing");
  const admin = await new Site(...HTTPS, "admin.needClientAuth=true").start();
  expect(admin.server.adminPort).toBeUndefined();
  expect(admin.log).toContain("cannot check client certificates and stays off");
});

test.each([
  [["ssl.clientAuth=want"], [false, false, true]],
  [["ssl.trustSystemCAs=true"], [true, false, false]],
  [
    ["ssl.trustSystemCAs=true", ...store("ssl.trustStore", "stranger.pem")],
    [false, true, false],
  ],
])("the system's CA list is trusted only on request: %j", async (lines, expected) => {
  const port = await freePort();
  const site = new Site(...SECURE, `secureClientPort=${port}`, ...lines);
  const env = { NODE_EXTRA_CA_CERTS: certificate("ca.pem") };
  const server = new Process(process.execPath, [COMMAND, "serve", site.file], { env });
  onTestFinished(async () => void (await server.stop("SIGKILL")));
  const clients = ["client.pem", "stranger.pem", undefined];
  await eventually(async () => expect(await answered(port, clients)).toContain(true));
  expect(await answered(port, clients)).toEqual(expected);
});

test.each([
  [store("ssl.trustStore", "ca.pem"), 200],
  [store("ssl.trustStore", "stranger.pem"), 401],
  [[], 401],
])("the admin port grants x509 ids only by the clients' trust store: %j", async (lines, expected) => {
  const site = await new Site(
    ...HTTPS,
    ...store("ssl.quorum.trustStore", "ca.pem"),
    "admin.needClientAuth=true",
    "X509AuthenticationProvider.superUser=CN=localhost,O=Vivarium tests",
    ...lines,
  ).start();
  const status = await site.snapshotAs({ ca: read("ca.pem"), key: read("server.pem"), cert: read("server.pem") });
  expect([status, site.log.includes("does not trust this certificate")]).toEqual([expected, expected === 401]);
});
