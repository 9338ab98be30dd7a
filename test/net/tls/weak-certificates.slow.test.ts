import { generateKeyPairSync } from "node:crypto";
import tls from "node:tls";
import { beforeEach, expect, test } from "vitest";
import { diagnose } from "../../../net/doctor/doctor.ts";
import { eventually, Site } from "../site.ts";
import { issue, keyStoreOf, pemOf } from "./issue.ts";

const ca = issue("ca", undefined, { isCa: true });
const namesake = issue("ca", undefined, { isCa: true });
const strong = keyStoreOf([issue("strong", ca)]);
const weak = keyStoreOf([issue("weak", ca, { keys: generateKeyPairSync("rsa", { modulusLength: 1024 }) })]);

// The security level of the image's Node.
beforeEach(() => {
  const before = tls.DEFAULT_CIPHERS;
  tls.DEFAULT_CIPHERS = "DEFAULT:@SECLEVEL=2";
  return () => void (tls.DEFAULT_CIPHERS = before);
});

function siteWith(keyStore, trusted = [ca]) {
  const site = new Site("secureClientPort=0", "secureClientPortAddress=127.0.0.1");
  site.write("own.pem", keyStore);
  site.write("trusted.pem", pemOf(trusted));
  return site.add("ssl.keyStore.location=./own.pem", "ssl.trustStore.location=./trusted.pem");
}

test.each([
  ["need", [ca]],
  ["want", [ca]],
  ["need", [namesake, ca]],
])("the log names a client's short key, with clientAuth=%s (%#)", async (clientAuth, trusted) => {
  const site = await siteWith(strong, trusted).add(`ssl.clientAuth=${clientAuth}`).start();
  const identity = { key: weak, cert: weak, ca: ca.pem, ciphers: "DEFAULT:@SECLEVEL=1" };
  const socket = tls.connect({ ...identity, host: "127.0.0.1", port: site.server.secureClientPort });
  socket.on("error", () => {}).write("ruok");
  expect(await new Promise((resolve) => socket.on("data", resolve).on("close", () => resolve("refused")))).toBe(
    "refused",
  );
  await eventually(() => expect(site.log).toContain("TLS handshake failed"));
  expect(site.log).toMatch(/warn TLS handshake failed.*key too weak.*2048 bits/);
});

test("the start and doctor name a server's own short key", async () => {
  const site = siteWith(weak);
  const cause = /ssl.keyStore.location.*2048 bits/;
  await expect(site.start()).rejects.toThrow(cause);
  expect(JSON.stringify(await diagnose(site.file, {}))).toMatch(cause);
});

test("the log names the short key of a server's own CA", async () => {
  const weakCa = issue("old", undefined, { isCa: true, keys: generateKeyPairSync("ec", { namedCurve: "prime192v1" }) });
  const site = await siteWith(keyStoreOf([issue("own", weakCa)]), [weakCa]).start();
  tls.connect({ host: "127.0.0.1", port: site.server.secureClientPort }).on("error", () => {});
  await eventually(() => expect(site.log).toContain("TLS handshake failed"));
  expect(site.log).toMatch(/warn TLS handshake failed.*own certificate chain.*ca key too small/);
});
