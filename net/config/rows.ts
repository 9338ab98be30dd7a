/** The row type and builders for the table of zoo.cfg's keys (keys.ts), and the draft configuration that rows set. */
import type { AuthConfig, ConnectionThrottleConfig, EnsembleConfig, ServerConfig } from "../../core/config.ts";
import { DEFAULT_ENSEMBLE_CONFIG, DEFAULT_SERVER_CONFIG } from "../../core/config.ts";
import type { AdminSettings } from "./monitoring-keys.ts";
import type { SaslDraft } from "./sasl.ts";
import { flag, list, milliseconds, oneOf, text, integer } from "./values.ts";
import type { ValueKind } from "./values.ts";
import { STORE_KEYS, storesOf } from "../tls/settings.ts";
import type { Store, StoreType, TlsPrefix, TlsRole, TlsSettings } from "../tls/settings.ts";
import type { MetricsDraft } from "./metrics-keys.ts";

export type Mutable<T> = { -readonly [K in keyof T]: T[K] };

/** The configuration while it is being read. file.ts then validates and freezes it. */
export interface ConfigDraft {
  readonly server: Mutable<Omit<ServerConfig, "auth" | "connectionThrottle">>;
  readonly auth: Mutable<AuthConfig>;
  readonly throttle: Mutable<ConnectionThrottleConfig>;
  readonly tls: Mutable<TlsSettings>;
  readonly ensemble: Mutable<EnsembleConfig>;
  readonly quorum: QuorumDraft;
  readonly admin: Mutable<AdminSettings>;
  readonly metrics: MetricsDraft;
  readonly sasl: SaslDraft;
  adminEnabled?: boolean;
  prometheus?: boolean;
  audit?: boolean;
  logDir?: string;
  clientPort?: number;
  clientPortAddress?: string;
  secureClientPort?: number;
  secureClientPortAddress?: string;
  backlog: number;
  keepAlive: boolean;
  portUnification: boolean;
  bareSockets?: boolean;
  dataDir?: string;
  dataLogDir?: string;
  createDirectories: boolean;
  forceSync: boolean;
  directWrites?: boolean;
  minSessionTimeout?: number;
  maxSessionTimeout?: number;
  juteMaxBufferExtra?: number;
  fourLetterWords?: readonly string[];
  preferIPv6?: boolean;
  preferIPv4Stack?: boolean;
  fipsMode?: boolean;
  x509: boolean;
  ensembleProvider: boolean;
  enforceAuth: boolean;
  enforcedSchemes: readonly string[];
}

/** The settings of an ensemble member that are not in {@link EnsembleConfig}. */
export interface QuorumDraft {
  /** Lines of a dynamic configuration, in the order of the file: `server.1=…`, `group.1=…`, `weight.1=…`. */
  readonly lines: string[];
  readonly tls: Mutable<TlsSettings>;
  dynamicConfigFile?: string;
  /** Quorum and election ports speak TLS. */
  tlsOn: boolean;
  /** They accept both TLS and plaintext. */
  plainToo: boolean;
  listenOnAllIPs: boolean;
  /** How often binding a port is attempted; 0: until it is free. */
  bindTries?: number;
  keepAlive: boolean;
}

export interface KeyRow {
  /** As zoo.cfg spells it, without the optional prefix `zookeeper.`; a final `*` stands for any ending. */
  readonly key: string;
  /** A description of the value, and an example. */
  readonly kind: string;
  readonly example: string;
  readonly byDefault: string;
  readonly meaning: string;
  /** Returns an error that completes `key: `, or nothing. `key` is the one written, for rows with `*`. */
  readonly apply: (draft: ConfigDraft, value: string, key: string) => string | undefined;
  /** Set for a key that is accepted but has no effect: the reason, which is logged at startup. */
  readonly note?: string;
  /** The key has no effect on a standalone server, which logs that. */
  readonly ensembleOnly?: boolean;
  /** See {@link optional}. */
  readonly optional?: boolean;
}

/** Rows that belong together, for documentation. */
export interface KeyGroup {
  readonly title: string;
  readonly rows: readonly KeyRow[];
}

export function row<T>(
  key: string,
  kind: ValueKind<T>,
  byDefault: string | number | boolean,
  meaning: string,
  set: (draft: ConfigDraft, value: T, key: string) => void,
): KeyRow {
  return {
    key,
    kind: kind.name,
    example: kind.example,
    byDefault: String(byDefault),
    meaning,
    apply(draft, value, written) {
      const parsed = kind.parse(value);
      // No example: copied into the file, it could switch on something that was not meant.
      if (parsed === undefined) return `"${value}" is not ${kind.nameWithRange?.(value) ?? kind.name}`;
      set(draft, parsed, written);
      return undefined;
    },
  };
}

/** A key of a feature that is not implemented. Only the `accepted` values, which do not need the feature, are valid. */
export function only(key: string, accepted: readonly string[], reason: string): KeyRow {
  return {
    key,
    kind: accepted.map((value) => `"${value}"`).join(" or "),
    example: accepted[0]!,
    byDefault: accepted[0]!,
    meaning: reason,
    apply(_draft, value) {
      if (accepted.some((choice) => choice.toLowerCase() === value.toLowerCase())) return undefined;
      return `"${value}" is not supported: ${reason}`;
    },
  };
}

/** Marks a key whose invalid value is not fatal, because the server can run safely on the default. */
export function optional(given: KeyRow): KeyRow {
  return { ...given, optional: true };
}

/** A key of Apache's that has no effect here. */
export function ignored(key: string, note: string): KeyRow {
  return { key, kind: "anything", example: "", byDefault: "", meaning: note, note, apply: () => undefined };
}

/** Marks a key that only members of an ensemble use. */
export function ensembleOnly(given: KeyRow): KeyRow {
  return { ...given, ensembleOnly: true };
}

const { connectionThrottle: THROTTLE, ...DEFAULTS } = DEFAULT_SERVER_CONFIG;
const KB = 1024;
/** Why a single server does not need a row that is for ensembles only. */
export const ENSEMBLES_ONLY = "only an ensemble uses it";
/** The reason for ignoring the keys that tune Java's threads. */
export const THREADS = "everything runs on one thread here";

/** Fields that are one number, text or flag. */
type PlainField = {
  [K in keyof ConfigDraft["server"]]-?: ServerConfig[K] extends number | string | boolean ? K : never;
}[keyof ConfigDraft["server"]];

/** `key` sets the field of the same meaning in ServerConfig. */
export function server<K extends PlainField>(
  key: string,
  field: K,
  kind: ValueKind<ServerConfig[K]>,
  meaning: string,
  byDefault: string = String(DEFAULTS[field]),
): KeyRow {
  return row(key, kind, byDefault, meaning, (draft, value) => {
    draft.server[field] = value as ConfigDraft["server"][K];
  });
}
export function throttle(
  key: string,
  field: Exclude<keyof ConnectionThrottleConfig, "weightEnabled">,
  kind: ValueKind<number>,
  meaning: string,
): KeyRow {
  const set = (draft: ConfigDraft, value: number): void => void (draft.throttle[field] = value);
  return row(`connection_throttle_${key}`, kind, THROTTLE[field], meaning, set);
}
/** A size in KiB; not above zero means off. */
export function kilobytes(
  key: string,
  field: "snapSizeLimit" | "txnLogSizeLimit" | "preAllocSize",
  meaning: string,
): KeyRow {
  const byDefault = DEFAULTS[field] === 0 ? -1 : DEFAULTS[field] / KB;
  return row(key, integer("KiB", 65_536, -1), byDefault, meaning, (draft, value) => {
    draft.server[field] = Math.max(value, 0) * KB;
  });
}

type EnsembleField = {
  [K in keyof EnsembleConfig]-?: EnsembleConfig[K] extends number | string | boolean ? K : never;
}[keyof EnsembleConfig];

/** `key` sets the field of the same meaning in EnsembleConfig. */
export function ensemble<K extends Exclude<EnsembleField, "members">>(
  key: string,
  field: K,
  kind: ValueKind<EnsembleConfig[K]>,
  meaning: string,
  byDefault: string = String(DEFAULT_ENSEMBLE_CONFIG[field]),
): KeyRow {
  return ensembleOnly(
    row(key, kind, byDefault, meaning, (draft, value) => {
      draft.ensemble[field] = value as ConfigDraft["ensemble"][K];
    }),
  );
}

/** The peer's name in the descriptions of the TLS rows, and the settings that they fill in. */
export interface TlsUse {
  readonly prefix: TlsPrefix;
  readonly peers: string;
  readonly settings: (draft: ConfigDraft) => Mutable<TlsSettings>;
}
export const CLIENT_TLS: TlsUse = { prefix: "ssl.", peers: "clients", settings: (draft) => draft.tls };
export const QUORUM_TLS: TlsUse = {
  prefix: "ssl.quorum.",
  peers: "other servers",
  settings: (draft) => draft.quorum.tls,
};

/** The error about `trustStore.location` if nothing is trusted. */
export function missingTrust(
  settings: TlsSettings,
  { prefix, peers }: TlsUse,
  role: TlsRole = "server",
): string | undefined {
  if (settings[storesOf(settings, role).trusted] !== undefined || settings.trustSystemCAs) return undefined;
  return `is missing, so no certificate of ${peers} is trusted; write e.g. ${prefix}trustStore.location=/etc/zookeeper/ca.pem`;
}

/** The rows that client and quorum TLS share. */
export function tlsRows(use: TlsUse): KeyRow[] {
  const tls = <K extends keyof TlsSettings>(
    key: string,
    field: K,
    kind: ValueKind<NonNullable<TlsSettings[K]>>,
    byDefault: string,
    meaning: string,
  ): KeyRow =>
    row(`${use.prefix}${key}`, kind, byDefault, meaning, (draft, value) => {
      use.settings(draft)[field] = value as Mutable<TlsSettings>[K];
    });
  const secret = text("/etc/zookeeper/pass");
  const store = (field: Store, example: string, byDefault: string, meaning: string): KeyRow[] => {
    const key = STORE_KEYS[field];
    const kind = key.endsWith("keyStore") ? "key store" : "trust store";
    return [
      tls(`${key}.location`, field, text(`/etc/zookeeper/${example}`), byDefault, meaning),
      tls(`${key}.password`, `${field}Password`, text("secret"), "none", `password of the ${kind}`),
      tls(`${key}.passwordPath`, `${field}PasswordPath`, secret, "none", "file with that password; takes precedence"),
      tls(
        `${key}.type`,
        `${field}Type`,
        storeType,
        "detected",
        "the type is detected from the file's content; BCFKS is not supported",
      ),
    ];
  };
  const dialler =
    use === QUORUM_TLS
      ? "for connections to other servers"
      : "that `status` presents to a server with only a TLS port; the shell reads this key from a -D flag";
  return [
    ...store("keyStore", "server.pem", "required", "key and certificates"),
    ...store("trustStore", "ca.pem", "none", `certificates trusted for ${use.peers}`),
    ...store("clientKeyStore", "client.pem", "the key store", `key and certificates ${dialler}`),
    ...store("serverTrustStore", "callers.pem", "the trust store", "certificates trusted for incoming connections"),
    tls(
      "trustSystemCAs",
      "trustSystemCAs",
      flag,
      "false",
      "without a trust store, trust Node's CA list and NODE_EXTRA_CA_CERTS, which admits any certificate of a public CA (not in Apache)",
    ),
    tls(
      "protocol",
      "protocol",
      oneOf("TLS", "TLSv1.2", "TLSv1.3", "SSL", "Default"),
      "TLS",
      "TLSv1.2 and TLSv1.3 allow only that version; the other values allow both",
    ),
    tls(
      "enabledProtocols",
      "enabledProtocols",
      list("TLSv1.3,TLSv1.2"),
      `${use.prefix}protocol`,
      "only these protocols",
    ),
    tls(
      "ciphersuites",
      "cipherSuites",
      list("TLS_AES_256_GCM_SHA384"),
      "Node's",
      "only these cipher suites; without a suite of TLS 1.3, that version is off",
    ),
    tls(
      "clientAuth",
      "clientAuth",
      oneOf("need", "want", "none"),
      "need",
      `whether ${use.peers} must present a certificate`,
    ),
    tls("handshakeDetectionTimeoutMillis", "handshakeTimeout", milliseconds(5000, 1), "5000", "time for a handshake"),
    only(`${use.prefix}crl`, ["false"], "revocation lists are not read"),
    only(`${use.prefix}ocsp`, ["false"], "OCSP is not implemented"),
    only(`${use.prefix}context.supplier.class`, [""], "Java classes cannot be loaded"),
    tls("hostnameVerification", "hostnameVerification", flag, "true", "verify host names against certificates"),
    tls(
      "clientHostnameVerification",
      "clientHostnameVerification",
      flag,
      String(use === QUORUM_TLS),
      "the certificate of an incoming connection must name its address or, between servers, the host of any member",
    ),
    tls(
      "allowReverseDnsLookup",
      "allowReverseDnsLookup",
      flag,
      "false",
      "accept the reverse DNS name of an incoming connection",
    ),
  ];
}
const storeType = oneOf<StoreType>("PEM", "PKCS12", "JKS", "BCFKS");
