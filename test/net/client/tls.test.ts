/** Mistakes in the client's option `tls`, and its renewal. */
import { generateKeyPairSync } from "node:crypto";
import fs from "node:fs";
import { expect, onTestFinished, test, vi } from "vitest";
import { connect, open } from "../../../net/client/client.ts";
import { freePort } from "../../../real/servers/free-port.ts";
import { Sessions } from "../../../recipes/index.ts";
import { certificate, eventually, Site } from "../site.ts";
import { issue, keyStoreOf } from "../tls/issue.ts";

const root = issue("root", undefined, { isCa: true });
const [ann, bob] = ["ann", "bob"].map((name) => issue(name, root));
const keyOf = ({ keys }, more = {}) => keys.privateKey.export({ type: "pkcs8", format: "pem", ...more });
const as = (user) => ({ ca: root.pem, cert: user.pem, key: keyOf(user) });
const encrypted = { ...as(ann), key: keyOf(ann, { cipher: "aes-128-cbc", passphrase: "secret" }) };
const otherType = keyOf({ keys: generateKeyPairSync("ed25519") });
const unreadable = () => fs.readFileSync(certificate("absent.pem"));

async function secureSite(...lines) {
  const port = await freePort();
  const site = new Site(`secureClientPort=${port}`, "secureClientPortAddress=127.0.0.1", ...lines);
  site.write("server.pem", keyStoreOf([issue("server", root)]));
  site.write("ca.pem", root.pem);
  await site.add("ssl.keyStore.location=./server.pem", "ssl.trustStore.location=./ca.pem").start();
  return { site, port, hosts: `127.0.0.1:${port}` };
}

test.each([
  ...["ca", "cert", "key", "crl"].map((name) => [`tls.${name} holds no PEM`, { ...as(ann), [name]: "a/secret.pem" }]),
  ["tls.pfx must be a Buffer", { pfx: "a/secret.p12" }],
  [
    "tls.pfx is unusable, or tls.passphrase is wrong",
    { pfx: fs.readFileSync(certificate("server.p12")), passphrase: "x" },
  ],
  ["tls.passphrase is missing", encrypted],
  ["tls.passphrase is wrong", { ...encrypted, passphrase: "no secret" }],
  ["tls.cert is unusable", { ...as(ann), cert: ann.pem.slice(0, 200) }],
  ["tls.key is unusable", { ...as(ann), key: ann.pem }],
  ["does not belong", { ...as(ann), key: keyOf(bob) }],
  ...[otherType, [otherType], [{ pem: otherType }]].map((key) => ["does not belong", { ...as(ann), key }]),
  ["does not belong", { cert: [ann.pem], key: otherType }],
  ["tls.passphrase is missing", { ...encrypted, key: [{ pem: encrypted.key }] }],
  ...[root.pem.replaceAll("\n", "\\n"), root.pem.slice(0, 200), keyOf(root)].map((ca) => [
    "tls.ca holds no readable",
    { ca },
  ]),
  ["tls.passphrase must be a string", { ...encrypted, passphrase: 987_654 }],
  ["tls.servername must be a string", { servername: 5 }],
  ["cannot be async", async () => unreadable()],
  ["tls is unusable", { minVersion: "TLSv9" }],
  ["has thrown: ENOENT", unreadable],
  ["cannot be async", async () => as(ann)],
  ["must return an object", () => {}],
])("a mistake is refused before any connection: %s", async (cause, tls) => {
  const lookup = vi.fn();
  const error = await connect("zk.example", { tls, lookup }).catch((thrown) => thrown);
  expect(error).toMatchObject({ code: "BADARGUMENTS", message: expect.stringContaining(cause) });
  expect(error.message).not.toMatch(/secret|BEGIN/);
  expect(lookup).not.toHaveBeenCalled();
});

test("keys and certificates may be arrays, and a key may have its own passphrase", async () => {
  const { site } = await secureSite();
  const key = [otherType, { pem: encrypted.key, passphrase: "secret" }];
  const zk = await site.connect({ tls: { ca: root.pem, cert: [ann.pem], key } });
  expect(await zk.whoAmI()).toContainEqual({ scheme: "x509", user: "CN=ann" });
});

test.each([
  ["has expired", as(issue("old", root, { isExpired: true }))],
  ["without each other", { ca: root.pem, cert: ann.pem }],
  ["An entry of tls.ca", { ca: [root.pem, "other.pem"] }],
])("what a server may accept gets a warning: %s", async (warning, tls) => {
  const warn = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  onTestFinished(() => warn.mockRestore());
  const { site } = await secureSite("ssl.clientAuth=none");
  await site.connect({ tls });
  expect(warn.mock.calls.map(([message]) => String(message)).join()).toContain(warning);
});

test("an encrypted key works with its passphrase, also at an SRV target that is an address", async () => {
  const { port } = await secureSite();
  const resolveSrv = async () => [{ name: "127.0.0.1", port, priority: 0, weight: 0 }];
  await using zk = await connect("dns-srv://zk.example", { tls: { ...encrypted, passphrase: "secret" }, resolveSrv });
  expect(await zk.whoAmI()).toContainEqual({ scheme: "x509", user: "CN=ann" });
});

test("a function renews the certificate of a session, and its failures cost one attempt each", async () => {
  const { site } = await secureSite();
  const tls = vi.fn(() => as(bob));
  tls.mockReturnValueOnce(as(ann)).mockImplementationOnce(unreadable);
  tls.mockReturnValueOnce({ ...as(bob), key: keyOf(ann) });
  const lines = [];
  const zk = await site.connect({ tls, logger: { warn: (line) => lines.push(line) } });
  expect(tls).toHaveBeenCalledTimes(1);
  await zk.create("/mine", null, { mode: "ephemeral" });
  await site.server.kill();
  await site.start();
  await eventually(async () => expect(await zk.whoAmI()).toContainEqual({ scheme: "x509", user: "CN=bob" }));
  expect((await zk.exists("/mine")).ephemeralOwner).toBe(zk.session.id);
  expect(lines.join()).toMatch(/the client cannot connect.*ENOENT.*the client cannot connect.*does not belong/);
  await zk.close();
});

test("a function that fails while Sessions replaces a session costs only an attempt too", async () => {
  const { hosts } = await secureSite();
  const tls = vi.fn(() => as(ann));
  await using sessions = new Sessions(() => open(hosts, { tls }));
  const first = await sessions.current();
  await first.connected();
  tls.mockImplementationOnce(unreadable);
  await first.close();
  expect((await sessions.current()).state).toBe("connected");
  expect(tls).toHaveBeenCalledTimes(3);
});
