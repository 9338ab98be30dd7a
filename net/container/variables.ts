/** The environment variables of the official, Confluent's and Bitnami's ZooKeeper images, and what each means here. */
import { cite } from "../../core/base/manual.ts";

export type Image = "official" | "confluent" | "bitnami";

export const IMAGES: readonly Image[] = ["official", "bitnami", "confluent"];

export const DATA_DIRECTORIES: Readonly<Record<Image, string>> = {
  official: "/data",
  confluent: "/var/lib/zookeeper/data",
  bitnami: "/bitnami/zookeeper/data",
};

export const IMAGE_NAMES: Readonly<Record<Image, string>> = {
  official: "the official image",
  confluent: "Confluent's image",
  bitnami: "Bitnami's image",
};

/** Undefined for a variable that is not set. */
export type Lookup = (variable: string) => string | undefined;

export type Meaning =
  /** Lines of zoo.cfg. They count only if the variable `needs` is on. A string is the problem with the value. */
  | {
      readonly kind: "lines";
      readonly lines: (value: string, get: Lookup) => string[] | string;
      readonly needs?: string;
    }
  /** The content of `myid`. */
  | { readonly kind: "id" }
  /** Arguments of the JVM, of which the `-D` flags count. */
  | { readonly kind: "flags" }
  /** Not honoured. With `restricts`, that value stops the start, and the opposite one is what happens anyway. */
  | { readonly kind: "ignored"; readonly reason: string; readonly restricts?: boolean }
  /** Another part of the image reads it. */
  | { readonly kind: "elsewhere" };

type Table = Readonly<Record<string, Meaning>>;

/**
 * The Dockerfile's `ENV`. A variable with exactly this value counts as not set. Bitnami's image has other defaults for the
 * two limits, so their leading zero tells them from a 5 and a 2 that a user has set.
 */
export const IMAGE_ENVIRONMENT: Readonly<Record<string, string>> = {
  ZOO_CONF_DIR: "/conf",
  ZOO_DATA_DIR: "/data",
  ZOO_DATA_LOG_DIR: "/datalog",
  ZOO_LOG_DIR: "/logs",
  ZOO_TICK_TIME: "2000",
  ZOO_INIT_LIMIT: "05",
  ZOO_SYNC_LIMIT: "02",
  ZOO_AUTOPURGE_PURGEINTERVAL: "0",
  ZOO_AUTOPURGE_SNAPRETAINCOUNT: "3",
  ZOO_MAX_CLIENT_CNXNS: "60",
  ZOO_STANDALONE_ENABLED: "true",
  ZOO_ADMINSERVER_ENABLED: "true",
};

/**
 * What each image's server runs with where no variable says otherwise, and Vivarium's own default differs. Bitnami's
 * older images have the AdminServer on, and health checks use it. Its newer ones have it off, or else on loopback.
 */
export const DEFAULT_LINES: Readonly<Record<Image, readonly string[]>> = {
  official: words(`tickTime=2000 initLimit=5 syncLimit=2 maxClientCnxns=60 standaloneEnabled=true
    admin.enableServer=true autopurge.purgeInterval=0 autopurge.snapRetainCount=3`),
  confluent: words("tickTime=3000 initLimit=10 syncLimit=5 admin.enableServer=true"),
  bitnami: words(`clientPort=2181 tickTime=2000 initLimit=10 syncLimit=5 maxCnxns=0 admin.enableServer=true
    admin.serverAddress=127.0.0.1 maxSessionTimeout=40000 electionPortBindRetry=0
    4lw.commands.whitelist=srvr,mntr`),
};

/** The official image's, without ZOO_SERVERS. */
export const DEFAULT_MEMBER = "server.1=localhost:2888:3888;2181";

/** Bitnami's spellings of a boolean. */
export function booleanOf(value: string): boolean | undefined {
  if (/^(yes|true|1)$/i.test(value)) return true;
  return /^(no|false|0)$/i.test(value) ? false : undefined;
}

/** Bitnami's ZOO_CFG_a_b, for the key `a.b`. */
export function isKeyVariable(variable: string): boolean {
  return /^ZOO_CFG_(?!EXTRA$)[\w.-]+$/.test(variable);
}

function words(text: string): string[] {
  return text.split(/\s+/).filter((word) => word !== "");
}

export function key(name: string, needs?: string): Meaning {
  return { kind: "lines", lines: (value) => [`${name}=${value}`], ...(needs && { needs }) };
}

/** `pairs` has the words `VARIABLE=key`, with the variables' common prefix left out. */
function keys(prefix: string, pairs: string, needs?: string): Table {
  const rows = words(pairs).map((pair) => pair.split("="));
  return Object.fromEntries(rows.map(([variable, name]) => [prefix + variable!, key(name!, needs)]));
}

function each(variables: string, meaning: Meaning): Table {
  return Object.fromEntries(words(variables).map((variable) => [variable, meaning]));
}

function toggle(lines: (isOn: boolean, get: Lookup) => string[]): Meaning {
  return {
    kind: "lines",
    lines(value, get) {
      const isOn = booleanOf(value);
      return isOn === undefined ? "is neither yes nor no" : lines(isOn, get);
    },
  };
}

const flag = (name: string): Meaning => toggle((isOn) => [`${name}=${isOn}`]);
const ignored = (reason: string): Meaning => ({ kind: "ignored", reason });

/** Entries between semicolons, numbered from 1. */
function numbered(name: string, syntax: RegExp, example: string): Meaning {
  return {
    kind: "lines",
    lines(value) {
      const entries = value.replace(/;$/, "").split(";");
      const bad = entries.findIndex((entry) => !syntax.test(entry.trim()));
      if (bad >= 0) return `entry ${bad + 1} is not of the form ${example}; semicolons separate the entries`;
      return entries.map((entry, index) => `${name}.${index + 1}=${entry.trim()}`);
    },
  };
}

const MEMBER = String.raw`[^\s,;=]+:\d+:\d+(?::observer|:participant)?`;

function bitnamiMembers(value: string, get: Lookup): string[] | string {
  const syntax = new RegExp(String.raw`^(${MEMBER})(?:::(\d+))?$`);
  const members = words(value.replaceAll(/[,;]/g, " ")).map((entry) => syntax.exec(entry));
  const bad = members.indexOf(null);
  if (bad >= 0)
    return `entry ${bad + 1} is none of host:2888:3888, host:2888:3888::ID and server.ID=host:2888:3888;2181`;
  if (new Set(members.map((member) => member![2] === undefined)).size > 1) return "only some entries end with ::ID";
  const ids = members.map((member, index) => Number(member![2] ?? index + 1));
  if (new Set(ids).size < ids.length) return "two entries have the same id";
  if (members.length < 2) return [];
  return members.map((member, index) => `server.${ids[index]!}=${member![1]!};${get("ZOO_PORT_NUMBER") ?? 2181}`);
}

/** Version 3.4 of the official image has the client port in ZOO_PORT. Later ones ignore that variable. */
function oldClientPort(value: string, get: Lookup): string[] {
  return get("ZOO_SERVERS")?.includes(";") === false ? [`clientPort=${value}`] : [];
}

const NO_JVM = ignored("there is no JVM here");
const NO_LOG_SETTINGS = ignored("the log goes to standard output, from the level info on");

const OFFICIAL: Table = {
  ZOO_MY_ID: { kind: "id" },
  ...keys(
    "ZOO_",
    `TICK_TIME=tickTime INIT_LIMIT=initLimit SYNC_LIMIT=syncLimit MAX_CLIENT_CNXNS=maxClientCnxns
    STANDALONE_ENABLED=standaloneEnabled ADMINSERVER_ENABLED=admin.enableServer
    AUTOPURGE_PURGEINTERVAL=autopurge.purgeInterval AUTOPURGE_SNAPRETAINCOUNT=autopurge.snapRetainCount
    4LW_COMMANDS_WHITELIST=4lw.commands.whitelist`,
  ),
  ZOO_PORT: { kind: "lines", lines: oldClientPort },
  ...each("ZOO_SERVERS ZOO_CFG_EXTRA", { kind: "lines", lines: words }),
  ...each("ZOO_CONF_DIR ZOO_DATA_DIR ZOO_DATA_LOG_DIR ZOO_LOG_DIR JVMFLAGS SERVER_JVMFLAGS", { kind: "elsewhere" }),
  ZOO_LOG4J_PROP: NO_LOG_SETTINGS,
  ...each("JMXPORT ZK_SERVER_HEAP", NO_JVM),
};

const STORES = `KEYSTORE_PASSWORD=keyStore.password KEYSTORE_TYPE=keyStore.type
  TRUSTSTORE_PASSWORD=trustStore.password TRUSTSTORE_TYPE=trustStore.type`;
/** OCPS is Confluent's spelling. */
const CONFLUENT_TLS = `${STORES} KEYSTORE_LOCATION=keyStore.location TRUSTSTORE_LOCATION=trustStore.location
  CLIENT_AUTH=clientAuth ENABLED_PROTOCOLS=enabledProtocols CIPHER_SUITES=ciphersuites CRL=crl OCPS=ocsp
  CONTEXT_SUPPLIER_CLASS=context.supplier.class HOSTNAME_VERIFICATION=hostnameVerification
  HANDSHAKE_DETECTION_TIMEOUT_MILLIS=handshakeDetectionTimeoutMillis`;
const BITNAMI_TLS = `${STORES} KEYSTORE_FILE=keyStore.location TRUSTSTORE_FILE=trustStore.location`;

const CONFLUENT: Table = {
  ZOOKEEPER_SERVER_ID: { kind: "id" },
  ZOOKEEPER_SERVERS: numbered("server", new RegExp(`^${MEMBER}$`), "host:2888:3888"),
  ZOOKEEPER_GROUPS: numbered("group", /^\d+(:\d+)*$/, "1:2:3"),
  ZOOKEEPER_WEIGHTS: numbered("weight", /^\d+$/, "1"),
  ...keys(
    "ZOOKEEPER_",
    `CLIENT_PORT=clientPort CLIENT_PORT_ADDRESS=clientPortAddress SECURE_CLIENT_PORT=secureClientPort
    CLIENT_PORT_UNIFICATION=client.portUnification QUORUM_LISTEN_ON_ALL_IPS=quorumListenOnAllIPs
    TICK_TIME=tickTime INIT_LIMIT=initLimit SYNC_LIMIT=syncLimit CNX_TIMEOUT=cnxTimeout ELECTION_ALG=electionAlg
    MIN_SESSION_TIMEOUT=minSessionTimeout MAX_SESSION_TIMEOUT=maxSessionTimeout MAX_CLIENT_CNXNS=maxClientCnxns
    GLOBAL_OUTSTANDING_LIMIT=globalOutstandingLimit JUTE_MAX_BUFFER=jute.maxbuffer LEADER_SERVES=leaderServes
    PRE_ALLOC_SIZE=preAllocSize SNAP_COUNT=snapCount SYNC_ENABLED=syncEnabled FORCE_SYNC=forceSync
    FSYNC_WARNING_THRESHOLDMS=fsync.warningthresholdms TRACE_FILE=traceFile
    AUTOPURGE_SNAP_RETAIN_COUNT=autopurge.snapRetainCount AUTOPURGE_PURGE_INTERVAL=autopurge.purgeInterval
    SERVER_CNXN_FACTORY=serverCnxnFactory SERVER_CNXN_SOCKET=serverCnxnSocket CLIENT_CNXN_SOCKET=clientCnxnSocket
    SKIP_ACL=skipACL AUTH_PROVIDER_X509=authProvider.x509 AUTH_PROVIDER_SASL=authProvider.sasl
    X509_AUTHENTICATION_PROVIDER_SUPER_USER=X509AuthenticationProvider.superUser
    SSL_AUTH_PROVIDER=ssl.authProvider SSL_QUORUM=sslQuorum
    ADMIN_ENABLE_SERVER=admin.enableServer ADMIN_SERVER_ADDRESS=admin.serverAddress ADMIN_SERVER_PORT=admin.serverPort
    ADMIN_IDLE_TIMEOUT=admin.idleTimeout ADMIN_COMMAND_URL=admin.commandURL
    4LW_COMMANDS_WHITELIST=4lw.commands.whitelist`,
  ),
  ...keys("ZOOKEEPER_SSL_", CONFLUENT_TLS.replaceAll("=", "=ssl.")),
  ...keys("ZOOKEEPER_SSL_QUORUM_", CONFLUENT_TLS.replaceAll("=", "=ssl.quorum.")),
  ...each("JAVA_TOOL_OPTIONS KAFKA_HEAP_OPTS KAFKA_JVM_PERFORMANCE_OPTS KAFKA_JMX_OPTS KAFKA_OPTS EXTRA_ARGS", {
    kind: "flags",
  }),
  ...each("KAFKA_JMX_PORT KAFKA_JMX_HOSTNAME JMX_PORT", NO_JVM),
  ...each(
    "ZOOKEEPER_LOG4J_ROOT_LOGLEVEL ZOOKEEPER_LOG4J_LOGGERS ZOOKEEPER_TOOLS_LOG4J_LOGLEVEL KAFKA_LOG4J_OPTS",
    NO_LOG_SETTINGS,
  ),
};

const NO_LOGINS = `this image creates no logins or ACLs from variables; see ${cite("containerLogins")}`;
const PROMETHEUS = "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider";

/** This image also has ZOO_CFG_a_b for the key `a.b`, and reads each variable X from the file that X_FILE names. */
const BITNAMI: Table = {
  ZOO_SERVER_ID: { kind: "id" },
  ZOO_SERVERS: { kind: "lines", lines: bitnamiMembers },
  ...keys(
    "ZOO_",
    `PORT_NUMBER=clientPort PEER_TYPE=peerType MAX_CNXNS=maxCnxns MAX_SESSION_TIMEOUT=maxSessionTimeout
    PRE_ALLOC_SIZE=preAllocSize SNAPCOUNT=snapCount
    AUTOPURGE_INTERVAL=autopurge.purgeInterval AUTOPURGE_RETAIN_COUNT=autopurge.snapRetainCount
    ADMIN_SERVER_ADDRESS=admin.serverAddress ADMIN_SERVER_PORT_NUMBER=admin.serverPort`,
  ),
  ZOO_ENABLE_ADMIN_SERVER: flag("admin.enableServer"),
  ZOO_RECONFIG_ENABLED: flag("reconfigEnabled"),
  ZOO_LISTEN_ALLIPS_ENABLED: flag("quorumListenOnAllIPs"),
  ZOO_FIPS_MODE: flag("fips-mode"),
  ZOO_ENABLE_PROMETHEUS_METRICS: toggle((isOn) => (isOn ? [`metricsProvider.className=${PROMETHEUS}`] : [])),
  ZOO_PROMETHEUS_METRICS_PORT_NUMBER: key("metricsProvider.httpPort", "ZOO_ENABLE_PROMETHEUS_METRICS"),
  ZOO_TLS_CLIENT_ENABLE: toggle((isOn, get) =>
    isOn ? [`secureClientPort=${get("ZOO_TLS_PORT_NUMBER") ?? 3181}`] : [],
  ),
  ...keys("ZOO_TLS_", "PORT_NUMBER=secureClientPort CLIENT_AUTH=ssl.clientAuth", "ZOO_TLS_CLIENT_ENABLE"),
  ...keys("ZOO_TLS_CLIENT_", BITNAMI_TLS.replaceAll("=", "=ssl."), "ZOO_TLS_CLIENT_ENABLE"),
  ZOO_TLS_QUORUM_ENABLE: flag("sslQuorum"),
  ...keys(
    "ZOO_TLS_QUORUM_",
    `${BITNAMI_TLS} CLIENT_AUTH=clientAuth`.replaceAll("=", "=ssl.quorum."),
    "ZOO_TLS_QUORUM_ENABLE",
  ),
  ...each("ZOO_ENABLE_AUTH ZOO_ENABLE_QUORUM_AUTH", { kind: "ignored", reason: NO_LOGINS, restricts: true }),
  ALLOW_ANONYMOUS_LOGIN: { kind: "ignored", reason: NO_LOGINS, restricts: false },
  ...each(
    `ALLOW_EMPTY_PASSWORD ZOO_CLIENT_USER ZOO_CLIENT_PASSWORD ZOO_SERVER_USERS ZOO_SERVER_PASSWORDS
    ZOO_QUORUM_LEARNER_USER ZOO_QUORUM_LEARNER_PASSWORD ZOO_QUORUM_SERVER_USERS ZOO_QUORUM_SERVER_PASSWORDS`,
    ignored(NO_LOGINS),
  ),
  ZOO_HC_TIMEOUT: { kind: "elsewhere" },
  ZOO_HEAP_SIZE: NO_JVM,
  ...each("ZOO_LOG_LEVEL BITNAMI_DEBUG", NO_LOG_SETTINGS),
};

/** A later variable wins over an earlier one with the same key. */
export const VARIABLES: Readonly<Record<Image, Table>> = { official: OFFICIAL, confluent: CONFLUENT, bitnami: BITNAMI };
