/** The doctor's checks of TLS: every store that a server would open, with its certificate's dates and purposes. */
import type { ServeConfig } from "../config/file.ts";
import { Findings } from "../config/findings.ts";
import { STORE_KEYS, storesOf } from "../config/rows.ts";
import type { TlsRole, TlsSettings } from "../config/rows.ts";
import { tlsContext } from "../tls/context.ts";
import { purposeProblem } from "../tls/purpose.ts";
import { chainOf } from "../tls/stores.ts";
import type { TlsKeys } from "../tls/stores.ts";

const EXPIRY_WARNING_MS = 30 * 24 * 3_600_000;

export function checkTls({ tls, ensemble, admin, where }: ServeConfig, findings: Findings): void {
  for (const [prefix, settings] of [
    ["ssl.", tls],
    ["ssl.quorum.", ensemble?.tls ?? admin?.tls],
  ] as const) {
    if (settings?.keyStore === undefined) continue;
    if (settings.protocol === "TLSv1.3" && settings.enabledProtocols === undefined) {
      findings.add("warning", `${where(`${prefix}protocol`)}: allows only TLS 1.3 here; Java also allows 1.2`);
    }
    const isUsable = checkStores(settings, { prefix, where }, "server", findings);
    if (isUsable && settings === ensemble?.tls) checkStores(settings, { prefix, where }, "client", findings);
  }
  if (tls?.clientKeyStore !== undefined) {
    // Only `status` opens this store, so it cannot prevent a start.
    const own = new Findings();
    checkStores(tls, { prefix: "ssl.", where }, "client", own);
    for (const { severity, message } of own.all) findings.add(severity === "note" ? "note" : "warning", message);
  }
  if (ensemble?.tls !== undefined && ensemble.tls.hostnameVerification !== false) {
    findings.add(
      "warning",
      `${where("sslQuorum")}: certificates must name their hosts; Apache 3.9 skips that check unless fips-mode=false`,
    );
  }
}

/** False if they cannot be loaded. */
function checkStores(settings: TlsSettings, keys: TlsKeys, role: TlsRole, findings: Findings): boolean {
  const context = findings.attempt(() => tlsContext(settings, keys, role));
  if (context === undefined) return false;
  const problem = purposeProblem(context, settings, keys, role);
  if (problem !== undefined) findings.add("strict", problem);
  const { own } = storesOf(settings, role);
  // The date of a key store for both directions is reported once.
  if (role === "client" && own === "keyStore") return true;
  const { validTo } = chainOf(context)[0]!;
  const left = Date.parse(validTo) - Date.now();
  findings.add(
    left < 0 ? "strict" : left < EXPIRY_WARNING_MS ? "warning" : "note",
    `${keys.where(`${keys.prefix}${STORE_KEYS[own]}.location`)}: the certificate ${left < 0 ? "expired" : "expires"} on ${validTo}`,
  );
  return true;
}
