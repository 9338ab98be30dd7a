/**
 * Converts zoo.cfg's `ssl.*` and `ssl.quorum.*` to Node's TLS options, and builds the TLS listener for clients. TLS
 * between servers is in quorum.ts. `plainToo` means that a port also accepts plaintext. Java: X509Util, ClientX509Util.
 */
import { constants } from "node:crypto";
import fs from "node:fs";
import tls from "node:tls";
import type { Facts } from "../../core/actor.ts";
import type { CertificateExpiry } from "../../core/config.ts";
import type { TlsListener } from "../host/tcp.ts";
import { ExitCode, StartError } from "../system/start-error.ts";
import { expiriesOf } from "./expiry.ts";
import { matchesClient } from "./host-names.ts";
import { namesakesIn } from "./namesakes.ts";
import { acceptAndCapture } from "./node-internals.ts";
import { purposeProblem } from "./purpose.ts";
import { chainOf, loadStore } from "./stores.ts";
import type { TlsKeys } from "./stores.ts";
import { subjectName } from "./subject-name.ts";
import { STORE_KEYS, storesOf } from "./settings.ts";
import type { TlsRole, TlsSettings } from "./settings.ts";
import { explainRefusals, withKeyAdvice } from "./weak-certificates.ts";

/** Returns the current keys and certificates: the same object until they are reloaded. */
export interface ContextSource {
  (): tls.SecureContextOptions;
  readonly expiries: () => CertificateExpiry[];
}

const HANDSHAKE_MS = 5000;
const VERSIONS: readonly tls.SecureVersion[] = ["TLSv1", "TLSv1.1", "TLSv1.2", "TLSv1.3"];

/** For clients. Throws {@link StartError} when keys or certificates cannot be used. */
export function tlsListener(
  settings: TlsSettings,
  plainToo: boolean,
  where: TlsKeys["where"],
  log?: Facts["log"],
): TlsListener {
  const verifyHost = settings.hostnameVerification !== false && settings.clientHostnameVerification === true;
  return {
    ...listening(settings, plainToo, contextSource(settings, { prefix: "ssl.", where }, log)),
    identify(socket) {
      const certificate = socket.getPeerCertificate();
      if (certificate?.raw === undefined) return { subject: undefined };
      // With clientAuth=want a client may come without a certificate, but not with a wrong one.
      if (!socket.authorized) return undefined;
      const peer = { subject: subjectName(certificate.raw) };
      if (!verifyHost) return peer;
      const matches = matchesClient(certificate, socket.remoteAddress, [], settings.allowReverseDnsLookup ?? false);
      return matches.then((ok) => (ok ? peer : undefined));
    },
  };
}

/** The part of a listener that client, quorum and admin ports share. */
export function listening(
  settings: TlsSettings,
  plainToo: boolean,
  source: ContextSource,
): Omit<TlsListener, "identify"> {
  const { clientAuth = "need", handshakeTimeout = HANDSHAKE_MS } = settings;
  const options: tls.TlsOptions = {
    requestCert: clientAuth !== "none",
    rejectUnauthorized: clientAuth === "need",
    handshakeTimeout,
  };
  return {
    plainToo,
    expiries: source.expiries,
    detectionTimeout: handshakeTimeout,
    acceptor(setUp) {
      let current: { context: tls.SecureContextOptions; server: tls.Server } | undefined;
      return (socket) => {
        const context = source();
        // A new server also has new ticket keys, so a peer that is no longer trusted cannot resume its TLS session.
        if (current?.context !== context) {
          current = { context, server: createServer(context, options, settings.adminPort !== undefined) };
          setUp(current.server);
        }
        if (!options.requestCert) return void current.server.emit("connection", socket);
        const secure = acceptAndCapture(current.server, socket);
        if (secure === undefined) return;
        // The first of these has the last word on a refusal.
        explainRefusals(secure);
        namesakesIn(context)?.accepted(secure);
      };
    },
  };
}

function createServer(context: tls.SecureContextOptions, options: tls.TlsOptions, isAdminPort: boolean): tls.Server {
  // A resumed session lacks the peer's intermediate certificates, which http/admin-identity.ts and namesakes.ts need.
  const needsChain = options.requestCert === true && (isAdminPort || namesakesIn(context) !== undefined);
  const server = tls.createServer({
    ...context,
    ...options,
    ...(needsChain && { secureOptions: constants.SSL_OP_NO_TICKET }),
  });
  // tls.Server does not pass this option on to its context. If these internals change, partial chains are refused.
  const { _sharedCreds: shared } = server as { _sharedCreds?: { context?: { setAllowPartialTrustChain?(): void } } };
  if (context.allowPartialTrustChain === true) shared?.context?.setAllowPartialTrustChain?.();
  return server;
}

/**
 * With `settings.reload`, checks the files before each handshake. Unlike a file watcher, this also sees the symlink
 * swap by which Kubernetes updates a secret. Throws {@link StartError} if the first load fails.
 */
export function contextSource(
  settings: TlsSettings,
  keys: TlsKeys,
  log?: Facts["log"],
  role: TlsRole = "server",
): ContextSource {
  const { own, trusted } = storesOf(settings, role);
  const { [own]: keyStore, [trusted]: trustStore, reload = false } = settings;
  const files = [keyStore, trustStore, settings[`${own}PasswordPath`], settings[`${trusted}PasswordPath`]].filter(
    (file) => file !== undefined,
  );
  const load = (): tls.SecureContextOptions => {
    const fresh = tlsContext(settings, keys, role);
    const problem = purposeProblem(fresh, settings, keys, role);
    if (problem !== undefined) log?.("warn", problem);
    return fresh;
  };
  let loaded = files.map(fileVersion).join();
  let context = load();
  const current = (): tls.SecureContextOptions => {
    const version = reload ? files.map(fileVersion).join() : loaded;
    if (version === loaded) return context;
    loaded = version;
    try {
      context = load();
      log?.("info", "reloaded TLS certificates", { keyStore, trustStore });
    } catch (error) {
      log?.("error", `${(error as Error).message}; the previous certificates stay in use`);
    }
    return context;
  };
  return Object.assign(current, { expiries: () => expiriesOf(current(), keys.prefix, { own, trusted }) });
}

function fileVersion(file: string): string {
  try {
    const { ino, size, ctimeMs } = fs.statSync(file);
    return `${ino}:${size}:${ctimeMs}`;
  } catch {
    return "unreadable";
  }
}

/** Keys, trusted certificates, protocols and ciphers. Throws {@link StartError}. */
export function tlsContext(settings: TlsSettings, keys: TlsKeys, role: TlsRole = "server"): tls.SecureContextOptions {
  const { own, trusted } = storesOf(settings, role);
  const context = {
    ...loadStore(own, settings, keys),
    // Without `ca`, Node trusts its own list.
    ...(settings.trustSystemCAs ? {} : { ca: [] }),
    ...loadStore(trusted, settings, keys),
    ...protocolOptions(settings, keys),
  };
  try {
    tls.createSecureContext(context);
  } catch (error) {
    const which = settings[own] === undefined ? trusted : own;
    throw refused(
      keys,
      `${STORE_KEYS[which]}.location`,
      `${settings[which]} cannot be used: ${withKeyAdvice((error as Error).message)}`,
    );
  }
  return withIssuer(context);
}

/** OpenSSL completes a lone certificate with its issuer from the trust store, and might send the wrong namesake. */
function withIssuer(context: tls.SecureContextOptions): tls.SecureContextOptions {
  const namesakes = namesakesIn(context);
  if (namesakes === undefined) return context;
  const [own, ...issuers] = chainOf(context);
  if (own === undefined || issuers.length > 0) return context;
  const issuer = namesakes.issuerOf(own);
  return issuer === undefined || issuer.raw.equals(own.raw) ? context : { ...context, cert: [own, issuer].join("") };
}

/** Node takes a range of versions, and keeps its own suites for TLS 1.3 if the list has none. Neither may allow more. */
function protocolOptions(settings: TlsSettings, keys: TlsKeys): tls.SecureContextOptions {
  const named = settings.enabledProtocols ?? (settings.protocol?.startsWith("TLSv") ? [settings.protocol] : []);
  const unsupported = named.find((name) => !VERSIONS.some((version) => version === name));
  if (unsupported !== undefined) {
    throw refused(keys, "enabledProtocols", `"${unsupported}" is not a supported protocol; use TLSv1.2 or TLSv1.3`);
  }
  const suites = suitesOf(settings, keys);
  const hasSuite = (version: string): boolean =>
    version !== "TLSv1.3" || (suites?.some((name) => name.startsWith("TLS_")) ?? true);
  const wanted = (named.length > 0 ? named : ["TLSv1.2", "TLSv1.3"]).filter(hasSuite);
  const newest = VERSIONS.findLastIndex((version) => wanted.includes(version));
  if (newest < 0) throw refused(keys, "ciphersuites", "names no suite of TLS 1.3, which is the only protocol allowed");
  let oldest = newest;
  while (oldest > 0 && wanted.includes(VERSIONS[oldest - 1]!)) oldest--;
  return { minVersion: VERSIONS[oldest]!, maxVersion: VERSIONS[newest]!, ...(suites && { ciphers: suites.join(":") }) };
}

function suitesOf({ cipherSuites }: TlsSettings, keys: TlsKeys): string[] | undefined {
  if (!cipherSuites?.length) return undefined;
  const known = new Set(tls.getCiphers());
  // Java offers some suites that OpenSSL has dropped. Leaving them out only narrows the list.
  const names = cipherSuites.map(openSslName).filter((name) => known.has(name.toLowerCase()));
  if (names.length === 0)
    throw refused(keys, "ciphersuites", `"${cipherSuites.join()}" names no suite that Node supports`);
  return names;
}

/**
 * Converts a standard suite name, as Java uses, to OpenSSL's, which differs before TLS 1.3:
 * `TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256` → `ECDHE-RSA-AES128-GCM-SHA256`.
 */
export function openSslName(suite: string): string {
  const match = /^TLS_(.+)_WITH_(.+)$/.exec(suite);
  if (match === null) return suite;
  const exchange = match[1] === "RSA" ? "" : `${match[1]!.replaceAll("_", "-")}-`;
  const cipher = match[2]!
    .replace(/^AES_(\d+)_CBC/, "AES$1")
    .replace(/^AES_(\d+)/, "AES$1")
    .replace(/^CHACHA20_POLY1305_SHA256$/, "CHACHA20-POLY1305");
  return `${exchange}${cipher.replaceAll("_", "-")}`;
}

function refused({ prefix, where }: TlsKeys, key: string, problem: string): StartError {
  return new StartError(`${where(prefix + key)}: ${problem}`, ExitCode.invocation);
}
