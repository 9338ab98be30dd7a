/** Which client certificates each kind of trust store admits, compared with Apache's and Jetty's trust managers. */
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import net from "node:net";
import path from "node:path";
import tls from "node:tls";
import { expect, test } from "vitest";
import { NO_FACTS } from "../../core/actor.ts";
import type { ServeConfig } from "../../net/config/file.ts";
import { StartError } from "../../net/system/start-error.ts";
import { adminSubject } from "../../net/http/admin-identity.ts";
import { contextSource, listening } from "../../net/tls/context.ts";
import { SMALL_JVM } from "../../real/servers/apache.ts";
import { temporaryDirectory } from "./support/processes.ts";
import { classPathWith, repositoryPath } from "./support/servers.ts";
import type { TlsSettings } from "../../net/tls/settings.ts";

const directory = temporaryDirectory("trust");
const file = (name: string): string => path.join(directory, name);
const read = (name: string): string => fs.readFileSync(file(name), "utf8");
const run = (program: string, args: string[]): string =>
  execFileSync(program, args, { cwd: directory, encoding: "utf8", stdio: "pipe" });
const openssl = (words: string): string => run("openssl", words.split(" "));
const keytool = (words: string): string => run("keytool", `${words} -noprompt -storepass secret`.split(" "));

/** Writes NAME.key, NAME.crt, and NAME.chain with the issuers below the root. */
function issue(name: string, issuer: string | undefined, ...extensions: string[]): void {
  const signer = issuer === undefined ? "" : ` -CA ${issuer}.crt -CAkey ${issuer}.key`;
  const key = `-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout ${name}.key`;
  const added = extensions.map((extension) => ` -addext ${extension}`).join("");
  openssl(`req -x509 ${key} -out ${name}.crt -days 2 -subj /CN=${name}${signer}${added}`);
  fs.writeFileSync(file(`${name}.chain`), issuer === undefined ? "" : read(`${name}.crt`) + read(`${issuer}.chain`));
}

const LEAF = "basicConstraints=CA:FALSE";
issue("root", undefined);
issue("company", undefined);
issue("middle", "root");
issue("direct", "root", LEAF);
issue("deep", "middle", LEAF);
issue("below-leaf", "direct", LEAF);
issue("server-only", "root", LEAF, "extendedKeyUsage=serverAuth");
issue("own", "company", LEAF);
issue("colleague", "company", LEAF);
const CLIENTS = ["direct", "deep", "below-leaf", "server-only", "own", "colleague"];

for (const name of ["root", "middle", "direct"]) {
  fs.copyFileSync(file(`${name}.crt`), file(`${name}.pem`));
  keytool(`-importcert -alias ${name} -file ${name}.crt -keystore ${name}.p12`);
}
fs.writeFileSync(file("key.pem"), read("own.key") + read("own.crt") + read("company.crt"));
fs.writeFileSync(file("all.pem"), read("root.crt") + read("company.crt"));
openssl("pkcs12 -export -in own.crt -inkey own.key -certfile company.crt -name own -out key.p12 -passout pass:secret");
openssl("pkcs12 -export -nokeys -in root.crt -out unmarked.p12 -passout pass:secret");
fs.copyFileSync(file("key.p12"), file("both.p12"));
keytool("-importcert -alias root -file root.crt -keystore both.p12");
for (const name of ["key", "both", "middle"])
  keytool(`-importkeystore -srckeystore ${name}.p12 -srcstorepass secret -destkeystore ${name}.jks -deststoretype JKS`);
fs.copyFileSync(file("root.p12"), file("empty.p12"));
keytool("-delete -alias root -keystore empty.p12");
const STORES = ["none", ...fs.readdirSync(directory).filter((name) => /\.(pem|p12|jks)$/.test(name))];

/** The clients that complete a handshake and pass `accepts`. None, if the settings are refused. */
async function admitted(settings: TlsSettings, accepts = (_socket: tls.TLSSocket) => true): Promise<string> {
  let source;
  try {
    source = contextSource({ ...settings, keyStore: file("key.pem") }, { prefix: "ssl.", where: String });
  } catch (error) {
    if (error instanceof StartError) return "";
    throw error;
  }
  const accept = listening(settings, false, source).acceptor((server) =>
    server.on("secureConnection", (socket) => socket.on("error", () => {}).end(accepts(socket) ? "yes" : "")),
  );
  const server = net.createServer(accept).listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as net.AddressInfo;
  let names = "";
  for (const name of CLIENTS) {
    const identity = { key: read(`${name}.key`), cert: read(`${name}.chain`), rejectUnauthorized: false };
    const socket = tls.connect({ host: "127.0.0.1", port, ...identity }).on("error", () => {});
    await new Promise((resolve) => socket.on("data", () => (names += ` ${name}`)).on("close", resolve));
  }
  server.close();
  return names;
}

test("with each kind of trust store, Vivarium admits the same TLS clients as Apache", async () => {
  const jars = classPathWith("/usr/share/java/jetty9-util.jar");
  const java = run("java", [
    ...SMALL_JVM,
    "-cp",
    jars,
    repositoryPath("test/interop/clients/Trust.java"),
    STORES.join(),
    CLIENTS.join(),
  ]);
  const apache = java.split("\n").filter((line) => /^(client|admin) /.test(line));
  expect(apache).toEqual(
    expect.arrayContaining([
      "client none:",
      "client empty.p12:",
      "client unmarked.p12:",
      "client key.jks:",
      "client both.p12: direct deep",
      "admin both.p12: direct deep own",
      "client middle.p12: deep",
      "client direct.pem: direct",
    ]),
  );
  const handshakes: string[] = [];
  const adminIds: string[] = [];
  for (const store of STORES) {
    const trust = store === "none" ? {} : { trustStore: file(store), trustStorePassword: "secret" };
    const adminPort = { clientTls: trust };
    handshakes.push(
      `client ${store}:${await admitted(trust)}`,
      `admin ${store}:${await admitted({ ...trust, adminPort })}`,
    );
    const admin: TlsSettings = { trustStore: file("all.pem"), adminPort };
    const config = { admin: { tls: admin }, where: String } as unknown as ServeConfig;
    adminIds.push(`client ${store}:${await admitted(admin, (s) => adminSubject(s, config, NO_FACTS) !== undefined)}`);
  }
  expect(handshakes).toEqual(apache);
  expect(adminIds).toEqual(apache.filter((line) => line.startsWith("client")));
});
