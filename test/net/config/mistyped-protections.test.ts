/** Mistakes that stop the start because they would cost a protection, and similar ones that do not. */
import { expect, test } from "vitest";
import { findRow } from "../../../net/config/apply.ts";
import { inspectConfig, readConfigFile } from "../../../net/config/file.ts";
import { Findings } from "../../../net/config/findings.ts";
import { CONFIG_KEYS } from "../../../net/config/keys.ts";
import { PROTECTIONS } from "../../../net/config/protections.ts";
import { diagnose } from "../../../net/doctor/doctor.ts";
import { plan } from "../container/container.ts";
import { Site } from "../site.ts";

const MEMBER = "server.1=a:2888:3888 server.2=b:2888:3888 server.3=c:2888:3888";
const ADMIN = "admin.serverPort=8080";
const LOGIN = "enforce.auth.enabled=true enforce.auth.schemes=digest";
const TLS = "secureClientPort=2281 ssl.keyStore.location=/k.pem ssl.trustStore.location=/ca.pem";
const METRICS = "metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider";
const HTTPS = `${METRICS} metricsProvider.httpsPort=7001 metricsProvider.ssl.keyStore.location=/k.pem metricsProvider.ssl.trustStore.location=/ca.pem`;

/** The errors about a file with `line` as its first line. `others` are separated by blanks, and may be -D flags. */
function errorsOf(line: string, others = ""): string[] {
  const site = new Site().withId(1);
  const base = [`dataDir=${site.path("data").replaceAll("\\", "/")}`, "clientPort=2181", "initLimit=10", "syncLimit=5"];
  const { true: flags = [], false: lines = [] } = Object.groupBy([line, ...base, ...others.split(" ")], (each) =>
    String(each.startsWith("-D")),
  );
  const findings = new Findings();
  inspectConfig(lines.join("\n"), { name: "zoo.cfg", env: { JVMFLAGS: flags.join(" ") } }, findings);
  return findings.messages("error");
}

test.each([
  ["enforce.auth.enable=true"],
  ["enforce.auth.enabled=yes"],
  ["enforce.auth.enabled=ture"],
  ['enforce.auth.enabled="true"'],
  ["enforce.auth.enabled=true # since the audit"],
  ["enforce.auth.enabled=${LOGIN}"],
  ["enforce.auth.enable=1"],
  ["ENFORCE_AUTH_ENABLED=TRUE"],
  ["zookeeper.enforce.auth.enable=true"],
  ["Zookeper.enforce.auth.enabled=true"],
  ["enforce.auth.enable=true", "enforce.auth.enabled=false"],
  ["enforce.auth.scheme=digest", `${LOGIN},ip`],
  ["-Dzookeeper.enforce.auth.enable=true"],
  ["-Dzookeeper.enforce.auth.enabled=yes"],
  ["-Denforce.auth.enabled=true"],
  ["-Dzookeeper.sslQuorum=true", MEMBER],
  ["sessionRequireClientSaslAuth=true", LOGIN],
  ["skipAcl=no", "-Dzookeeper.skipACL=yes"],
  ["DigestAuthenticationProvider.enable=false"],
  ["DigestAuthenticationProvider.digestAlgo=SHA-256"],
  ["ensembleAuthname=prod", "authProvider.1=EnsembleAuthenticationProvider"],
  ["4lw.command.whitelist=ruok", "4lw.commands.whitelist=*"],
  ["clientPortAdress=10.0.0.1"],
  ["clientPortAdress=localhost", "clientPortAddress=10.0.0.1"],
  ["secureClientport=2281"],
  ["secureClientPortAdress=::1", TLS],
  ["SSL.enabledProtocols=TLSv1.3", TLS],
  ["sl.clientAuth=need", `${TLS} ssl.clientAuth=want`],
  ["ssl.clientHostnameVerificaton=true", TLS],
  ["sslQuorom=true", MEMBER],
  ["zookeeper.sslQuorum=yes", MEMBER],
  ["quorum.auth.serverRequireSASL=true", MEMBER],
  ["admin.enableserver=false", ADMIN],
  ["admin.serverAdress=127.0.0.1", ADMIN],
  ["admin.forceHttps=yes", ADMIN],
  ["admin.needClientAuth=on", ADMIN],
  ["admin.restore.enable=false", ADMIN],
  ["admin.allowedHosts=proxy:443", ADMIN],
  ["metricsProvider.httphost=127.0.0.1", METRICS],
  ["metricsProvider.httpsport=7001", METRICS],
  ["metricsProvider.ssl.cipherSuites=TLS_AES_256_GCM_SHA384", HTTPS],
  ["forcesync=yes", "forceSync=no"],
  ["db.autoCreate=false"],
  ["dataDir.autocreate=false"],
  ["emptyStartNeedsAllVoter=true", `${MEMBER} emptyStartNeedsAllVoters=false`],
  ["autopurge.snapRetainCont=30", "autopurge.purgeInterval=1"],
])("%s stops the start, beside %j", (line, others) => {
  const key = line.split("=")[0]!;
  const place = key.startsWith("-D") ? `JVMFLAGS: ${key}` : `zoo.cfg:1: ${key}`;
  expect(errorsOf(line, others).map((error) => error.slice(0, place.length + 1))).toEqual([`${place}:`]);
});

test.each([
  ["skipACL=false"],
  ["skipAcl=yes"],
  ["skipAcl=no"],
  ["forceSync=true"],
  ["forcesync=no"],
  ["enforce.auth.enable=false"],
  ["enforce.auth.enabled=no"],
  ["enforce.auth.enabled=flase"],
  ["enforce.auth.enabled=false # for now"],
  ["enforce.auth.enabled="],
  ["enforce.auth.enable=true", LOGIN],
  ["enforce.auth.enable=true", "-Dzookeeper.enforce.auth.enabled=true enforce.auth.schemes=digest"],
  ["-Denforce.auth.enabled=true", LOGIN],
  ["-Dzookeeper.enforce.auth.enabled=yes", LOGIN],
  ["enforce.auth.scheme=digest,ip", LOGIN],
  ["4lw.command.whitelist=ruok"],
  ["clientPortAdress=0.0.0.0"],
  ["clientPortAdress=[::]"],
  ["clientPortAdress=10.0.0.1", "clientPortAddress=127.0.0.1"],
  ["clientPortAdress=10.0.0.1", MEMBER.replace("3888", "3888;10.0.0.1:2181")],
  ["SSL.enabledProtocols=TLSv1.3,TLSv1.2", TLS],
  ["SSL.enabledProtocols=TLSv1.3"],
  ["sslQuorom=true"],
  ["admin.forceHttps=yes"],
  ["admin.restore.enable=false"],
  ["admin.restore.enabled=no", ADMIN],
  ["admin.enableServer=off", ADMIN],
  ["admin.allowedHosts=proxy:443", `${ADMIN} admin.serverAddress=127.0.0.1`],
  ["metricsProvider.httpPorts=7001", METRICS],
  ["metricsProvider.ssl.want.client.auth=true", HTTPS],
  ["emptyStartNeedsAllVoters=yes", MEMBER],
  ["autopurge.snapRetainCont=30"],
  ["superUsers=admin"],
  ["tickTme=2000"],
  ["ourDeployTool.owner=platform"],
  ["requireClientAuthScheme=sasl"],
  ["-Dzookeeper.client.secure=true"],
  ["-Dadmin.serverAddres=127.0.0.1", ADMIN],
])("%s stops no start, beside %j", (line, others) => {
  expect(errorsOf(line, others)).toEqual([]);
});

test("the error names the mistake, and the line that decides in its place", () => {
  const result = "; ignoring it would leave the server with less protection than it asks for";
  expect(errorsOf("enforce.auth.enabled=yes")).toEqual([
    `zoo.cfg:1: enforce.auth.enabled: "yes" is not true or false${result}`,
  ]);
  expect(errorsOf("enforce.auth.enable=true", "enforce.auth.enabled=false")).toEqual([
    `zoo.cfg:1: enforce.auth.enable: unknown key${result}; did you mean enforce.auth.enabled? ` +
      "That key is also set by zoo.cfg:6: enforce.auth.enabled",
  ]);
  expect(errorsOf("-Denforce.auth.enabled=true")[0]).toMatch(/did you mean -Dzookeeper\.enforce\.auth\.enabled\?$/);
  expect(errorsOf("-Dzookeeper.sslQuorum=true", MEMBER)[0]).toMatch(/did you mean sslQuorum in zoo\.cfg\?$/);
});

test("the start and doctor report a mistyped protection once, as an error", async () => {
  const { file } = new Site("enforce.auth.enable=true", "enforce.auth.schemes=digest");
  expect(() => readConfigFile(file)).toThrow(/^zoo\.cfg:8: enforce\.auth\.enable: unknown key[^\n]*$/);
  const { findings } = await diagnose(file, {});
  expect(findings.filter(({ message }) => message.includes("enforce.auth.enable:"))).toMatchObject([
    { severity: "error" },
  ]);
});

test("an invalid value does not turn off a protection that is on by default", () => {
  expect(readConfigFile(new Site("digest.enabled=yes").file).server.digestEnabled).toBe(true);
});

test("each protection is a key, and no key of the table is taken for a mistyped one", () => {
  expect([...PROTECTIONS.keys()].filter((key) => findRow(key)?.key !== key)).toEqual([]);
  for (const { key } of CONFIG_KEYS.filter(({ note }) => note !== undefined))
    expect(errorsOf(`${key.replace("*", "x")}=true`, `${MEMBER} ${ADMIN} ${HTTPS}`), key).toEqual([]);
});

test.each([
  ["ZOO_CFG_EXTRA", "enforce.auth.enable=true", true],
  ["ZOO_CFG_enforce_auth_enabled", "yes", true],
  ["KAFKA_OPTS", "-Dzookeeper.enforce.auth.enable=true", true],
  ["KAFKA_OPT", "-Dzookeeper.enforce.auth.enabled=true", true],
  ["JVM_FLAGS", "-Dzookeeper.sessionRequireClientSASLAuth=true", true],
  ["ZOO_CFG_EXTRAS", "enforce.auth.enabled=true", true],
  ["ZOO_ADMINSERVER_ENABLE", "false", true],
  ["ZOO_TLS_CLIENT_ENABLED", "yes", true],
  ["zoo_enable_auth", "yes", true],
  ["ZOO_ADMINSERVER_ENABLE", "true", false],
  ["ZOO_TLS_QUORUM_ENABLED", "yes", false],
  ["ZOO_TLS_PORTNUMBER", "3181", false],
  ["ZOO_ENABLE_OAUTH", "no", false],
  ["JVM_FLAGS", "-Xmx1g -Dfile.encoding=UTF-8", false],
  ["ZOO_TICKTIME", "2000", false],
])("in a container, %s=%s stops the start: %s", (variable, value, isRefused) => {
  const { text, settings, errors } = plan({ [variable]: value });
  const findings = new Findings();
  const lines = `${text!.replace(/^server\..*$/m, "")}\nclientPort=2181`;
  inspectConfig(lines, { name: "zoo.cfg", variables: settings }, findings);
  expect([...errors, ...findings.messages("error")].map((error) => /^\w+/.exec(error)![0])).toEqual(
    isRefused ? [variable] : [],
  );
});
