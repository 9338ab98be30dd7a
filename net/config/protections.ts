/**
 * The keys that protect access or data, each with a test of whether a value asks for more than the server has.
 * mistyped-protections.ts uses them. Limits on resources and the audit log are not protections in this sense.
 */
import { digestAlgorithmNamed } from "../../core/auth/digest-algorithms.ts";
import { editDistance } from "../../core/base/edit-distance.ts";
import type { TlsPrefix, TlsSettings } from "../tls/settings.ts";
import type { ConfigDraft } from "./rows.ts";
import { list, listenHost } from "./values.ts";

/** What the server would run with. */
export interface Effective extends ConfigDraft {
  readonly isMember: boolean;
}

export interface Protection {
  /** `value` may be invalid, and is not empty. */
  readonly isLost: (value: string, server: Effective) => boolean;
  /** For a boolean key: the value that protects. */
  readonly protectsWhen?: boolean;
}

type Read<T> = (server: Effective) => T;
type Table = Readonly<Record<string, Protection>>;

/** The boolean that the author of `value` meant, in spite of quotes, a comment, another word or a typing error. */
export function meantBoolean(value: string): boolean | undefined {
  const word = /^\W?(\w*)/.exec(value.toLowerCase())![1]!;
  const isNear = (known: string): boolean => word.length >= 4 && editDistance(word, known) <= 2;
  if (/^(y|yes|on|1|enabled?|required?)$/.test(word) || isNear("true")) return true;
  return /^(n|no|off|0|disabled?|none)$/.test(word) || isNear("false") ? false : undefined;
}

function whenTrue(isOn: Read<boolean | undefined>): Protection {
  return { protectsWhen: true, isLost: (value, server) => meantBoolean(value) === true && !isOn(server) };
}

function whenFalse(isOn: Read<boolean | undefined>): Protection {
  return { protectsWhen: false, isLost: (value, server) => meantBoolean(value) === false && isOn(server) === true };
}

/** For a list of what is allowed. Undefined allows everything. */
function allowList(allowed: Read<readonly string[] | undefined>): Protection {
  return {
    isLost(value, server) {
      const asked = list("").parse(value)!;
      return !asked.includes("*") && (allowed(server)?.some((item) => !asked.includes(item)) ?? true);
    },
  };
}

function bindAddress(address: Read<string | undefined>): Protection {
  return { isLost: (value, server) => reachOf(listenHost.parse(value)) < reachOf(address(server)) };
}

const REACH = { loopback: 0, oneInterface: 1, everyInterface: 2 };

function reachOf(host = "::"): number {
  if (/^(0\.0\.0\.0|[0:]+|\*)$/.test(host)) return REACH.everyInterface;
  return /^(localhost$|127\.|[0:]+:1$)/i.test(host) ? REACH.loopback : REACH.oneInterface;
}

function tlsPort(port: Read<number | undefined>): Protection {
  return { isLost: (value, server) => value !== "-1" && (port(server) ?? -1) === -1 };
}

/** The keys of a feature protect nothing while it is off. */
function given(isInUse: Read<boolean | undefined>, table: Table): Table {
  const entries = Object.entries(table).map(([key, protection]): [string, Protection] => [
    key,
    { ...protection, isLost: (value, server) => isInUse(server) === true && protection.isLost(value, server) },
  ]);
  return Object.fromEntries(entries);
}

function protocolsOf({ enabledProtocols, protocol }: TlsSettings): readonly string[] {
  return enabledProtocols ?? (protocol?.startsWith("TLSv") ? [protocol] : ["TLSv1.3", "TLSv1.2"]);
}

/** The keys that all ports with TLS have. */
function handshakeKeys(prefix: TlsPrefix, tls: Read<TlsSettings>): Table {
  return {
    [`${prefix}enabledProtocols`]: allowList((s) => protocolsOf(tls(s))),
    [`${prefix}ciphersuites`]: allowList((s) => tls(s).cipherSuites),
  };
}

const CLIENT_AUTH = ["none", "want", "need"];

function tlsKeys(prefix: TlsPrefix, tls: Read<TlsSettings>): Table {
  return {
    ...handshakeKeys(prefix, tls),
    [`${prefix}protocol`]: { isLost: (v, s) => /^TLSv1\.3$/i.test(v) && protocolsOf(tls(s)).includes("TLSv1.2") },
    [`${prefix}clientAuth`]: {
      isLost: (v, s) => CLIENT_AUTH.indexOf(v.toLowerCase()) > CLIENT_AUTH.indexOf(tls(s).clientAuth ?? "need"),
    },
    [`${prefix}trustStore.location`]: {
      isLost: (_, s) => tls(s).trustStore === undefined && tls(s).trustSystemCAs === true,
    },
    [`${prefix}server.trustStore.location`]: {
      isLost: (v, s) => tls(s).serverTrustStore === undefined && tls(s).trustStore !== v,
    },
    [`${prefix}trustSystemCAs`]: whenFalse((s) => tls(s).trustSystemCAs),
    [`${prefix}hostnameVerification`]: whenTrue((s) => tls(s).hostnameVerification ?? true),
    [`${prefix}clientHostnameVerification`]: whenTrue(
      (s) => tls(s).clientHostnameVerification ?? prefix === "ssl.quorum.",
    ),
    [`${prefix}allowReverseDnsLookup`]: whenFalse((s) => tls(s).allowReverseDnsLookup),
    [`${prefix}crl`]: whenTrue(() => false),
    [`${prefix}ocsp`]: whenTrue(() => false),
  };
}

const hasClientTls: Read<boolean> = (s) => s.secureClientPort !== undefined || s.portUnification;
const hasAdminTls: Read<boolean | undefined> = (s) => s.adminEnabled && (s.admin.forceHttps || s.admin.portUnification);

const CLIENTS: Table = {
  "enforce.auth.enabled": whenTrue((s) => s.enforceAuth),
  ...given((s) => s.enforceAuth && !s.sasl.required, { "enforce.auth.schemes": allowList((s) => s.enforcedSchemes) }),
  sessionRequireClientSASLAuth: whenTrue((s) => s.enforceAuth && s.enforcedSchemes.join() === "sasl"),
  allowSaslFailedClients: whenFalse((s) => s.auth.allowSaslFailedClients),
  skipACL: whenFalse((s) => s.server.skipAcl),
  secretSessionPasswords: whenTrue((s) => s.server.secretSessionPasswords !== false),
  ...given((s) => s.auth.digestEnabled, {
    "DigestAuthenticationProvider.enabled": whenFalse(() => true),
    "DigestAuthenticationProvider.digestAlg": {
      isLost: (v, s) => !isWeakHash(digestAlgorithmNamed(v)) && isWeakHash(s.auth.digestAlgorithm),
    },
  }),
  ensembleAuthName: { isLost: (_, s) => s.ensembleProvider && !s.auth.ensembleNames?.length },
  "4lw.commands.whitelist": allowList((s) => (s.fourLetterWords ?? []).filter((word) => word !== "srvr")),
  ...given((s) => s.clientPort !== undefined, { clientPortAddress: bindAddress((s) => s.clientPortAddress) }),
  secureClientPort: tlsPort((s) => s.secureClientPort),
  ...given((s) => s.secureClientPort !== undefined, {
    secureClientPortAddress: bindAddress((s) => s.secureClientPortAddress),
  }),
  "client.portUnification": whenTrue(hasClientTls),
  ...given(
    hasClientTls,
    tlsKeys("ssl.", (s) => s.tls),
  ),
};

function isWeakHash(algorithm = "SHA1"): boolean {
  return algorithm === "SHA1" || algorithm === "MD5";
}

const HTTP: Table = {
  ...given((s) => s.adminEnabled, {
    "admin.enableServer": whenFalse(() => true),
    "admin.serverAddress": bindAddress((s) => s.admin.host),
    // On loopback, Host and Origin are checked without this key.
    "admin.allowedHosts": {
      isLost: (_, s) => s.admin.allowedHosts.length === 0 && reachOf(s.admin.host) > REACH.loopback,
    },
    "admin.forceHttps": whenTrue((s) => s.admin.forceHttps),
    "admin.portUnification": whenTrue(hasAdminTls),
    "admin.needClientAuth": whenTrue((s) => s.admin.needClientAuth),
    "admin.snapshot.enabled": whenFalse((s) => s.admin.snapshot),
    "admin.restore.enabled": whenFalse((s) => s.admin.restore),
  }),
  ...given((s) => s.prometheus, {
    "metricsProvider.httpHost": bindAddress((s) => s.metrics.host),
    "metricsProvider.httpsPort": tlsPort((s) => s.metrics.httpsPort),
  }),
  ...given((s) => s.prometheus && (s.metrics.httpsPort ?? -1) !== -1, {
    ...handshakeKeys("metricsProvider.ssl.", (s) => s.metrics.tls),
    "metricsProvider.ssl.need.client.auth": whenTrue((s) => s.metrics.needClientAuth ?? true),
  }),
};

const DATA: Table = {
  forceSync: whenTrue((s) => s.forceSync),
  "digest.enabled": whenTrue((s) => s.server.digestEnabled),
  "datadir.autocreate": whenFalse((s) => s.createDirectories),
  "db.autocreate": whenFalse((s) => s.server.dbAutocreate),
  "snapshot.trust.empty": whenFalse((s) => s.server.snapshotTrustEmpty),
  ...given((s) => s.server.purgeInterval > 0, {
    "autopurge.snapRetainCount": { isLost: (v, s) => Number.parseInt(v, 10) > s.server.snapRetainCount },
    "autopurge.purgeInterval": { isLost: (v) => Number.parseInt(v, 10) <= 0 },
  }),
};

/** These count only on a member of an ensemble. */
const MEMBERS: Table = {
  sslQuorum: whenTrue((s) => s.quorum.tlsOn),
  portUnification: whenFalse((s) => s.quorum.tlsOn && s.quorum.plainToo),
  "quorum.auth.enableSasl": whenTrue((s) => s.sasl.quorumEnabled),
  "quorum.auth.learnerRequireSasl": whenTrue((s) => s.sasl.learnerRequires),
  "quorum.auth.serverRequireSasl": whenTrue((s) => s.sasl.serverRequires),
  ...given((s) => s.sasl.learnerRequires, { "fips-mode": whenTrue((s) => s.fipsMode) }),
  quorumListenOnAllIPs: whenFalse((s) => s.quorum.listenOnAllIPs),
  reconfigEnabled: whenFalse((s) => s.server.reconfigEnabled),
  syncEnabled: whenTrue((s) => s.ensemble.observerLogs),
  recoverFromBestCopy: whenFalse((s) => s.ensemble.recoverFromBestCopy),
  emptyStartNeedsAllVoters: whenTrue((s) => s.ensemble.emptyStartNeedsAllVoters),
  verifyMembers: whenTrue((s) => s.ensemble.verifyMembers),
};

export const PROTECTIONS: ReadonlyMap<string, Protection> = new Map(
  Object.entries({
    ...CLIENTS,
    ...HTTP,
    ...DATA,
    ...given((s) => s.isMember, MEMBERS),
    ...given(
      (s) => (s.isMember && s.quorum.tlsOn) || hasAdminTls(s),
      tlsKeys("ssl.quorum.", (s) => s.quorum.tls),
    ),
  }),
);
