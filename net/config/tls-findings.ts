/** Reports the TLS settings that a server with TLS would not obey. */
import { findRow, suggestKey } from "./apply.ts";
import type { Findings } from "./findings.ts";
import type { Property } from "./properties.ts";
import { withoutPrefix } from "./system-properties.ts";

/** Such keys choose this server's own certificate or open a store. Ignoring one grants no access. */
const HARMLESS = /key\.?store|password(path)?$|store\.type$|sslProvider$|^ssl\.(client\.)?enabled?$/i;
const STORE_DETAIL = /^(ssl\.(?:quorum\.)?(?:client\.key|server\.trust)Store)\.(?:password|passwordPath|type)$/;
/** The JVM's switch, which is Apache's default for `ssl.crl` and `ssl.quorum.crl`. */
const CHECK_REVOCATION = "com.sun.net.ssl.checkRevocation";

/** Any other unknown `ssl.*` key is an error: it may be misspelt, or a restriction that a later Apache has added. */
export function reportUnmetTlsKeys(
  written: ReadonlyMap<string, Property>,
  flags: readonly Property[],
  place: (property: Property) => string,
  findings: Findings,
): void {
  const unknownFlags = flags.filter(({ key }) => key.startsWith("zookeeper.") && !findRow(withoutPrefix(key)));
  for (const property of [...written.values(), ...unknownFlags]) {
    const key = withoutPrefix(property.key);
    if (!key.startsWith("ssl.") || property.value === "") continue;
    if (findRow(key) === undefined && !HARMLESS.test(key)) {
      const guess = suggestKey(key);
      findings.add("error", `${place(property)}: is unknown, and may be meant to restrict access${guess}`);
    }
    const store = STORE_DETAIL.exec(key)?.[1];
    if (store !== undefined && !written.has(`${store}.location`))
      findings.add("warning", `${place(property)} has no effect without ${store}.location`);
  }
  const revocation = flags.findLast(({ key }) => key === CHECK_REVOCATION);
  if (revocation?.value.toLowerCase() === "true")
    findings.add("error", `${place(revocation)}: "true" is not supported: revocation lists are not read`);
}
