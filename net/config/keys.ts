/**
 * The table of zoo.cfg's keys, from which the documentation is generated. Each row (see rows.ts) has a key's value
 * type, its default and its description. A setter `(d, v)` stores the parsed value in the draft configuration. Java:
 * QuorumPeerConfig, and many system properties.
 */
import { DIGEST_ALGORITHM_NAMES, digestAlgorithmNamed } from "../../core/auth/digest-algorithms.ts";
import { ENSEMBLE, ENSEMBLE_TLS } from "./ensemble-keys.ts";
import { CLIENT_TLS, ignored, kilobytes, only, row, server, THREADS, throttle, tlsRows } from "./rows.ts";
import { MONITORING } from "./monitoring-keys.ts";
import { SASL } from "./sasl.ts";
import type { KeyGroup, KeyRow } from "./rows.ts";
import {
  ANY_NEGATIVE,
  decimal,
  flag,
  hoursOrInterval,
  integer,
  list,
  listenHost,
  milliseconds,
  offOrAtLeast,
  oneOf,
  tcpPort,
  text,
  yesOrNo,
} from "./values.ts";

const PORTS: readonly KeyRow[] = [
  row("dataDir", text("/var/lib/zookeeper"), "required", "directory for snapshots and myid", (d, v) => (d.dataDir = v)),
  row(
    "dataLogDir",
    text("/var/log/zookeeper"),
    "dataDir",
    "directory for transaction logs",
    (d, v) => (d.dataLogDir = v),
  ),
  row("datadir.autocreate", flag, true, "create missing directories", (d, v) => (d.createDirectories = v)),
  row("clientPort", tcpPort, "none", "port for clients; 0 picks a free port", (d, v) => (d.clientPort = v)),
  row("clientPortAddress", listenHost, "every interface", "bind address of clientPort", (d, v) => {
    d.clientPortAddress = v;
  }),
  row("secureClientPort", tcpPort, "none", "port for clients with TLS", (d, v) => (d.secureClientPort = v)),
  row("secureClientPortAddress", listenHost, "every interface", "bind address of secureClientPort", (d, v) => {
    d.secureClientPortAddress = v;
  }),
  row("clientPortListenBacklog", integer("connections", 511, ANY_NEGATIVE), -1, "listen backlog", (d, v) => {
    d.backlog = v;
  }),
  row(
    "java.net.preferIPv6Addresses",
    flag,
    false,
    "bind a host name to its IPv6 address instead of its first IPv4 address",
    (d, v) => (d.preferIPv6 = v),
  ),
  row(
    "java.net.preferIPv4Stack",
    flag,
    false,
    "0.0.0.0 means IPv4 only, except as the client address of a member line; a port without an address still has both families",
    (d, v) => (d.preferIPv4Stack = v),
  ),
  row("clientTcpKeepAlive", flag, false, "TCP keep-alive for clients", (d, v) => (d.keepAlive = v)),
  row(
    "bareSockets",
    flag,
    true,
    "use Node's undocumented TCP and TLS handles, which is faster; false = use net.Socket (not in Apache)",
    (d, v) => (d.bareSockets = v),
  ),
  row("client.portUnification", flag, false, "plain and TLS on clientPort", (d, v) => (d.portUnification = v)),
];

const SESSIONS: readonly KeyRow[] = [
  server("tickTime", "tickTime", milliseconds(2000, 1), "unit of session timeouts and expiry"),
  row("minSessionTimeout", milliseconds(4000, -1), "2 x tickTime", "shortest session timeout", (d, v) => {
    d.minSessionTimeout = v;
  }),
  row("maxSessionTimeout", milliseconds(40_000, -1), "20 x tickTime", "longest session timeout", (d, v) => {
    d.maxSessionTimeout = v;
  }),
  row(
    "secretSessionPasswords",
    flag,
    true,
    "false on any member = a session's password follows from its id, as a return to Apache needs it (not in Apache)",
    (d, v) => (d.server.secretSessionPasswords = v),
  ),
  server(
    "maxClientCnxns",
    "maxClientCnxns",
    integer("connections", 60, ANY_NEGATIVE),
    "connections per remote host; 0 or -1 = no limit",
  ),
  server("maxCnxns", "maxCnxns", integer("connections", 10_000), "total connections; 0 = no limit"),
  server(
    "maxWatchesPerConnection",
    "maxWatchesPerConnection",
    integer("watches", 1_000_000),
    "a request for a further watch fails with SYSTEMERROR; 0 = no limit (not in Apache)",
  ),
  row(
    "maxWatchBytesPerConnection",
    integer("bytes", 100_000_000, 0, Number.MAX_SAFE_INTEGER),
    "1 KiB x maxWatchesPerConnection, from 8 MiB to 2 GiB",
    "limit on the memory of a connection's watches; each watch counts as 72 bytes plus its path; 0 = no limit (not in Apache)",
    (d, v) => (d.server.maxWatchBytesPerConnection = v),
  ),
  row(
    "maxTreeBytes",
    offOrAtLeast("bytes", 2_000_000_000, 65_536),
    "70 % of the memory limit above 350 MiB, and at least an eighth of that limit",
    "on a leader or standalone server, a write that would take the tree beyond this size fails with SYSTEMERROR; each node counts as 250 bytes plus its path and data, and each distinct ACL counts once; 0 = no limit, also for ACLs (not in Apache)",
    (d, v) => (d.server.maxTreeBytes = v),
  ),
  server(
    "nio.sessionlessCnxnTimeout",
    "sessionlessCnxnTimeout",
    milliseconds(10_000, 1),
    "how long a connection may stay without a session",
  ),
];

const STORAGE: readonly KeyRow[] = [
  server("snapCount", "snapCount", integer("transactions", 100_000, 2), "transactions between snapshots"),
  kilobytes("snapSizeLimitInKb", "snapSizeLimit", "log size that triggers a snapshot; 0 = off"),
  kilobytes("preAllocSize", "preAllocSize", "preallocation step of log files"),
  kilobytes("txnLogSizeLimitInKb", "txnLogSizeLimit", "size at which a new log file begins; -1 = off"),
  row("forceSync", yesOrNo, "yes", "fsync before acknowledging; with no, a power failure can lose writes", (d, v) => {
    d.forceSync = v;
  }),
  row(
    "directWrites",
    flag,
    true,
    "write the log past the page cache (O_DIRECT) on Linux, unless address space is limited (not in Apache)",
    (d, v) => (d.directWrites = v),
  ),
  server("fsync.warningthresholdms", "fsyncWarningThreshold", milliseconds(1000), "a slower sync is logged"),
  server("flushDelay", "flushDelay", milliseconds(0), "delay before an fsync, to batch more writes"),
  server("maxBatchSize", "maxBatchSize", integer("transactions", 1000, 1), "maximum transactions per fsync"),
  server(
    "commitLogCount",
    "commitLogCount",
    integer("transactions", 500, ANY_NEGATIVE),
    "recent transactions kept in memory, in at most `learnerQueueBytes` for every 500; a value below 500 is raised to 500, as in Apache",
  ),
  row("snapshot.compression.method", oneOf("none", "gz", "snappy"), "none", "snapshot compression", (d, v) => {
    d.server.snapshotCompression = v;
  }),
  server(
    "snapshot.trust.empty",
    "snapshotTrustEmpty",
    flag,
    "start with a log but without any snapshot; remove it afterwards, because it can hide lost snapshots",
  ),
  server(
    "db.autocreate",
    "dbAutocreate",
    flag,
    "an empty directory is an empty database; with false, an empty file `initialize` in dataLogDir or dataDir allows one startup without data, unless the directory shows that data was lost",
  ),
  server(
    "serializeLastProcessedZxid.enabled",
    "serializeLastProcessedZxid",
    flag,
    "write the last zxid at the end of each snapshot that has a digest",
  ),
  row(
    "autopurge.snapRetainCount",
    integer("snapshots", 3, ANY_NEGATIVE),
    3,
    "snapshots that purging keeps, at least 3",
    (d, v) => {
      d.server.snapRetainCount = Math.max(v, 3);
    },
  ),
  row(
    "autopurge.keptSizeLimitInKb",
    integer("KiB", 1_048_576, -1),
    -1,
    "size of the kept files that a purge leaves; -1 = the newest set, plus older sets up to the size of the snapshots and logs",
    (d, v) => {
      d.server.keptSizeLimit = v * 1024;
    },
  ),
  row(
    "autopurge.purgeInterval",
    hoursOrInterval,
    0,
    "time between purges; 0 or -1 = never",
    (d, v) => (d.server.purgeInterval = v),
  ),
];

const LIMITS: readonly KeyRow[] = [
  server("jute.maxbuffer", "juteMaxBuffer", integer("bytes", 1_048_575, 1), "largest request"),
  row(
    "jute.maxbuffer.extrasize",
    integer("bytes", 1_048_575),
    "jute.maxbuffer",
    "extra size allowed for records on disk; at least jute.maxbuffer",
    (d, v) => {
      d.juteMaxBufferExtra = v;
    },
  ),
  server(
    "globalOutstandingLimit",
    "globalOutstandingLimit",
    integer("requests", 1000, 1),
    "requests in process from which connections wait; one that has less than an equal share of them goes on, so there can be twice as many",
  ),
  server(
    "slowRequestThresholdMs",
    "slowRequestThreshold",
    milliseconds(1000),
    "a request that takes this long is logged; 0 = off (not in Apache)",
  ),
  server(
    "request_throttle_max_requests",
    "requestThrottleLimit",
    integer("requests", 2000),
    "requests in process before new ones are throttled; 0 = off",
  ),
  server(
    "request_throttle_stall_time",
    "requestThrottleStallTime",
    milliseconds(100, 1),
    "retry interval for throttled requests",
  ),
  server("request_throttle_drop_stale", "requestThrottleDropStale", flag, "drop throttled requests that are stale"),
  server(
    "request_stale_connection_check",
    "requestStaleConnectionCheck",
    flag,
    "a request of a closed connection counts as stale; the throttle drops it in any case",
  ),
  server(
    "request_stale_latency_check",
    "requestStaleLatencyCheck",
    flag,
    "a request is stale when it has waited for its session's timeout",
  ),
  server(
    "throttled_op_wait_time",
    "throttledOpWaitTime",
    milliseconds(1000),
    "a request that waited this long is refused; 0 = never",
  ),
  server(
    "largeRequestThreshold",
    "largeRequestThreshold",
    integer("bytes", 1_000_000, -1),
    "a request above this size counts towards largeRequestMaxBytes; -1 = off",
  ),
  server(
    "largeRequestMaxBytes",
    "largeRequestMaxBytes",
    integer("bytes", 104_857_600, 1),
    "total size of large requests in process; a connection that exceeds it is closed",
  ),
  row(
    "multiRead.maxOps",
    integer("reads", 1000, ANY_NEGATIVE),
    0,
    "a multiRead with more reads fails with BADARGUMENTS; 0 = no limit; Apache's default is 1000",
    (d, v) => (d.server.multiReadMaxOps = Math.max(v, 0)),
  ),
  row(
    "multiRead.maxResponseBytes",
    integer("bytes", 67_108_864, Number.MIN_SAFE_INTEGER, Number.MAX_SAFE_INTEGER),
    "a reply above 16 MiB fails with MARSHALLINGERROR",
    "a multiRead whose data and names have more bytes fails with BADARGUMENTS; 0 = off; a reply above 256 MiB always fails; Apache's default is 64 MiB",
    (d, v) => (d.server.multiReadMaxResponseBytes = Math.max(v, 0)),
  ),
  throttle("tokens", "tokens", integer("connections", 100), "token bucket size for new connections; 0 = off"),
  throttle("fill_time", "fillTime", milliseconds(1, 1), "how often the bucket is filled"),
  throttle("fill_count", "fillCount", integer("connections", 1), "tokens added per refill"),
  throttle("freeze_time", "freezeTime", milliseconds(100, -1), "how often the drop probability changes"),
  throttle("drop_increase", "dropIncrease", decimal, "drop probability increase when the bucket is empty"),
  throttle("drop_decrease", "dropDecrease", decimal, "drop probability decrease when the bucket has refilled"),
  throttle(
    "decrease_ratio",
    "decreaseRatio",
    decimal,
    "the drop probability decreases while at most this fraction of the bucket is empty",
  ),
  row(
    "connection_throttle_weight_enabled",
    flag,
    false,
    "kinds of sessions take different numbers of tokens",
    (d, v) => {
      d.throttle.weightEnabled = v;
    },
  ),
  throttle("global_session_weight", "globalSessionWeight", integer("", 3, 1), "tokens that a new session takes"),
  throttle("local_session_weight", "localSessionWeight", integer("", 1, 1), "tokens that a local session takes"),
  throttle("renew_session_weight", "renewSessionWeight", integer("", 2, 1), "tokens that a reconnect takes"),
];

const MODEL: readonly KeyRow[] = [
  server("digest.enabled", "digestEnabled", flag, "keep a checksum of the tree and check it at every transaction"),
  server(
    "closeSessionTxn.enabled",
    "closeSessionTxnEnabled",
    flag,
    "closeSession transactions list the deleted ephemeral nodes",
  ),
  server("extendedTypesEnabled", "extendedTypesEnabled", flag, "allow TTL nodes"),
  server("emulate353TTLNodes", "emulate353TTLNodes", flag, "read TTL nodes as 3.5.3 wrote them"),
  server(
    "enforceQuota",
    "enforceQuota",
    flag,
    "reject a create or a change of length after which the usage would exceed a hard quota",
  ),
  server(
    "znode.container.checkIntervalMs",
    "containerCheckInterval",
    milliseconds(60_000),
    "how often empty containers and expired nodes are removed; 0 = never",
  ),
  server(
    "znode.container.maxPerMinute",
    "containerMaxPerMinute",
    integer("nodes", 10_000, 1),
    "maximum removals per minute",
  ),
  server(
    "znode.container.maxNeverUsedIntervalMs",
    "containerMaxNeverUsedInterval",
    milliseconds(0),
    "age at which a container that never had children is removed; 0 = never",
  ),
  row("skipACL", yesOrNo, "no", "yes turns all ACL checks off", (d, v) => (d.server.skipAcl = v)),
  ignored("enableEagerACLCheck", "the leader checks the ACLs of writes"),
  server(
    "readonlymode.enabled",
    "readOnlyModeEnabled",
    flag,
    "clients may still read without a quorum; also enables the four-letter word isro",
  ),
  row(
    "4lw.commands.whitelist",
    list("stat, ruok, mntr"),
    "srvr",
    "enabled four-letter words, in addition to srvr; * = all",
    (d, v) => {
      d.fourLetterWords = v;
    },
  ),
];

const AUTH: readonly KeyRow[] = [
  row(
    "DigestAuthenticationProvider.enabled",
    flag,
    true,
    "enable the digest scheme",
    (d, v) => (d.auth.digestEnabled = v),
  ),
  row(
    "DigestAuthenticationProvider.superDigest",
    text("super:base64"),
    "none",
    "the name and password hash of the super user, who bypasses ACLs",
    (d, v) => {
      d.auth.superDigest = v;
    },
  ),
  row(
    "DigestAuthenticationProvider.digestAlg",
    { name: `one of ${DIGEST_ALGORITHM_NAMES.join(", ")}`, example: "SHA1", parse: digestAlgorithmNamed },
    "SHA1",
    "the hash of digest passwords, in upper or lower case; the JDK's aliases work too",
    (d, v) => {
      d.auth.digestAlgorithm = v;
    },
  ),
  row(
    "X509AuthenticationProvider.superUser",
    text("CN=admin"),
    "none",
    "the subject of a certificate that bypasses ACLs",
    (d, v) => {
      d.auth.x509SuperUser = v;
    },
  ),
  row("ssl.authProvider", oneOf("x509"), "x509", "which provider reads certificates", (d) => (d.x509 = true)),
  row(
    "ensembleAuthName",
    list("name"),
    "none",
    "names of this ensemble, which clients can check with the auth scheme ensemble",
    (d, v) => (d.auth.ensembleNames = v),
  ),
  row("enforce.auth.enabled", flag, false, "reject unauthenticated clients", (d, v) => (d.enforceAuth = v)),
  row(
    "enforce.auth.schemes",
    list("digest"),
    "none",
    "schemes that satisfy enforce.auth.enabled",
    (d, v) => (d.enforcedSchemes = v),
  ),
  {
    key: "authProvider.*",
    kind: "a class name of ZooKeeper's",
    example: "org.apache.zookeeper.server.auth.X509AuthenticationProvider",
    byDefault: "none",
    meaning: "a further authentication provider",
    apply(draft, value) {
      const name = value.slice(value.lastIndexOf(".") + 1);
      if (name === "X509AuthenticationProvider") draft.x509 = true;
      else if (name === "EnsembleAuthenticationProvider") draft.ensembleProvider = true;
      else if (name === "SASLAuthenticationProvider") draft.sasl.provider = true;
      else if (name !== "DigestAuthenticationProvider" && name !== "IPAuthenticationProvider") {
        return `"${value}" is Java code, which cannot be loaded here`;
      }
      return undefined;
    },
  },
];

const TLS: readonly KeyRow[] = [
  ...tlsRows(CLIENT_TLS),
  row("client.certReload", flag, false, "reload the stores when their files change", (d, v) => (d.tls.reload = v)),
  only("netty.server.outstandingHandshake.limit", ["-1"], "the limit is fixed at 4,096"),
  row(
    "fips-mode",
    flag,
    false,
    "forbid DIGEST-MD5 between servers; host names are verified either way",
    (d, v) => (d.fipsMode = v),
  ),
];

const UNSUPPORTED: readonly KeyRow[] = [
  only(
    "serverCnxnFactory",
    ["org.apache.zookeeper.server.NIOServerCnxnFactory", "org.apache.zookeeper.server.NettyServerCnxnFactory"],
    "Java classes cannot be loaded here",
  ),
  only(
    "watchManagerName",
    ["org.apache.zookeeper.server.watch.WatchManager", "org.apache.zookeeper.server.watch.WatchManagerOptimized"],
    "Java classes cannot be loaded here",
  ),
  ...[
    "nio.*",
    "netty.*",
    "commitProcessor.*",
    "maxWriteQueuePollTime",
    "forward_learner_requests_to_commit_processor_disabled",
    "follower.skipLearnerRequestToNextProcessor",
    "jvm.*",
  ].map((key) => ignored(key, THREADS)),
  ...["maxResponseCacheSize", "maxGetChildrenResponseCacheSize"].map((key) =>
    ignored(key, "there is no response cache"),
  ),
  ...["watcherClean*", "maxInProcessingDeadWatchers", "bitHashCacheSize"].map((key) =>
    ignored(key, "watches are removed when their connection closes"),
  ),
  ignored("request_throttler.shutdownTimeout", "requests that are throttled are not waited for"),
  ignored("messageTracker.*", "messages between servers are not kept"),
  ignored("observerMaster.*", "observers connect to the leader"),
  ignored("ssl.sslProvider", "TLS comes from Node"),
  ignored("clientCnxnSocket", "only Java clients use it"),
  only("IPAuthenticationProvider.usexforwardedfor", ["false"], "the AdminServer uses the connection's address"),
  ignored("jmx.*", "there is no JVM here"),
];

export const CONFIG_KEY_GROUPS: readonly KeyGroup[] = [
  { title: "Ports and directories", rows: PORTS },
  { title: "Sessions and connections", rows: SESSIONS },
  { title: "Log and snapshots", rows: STORAGE },
  { title: "Limits and throttling", rows: LIMITS },
  { title: "Nodes, ACLs, four-letter words", rows: MODEL },
  { title: "AdminServer, metrics and audit log", rows: MONITORING },
  { title: "Authentication", rows: AUTH },
  { title: "SASL", rows: SASL },
  { title: "TLS", rows: TLS },
  { title: "Ensembles", rows: ENSEMBLE },
  { title: "TLS between servers", rows: ENSEMBLE_TLS },
  { title: "Apache features without an equivalent", rows: UNSUPPORTED },
];

export const CONFIG_KEYS: readonly KeyRow[] = CONFIG_KEY_GROUPS.flatMap((group) => group.rows);
