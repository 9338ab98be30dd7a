/** The dates of all certificates in a TLS context: its own, their issuers, and the trusted ones. */
import { X509Certificate } from "node:crypto";
import type { SecureContextOptions } from "node:tls";
import { printable } from "../../core/base/printable.ts";
import type { CertificateExpiry } from "../../core/config.ts";
import { STORE_KEYS } from "../config/rows.ts";
import type { Store } from "../config/rows.ts";
import { chainOf } from "./stores.ts";

/** A trust store may have hundreds of certificates, and each scrape asks for them. */
const parsed: WeakMap<SecureContextOptions, Omit<CertificateExpiry, "left">[]> = new WeakMap();

export function anchorsOf({ ca = [] }: SecureContextOptions): X509Certificate[] {
  return [ca].flat().map((pem) => new X509Certificate(pem));
}

/** The context's own certificate comes first. */
export function expiriesOf(
  context: SecureContextOptions,
  prefix: string,
  { own, trusted }: Readonly<Record<"own" | "trusted", Store>>,
): CertificateExpiry[] {
  const datesIn = (store: Store, certificates: readonly X509Certificate[]): Omit<CertificateExpiry, "left">[] =>
    certificates.map(({ subject, validFrom, validTo }) => ({
      key: `${prefix}${STORE_KEYS[store]}.location`,
      // Node gives undefined for an empty name.
      subject: printable((subject ?? "").split("\n").reverse().join()),
      validTo,
      lifetime: Date.parse(validTo) - Date.parse(validFrom),
    }));
  if (!parsed.has(context))
    parsed.set(context, [...datesIn(own, chainOf(context)), ...datesIn(trusted, anchorsOf(context))]);
  return parsed.get(context)!.map((dates) => ({ ...dates, left: Date.parse(dates.validTo) - Date.now() }));
}
