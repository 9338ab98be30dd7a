/** A CA and its renewal have one name, and the certificates do not say which key signed them. */
import { createPrivateKey, generateKeyPairSync, X509Certificate } from "node:crypto";
import fs from "node:fs";
import net from "node:net";
import { setImmediate } from "node:timers/promises";
import tls from "node:tls";
import { describe, expect, test } from "vitest";
import { quorumTls } from "../../../net/tls/quorum.ts";
import { sample, sized } from "../../support/size.ts";
import { Site } from "../site.ts";
import { issue, keyStoreOf, pemOf } from "./issue.ts";
import type { Issued, Traits } from "./issue.ts";
import { listen } from "../loopback.ts";

const authority = (traits?: Traits, name = "CA", issuer?: Issued) => issue(name, issuer, { isCa: true, ...traits });
const OLD = authority();
const OWN = [issue("own", OLD)];
const ACCEPTED = "accepted";

/** A proxy that passes on a few of the caller's bytes in each turn of the event loop, so that each read has only those. */
function inPieces(port: number): net.Server {
  return net.createServer((caller) => {
    const server = net.connect({ host: "127.0.0.1", port, noDelay: true });
    server.on("error", () => caller.destroy()).pipe(caller);
    const pass = async (): Promise<void> => {
      for await (const bytes of caller as AsyncIterable<Buffer>)
        for (let at = 0; at < bytes.length; at += 16) await setImmediate(server.write(bytes.subarray(at, at + 16)));
    };
    void pass()
      .catch(() => {})
      .finally(() => server.destroy());
  });
}

type Direction = "accepting" | "dialling";
/** A member that trusts `trusted`. `meet` returns its verdict on a peer, which trusts anyone. */
function member(trusted: readonly Issued[] | string, protocol = "TLSv1.3", own = OWN) {
  const site = new Site();
  const trustStore = site.write("trust.pem", typeof trusted === "string" ? trusted : pemOf(trusted));
  const keyStore = site.write("own.pem", keyStoreOf(own));
  const settings = { trustStore, keyStore, enabledProtocols: [protocol], reload: true };
  const { listener, dialler } = quorumTls(settings, false, [], String);
  let report: (verdict: string) => void;
  const accept = listener.acceptor((server) => {
    server.on("tlsClientError", (error, socket) => report(String(socket.authorizationError ?? error.message)));
    server.on("secureConnection", (socket) => {
      void Promise.resolve(listener.identify(socket)).then((identified) => {
        report(identified ? ACCEPTED : "ERR_TLS_CERT_ALTNAME_INVALID");
        socket.on("error", () => {}).end("bye");
      });
    });
  });
  const peer: { session?: Buffer | undefined; sawIssuer?: string | undefined } = {};
  async function meet(direction: Direction, chain: readonly Issued[], how?: "resuming" | "in pieces"): Promise<string> {
    const identity = chain.length === 0 ? {} : { key: keyStoreOf(chain), cert: pemOf(chain) };
    const verdict = new Promise<string>((resolve) => (report = resolve));
    if (direction === "accepting") {
      const direct = await listen(net.createServer(accept));
      const port = how === "in pieces" ? await listen(inPieces(direct)) : direct;
      const session = how === "resuming" ? peer.session : undefined;
      const socket = tls.connect({ ...identity, host: "127.0.0.1", port, session, rejectUnauthorized: false });
      socket.on("session", (ticket) => (peer.session = ticket));
      socket.on(
        "secureConnect",
        () => (peer.sawIssuer = socket.getPeerCertificate(true).issuerCertificate?.serialNumber),
      );
      await new Promise((closed) =>
        socket
          .on("error", () => socket.destroy())
          .on("close", closed)
          .resume(),
      );
    } else {
      const port = await listen(tls.createServer(identity, (socket) => socket.on("error", () => {}).end()));
      const socket = dialler.connect("127.0.0.1", port);
      socket.on("secureConnect", () => (report(ACCEPTED), socket.destroy()));
      socket.on("error", (error: NodeJS.ErrnoException) =>
        report(error.code === "UNSPECIFIED" ? error.message : error.code!),
      );
    }
    return verdict;
  }
  return { meet, trustStore, peer };
}

interface Case {
  readonly ca?: Traits;
  readonly middle?: Traits;
  readonly leaf?: Traits;
}
const CASES: [string, Case, string][] = [
  ["a valid certificate", {}, ACCEPTED],
  ["an intermediate CA", { middle: {} }, ACCEPTED],
  ["an RSA key", { leaf: { keys: generateKeyPairSync("rsa", { modulusLength: 2048 }) } }, ACCEPTED],
  ["an Ed25519 key", { leaf: { keys: generateKeyPairSync("ed25519") } }, ACCEPTED],
  ["a chain of several records", { middle: { padding: 20_000 }, leaf: { padding: 20_000 } }, ACCEPTED],
  ["a name within the constraints", { ca: { permits: "127.0.0.1" } }, ACCEPTED],
  ["an expired certificate", { leaf: { isExpired: true } }, "CERT_HAS_EXPIRED"],
  ["an expired intermediate CA", { middle: { isExpired: true } }, "CERT_HAS_EXPIRED"],
  ["an expired CA", { ca: { isExpired: true } }, "CERT_HAS_EXPIRED"],
  ["another purpose", { leaf: { onlyFor: "codeSigning" } }, "INVALID_PURPOSE"],
  ["a CA for another purpose", { ca: { onlyFor: "codeSigning" } }, "INVALID_PURPOSE"],
  ["an issuer that is no CA", { middle: { isCa: false } }, "INVALID_PURPOSE"],
  ["a name outside the constraints", { ca: { permits: "127.0.0.9" } }, "permitted subtree violation"],
  ["too long a path", { ca: { pathLength: 0 }, middle: {} }, "PATH_LENGTH_EXCEEDED"],
  ["another host", { leaf: { address: "127.0.0.9" } }, "ERR_TLS_CERT_ALTNAME_INVALID"],
];

describe.each(["accepting", "dialling"] as const)("a member that is %s", (direction) => {
  test.each(sample(CASES, 3))("judges %s as with the right CA alone", async (_, traits, expected) => {
    const ca = authority(traits.ca);
    const middle = traits.middle && authority(traits.middle, "Middle", ca);
    const chain = [issue("peer", middle ?? ca, traits.leaf), ...(middle ? [middle] : [])];
    const members = [member([ca]), member([OLD, ca]), member([ca, OLD]), member([OLD, ca], "TLSv1.2")];
    const verdicts = await Promise.all(members.map(({ meet }) => meet(direction, chain)));
    expect(verdicts).toEqual(members.map(() => expected));
  });

  test("needs the usage of its direction", async () => {
    const ca = authority();
    const { meet } = member([OLD, ca]);
    const [right, wrong] =
      direction === "accepting" ? (["clientAuth", "serverAuth"] as const) : (["serverAuth", "clientAuth"] as const);
    expect(await meet(direction, [issue("peer", ca, { onlyFor: right })])).toBe(ACCEPTED);
    expect(await meet(direction, [issue("peer", ca, { onlyFor: wrong })])).toBe("INVALID_PURPOSE");
  });

  test("trusts each of many namesakes, and refuses a CA that only has their name", async () => {
    const trusted = Array.from({ length: sized(3, 20) }, (_, i) => authority({}, i % 2 ? "ca" : "CA"));
    const { meet } = member(trusted);
    for (const ca of trusted) expect(await meet(direction, [issue("peer", ca)])).toBe(ACCEPTED);
    const stranger = authority();
    for (const chain of [
      [issue("peer", stranger)],
      [issue("peer", stranger), stranger],
      [issue("peer", stranger), trusted[1]!],
      [issue("CA")],
    ])
      expect(await meet(direction, chain)).toMatch(/SIGNATURE|SELF_SIGNED|UNABLE_TO_GET_ISSUER/);
  });

  test("is not bound by the constraints of the other CA", async () => {
    const ca = authority();
    const { meet } = member([authority({ permits: "127.0.0.9", pathLength: 0 }), ca]);
    const middle = authority({}, "Middle", ca);
    expect(await meet(direction, [issue("peer", middle), middle])).toBe(ACCEPTED);
  });

  test("trusts a renewed intermediate CA, with or without the roots, and self-signed namesakes", async () => {
    const roots = [OLD, authority()];
    const middles = roots.map((root) => authority({}, "Middle", root));
    const pinned = [issue("peer"), issue("peer")];
    for (const trusted of [middles, [...roots, ...middles], [...roots, middles[0]!]])
      for (const middle of middles)
        expect(await member(trusted).meet(direction, [issue("peer", middle), middle])).toBe(ACCEPTED);
    for (const leaf of pinned) expect(await member(pinned).meet(direction, [leaf])).toBe(ACCEPTED);
    expect(await member(pinned).meet(direction, [issue("peer")])).not.toBe(ACCEPTED);
  });

  test("follows a trust store that gains and loses a CA", async () => {
    const ca = authority();
    const { meet, trustStore } = member([OLD]);
    const verdicts: boolean[] = [];
    for (const trusted of [[OLD], [OLD, ca], [OLD, authority(), authority()], [ca]]) {
      fs.writeFileSync(trustStore, pemOf(trusted));
      verdicts.push((await meet(direction, [issue("peer", ca)])) === ACCEPTED);
    }
    expect(verdicts).toEqual([false, true, false, true]);
  });
});

test.each(["TLSv1.2", "TLSv1.3"])("%s: a peer that offers its last session is judged anew", async (protocol) => {
  const ca = authority();
  const middle = authority({}, "Middle", ca);
  const { meet } = member([OLD, ca], protocol);
  const chain = [issue("peer", middle), middle];
  expect([await meet("accepting", chain), await meet("accepting", chain, "resuming")]).toEqual([ACCEPTED, ACCEPTED]);
  expect(await meet("accepting", [], "resuming")).toContain("did not return a certificate");
});

test.each([
  ["RSA", generateKeyPairSync("rsa", { modulusLength: 2048 })],
  ["P-384", generateKeyPairSync("ec", { namedCurve: "P-384" })],
  ["Ed25519", generateKeyPairSync("ed25519")],
])("a member with an own key of %s accepts both CAs, and sends its own issuer", async (_, keys) => {
  const trusted = [OLD, authority()];
  for (const ca of trusted) {
    const { meet, peer } = member(trusted, "TLSv1.3", [issue("own", ca, { keys })]);
    expect(await meet("accepting", [issue("peer", ca)])).toBe(ACCEPTED);
    expect(peer.sawIssuer).toBe(new X509Certificate(ca.pem).serialNumber);
  }
});

test.each(["TLSv1.2", "TLSv1.3"])("%s: a handshake may arrive in pieces", async (protocol) => {
  const trusted = [OLD, authority()];
  const { meet } = member(trusted, protocol);
  for (const ca of trusted) expect(await meet("accepting", [issue("peer", ca)], "in pieces")).toBe(ACCEPTED);
  expect(await meet("accepting", [issue("peer", authority())], "in pieces")).toMatch(/^UNABLE_TO/);
  expect(await meet("accepting", [], "in pieces")).toContain("did not return a certificate");
});

test.each(["TLSv1.2", "TLSv1.3"])("%s: a peer must hold the key of its certificate", async (protocol) => {
  const trusted = [OLD, authority()];
  const { meet } = member(trusted, protocol);
  for (const ca of trusted) {
    const { keys, ...certificate } = issue("peer", ca);
    // OpenSSL compares only the public half, so this key loads beside the certificate, and makes wrong signatures.
    const { d } = issue("other").keys.privateKey.export({ format: "jwk" });
    const der = keys.privateKey.export({ type: "sec1", format: "der" });
    der.set(Buffer.from(d!, "base64url"), 7);
    const privateKey = createPrivateKey({ key: der, type: "sec1", format: "der" });
    const chain = [{ ...certificate, keys: { ...keys, privateKey } }];
    for (const how of [undefined, "in pieces"] as const) expect(await meet("accepting", chain, how)).not.toBe(ACCEPTED);
    expect(await meet("dialling", chain)).not.toBe(ACCEPTED);
  }
});
