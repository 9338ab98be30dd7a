import path from "node:path";
import { expect, test } from "vitest";
import { digestId } from "../../../core/auth/providers.ts";
import { CONFIG_KEYS } from "../../../net/config/keys.ts";
import { configFromSettings, parseConfig, readConfigFile } from "../../../net/config/file.ts";
import { StartError } from "../../../net/system/start-error.ts";

const MINIMAL = "dataDir=/d\nclientPort=2181\n";

/** The error message for an invalid configuration. */
function complaint(text: string): string {
  try {
    parseConfig(text, "zoo.cfg", undefined, { strict: true });
  } catch (error) {
    expect(error).toBeInstanceOf(StartError);
    expect((error as StartError).exitCode).toBe(2);
    return (error as StartError).message.split("\n")[0]!;
  }
  return "accepted";
}

test("ZooKeeper's sample file is accepted", () => {
  const sample = [
    "# The number of milliseconds of each tick",
    "tickTime=2000",
    "initLimit=10",
    "syncLimit=5",
    "dataDir=/var/lib/zookeeper",
    "clientPort=2181",
    "#maxClientCnxns=60",
  ].join("\n");
  const config = parseConfig(sample, "zoo.cfg");
  const dataDir = path.resolve("/var/lib/zookeeper");
  expect(config).toMatchObject({ clientPort: 2181, dataDir, dataLogDir: dataDir });
  expect(config.server).toMatchObject({ tickTime: 2000, minSessionTimeout: 4000, maxSessionTimeout: 40_000 });
  expect(config.notes.length).toBe(2);
});

test("the multiRead keys take Apache's values, where a negative one turns the limit off", () => {
  const serverOf = (ops: string, bytes: string) =>
    parseConfig(`${MINIMAL}multiRead.maxOps=${ops}\nmultiRead.maxResponseBytes=${bytes}`, "zoo.cfg").server;
  expect(serverOf("1000", "4294967296")).toMatchObject({ multiReadMaxOps: 1000, multiReadMaxResponseBytes: 2 ** 32 });
  expect(serverOf("-1", "-5")).toMatchObject({ multiReadMaxOps: 0, multiReadMaxResponseBytes: 0 });
  expect(complaint(`${MINIMAL}multiRead.maxResponseBytes=64MB`)).toContain("is not a whole number of bytes");
});

test("keys that zoo.cfg omits get ZooKeeper's defaults", () => {
  const { server, forceSync, portUnification, tls } = parseConfig(MINIMAL, "zoo.cfg");
  expect(server).toMatchObject({
    tickTime: 3000,
    minSessionTimeout: 6000,
    maxSessionTimeout: 60_000,
    maxClientCnxns: 60,
  });
  expect(server).toMatchObject({ preAllocSize: 64 * 1024 * 1024, snapCount: 100_000 });
  expect(forceSync).toBe(true);
  expect(server.fourLetterWords).toEqual(["srvr"]);
  expect(portUnification).toBe(false);
  expect(tls).toBeUndefined();
});

test("zoo.cfg is parsed as Java properties: comments, separators, escapes, continuations, duplicates", () => {
  const text = [
    "! a comment",
    "  # another",
    "",
    "dataDir : /a\\u0062c\\ d",
    "clientPort 2181",
    "tickTime=1",
    "4lw.commands.whitelist = stat, \\",
    "     ruok,\\",
    "     mntr   ",
    "tickTime=4000",
    "dataLogDir=/x\\\\y",
  ].join("\r\n");
  const { server, dataDir, dataLogDir } = parseConfig(text, "zoo.cfg");
  expect(dataDir).toBe(path.resolve("/abc d"));
  expect(dataLogDir).toBe(path.resolve("/x\\y"));
  expect(server.tickTime).toBe(4000);
  expect(server.fourLetterWords).toEqual(["stat", "ruok", "mntr", "srvr"]);
});

test("zoo.cfg keys may have the zookeeper. prefix of their system properties", () => {
  const { server } = parseConfig(
    `${MINIMAL}zookeeper.snapCount=500\nzookeeper.DigestAuthenticationProvider.superDigest=super:x=\njute.maxbuffer=4096`,
    "zoo.cfg",
  );
  expect(server.snapCount).toBe(500);
  expect(server.auth.superDigest).toBe("super:x=");
  expect(server.juteMaxBuffer).toBe(4096);
});

test("an IPv6 address to listen at may have brackets", () => {
  const address = (text: string): unknown =>
    parseConfig(`${MINIMAL}clientPortAddress=${text}`, "zoo.cfg").clientPortAddress;
  expect([address("[::1]"), address("::1"), address("localhost")]).toEqual(["::1", "::1", "localhost"]);
  expect(complaint("clientPortAddress=")).toMatch(/^zoo\.cfg:1: clientPortAddress: "" is not a host/);
});

test("configured times and sizes are converted to milliseconds and bytes", () => {
  const { server } = parseConfig(
    `${MINIMAL}preAllocSize=100\nsnapSizeLimitInKb=-1\ntxnLogSizeLimitInKb=8\nautopurge.purgeInterval=2\nautopurge.snapRetainCount=1`,
    "zoo.cfg",
  );
  expect(server).toMatchObject({ preAllocSize: 102_400, snapSizeLimit: 0, txnLogSizeLimit: 8192 });
  expect(server).toMatchObject({ purgeInterval: 7_200_000, snapRetainCount: 3 });
});

test("a configured value of -1 means no limit or never, as in Apache's server", () => {
  const { server } = parseConfig(`${MINIMAL}maxClientCnxns=-1\nautopurge.purgeInterval=-1`, "zoo.cfg");
  expect(server.maxClientCnxns).toBeLessThanOrEqual(0);
  expect(server.purgeInterval).toBeLessThanOrEqual(0);
});

test("the size limit of records on disk is twice the request limit, and can be raised but not lowered", () => {
  const extra = (text: string): number => parseConfig(MINIMAL + text, "zoo.cfg").server.juteMaxBufferExtra;
  expect(extra("")).toBe(1_048_575);
  expect(extra("jute.maxbuffer=8000000")).toBe(8_000_000);
  expect(extra("jute.maxbuffer=8000000\njute.maxbuffer.extrasize=9000000")).toBe(9_000_000);
  // A txn in the leader's log that no follower can read would stop the ensemble for good.
  expect(extra("jute.maxbuffer=8000000\njute.maxbuffer.extrasize=2000")).toBe(8_000_000);
});

test("the authentication keys of zoo.cfg are parsed into one auth configuration", () => {
  const text = `${MINIMAL}enforce.auth.enabled=true\nenforce.auth.schemes=digest, ip\nensembleAuthName=x,y`;
  const { auth } = parseConfig(text, "zoo.cfg").server;
  expect(auth.enforcedSchemes).toEqual(["digest", "ip"]);
  expect(auth.ensembleNames).toEqual(["x", "y"]);
  expect(parseConfig(`${MINIMAL}enforce.auth.schemes=nonsense`, "zoo.cfg").server.auth.enforcedSchemes).toEqual([]);
});

test("a plain password as superDigest admits no client, and gets a warning that does not reveal it", () => {
  const key = "DigestAuthenticationProvider.superDigest";
  const warnings = (lines: string): readonly string[] => parseConfig(`${MINIMAL}${key}=${lines}`, "zoo.cfg").warnings;
  expect(warnings("root:secret")).toEqual([
    `zoo.cfg:3: ${key}: matches no password because it has no SHA1 hash; write root: and what this prints: ` +
      (process.platform === "win32"
        ? `node -p "crypto.createHash('sha1').update(process.argv[1]).digest('base64')" -- root:PASSWORD`
        : "printf %s 'root:PASSWORD' | openssl dgst -binary -sha1 | openssl base64 -A"),
  ]);
  expect(warnings("secret").join()).not.toContain("secret");
  expect(warnings(digestId("root:secret", "SHA1"))).toEqual([]);
  expect(warnings(`${digestId("root:secret", "SHA1")}\nDigestAuthenticationProvider.digestAlg=SHA-512`).length).toBe(1);
  const SHA3 = "\nDigestAuthenticationProvider.digestAlg=SHA3-384";
  expect(warnings(digestId("root:secret", "SHA3-384") + SHA3)).toEqual([]);
  expect(warnings(`root:secret${SHA3}`).join()).toContain(
    process.platform === "win32" ? "createHash('sha3-384')" : "openssl dgst -binary -sha3-384 |",
  );
});

/** The names of each MessageDigest of JDK 25, and how its hash of `u:p` begins in base64. */
const JDK_DIGESTS = [
  ["MD5 1.2.840.113549.2.5", "wj9ntl1l"],
  ["SHA-1 1.3.14.3.2.26 SHA SHA1", "Jq7wMyA/"],
  ["SHA-224 2.16.840.1.101.3.4.2.4 SHA224", "buY2RDLG"],
  ["SHA-256 2.16.840.1.101.3.4.2.1 SHA256", "/Y8xRBng"],
  ["SHA-384 2.16.840.1.101.3.4.2.2 SHA384", "joW9fAME"],
  ["SHA-512 2.16.840.1.101.3.4.2.3 SHA512", "JuOwXdmk"],
  ["SHA-512/224 2.16.840.1.101.3.4.2.5 SHA512/224", "uQhd9bjK"],
  ["SHA-512/256 2.16.840.1.101.3.4.2.6 SHA512/256", "GahcuEqK"],
  ["SHA3-224 2.16.840.1.101.3.4.2.7", "VetFxgqK"],
  ["SHA3-256 2.16.840.1.101.3.4.2.8", "3+U94Pf1"],
  ["SHA3-384 2.16.840.1.101.3.4.2.9", "d4zgobLc"],
  ["SHA3-512 2.16.840.1.101.3.4.2.10", "CxK7PYZe"],
  ["SHAKE128-256 2.16.840.1.101.3.4.2.11 SHAKE128", "YfIhYhuW"],
  ["SHAKE256-512 2.16.840.1.101.3.4.2.12 SHAKE256", "VYo0LtkG"],
];
const digestAlgorithmOf = (name: string) =>
  parseConfig(`${MINIMAL}DigestAuthenticationProvider.digestAlg=${name}`, "zoo.cfg").server.auth.digestAlgorithm;

test.each(JDK_DIGESTS)("digestAlg takes the JDK's names %s, in either case", (names, hash) => {
  for (const name of names.split(" ")) {
    for (const written of [name, /^\d/.test(name) ? `oid.${name}` : name.toLowerCase()])
      expect(digestId("u:p", digestAlgorithmOf(written)).slice(0, 10), written).toBe(`u:${hash}`);
  }
});

test.each(["MD2", "SHA-512-256", "RIPEMD160"])("digestAlg=%s, which the JDK or Node lacks, is refused", (name) => {
  expect(() => digestAlgorithmOf(name)).toThrow(/is not one of SHA1, .*SHA3-256/);
});

test("schemes other than ip and digest are enabled by TLS, or by naming a provider", () => {
  const schemes = (text: string): readonly string[] => parseConfig(MINIMAL + text, "zoo.cfg").server.auth.extraSchemes;
  expect(schemes("")).toEqual([]);
  expect(schemes("secureClientPort=2281\nssl.keyStore.location=/k.pem\nssl.trustStore.location=/ca.pem")).toEqual([
    "x509",
  ]);
  expect(schemes("client.portUnification=true\nssl.keyStore.location=/k.pem\nssl.trustStore.location=/ca.pem")).toEqual(
    ["x509"],
  );
  const provider = "authProvider.1=org.apache.zookeeper.server.auth";
  expect(schemes(`${provider}.X509AuthenticationProvider`)).toEqual(["x509"]);
  expect(schemes(`${provider}.EnsembleAuthenticationProvider`)).toEqual(["ensemble"]);
});

test("the error for an invalid value names the file, the line and the key", () => {
  expect(complaint("dataDir=/d\nclientPort=2181\n\ntickTime=abc")).toBe(
    'zoo.cfg:4: tickTime: "abc" is not a whole number of milliseconds of at least 1',
  );
  expect(complaint("tickTime=0")).toMatch(/^zoo\.cfg:1: tickTime: "0" is not/);
  expect(complaint("clientPort=70000")).toMatch(/^zoo\.cfg:1: clientPort: "70000" is not a port from 0 to 65535/);
  expect(complaint("closeSessionTxn.enabled=yes")).toMatch(/is not true or false \(read as false\)$/);
  expect(complaint("emptyStartNeedsAllVoters=yes")).toMatch(/\(default: true\)/);
  expect(complaint("dataDir=\\u12")).toMatch(
    /^zoo\.cfg:1: \\u is not followed by four hexadecimal digits; in a path, write \//,
  );
});

test("an unknown key is refused in strict mode, and the closest known key is suggested", () => {
  expect(complaint("tickTme=2000")).toBe("zoo.cfg:1: tickTme: unknown key; did you mean tickTime?");
  expect(complaint("zookeeper.snapcount=2000")).toMatch(/did you mean snapCount\?$/);
  expect(complaint("somethingElseAltogether=1")).toMatch(/unknown key$/);
});

test("keys of unimplemented features are accepted if their value matches this server's behaviour", () => {
  const text = [
    // The Docker image of ZooKeeper writes this one.
    "admin.enableServer=true",
    "electionAlg=3",
    "standaloneEnabled=TRUE",
    "audit.enable=false",
    "server.1=localhost:2888:3888",
    "metricsProvider.className=org.apache.zookeeper.metrics.impl.DefaultMetricsProvider",
    "serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory",
    "authProvider.1=org.apache.zookeeper.server.auth.X509AuthenticationProvider",
    "nio.numSelectorThreads=4",
  ].join("\n");
  expect(parseConfig(MINIMAL + text, "zoo.cfg").notes).toEqual([
    "zoo.cfg:7: server.1: only one member is listed, so the server runs standalone",
    "zoo.cfg:11: nio.numSelectorThreads has no effect: everything runs on one thread here",
  ]);
});

test("keys that only tune Apache's internals are accepted without an error", () => {
  const keys = [
    "watcherCleanThreadsNum",
    "watcherCleanIntervalInSeconds",
    "watcherCleanThreshold",
    "maxInProcessingDeadWatchers",
    "bitHashCacheSize",
    "request_throttler.shutdownTimeout",
    "forward_learner_requests_to_commit_processor_disabled",
    "follower.skipLearnerRequestToNextProcessor",
    "messageTracker.BufferSize",
    "messageTracker.Enabled",
    "observerMaster.sizeLimit",
    "audit.impl.class",
    "jmx.log4j.disable",
  ];
  for (const key of keys) expect([key, complaint(`${MINIMAL}zookeeper.${key}=1`)]).toEqual([key, "accepted"]);
});

test("strict mode refuses features that are not implemented", () => {
  for (const line of ["electionAlg=1", "observerMasterPort=2191", "oraclePath=/oracle"]) {
    expect(complaint(MINIMAL + line)).toMatch(/^zoo\.cfg:3: \w+: ".*" is not supported/);
  }
  expect(complaint(`${MINIMAL}authProvider.1=com.example.Mine`)).toMatch(/is Java code/);
});

test("a configuration is refused if a key that it needs is missing, or two keys contradict each other", () => {
  expect(complaint("clientPort=2181")).toBe(
    "zoo.cfg: dataDir: is missing; it names the directory for this server's data",
  );
  expect(complaint("dataDir=/d")).toBe("zoo.cfg: clientPort: is missing; write e.g. clientPort=2181");
  expect(complaint("dataDir=/d\nsecureClientPort=2281")).toMatch(/^zoo\.cfg: ssl\.keyStore\.location: is missing/);
  expect(complaint(`${MINIMAL}minSessionTimeout=9000\nmaxSessionTimeout=8000`)).toMatch(
    /^zoo\.cfg:3: minSessionTimeout: 9000 is more than maxSessionTimeout, 8000$/,
  );
  expect(complaint(`${MINIMAL}enforce.auth.enabled=true`)).toMatch(/^zoo\.cfg: enforce\.auth\.schemes: is missing/);
  expect(complaint(`${MINIMAL}enforce.auth.enabled=true\nenforce.auth.schemes=sasl`)).toMatch(
    /enabled are ip, digest$/,
  );
  expect(
    complaint(`${MINIMAL}secureClientPort=2181\nssl.keyStore.location=/k.pem\nssl.trustStore.location=/ca.pem`),
  ).toMatch(/the same as clientPort/);
});

test("a configuration given as an object accepts the same keys as zoo.cfg", () => {
  const settings = { clientPort: 0, dataDir: "/d", tickTime: 100, forceSync: "no" };
  const { server, clientPort, forceSync } = configFromSettings(settings);
  expect([clientPort, forceSync]).toEqual([0, false]);
  expect(server).toMatchObject({ tickTime: 100 });
  expect(() => configFromSettings({ clientPort: 0, dataDir: "/d", tickTime: 1.5 })).toThrow(/^tickTime: "1\.5" is not/);
});

test("a missing configuration file is a one-line error", () => {
  expect(() => readConfigFile("/nowhere/zoo.cfg")).toThrow(
    /^\/nowhere\/zoo\.cfg: cannot be read: there is no such file$/,
  );
});

test("every configuration key accepts its documented example, and is defined once", () => {
  const keys = CONFIG_KEYS.map((row) => row.key);
  expect(new Set(keys).size).toBe(keys.length);
  for (const { key, example } of CONFIG_KEYS) {
    // Names a file, and test/net/config/ensemble-config.test.ts has some.
    if (key === "dynamicConfigFile") continue;
    // These need a JAAS file: test/net/sasl/sasl.slow.test.ts.
    if (/login\.config|Require/.test(key)) continue;
    const written = key.replace("*", "1");
    const text = `dataDir=/d\nclientPort=1\nsecureClientPort=2\nssl.keyStore.location=/k.pem\nssl.trustStore.location=/ca.pem\nenforce.auth.schemes=ip\n${written}=${example}`;
    expect([key, complaint(text)]).toEqual([key, "accepted"]);
  }
});
