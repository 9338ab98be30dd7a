/** Lines that are accepted, and do not do what they seem to. */
import { expect, test } from "vitest";
import { readConfigFile } from "../../../net/config/file.ts";
import { diagnose } from "../../../net/doctor/doctor.ts";
import { freePort } from "../../../real/servers/free-port.ts";
import { Site } from "../site.ts";

const THREE = ["server.1=a:2888:3888", "server.2=b:2888:3888", "server.3=c:2888:3888"];

const siteWith = (...lines: string[]): Site => new Site(...lines).withId(1);
const warningsOf = (...lines: string[]): string => readConfigFile(siteWith(...lines).file).warnings.join("\n");

test.each([
  [THREE.join(" "), "has several members"],
  [THREE.join(";"), "has several members"],
  [THREE.join(";2181 "), "has several members"],
  ["server.1=a:2888:3888,b:2888:3888", "has several members"],
  ["server.1=a:2888:3888;b:2888:3888", "has several members"],
  ['server.1="a:2888:3888"', "has quotes"],
  ["server.1=a:2888:3888 # first", "has a comment"],
  ["server.1=a:2888:3888::1", "ends in ::ID"],
  ["server.1=a:2888:3888:observer::1", "ends in ::ID"],
  ["server.1=a:2888:3888:2181", "has a third port"],
  ["server.1=a:2888:3888|b:2888:99999", '"99999" is not a port'],
])("member lines: the error for %s names the cause", (line, cause) => {
  expect(() => warningsOf(line)).toThrow(`zoo.cfg:8: server.1: ${cause}`);
  const site = siteWith("dynamicConfigFile=./members");
  site.write("members", line);
  expect(() => readConfigFile(site.file)).toThrow(cause);
});

test.each([
  "server1=a:2888:3888",
  "Server.1=a:2888:3888",
  "server_1=a:2888:3888;2181",
  "observer.1=a:2888:3888",
  '"server.1=a:2888:3888"',
  "- server.1=a:2888:3888",
  "1=a:2888:3888",
  "a:2888:3888",
  "a:2888:3888::1",
  "[::1]:2888:3888",
  "4lw.commands.whitelist=* server.1=a:2888:3888",
])("member lines: %s adds no member, and gets a warning", (line) => {
  expect(warningsOf(line)).toMatch(/^zoo\.cfg:8: .*so it adds no member, and this server runs standalone/m);
  expect(warningsOf(line, ...THREE)).toMatch(/^zoo\.cfg:8: .*so it adds no member; write/m);
});

test.each([
  [[THREE.join(",")], "zoo.cfg:8: server.1: a comma ends the entry here"],
  [["dataLogDir=/logs # fast disk"], "dataLogDir: has a comment or quotes"],
  [["server.2=b:2888:3888"], "myid says 1, but only server 2 is listed"],
  [[...THREE, "server.3=b:2889:3888"], "server.3 has the election address of server.2, b:3888"],
  [[...THREE, "server.2=0.0.0.0:2888:3888"], "server.2 has a wildcard address"],
])("member lines: %j gets a warning", (lines, warning) => {
  expect(warningsOf(...lines)).toContain(warning);
});

test("member lines: usual files get no warning", () => {
  expect(warningsOf("server.1=0.0.0.0:2888:3888", ...THREE.slice(1), "clientPortAddress=0:0:0:0:0:0:0:1")).not.toMatch(
    /member|server\./,
  );
  expect(warningsOf(...[1, 2, 3].map((id) => `server.${id}=localhost:2888:388${id}`))).toBe("");
});

test("member lines: an empty dynamic file gets a warning", () => {
  const site = siteWith("dynamicConfigFile=./members");
  site.write("members", "");
  expect(readConfigFile(site.file).warnings).toEqual([
    expect.stringContaining("lists no member, so the server runs standalone"),
  ]);
});

test("member lines: a member without a client port starts, with a warning in the log and in doctor", async () => {
  const site = siteWith(`server.1=127.0.0.1:${await freePort()}:${await freePort()}:;`, "standaloneEnabled=false");
  site.withoutClientPort();
  const message = expect.stringContaining("server.1: this server has no client port");
  expect((await diagnose(site.file, {})).findings).toContainEqual({
    check: "configuration",
    severity: "warning",
    message,
  });
  expect((await site.start()).log).toEqual(message);
});

const TLS = ["secureClientPort=2281", "ssl.keyStore.location=/server.pem", "ssl.clientAuth=none"];

test.each([
  ["warnings", "ssl.keyStore.location=/server.pem", [], TLS],
  ["warnings", "ssl.quorum.keyStore.location=/server.pem", THREE, ["sslQuorum=true", "ssl.quorum.trustSystemCAs=true"]],
  [
    "warnings",
    "ssl.clientHostnameVerification=true",
    [...TLS, "ssl.hostnameVerification=false"],
    ["ssl.hostnameVerification=true"],
  ],
  ["warnings", "enforce.auth.schemes=digest", [], ["enforce.auth.enabled=true"]],
  ["warnings", "ensembleAuthName=a", [], ["authProvider.1=EnsembleAuthenticationProvider"]],
  ["notes", "X509AuthenticationProvider.superUser=CN=a", [], TLS],
  [
    "notes",
    "metricsProvider.httpPort=7001",
    [],
    ["metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider"],
  ],
  ["notes", "log.dir=/logs", [], ["audit.enable=true"]],
  ["notes", "localSessionsUpgradingEnabled=true", THREE, ["localSessionsEnabled=true"]],
  ["notes", "emulate353TTLNodes=true", [], ["extendedTypesEnabled=true"]],
  ["notes", "largeRequestMaxBytes=5", [], ["largeRequestThreshold=0"]],
  ["notes", "request_throttle_stall_time=5", [], ["request_throttle_max_requests=1"]],
  ["notes", "connection_throttle_fill_time=5", [], ["connection_throttle_tokens=1"]],
  [
    "notes",
    "connection_throttle_local_session_weight=2",
    ["connection_throttle_tokens=1"],
    ["connection_throttle_weight_enabled=true"],
  ],
] as const)("idle keys: the %s name %s until its feature is on", (kind, line, others, enabling) => {
  const said = `${line.split("=")[0]} has no effect: it needs`;
  expect(readConfigFile(siteWith(line, ...others).file, { strict: true })[kind].join()).toContain(said);
  const { notes, warnings } = readConfigFile(siteWith(line, ...others, ...enabling).file);
  expect([...notes, ...warnings].join()).not.toContain(said);
});

test("idle keys: a misspelt key in a family that is otherwise ignored gets a warning", () => {
  expect(warningsOf(...THREE, "quorum.auth.enableSASL=false")).toContain("did you mean quorum.auth.enableSasl?");
});

test("emptyStartNeedsAllVoters: a standalone server, and recoverFromBestCopy, make it idle", () => {
  expect(readConfigFile(siteWith("emptyStartNeedsAllVoters=true").file).notes).toContain(
    "zoo.cfg:8: emptyStartNeedsAllVoters has no effect: only an ensemble uses it",
  );
  for (const line of ["emptyStartNeedsAllVoters=true", "emptyStartNeedsAllVoters=false"]) {
    expect(warningsOf(...THREE, line, "recoverFromBestCopy=true")).toContain(
      "emptyStartNeedsAllVoters has no effect: recoverFromBestCopy=true takes precedence, and can give up acknowledged writes",
    );
    expect(warningsOf(...THREE, line, "recoverFromBestCopy=false")).toBe("");
  }
});
