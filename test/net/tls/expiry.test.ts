/** What a running server and the doctor say about certificates that expire, and about others that a peer would refuse. */
import { expect, test } from "vitest";
import { diagnose } from "../../../net/doctor/doctor.ts";
import { httpGet } from "../loopback.ts";
import { ADMIN, eventually, PROMETHEUS, Site, threeSites } from "../site.ts";
import { issue, keyStoreOf, pemOf } from "./issue.ts";

const storesUnder = (prefix: string) => [
  `${prefix}keyStore.location=./own.pem`,
  `${prefix}trustStore.location=./ca.pem`,
];
const QUORUM = [...storesUnder("ssl.quorum."), "sslQuorumReloadCertFiles=true"];
const PORTS = {
  quorum: async () => (await threeSites(["sslQuorum=true", ...QUORUM]))[0]!,
  client: () =>
    new Site(
      "secureClientPort=0",
      "secureClientPortAddress=127.0.0.1",
      "client.certReload=true",
      ...storesUnder("ssl."),
    ),
  admin: () => new Site(...ADMIN, "admin.forceHttps=true", ...QUORUM),
};
const OTHER = issue("other", undefined, { isCa: true });

function withStores(site: Site, chain, trusted): Site {
  site.write("own.pem", keyStoreOf(chain));
  site.write("ca.pem", pemOf(trusted));
  return site;
}

/** `traits` are by the certificate's name. */
function withChain(site: Site, traits = {}): Site {
  const root = issue("root", undefined, { isCa: true, ...traits.root });
  const issuer = issue("issuer", root, { isCa: true, ...traits.issuer });
  return withStores(site, [issue("leaf", issuer, traits.leaf), issuer], [OTHER, root]);
}

async function doctor(site: Site) {
  const { ok, findings } = await diagnose(site.file, {});
  return [ok, findings.map(({ severity, message }) => `${severity} ${message}`).join("\n")];
}

const CASES = Object.keys(PORTS).flatMap((port) => ["leaf", "issuer", "root"].map((name) => [port, name]));

test.each(CASES)("%s port: a server announces that its %s expires in an hour", async (port, name) => {
  const site = withChain(await PORTS[port](), { [name]: { expiresAt: Date.now() + 3_600_000 } });
  await site.add(...PROMETHEUS).start();
  await eventually(() =>
    expect(site.log).toMatch(new RegExp(`warn a certificate expires.*Store.location.*CN=${name}`)),
  );
  const metrics = async () => (await httpGet(site.server.metricsPort, "/metrics")).body;
  expect(await metrics()).toMatch(/^certificates_expiring 1$.*^certificate_expiry_seconds 3\d{3}$/ms);
  withChain(site);
  expect(await metrics()).toMatch(/^certificates_expiring 0$/m);
});

test.each(CASES.filter(([port, name]) => port !== "admin" || name !== "root"))(
  "%s port: doctor fails for an expired %s",
  async (port, name) => {
    const site = await PORTS[port]();
    expect(await doctor(withChain(site))).toEqual([true, expect.not.stringMatching(/handshake|does not name/)]);
    expect(await doctor(withChain(site, { [name]: { isExpired: true } }))).toEqual([
      false,
      expect.stringMatching(/^strict .*expired/im),
    ]);
  },
);

const CA = issue("ca", undefined, { isCa: true });
const OLD = issue("ca", undefined, { isCa: true, isExpired: true });
const NARROW = issue("narrow", undefined, { isCa: true, permits: "127.0.0.9" });

test.each([
  ["the only CA has expired", issue("a", OLD), [OLD], false, /strict .*"CN=ca" expired/],
  ["a CA has expired beside its renewal", issue("a", CA), [OLD, CA], true, /warning .*"CN=ca" expired/],
  ["another CA is trusted", issue("a", CA), [OTHER], false, /strict .*handshake/],
  ["the CA may not certify the address", issue("a", NARROW), [NARROW], false, /strict .*handshake/],
  ["only the other members' certificates are pinned", issue("a"), [issue("b")], true, /warning .*handshake/],
  [
    "the certificate names another host",
    issue("a", CA, { address: "127.0.0.9" }),
    [CA],
    false,
    /strict .*names no listed host or address[^]*does not name 127.0.0.1/,
  ],
])("doctor judges a member's stores if %s", async (_, own, trusted, ok, finding) => {
  expect(await doctor(withStores(await PORTS.quorum(), [own], trusted))).toEqual([ok, expect.stringMatching(finding)]);
});

test("doctor passes a client port whose clients have another CA, and fails if no suite fits its key", async () => {
  const site = withStores(PORTS.client(), [issue("a", CA)], [OTHER]);
  expect((await doctor(site))[0]).toBe(true);
  site.add("ssl.ciphersuites=TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256");
  expect(await doctor(site)).toEqual([false, expect.stringContaining("no shared cipher")]);
});

const UNUSED = Array.from({ length: 12 }, (_, i) => issue(`unused${i}`, undefined, { isCa: true, isExpired: true }));
const RECENT = issue("recent", undefined, { isCa: true, expiresAt: Date.now() - 86_400_000 });

test.each([
  ["unused CAs that expired long ago", 0, CA, [...UNUSED, OLD, CA]],
  ["a CA that expired yesterday", 1, CA, [...UNUSED, RECENT, CA]],
  ["the server's own expired CA", 1, OLD, [...UNUSED, OLD, OTHER]],
  ["only an expired CA", 1, CA, [UNUSED[0]]],
])("with %s in the trust store, %i certificates count as expiring", async (_, count, issuer, trusted) => {
  const site = withStores(PORTS.client(), [issue("a", issuer)], trusted);
  await site.add(...PROMETHEUS).start();
  const { body: metrics } = await httpGet(site.server.metricsPort, "/metrics");
  expect(metrics).toContain(`\ncertificates_expiring ${count}\n`);
  expect(metrics.includes("\ncertificate_expiry_seconds -")).toBe(count > 0);
});

test("unused CAs that expired long ago do not displace the warning about the server's own certificate", async () => {
  const site = withStores(PORTS.client(), [issue("own", CA, { expiresAt: Date.now() + 3_600_000 })], [...UNUSED, CA]);
  await site.start();
  await eventually(() => expect(site.log).toMatch(/warn a certificate expires.*CN=own/));
});
