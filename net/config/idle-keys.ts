/** Reports keys that have no effect because of other settings. admin-findings.ts does that for `admin.*`. */
import { editDistance } from "../../core/base/edit-distance.ts";
import { findRow } from "./apply.ts";
import type { ServeConfig } from "./file.ts";
import type { Findings } from "./findings.ts";
import { CONFIG_KEYS } from "./keys.ts";
import type { ConfigDraft } from "./rows.ts";
import { ENSEMBLES_ONLY } from "./rows.ts";

type Built = Pick<ServeConfig, "server" | "tls" | "ensemble" | "admin" | "metrics" | "audit">;
/** A warning is for keys whose author may believe that the server is protected. */
type Rule = readonly [keys: RegExp, isIdle: boolean, reason: string, severity?: "warning" | undefined];

const TYPOS_MAX = 2;

/** For each key, the first rule that applies counts. */
function rulesFor(draft: ConfigDraft, { server, tls, ensemble, admin, metrics, audit }: Built): Rule[] {
  const { auth, connectionThrottle: throttle } = server;
  const needs = (keys: RegExp, isMet: unknown, what: string, severity?: "warning"): Rule => [
    keys,
    !isMet,
    `it needs ${what}`,
    severity,
  ];
  return [
    needs(
      /^(ssl\.(?!quorum\.|authProvider$)|client\.certReload$)/,
      tls ?? ensemble?.clientTls ?? admin?.tls,
      "secureClientPort or client.portUnification=true",
      "warning",
    ),
    [
      /^(quorum\.auth\.|ssl\.quorum\.|sslQuorumReload)/,
      ensemble === undefined && admin?.tls === undefined,
      ENSEMBLES_ONLY,
    ],
    needs(/^(ssl\.quorum\.|sslQuorumReload)/, ensemble?.tls ?? admin?.tls, "sslQuorum=true", "warning"),
    needs(
      /^ssl\.clientHostnameVerification$/,
      draft.tls.hostnameVerification !== false || !draft.tls.clientHostnameVerification,
      "ssl.hostnameVerification=true",
      "warning",
    ),
    needs(
      /^ssl\.quorum\.clientHostnameVerification$/,
      draft.quorum.tls.hostnameVerification !== false || !draft.quorum.tls.clientHostnameVerification,
      "ssl.quorum.hostnameVerification=true",
      "warning",
    ),
    needs(/^ssl\.allowReverseDnsLookup$/, draft.tls.clientHostnameVerification, "ssl.clientHostnameVerification=true"),
    needs(/^quorum\.auth\.(learner|server|kerberos)\./, draft.sasl.quorumEnabled, "quorum.auth.enableSasl=true"),
    needs(/^enforce\.auth\.schemes$/, draft.enforceAuth, "enforce.auth.enabled=true", "warning"),
    [/^enforce\.auth\./, draft.sasl.required === true, "sessionRequireClientSASLAuth=true requires sasl instead"],
    needs(
      /^ensembleAuthName$/,
      draft.ensembleProvider,
      "an authProvider line with EnsembleAuthenticationProvider",
      "warning",
    ),
    needs(/^DigestAuthenticationProvider\.(superDigest|digestAlg)$/, auth.digestEnabled, "the digest scheme"),
    needs(/^X509AuthenticationProvider\.superUser$/, auth.extraSchemes.includes("x509"), "a port with TLS"),
    needs(
      /^(superUser|SASLAuthenticationProvider\.|letAnySaslUserDoX$|kerberos\.|security\.auth_to_local$|sasl\.serverconfig$)/,
      auth.sasl,
      "a JAAS file with a section for client logins",
    ),
    needs(/^metricsProvider\.(?!className$)/, metrics, "the Prometheus provider in metricsProvider.className"),
    needs(/^metricsProvider\.ssl\./, metrics?.https, "metricsProvider.httpsPort", "warning"),
    needs(
      /^metricsProvider\.ssl\.trustStore\./,
      draft.metrics.needClientAuth ?? true,
      "metricsProvider.ssl.need.client.auth=true",
    ),
    needs(/^log\.dir$/, audit, "audit.enable=true"),
    [
      /^emptyStartNeedsAllVoters$/,
      draft.ensemble.recoverFromBestCopy === true,
      "recoverFromBestCopy=true takes precedence, and can give up acknowledged writes without an operator; remove that setting",
      "warning",
    ],
    needs(/^localSessionsUpgradingEnabled$/, draft.ensemble.localSessionsEnabled, "localSessionsEnabled=true"),
    needs(/^emulate353TTLNodes$/, server.extendedTypesEnabled, "extendedTypesEnabled=true"),
    needs(/^largeRequestMaxBytes$/, server.largeRequestThreshold >= 0, "largeRequestThreshold"),
    needs(/^request_throttle_stall_time$/, server.requestThrottleLimit, "request_throttle_max_requests"),
    needs(/^connection_throttle_(?!tokens$)/, throttle.tokens, "connection_throttle_tokens"),
    needs(
      /^connection_throttle_\w+_session_weight$/,
      throttle.weightEnabled,
      "connection_throttle_weight_enabled=true",
    ),
  ];
}

/** `written`: the keys in zoo.cfg and `-D` flags. Nothing here fails `--strict`. */
export function reportIdleKeys(
  draft: ConfigDraft,
  built: Built,
  written: readonly string[],
  where: (key: string) => string,
  findings: Findings,
): void {
  const rules = rulesFor(draft, built).filter(([, isIdle]) => isIdle);
  const warned = new Set<Rule>();
  for (const key of written) {
    const row = findRow(key);
    if (row === undefined || (row.ensembleOnly && built.ensemble === undefined)) continue;
    if (row.note !== undefined) {
      const meant = row.key.endsWith("*") && !key.startsWith("admin.") ? misspelt(key) : undefined;
      if (meant !== undefined) findings.add("warning", `${where(key)}: unknown key; did you mean ${meant}?`);
      continue;
    }
    const rule = rules.find(([keys]) => keys.test(key));
    if (rule === undefined) continue;
    // One warning is enough for the keys of one feature.
    findings.add(warned.has(rule) ? "note" : (rule[3] ?? "note"), `${where(key)} has no effect: ${rule[2]}`);
    warned.add(rule);
  }
}

/** A row such as `quorum.auth.*` would otherwise hide a typing error in a key that has an effect. */
function misspelt(key: string): string | undefined {
  const distanceTo = (known: string): number => editDistance(key.toLowerCase(), known.toLowerCase());
  const near = CONFIG_KEYS.filter((row) => row.note === undefined && isMisspelling(key, row.key));
  return near.sort((a, b) => distanceTo(a.key) - distanceTo(b.key))[0]?.key;
}

export function isMisspelling(key: string, known: string): boolean {
  return (
    Math.abs(key.length - known.length) <= TYPOS_MAX &&
    editDistance(key.toLowerCase(), known.toLowerCase()) <= TYPOS_MAX
  );
}
