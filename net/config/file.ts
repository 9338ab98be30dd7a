/** Turns zoo.cfg, or the same keys given by a program, into a server's configuration. Java: QuorumPeerConfig. */
import path from "node:path";
import { DIGEST_ALGORITHMS } from "../../core/auth/digest-algorithms.ts";
import type { AuthConfig, EnsembleConfig, ServerConfig } from "../../core/config.ts";
import { DEFAULT_ENSEMBLE_CONFIG, DEFAULT_SERVER_CONFIG } from "../../core/config.ts";
import { CATCH_UP_QUEUE_BYTES } from "../../core/limits.ts";
import type { QuorumAuth } from "../../core/server/quorum-auth/authenticated-peer.ts";
import { reportUnmetAdminKeys } from "./admin-findings.ts";
import { applyProperty, findRow, mergeProperties, redact } from "./apply.ts";
import { Findings } from "./findings.ts";
import { reportIdleKeys } from "./idle-keys.ts";
import { whyDataIsElsewhere } from "./latin1-directory.ts";
import { misreadLine } from "./member-lines.ts";
import { reportMistypedProtections } from "./mistyped-protections.ts";
import type { MisspeltVariable } from "./mistyped-protections.ts";
import { ADMIN_DEFAULTS } from "./monitoring-keys.ts";
import type { AdminSettings } from "./monitoring-keys.ts";
import { readTextFile } from "../system/read-file.ts";
import { whyGarbled, whyNotRewritable } from "./rewritable.ts";
import { configureSasl } from "./sasl.ts";
import { systemProperties, withoutPrefix } from "./system-properties.ts";
import type { Environment } from "./system-properties.ts";
import { reportUnmetTlsKeys } from "./tls-findings.ts";
import { ENSEMBLES_ONLY } from "./rows.ts";
import { CLIENT_TLS, missingTrust, QUORUM_TLS } from "./rows.ts";
import type { ConfigDraft } from "./rows.ts";
import { describeServer } from "../monitoring/description.ts";
import { checkMounts } from "./missing-mounts.ts";
import { readMembership } from "./ensemble.ts";
import type { ConfigSource, QuorumPorts, Membership } from "./ensemble.ts";
import { parseProperties } from "./properties.ts";
import type { Property } from "./properties.ts";
import { shellQuote } from "../../core/base/printable.ts";
import { isWindows } from "../system/platform.ts";
import { ExitCode, StartError } from "../system/start-error.ts";
import type { TlsSettings } from "../tls/settings.ts";
import { checkMetrics, metricsOf } from "./metrics-keys.ts";
import type { MetricsSettings } from "./metrics-keys.ts";

/** The configuration of a server process. Paths are absolute. */
export interface ServeConfig {
  readonly server: ServerConfig;
  readonly clientPort: number | undefined;
  /** Absent: every interface. */
  readonly clientPortAddress: string | undefined;
  readonly secureClientPort: number | undefined;
  readonly secureClientPortAddress: string | undefined;
  /** -1 is the system's choice. */
  readonly backlog: number;
  readonly keepAlive: boolean;
  /** False: every connection uses Node's streams. */
  readonly bareSockets?: boolean | undefined;
  readonly preferIPv6: boolean;
  /** `0.0.0.0` listens on IPv4 only. */
  readonly preferIPv4Stack?: boolean | undefined;
  /** clientPort takes TLS too. */
  readonly portUnification: boolean;
  readonly dataDir: string;
  readonly dataLogDir: string;
  readonly createDirectories: boolean;
  readonly forceSync: boolean;
  /** False: the log is always written through the page cache. */
  readonly directWrites?: boolean | undefined;
  /** Set when some port for clients speaks TLS. */
  readonly tls: TlsSettings | undefined;
  /** Set for a server of an ensemble, together with `server.ensemble`. */
  readonly ensemble: QuorumPorts | undefined;
  /** Each is undefined when it is off. */
  readonly quorumAuth: QuorumAuth | undefined;
  readonly admin: AdminSettings | undefined;
  readonly metrics: MetricsSettings | undefined;
  readonly audit: { readonly directory: string | undefined } | undefined;
  /** The start of a message about `key`: file, line and key. */
  readonly where: (key: string) => string;
  /** The effective lines and flags, with secrets hidden. */
  readonly properties: readonly Property[];
  /** Log lines about settings that were accepted and have no effect. */
  readonly notes: readonly string[];
  /** Warnings about settings that were accepted and are probably unintended. */
  readonly warnings: readonly string[];
}

/** Keys as in zoo.cfg. */
export type Settings = Readonly<Record<string, string | number | boolean>>;

export interface ReadOptions {
  /** Refuse unknown keys and invalid values that Apache tolerates. */
  readonly strict?: boolean | undefined;
  /** Where to find SERVER_JVMFLAGS and JVMFLAGS. */
  readonly env?: Environment | undefined;
  readonly variables?: Variables | undefined;
}

/** What a container's variables have set, so that a message names the variable to correct. */
export interface Variables {
  /** By key. */
  readonly lines: ReadonlyMap<string, { readonly variable?: string }>;
  /** In place of the flags in the environment. */
  readonly flags: readonly Property[];
  readonly misspelt: readonly MisspeltVariable[];
}

const KEYS_MAX = 2000;

/** Throws {@link StartError}. */
export function readConfigFile(file: string, options: ReadOptions = {}): ServeConfig {
  return parseConfig(readTextFile(file), path.basename(file), path.resolve(file), options);
}

/** `name` appears in messages. `file` is the path that reconfiguration rewrites. Throws {@link StartError}. */
export function parseConfig(text: string, name: string, file?: string, options: ReadOptions = {}): ServeConfig {
  const findings = new Findings();
  const config = inspectConfig(text, { ...options, name, file }, findings);
  // A missing disk explains a missing file, such as a member's myid.
  if (config !== undefined && findings.caught.length > 0) checkMounts(config);
  findings.throwErrors(options.strict ?? false);
  return config!;
}

/** Always strict. Throws {@link StartError}. */
export function configFromSettings(settings: Settings): ServeConfig {
  const properties = Object.entries(settings).map(([key, value]) => ({ key, value: String(value).trim(), line: 0 }));
  const findings = new Findings();
  const config = configure(properties, {}, findings);
  findings.throwErrors(true);
  return config!;
}

interface Origin extends Pick<ReadOptions, "env" | "variables"> {
  readonly name?: string;
  readonly file?: string | undefined;
}

/** Reports problems to `findings` and goes on as far as it can. After an error the result must not be served. */
export function inspectConfig(text: string, origin: Origin, findings: Findings): ServeConfig | undefined {
  const read = parseProperties(text);
  if (read.kind === "malformed") findings.add("error", `${origin.name}:${read.line}: ${read.reason}`);
  else if (read.properties.length > KEYS_MAX) findings.add("error", `${origin.name}: has more than ${KEYS_MAX} keys`);
  else return configure(read.properties, origin, findings);
  return undefined;
}

function configure(
  lines: readonly Property[],
  { name, file, env = {}, variables }: Origin,
  findings: Findings,
): ServeConfig | undefined {
  const draft = newDraft();
  // The order of zkServer.sh: the later flag wins.
  const flags = variables?.flags ?? systemProperties(env, ["SERVER_JVMFLAGS", "JVMFLAGS"]);
  const written = mergeProperties(lines, flags, findings);
  const place = ({ key, line, variable }: Omit<Property, "value">): string => {
    if (variable !== undefined) return `${variable}: -D${key}`;
    if (name === undefined) return key;
    if (line === 0) return `${name}: ${key}`;
    const setBy = variables?.lines.get(key)?.variable;
    return `${setBy === undefined ? "" : `${setBy}: `}${name}:${line}: ${key}`;
  };
  const where = (key: string): string => place(written.get(key) ?? { key, line: 0 });
  const invalid = new Set<string>();
  // One error for each key.
  const report: ReportError = (key, problem) => {
    if (!invalid.has(key)) findings.add("error", `${where(key)}: ${problem}`);
    invalid.add(key);
  };
  for (const line of lines) {
    const winner = written.get(withoutPrefix(line.key))!;
    if (winner.value !== line.value) findings.add("warning", `${place(line)} is overridden by ${place(winner)}`);
  }
  for (const [key, property] of written) {
    const before = findings.all.length;
    applyProperty(draft, property, place(property), findings);
    if (findings.all.slice(before).some(({ severity }) => severity === "error")) invalid.add(key);
  }
  if (draft.dataDir === undefined) {
    report("dataDir", "is missing; it names the directory for this server's data");
    return undefined;
  }
  for (const key of ["dataDir", "dataLogDir"] as const) {
    const elsewhere = draft[key] && whyDataIsElsewhere(draft[key]);
    if (elsewhere) report(key, elsewhere);
  }
  if (invalid.has("dataDir")) return undefined;
  const source: ConfigSource = {
    file,
    where,
    written: (key) => written.has(key),
    complain(key, problem) {
      invalid.add(key);
      throw new StartError(`${where(key)}: ${problem}`, ExitCode.invocation);
    },
  };
  resolveMonitoring(draft, source, env, findings);
  reportUnmetAdminKeys(draft, [...written.keys()], where, findings);
  const members = findings.attempt(() => ({ membership: readMembership(draft, source, path.resolve(draft.dataDir!)) }));
  const membership = members?.membership;
  const inEnsemble = members === undefined || membership?.ensemble !== undefined;
  const quorumAuth = findings.attempt(() => configureSasl(draft, source, flags, inEnsemble, findings));
  check(draft, inEnsemble, report);
  const serving = membership?.serving;
  if (wantsTls(draft) || (serving?.tls ?? serving?.clientTls ?? adminOf(draft)?.tls) !== undefined)
    reportUnmetTlsKeys(written, flags, place, findings);
  const unwritable = serving?.configDirectory && whyNotRewritable(file!);
  if (unwritable) findings.add("strict", `${where("reconfigEnabled")}: ${unwritable}`);
  const garbled = serving?.configDirectory && whyGarbled(file!);
  if (garbled) report("reconfigEnabled", garbled);
  for (const note of membership?.notes ?? []) findings.add("note", note);
  for (const key of written.keys()) {
    const row = findRow(key);
    const reason = row?.note ?? (row?.ensembleOnly && !inEnsemble ? ENSEMBLES_ONLY : undefined);
    if (reason !== undefined) findings.add("note", `${where(key)} has no effect: ${reason}`);
  }
  for (const warning of [...(membership?.warnings ?? []), ...digestWarning(draft.auth, where)])
    findings.add("warning", warning);
  for (const line of lines) {
    const problem = misreadLine(line, inEnsemble);
    if (problem !== undefined) findings.add("warning", `${place(line)}: ${problem}`);
  }
  const sources = { written, flags, variables: variables?.misspelt ?? [], place };
  reportMistypedProtections({ ...draft, isMember: inEnsemble }, sources, newDraft(), findings);
  const isAuthenticated = authenticatesMembers(draft, quorumAuth);
  if (membership?.ensemble !== undefined && isAuthenticated && !written.has("verifyMembers"))
    Object.assign(membership.ensemble, { verifyMembers: false });
  const admitsAnyCaller = membership?.ensemble?.verifyMembers === false && !isAuthenticated;
  if (admitsAnyCaller) findings.add("warning", `${where("verifyMembers")}: any server that calls can join this member`);
  const built = finish(draft, membership, admitsAnyCaller, report);
  // After an error the draft is incomplete.
  if (findings.messages("error").length === 0) reportIdleKeys(draft, built, [...written.keys()], where, findings);
  return {
    ...built,
    quorumAuth,
    where,
    properties: Array.from(written.values(), (property) => ({ ...property, value: redact(property) })),
    notes: findings.messages("note"),
    warnings: findings.messages("strict", "warning"),
  };
}

/** Detects a password in place of its hash, without logging it. */
function digestWarning({ superDigest, digestAlgorithm }: AuthConfig, where: (key: string) => string): string[] {
  if (superDigest === undefined) return [];
  const [user, hash] = superDigest.includes(":") ? superDigest.split(":", 2) : ["super", ""];
  const algorithm = DIGEST_ALGORITHMS[digestAlgorithm];
  if (Buffer.from(hash!, "base64").length === algorithm.hash(new Uint8Array(0)).length) return [];
  const text = shellQuote(`${user}:PASSWORD`, isWindows());
  const [name, , length] = algorithm.openssl.slice(1).split(" ");
  const options = length === undefined ? "" : `, { outputLength: ${length} }`;
  const command = isWindows()
    ? `node -p "crypto.createHash('${name}'${options}).update(process.argv[1]).digest('base64')" -- ${text}`
    : `printf %s ${text} | openssl dgst -binary ${algorithm.openssl} | openssl base64 -A`;
  return [
    `${where("DigestAuthenticationProvider.superDigest")}: matches no password because it has no ${digestAlgorithm} hash; ` +
      `write ${user}: and what this prints: ${command}`,
  ];
}

function newDraft(): ConfigDraft {
  const { auth, connectionThrottle, ...server } = DEFAULT_SERVER_CONFIG;
  return {
    server: { ...server },
    auth: { ...auth },
    throttle: { ...connectionThrottle },
    tls: {},
    // In ZooKeeper, the parser of zoo.cfg has a different default for this key than the server.
    ensemble: { ...DEFAULT_ENSEMBLE_CONFIG, localSessionsUpgradingEnabled: false },
    quorum: {
      lines: [],
      tls: {},
      tlsOn: false,
      plainToo: false,
      listenOnAllIPs: false,
      keepAlive: false,
    },
    admin: { ...ADMIN_DEFAULTS },
    metrics: { tls: {} },
    sasl: {},
    backlog: -1,
    forceSync: true,
    keepAlive: false,
    portUnification: false,
    createDirectories: true,
    x509: false,
    ensembleProvider: false,
    enforceAuth: false,
    enforcedSchemes: [],
  };
}

type ReportError = (key: string, problem: string) => void;

/** Checks that involve several keys. */
function check(draft: ConfigDraft, ensemble: boolean, complain: ReportError): void {
  if (draft.clientPort === undefined) {
    // A member of an ensemble need not have a client port.
    if (draft.secureClientPort === undefined && !ensemble)
      complain("clientPort", "is missing; write e.g. clientPort=2181");
    if (draft.clientPortAddress !== undefined)
      complain("clientPortAddress", "needs a port; write e.g. clientPort=2181");
    if (draft.portUnification) complain("client.portUnification", "needs a port; write e.g. clientPort=2181");
  }
  if (draft.secureClientPort === undefined && draft.secureClientPortAddress !== undefined) {
    complain("secureClientPortAddress", "needs a port; write e.g. secureClientPort=2281");
  }
  if (draft.clientPort !== undefined && draft.clientPort > 0 && draft.clientPort === draft.secureClientPort) {
    complain("secureClientPort", "is the same as clientPort; give each its own port");
  }
  if (wantsTls(draft) && draft.tls.keyStore === undefined) {
    complain("ssl.keyStore.location", "is missing; write e.g. ssl.keyStore.location=/etc/zookeeper/server.pem");
  }
  const needsTrust = wantsTls(draft) && (draft.tls.clientAuth ?? "need") === "need";
  const trustError = needsTrust ? missingTrust(draft.tls, CLIENT_TLS) : undefined;
  if (trustError !== undefined) complain("ssl.trustStore.location", trustError);
  if (draft.enforceAuth && draft.enforcedSchemes.length === 0) {
    complain("enforce.auth.schemes", "is missing; write e.g. enforce.auth.schemes=digest");
  }
  for (const scheme of draft.enforceAuth ? draft.enforcedSchemes : []) {
    const known = ["ip", ...(draft.auth.digestEnabled ? ["digest"] : []), ...extraSchemes(draft)];
    if (known.includes(scheme)) continue;
    complain("enforce.auth.schemes", `"${scheme}" is not an enabled scheme; enabled are ${known.join(", ")}`);
  }
}

function finish(
  draft: ConfigDraft,
  membership: Membership | undefined,
  admitsAnyCaller: boolean,
  complain: ReportError,
): Omit<ServeConfig, "quorumAuth" | "where" | "properties" | "notes" | "warnings"> {
  const { tickTime } = draft.server;
  const minSessionTimeout = fallback(draft.minSessionTimeout, 2 * tickTime);
  const maxSessionTimeout = fallback(draft.maxSessionTimeout, 20 * tickTime);
  if (minSessionTimeout > maxSessionTimeout) {
    complain("minSessionTimeout", `${minSessionTimeout} is more than maxSessionTimeout, ${maxSessionTimeout}`);
  }
  const dataDir = path.resolve(draft.dataDir!);
  const dataLogDir = path.resolve(draft.dataLogDir ?? dataDir);
  const { juteMaxBuffer } = draft.server;
  // A txn may be two fifths longer than its request, and every server has to read what it has logged.
  const juteMaxBufferExtra = Math.max(draft.juteMaxBufferExtra ?? 0, juteMaxBuffer);
  const server: ServerConfig = {
    ...draft.server,
    forceSync: draft.forceSync,
    serverId: membership?.serverId ?? draft.server.serverId,
    ensemble: membership?.ensemble && withMinimumQueue(membership.ensemble, juteMaxBuffer + juteMaxBufferExtra),
    minSessionTimeout,
    maxSessionTimeout,
    juteMaxBufferExtra,
    fourLetterWords: [...new Set(draft.fourLetterWords).add("srvr")],
    connectionThrottle: draft.throttle,
    auth: {
      ...draft.auth,
      extraSchemes: extraSchemes(draft),
      enforcedSchemes: draft.enforceAuth ? draft.enforcedSchemes : [],
    },
    description: describeServer({
      clientPort: draft.clientPort ?? -1,
      secureClientPort: draft.secureClientPort ?? -1,
      dataDir,
      dataLogDir,
      clientPortListenBacklog: draft.backlog,
      ...(admitsAnyCaller && { admitsAnyCaller }),
    }),
  };
  return {
    server: Object.freeze(server),
    clientPort: draft.clientPort,
    clientPortAddress: draft.clientPortAddress,
    secureClientPort: draft.secureClientPort,
    secureClientPortAddress: draft.secureClientPortAddress,
    backlog: draft.backlog,
    keepAlive: draft.keepAlive,
    bareSockets: draft.bareSockets,
    directWrites: draft.directWrites,
    preferIPv6: draft.preferIPv6 ?? false,
    preferIPv4Stack: draft.preferIPv4Stack,
    portUnification: draft.portUnification,
    dataDir,
    dataLogDir,
    createDirectories: draft.createDirectories,
    forceSync: draft.forceSync,
    tls: wantsTls(draft) ? draft.tls : undefined,
    ensemble: membership?.serving,
    admin: adminOf(draft),
    metrics: metricsOf(draft),
    audit: draft.audit ? { directory: draft.logDir } : undefined,
  };
}

/** The committed txns in memory must hold the largest txn and one catch-up batch. */
function withMinimumQueue(ensemble: EnsembleConfig, txnBytesMax: number): EnsembleConfig {
  const least = 2 * txnBytesMax + 2 * CATCH_UP_QUEUE_BYTES;
  return { ...ensemble, learnerQueueBytes: Math.max(ensemble.learnerQueueBytes, least) };
}

function resolveMonitoring(
  draft: ConfigDraft,
  { written, where }: ConfigSource,
  env: Environment,
  findings: Findings,
): void {
  draft.adminEnabled ??= written("admin.serverPort");
  if (draft.quorum.tls.keyStore === undefined && adminOf(draft)?.tls !== undefined) {
    draft.adminEnabled = false;
    findings.add(
      "warning",
      `${where("ssl.quorum.keyStore.location")}: is missing, so the AdminServer cannot offer HTTPS and stays off`,
    );
  }
  if (adminOf(draft)?.tls?.clientAuth === "need" && missingTrust(draft.quorum.tls, QUORUM_TLS) !== undefined) {
    draft.adminEnabled = false;
    findings.add(
      "warning",
      `${where("ssl.quorum.trustStore.location")}: is missing, so the AdminServer cannot check client certificates and stays off`,
    );
  }
  if (env["ZOO_LOG_DIR"]) draft.logDir ??= env["ZOO_LOG_DIR"];
  checkMetrics(draft, written, where, findings);
}

function adminOf({ admin, adminEnabled, quorum, tls }: ConfigDraft): AdminSettings | undefined {
  if (!adminEnabled) return undefined;
  if (!admin.forceHttps && !admin.portUnification) return admin;
  const clientAuth = admin.needClientAuth ? "need" : "none";
  return { ...admin, tls: { ...quorum.tls, clientAuth, adminPort: { clientTls: tls } } };
}

function wantsTls(draft: ConfigDraft): boolean {
  return draft.secureClientPort !== undefined || draft.portUnification;
}

/** TLS enables the x509 scheme (Java: configureSSLAuth). */
function extraSchemes(draft: ConfigDraft): ("x509" | "ensemble" | "sasl")[] {
  const schemes: ("x509" | "ensemble" | "sasl")[] =
    wantsTls(draft) || draft.x509 || draft.admin.needClientAuth ? ["x509"] : [];
  if (draft.sasl.provider) schemes.push("sasl");
  return draft.ensembleProvider ? [...schemes, "ensemble"] : schemes;
}

/** ZooKeeper writes -1 for "not set". */
function fallback(value: number | undefined, otherwise: number): number {
  return value === undefined || value < 0 ? otherwise : value;
}

/** Whether every caller on the ports between members has to log in, or to show a certificate. */
function authenticatesMembers({ quorum }: ConfigDraft, sasl: ServeConfig["quorumAuth"]): boolean {
  return sasl?.required === true || (quorum.tlsOn && !quorum.plainToo && (quorum.tls.clientAuth ?? "need") === "need");
}
