import fs from "node:fs";
import https from "node:https";
import { text } from "node:stream/consumers";
import { expect, test } from "vitest";
import { diagnose } from "../../../net/doctor/doctor.ts";
import { freePort } from "../../../real/servers/free-port.ts";
import { certificate, PROMETHEUS, Site } from "../site.ts";

const KEY = `ssl.keyStore.location=${certificate("server.pem")}`;
const TRUST = `ssl.trustStore.location=${certificate("ca.pem")}`;
const siteWith = (...keys) => new Site(...PROMETHEUS.slice(0, 2), ...keys.map((key) => `metricsProvider.${key}`));
const plain = (port) =>
  fetch(`http://127.0.0.1:${port}/metrics`).then(
    (response) => response.text(),
    () => "refused",
  );

function scrape(port, identity, more = {}) {
  const pem = identity && fs.readFileSync(certificate(identity));
  const options = { ca: fs.readFileSync(certificate("ca.pem")), key: pem, cert: pem, agent: false, ...more };
  return new Promise((resolve) => {
    https
      .get(`https://127.0.0.1:${port}/metrics`, options, (response) => resolve(text(response)))
      .on("error", () => resolve("refused"));
  });
}

test("by default, HTTPS serves only a scraper with a trusted certificate, and there is no plain port", async () => {
  const site = await siteWith("httpsPort=0", KEY, TRUST, "ssl.enabledProtocols=TLSv1.3").start({ strict: true });
  const port = site.server.metricsPort;
  expect(await scrape(port, "server.pem")).toMatch(/^certificate_expiry_seconds \d/m);
  const others = [
    scrape(port),
    scrape(port, "stranger.pem"),
    scrape(port, "server.pem", { maxVersion: "TLSv1.2" }),
    plain(port),
  ];
  expect(new Set(await Promise.all(others))).toEqual(new Set(["refused"]));
  await site.server.stop();
  expect(await scrape(port, "server.pem")).toBe("refused");
});

test.each([true, false])("HTTP works beside HTTPS; on the same port: %s", async (isSame) => {
  const secure = await freePort();
  const { server } = await siteWith(
    `httpsPort=${secure}`,
    `httpPort=${isSame ? secure : 0}`,
    KEY,
    "ssl.need.client.auth=false",
  ).start();
  for (const reply of [await scrape(secure), await plain(server.metricsPort)]) expect(reply).toContain("znode_count");
});

test("a mistyped need.client.auth still requires a certificate", async () => {
  const { server } = await siteWith("httpsPort=0", KEY, TRUST, "ssl.need.client.auth=yes").start();
  expect(await scrape(server.metricsPort)).toBe("refused");
});

test.each([
  ["error", "httpsPort: is not a port", ["httpsPort=https", KEY, TRUST]],
  ["error", "keyStore.location: is missing", ["httpsPort=0", TRUST]],
  ["error", "trustStore.location: is missing", ["httpsPort=0", KEY]],
  ["error", "no such file", ["httpsPort=0", `${KEY}.absent`, TRUST]],
  ["strict", "served without HTTPS", ["httpsport=0", "httpPort=0", KEY]],
  ["error", "did you mean metricsProvider.httpsPort?", ["httpsport=0", "httpPort=0"]],
  ["warning", "without a certificate too", ["httpsPort=0", "httpPort=0", KEY, TRUST]],
  ["warning", "it needs metricsProvider.httpsPort", ["httpPort=0", KEY]],
])("doctor reports: %s %s", async (severity, part, keys) => {
  expect((await diagnose(siteWith(...keys).file, {})).findings).toContainEqual(
    expect.objectContaining({ severity, message: expect.stringContaining(part) }),
  );
});
