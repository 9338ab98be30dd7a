/** The doctor's checks of TLS. It loads every store as a server does, and tries the contexts in a handshake. */
import os from "node:os";
import type { SecureContextOptions } from "node:tls";
import { isExpiring } from "../../core/server/monitoring/resources.ts";
import type { ServeConfig } from "../config/file.ts";
import { Findings } from "../config/findings.ts";
import { addressesToBind, bindAddress } from "../host/bind-address.ts";
import { splitAddress } from "../host/tcp.ts";
import { contextSource, listening } from "../tls/context.ts";
import type { ContextSource } from "../tls/context.ts";
import { anchorsOf } from "../tls/expiry.ts";
import { checkServer, isCertificateFor } from "../tls/host-names.ts";
import { tlsDialler } from "../tls/quorum.ts";
import { chainOf } from "../tls/stores.ts";
import type { TlsKeys } from "../tls/stores.ts";
import { handshakeFailure } from "./handshake.ts";
import { STORE_KEYS, storesOf } from "../tls/settings.ts";
import type { TlsRole, TlsSettings } from "../tls/settings.ts";

/** OpenSSL's codes for a chain that leads to no trusted certificate. */
const UNKNOWN_ISSUER = /^(UNABLE_TO_(GET_ISSUER|VERIFY_LEAF)|(DEPTH_ZERO_)?SELF_SIGNED_CERT|CERT_SIGNATURE_FAILURE)/;
const WILDCARD = /^[0.:]+$/;

export async function checkTls(config: ServeConfig, findings: Findings): Promise<void> {
  const { tls, ensemble, admin, metrics, where } = config;
  for (const [prefix, settings] of [
    ["ssl.", tls],
    ["ssl.quorum.", ensemble?.tls ?? admin?.tls],
    ["metricsProvider.ssl.", metrics?.https?.tls],
  ] as const) {
    if (settings?.keyStore === undefined) continue;
    if (settings.protocol === "TLSv1.3" && settings.enabledProtocols === undefined) {
      findings.add("warning", `${where(`${prefix}protocol`)}: allows only TLS 1.3 here; Java also allows 1.2`);
    }
    const keys = { prefix, where };
    const problems = (): number => findings.messages("error", "strict").length;
    const before = problems();
    const accepting = load(settings, keys, "server", findings);
    if (accepting === undefined) continue;
    const dialling = settings === ensemble?.tls ? load(settings, keys, "client", findings) : undefined;
    // A handshake would only repeat what has been found.
    if (problems() > before) continue;
    if (dialling === undefined) await tryAsCaller(settings, keys, accepting, findings);
    else await tryAsMember(config, accepting, dialling, findings);
  }
  if (tls?.clientKeyStore !== undefined) {
    // Only `status` opens this store, so it cannot prevent a start.
    const own = new Findings();
    load(tls, { prefix: "ssl.", where }, "client", own);
    for (const { severity, message } of own.all) findings.addOnce(severity === "note" ? "note" : "warning", message);
  }
}

/** Reports the start's warnings and the certificates' dates. Undefined if the stores cannot be loaded. */
function load(settings: TlsSettings, keys: TlsKeys, role: TlsRole, findings: Findings): ContextSource | undefined {
  const warn = (_level: string, problem: string): void => findings.add("strict", problem);
  const source = findings.attempt(() => contextSource({ ...settings, reload: false }, keys, warn, role));
  const certificates = source?.expiries() ?? [];
  const trustKey = `${keys.prefix}${STORE_KEYS[storesOf(settings, role).trusted]}.location`;
  const verifiesPeers = role === "client" || settings.clientAuth !== "none";
  const trustsNoPeer = verifiesPeers && certificates.every(({ key, left }) => key !== trustKey || left < 0);
  for (const [i, certificate] of certificates.entries()) {
    const { key, subject, validTo, left } = certificate;
    const isOwn = i === 0;
    if (!isOwn && !isExpiring(certificate)) continue;
    // Whether any other certificate is needed shows in the handshake.
    const isNeeded = isOwn || (key === trustKey && trustsNoPeer);
    findings.addOnce(
      left < 0 && isNeeded ? "strict" : isExpiring(certificate) ? "warning" : "note",
      `${keys.where(key)}: the certificate ${isOwn ? "" : `"${subject}" `}${left < 0 ? "expired" : "expires"} on ${validTo}`,
    );
  }
  return source;
}

/** The member dials itself, in place of another member with the same trust store. */
async function tryAsMember(
  config: ServeConfig,
  accepting: ContextSource,
  dialling: ContextSource,
  findings: Findings,
): Promise<void> {
  const { ensemble, where, preferIPv6 } = config;
  const settings = ensemble!.tls!;
  const place = where("ssl.quorum.keyStore.location");
  const own = chainOf(accepting())[0]!;
  const failure = await handshakeFailure(listening(settings, false, accepting), tlsDialler(dialling, false));
  if (failure !== undefined) {
    const problem = `${place}: a handshake between two members with these key and trust stores fails (${failure})`;
    const isPinned = own.subject === own.issuer || anchorsOf(dialling()).some(({ ca }) => !ca);
    if (isPinned && UNKNOWN_ISSUER.test(failure))
      findings.add("warning", `${problem}; check that each other member's trust store has this member's certificate`);
    else findings.add("strict", problem);
  }
  if (settings.hostnameVerification === false) return;
  const ownHosts = [...new Set(ensemble!.electionAddresses.map((address) => splitAddress(address).host))];
  await checkCallerName(config, ownHosts, dialling, findings);
  for (const host of ownHosts) {
    if (WILDCARD.test(host)) continue;
    const address = await bindAddress(host, preferIPv6).catch(() => undefined);
    // The other members' files may have another name for this one.
    if (checkServer(own.toLegacyObject(), host, address) !== undefined)
      findings.add(
        "warning",
        `${place}: the certificate does not name ${host}, so a member that dials that host refuses it`,
      );
  }
}

/** Whether members with the same settings and the same list accept the names in the certificate that this one calls with. */
async function checkCallerName(
  { ensemble, where }: ServeConfig,
  ownHosts: readonly string[],
  dialling: ContextSource,
  findings: Findings,
): Promise<void> {
  const settings = ensemble!.tls!;
  if (settings.clientHostnameVerification === false || settings.clientAuth === "none") return;
  const certificate = chainOf(dialling())[0]!.toLegacyObject();
  const namesAny = (hosts: readonly string[]): boolean => hosts.some((host) => isCertificateFor(certificate, host));
  if (namesAny(ensemble!.hosts)) return;
  const named = ownHosts.filter((host) => !WILDCARD.test(host));
  if (namesAny((await Promise.all(named.map((host) => addressesToBind(host).catch(() => [])))).flat())) return;
  const key = `ssl.quorum.${STORE_KEYS[storesOf(settings, "client").own]}.location`;
  const problem = `${where(key)}: the certificate names no listed host or address`;
  // The others list a wildcard's member under a name that is not known here, and may see it call from any interface.
  if (named.length === 0 || settings.allowReverseDnsLookup === true || namesAny(externalAddresses()))
    findings.add("warning", `${problem}; check that it names this member's host as the other members list it`);
  else findings.add("strict", `${problem}, so the other members refuse this one; issue one that names ${named[0]}`);
}

function externalAddresses(): string[] {
  try {
    return Object.values(os.networkInterfaces())
      .flat()
      .flatMap((each) => (each?.internal === false ? each.address : []));
  } catch {
    // A sandbox may forbid the call.
    return [];
  }
}

/** The callers' stores are unknown. This caller has no certificate, and trusts the server's CAs or else the end of its chain. */
async function tryAsCaller(
  settings: TlsSettings,
  keys: TlsKeys,
  accepting: ContextSource,
  findings: Findings,
): Promise<void> {
  const context = accepting();
  const listener = listening({ ...settings, clientAuth: "none" }, false, accepting);
  const trusting = (ca: SecureContextOptions["ca"]): Promise<string | undefined> =>
    handshakeFailure(
      listener,
      tlsDialler(() => ({ ...context, ca, allowPartialTrustChain: true }), false),
    );
  let failure = await trusting(settings.clientAuth === "none" ? [] : context.ca);
  if (failure !== undefined && UNKNOWN_ISSUER.test(failure))
    failure = await trusting([String(chainOf(context).at(-1))]);
  if (failure !== undefined && !UNKNOWN_ISSUER.test(failure))
    findings.add(
      "strict",
      `${keys.where(`${keys.prefix}keyStore.location`)}: a handshake with this server fails (${failure})`,
    );
}
