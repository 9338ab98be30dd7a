import { lookupService } from "node:dns/promises";
import { once } from "node:events";
import fs from "node:fs";
import net from "node:net";
import path from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { NO_FACTS } from "../../../core/actor.ts";
import type { Actor, Address, Facts } from "../../../core/actor.ts";
import { startNetHost } from "../../../net/host/host.ts";
import type { NetHost } from "../../../net/host/host.ts";
import { readPkcs12Certificates } from "../../../net/tls/pkcs12.ts";
import { quorumTls } from "../../../net/tls/quorum.ts";
import type { QuorumTls } from "../../../net/tls/quorum.ts";
import { tlsListener } from "../../../net/tls/context.ts";
import { found, testWith } from "../../support/features.ts";
import { idle } from "../../../core/own-actor.ts";
import { listen } from "../loopback.ts";
import { Site } from "../site.ts";
import type { TlsSettings } from "../../../net/tls/settings.ts";

const file = (name: string): string => path.join(import.meta.dirname, "../certificates", name);
const where = (key: string): string => `zoo.cfg: ${key}`;

const TRUST = { trustStore: file("trust.p12"), trustStorePassword: "secret" };
/** Its certificate names localhost and 127.0.0.1. */
const SERVER: TlsSettings = { ...TRUST, keyStore: file("server.pem") };
/** Also trusted, but its certificate names another host. */
const ELSEWHERE: TlsSettings = { ...TRUST, keyStore: file("elsewhere.pem") };
/** Not in any trust store. */
const STRANGER: TlsSettings = { ...TRUST, keyStore: file("stranger.pem") };

const between = (settings: TlsSettings, plainToo = false, hosts: readonly string[] = []): QuorumTls =>
  quorumTls(settings, plainToo, hosts, where);

async function start(actor: Partial<Actor>, options: Parameters<typeof startNetHost>[1]): Promise<NetHost> {
  const host = await startNetHost({ ...idle, ...actor }, options);
  onTestFinished(() => host.kill());
  return host;
}

const ECHO: Partial<Actor> = { onReceived: (cx, conn, bytes) => cx.send(conn, bytes) };

/** A server on its quorum port. */
async function accepting(given: QuorumTls, facts: Facts = NO_FACTS, actor = ECHO): Promise<number> {
  const listeners = [{ port: "quorum" as const, host: "127.0.0.1", tcpPort: 0, tls: given.listener }];
  return (await start(actor, { facts, listeners })).portOf("quorum")!;
}

/** Wine 8 lacks the option TCP_KEEPALIVE, and so fails a connection that asks for keep-alive before it is made. */
const [refusal] = (await once(net.connect(1, "127.0.0.1").setKeepAlive(true), "error")) as [NodeJS.ErrnoException];
const keepAlive = found("TCP keep-alive", refusal.code === "ECONNREFUSED");

/** What a connecting server gets: the echo of its bytes, or the reason for the close. */
function dial(
  given: QuorumTls | undefined,
  to: string,
  words = "x".repeat(300_000),
  facts: Facts = NO_FACTS,
): Promise<string> {
  return new Promise((resolve) => {
    let heard = "";
    const actor: Partial<Actor> = {
      onStarted: (cx) => void cx.connect(to as Address),
      onConnected: (cx, conn) => cx.send(conn, Buffer.from(words)),
      onReceived(_cx, _conn, bytes) {
        heard += Buffer.from(bytes).toString();
        if (heard.length === words.length) resolve(heard === words ? "echo" : "other words");
      },
      onClosed: (_cx, _conn, cause) => resolve(cause),
    };
    void start(actor, { facts, dialling: { tls: given?.dialler, timeout: 5000, keepAlive } });
  });
}

test("servers with trusted certificates for their host names connect, over TLS 1.2 and 1.3", async () => {
  for (const protocol of ["TLSv1.2", "TLSv1.3"]) {
    const port = await accepting(between({ ...SERVER, protocol }));
    expect(await dial(between(SERVER), `127.0.0.1:${port}`)).toBe("echo");
    expect(await dial(between(SERVER), `localhost:${port}`)).toBe("echo");
  }
});

test("bytes sent over quorum TLS just before a close still arrive", async () => {
  const length = 1_000_000;
  const tls = between(SERVER);
  let got = 0;
  const ended = new Promise((resolve) => {
    const reader: Partial<Actor> = {
      onReceived: (_cx, _conn, bytes) => void (got += bytes.length),
      onClosed: (_cx, _conn, cause) => resolve(cause),
    };
    void accepting(tls, NO_FACTS, reader).then((port) => {
      const writer: Partial<Actor> = {
        onStarted: (cx) => void cx.connect(`127.0.0.1:${port}` as Address),
        onConnected(cx, conn) {
          cx.send(conn, new Uint8Array(length));
          cx.close(conn);
        },
      };
      return start(writer, { dialling: { tls: tls.dialler } });
    });
  });
  expect(await ended).toBe("peer");
  expect(got).toBe(length);
});

test("a TLS-only port refuses plaintext, and a plaintext port refuses TLS", async () => {
  const port = await accepting(between(SERVER));
  expect(await dial(undefined, `127.0.0.1:${port}`, "words that are no handshake")).toMatch(/^(peer|reset)$/);
  const plain = net.createServer((socket) => socket.on("error", () => {}).end("no handshake"));
  expect(await dial(between(SERVER), `127.0.0.1:${await listen(plain)}`)).toBe("unreachable");
});

test("a unified port accepts both TLS and plaintext", async () => {
  const port = await accepting(between(SERVER, true));
  expect(await dial(undefined, `127.0.0.1:${port}`)).toBe("echo");
  expect(await dial(between(SERVER), `127.0.0.1:${port}`)).toBe("echo");
});

test("a connecting server refuses a certificate that names another host", async () => {
  const port = await accepting(between(ELSEWHERE, false, ["elsewhere.example", "localhost"]));
  expect(await dial(between(SERVER), `127.0.0.1:${port}`)).toBe("unreachable");
  expect(await dial(between({ ...SERVER, hostnameVerification: false }), `127.0.0.1:${port}`)).toBe("echo");
});

// Some machines have a name of their own for this address, or none.
const LOCAL = await lookupService("127.0.0.1", 0).then(
  ({ hostname }) => hostname,
  () => "",
);
testWith(found("the name localhost for 127.0.0.1", /^localhost(\.localdomain)?$/.test(LOCAL)))(
  "with allowReverseDnsLookup=true, a caller that is not a member may be verified by its name in /etc/hosts",
  async () => {
    const byName = between({
      keyStore: file("by-name.pem"),
      trustStore: file("by-name.pem"),
      allowReverseDnsLookup: true,
    });
    expect(await dial(byName, `localhost:${await accepting(byName)}`)).toBe("echo");
  },
);

test("reverse DNS never verifies a dialled server, nor by default a caller", async () => {
  const byName = { keyStore: file("by-name.pem"), trustStore: file("by-name.pem") };
  const lax = between({ ...byName, allowReverseDnsLookup: true });
  expect(await dial(lax, `127.0.0.1:${await accepting(lax)}`)).toBe("unreachable");
  const strict = await accepting(between(byName));
  expect(await dial(between(byName), `localhost:${strict}`)).toMatch(/^(peer|reset)$/);
});

test("a certificate without alternative names may have the peer's IP address as its subject", async () => {
  const byAddress = between({ keyStore: file("address.pem"), trustStore: file("address.pem") });
  const port = await accepting(byAddress);
  expect(await dial(byAddress, `127.0.0.1:${port}`)).toBe("echo");
});

test("a refused certificate is logged as a warning with the reason, and an absent peer is not", async () => {
  const warnings: unknown[] = [];
  const facts: Facts = {
    ...NO_FACTS,
    log: (level, _message, fields) => void (level === "warn" && warnings.push(fields?.["error"])),
  };
  const port = await accepting(between(ELSEWHERE, false, ["localhost"]));
  expect(await dial(between(SERVER), "127.0.0.1:1", "x", facts)).toBe("refused");
  expect(await dial(between(SERVER), `127.0.0.1:${port}`, "x", facts)).toBe("unreachable");
  expect(warnings).toEqual([expect.stringMatching(/does not match certificate's altnames/)]);
});

test("a caller's certificate must name its address or the host of a member", async () => {
  const dialler = between({ ...ELSEWHERE, hostnameVerification: false });
  const strict = await accepting(between(SERVER, false, ["localhost"]));
  expect(await dial(dialler, `127.0.0.1:${strict}`)).toMatch(/^(peer|reset)$/);
  const member = await accepting(between(SERVER, false, ["elsewhere.example"]));
  expect(await dial(dialler, `127.0.0.1:${member}`)).toBe("echo");
  const lax = await accepting(between({ ...SERVER, clientHostnameVerification: false }));
  expect(await dial(dialler, `127.0.0.1:${lax}`)).toBe("echo");
});

test("an untrusted certificate is refused on either side", async () => {
  const lax = { hostnameVerification: false };
  let log: Facts["log"];
  const warned = new Promise((resolve) => {
    log = (level, _message, fields) => void (level === "warn" && resolve(fields));
  });
  const port = await accepting(between({ ...SERVER, ...lax }), { ...NO_FACTS, log: log! });
  expect(await dial(between({ ...STRANGER, ...lax }), `127.0.0.1:${port}`)).toMatch(/^(peer|reset)$/);
  expect(await warned).toEqual({
    port: "quorum",
    from: expect.stringMatching(/^127\.0\.0\.1:/),
    error: "DEPTH_ZERO_SELF_SIGNED_CERT",
  });
  const stranger = await accepting(between({ ...STRANGER, ...lax, clientAuth: "none" }));
  expect(await dial(between({ ...SERVER, ...lax }), `127.0.0.1:${stranger}`)).toBe("unreachable");
});

test("a TLS connection that is not established in time counts as unreachable", async () => {
  const port = await listen(net.createServer(() => {}));
  const closed = new Promise((resolve) => {
    const actor: Partial<Actor> = {
      onStarted: (cx) => void cx.connect(`127.0.0.1:${port}` as Address),
      onClosed: (_cx, _conn, cause) => resolve(cause),
    };
    void start(actor, { dialling: { tls: between(SERVER).dialler, timeout: 30 } });
  });
  expect(await closed).toBe("unreachable");
});

test("a Java trust store is read, for client ports too", () => {
  const read = readPkcs12Certificates(fs.readFileSync(file("trust.p12")), "secret");
  expect(read).toMatchObject({ kind: "certificates", certificates: [expect.any(Buffer), expect.any(Buffer)] });
  expect(() => tlsListener(SERVER, false, where)).not.toThrow();
  expect(readPkcs12Certificates(Buffer.from("no such file at all"), "").kind).toBe("malformed");
  const bytes = fs.readFileSync(file("trust.p12"));
  // The second password decrypts it to bytes that happen to have valid padding.
  for (const wrong of ["wrong", "wrong108"]) expect(readPkcs12Certificates(bytes, wrong).kind).toBe("password");
  for (let length = 0; length < bytes.length; length += 7) {
    expect(readPkcs12Certificates(bytes.subarray(0, length), "secret").kind).not.toBe("certificates");
  }
});

test("errors about quorum TLS name the ssl.quorum keys", () => {
  expect(() => between({ keyStore: "/k/server.jks" })).toThrow(
    /^zoo\.cfg: ssl\.quorum\.keyStore\.location: \/k\/server\.jks: cannot be read/,
  );
  expect(() => between({ ...SERVER, trustStorePassword: "wrong" })).toThrow(
    /correct ssl\.quorum\.trustStore\.password$/,
  );
});

test("a member dials with its client key store, and checks callers against its server trust store", async () => {
  const [serverOnly, clientOnly] = [file("server-only.pem"), file("client-only.pem")];
  const both = {
    keyStore: serverOnly,
    trustStore: serverOnly,
    clientKeyStore: clientOnly,
    serverTrustStore: clientOnly,
  };
  const port = await accepting(between(both));
  expect(await dial(between(both), `localhost:${port}`)).toBe("echo");
  // Neither trust store counts for the other direction.
  const general = await accepting(between({ ...SERVER, serverTrustStore: clientOnly }));
  expect(await dial(between(SERVER), `localhost:${general}`)).toMatch(/^(peer|reset)$/);
  const callersOnly = between({ ...both, trustStore: serverOnly, serverTrustStore: file("ca.pem") });
  expect(await dial(callersOnly, `localhost:${general}`)).toBe("unreachable");
});

test("a changed client key store is used for the next connection", async () => {
  const clientKeyStore = new Site().write("client.pem", fs.readFileSync(file("stranger.pem")));
  const [port, dialler] = [await accepting(between(SERVER)), between({ ...SERVER, clientKeyStore, reload: true })];
  expect(await dial(dialler, `localhost:${port}`)).toMatch(/^(peer|reset)$/);
  fs.copyFileSync(file("server.pem"), clientKeyStore);
  expect(await dial(dialler, `localhost:${port}`)).toBe("echo");
});

test.each([
  ["server-only.pem", "CN=server-only", "extended key usage clientAuth"],
  ["client-only.pem", "CN=client-only", "extended key usage serverAuth"],
  ["no-signature.pem", "CN=no-signature", "key usage digitalSignature, which clientAuth needs"],
  ["below-server-issuer.pem", "CN=server-issuer", "extended key usage clientAuth"],
])("%s is named at the start, and the peer that refuses it names the purpose", async (name, subject, lacks) => {
  const lines: string[] = [];
  const refused = new Promise<void>((resolve) => {
    const log: Facts["log"] = (level, message, fields) => {
      if (level === "warn") lines.push((fields?.["error"] as string | undefined) ?? message);
      if (lines.length === 2) resolve();
    };
    const tls = quorumTls({ keyStore: file(name), trustStore: file(name) }, false, [], where, log);
    const facts = { ...NO_FACTS, log };
    void accepting(tls, facts).then((port) => dial(tls, `localhost:${port}`, "x", facts));
  });
  await refused;
  expect(lines[0]).toContain(
    `ssl.quorum.keyStore.location: ${file(name)}: the certificate "${subject}" lacks the ${lacks}`,
  );
  expect(lines[1]).toMatch(new RegExp(`^INVALID_PURPOSE: .* does not allow ${/\w+Auth/.exec(lacks)![0]}$`));
});
