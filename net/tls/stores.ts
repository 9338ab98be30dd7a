/**
 * Loads key and trust stores. The format is detected from the content: keytool has written PKCS #12 into files named
 * `.jks` since Java 9, and Java reads either format under either type.
 */
import { X509Certificate } from "node:crypto";
import type { KeyObject } from "node:crypto";
import type { SecureContextOptions } from "node:tls";
import { decodeText } from "../system/decode.ts";
import { readSmallFile, readValueFile } from "../system/read-file.ts";
import { ExitCode, StartError } from "../system/start-error.ts";
import { decryptJksKey, isJks, readJks } from "./jks.ts";
import { readPkcs12Certificates, readPkcs12Identity } from "./pkcs12.ts";
import type { Pkcs12Refusal } from "./pkcs12.ts";
import { STORE_KEYS } from "./settings.ts";
import type { Store, TlsPrefix, TlsSettings } from "./settings.ts";

/** The configuration keys that settings came from, for messages. */
export interface TlsKeys {
  readonly prefix: TlsPrefix;
  readonly where: (key: string) => string;
}
/** A string says what the store lacks. */
type Loaded = SecureContextOptions | Pkcs12Refusal | string;

const PEM_CERTIFICATE = /-----BEGIN [A-Z0-9 ]*CERTIFICATE-----[^-]*(?:-----END [A-Z0-9 ]*CERTIFICATE-----)?/g;
const NO_TRUSTED_ENTRY =
  "holds no certificate that is marked as trusted; name a PEM file of the certificates to trust, or add them with keytool -importcert";

/** Empty if the store is not configured. Throws {@link StartError}. */
export function loadStore(store: Store, settings: TlsSettings, { prefix, where }: TlsKeys): SecureContextOptions {
  const file = settings[store];
  if (file === undefined) return {};
  const key = `${prefix}${STORE_KEYS[store]}`;
  const isKeyStore = key.endsWith("keyStore");
  const place = where(`${key}.location`);
  const refuse = (problem: string): never => {
    throw new StartError(`${place}: ${file}: ${problem}`, ExitCode.invocation);
  };
  const bytes = readSmallFile(file, place);
  const passwordFile = settings[`${store}PasswordPath`];
  const passwordKey = `${key}.${passwordFile === undefined ? "password" : "passwordPath"}`;
  const load = (password: string | undefined): Loaded => {
    try {
      return isKeyStore ? loadIdentity(bytes, password) : loadTrust(bytes, password, settings.adminPort !== undefined);
    } catch (error) {
      return `cannot be decoded: ${(error as Error).message}`;
    }
  };
  const text = passwordFile === undefined ? undefined : readValueFile(passwordFile, where(passwordKey));
  let loaded = load(text?.trimEnd() ?? settings[`${store}Password`]);
  // Java removes only the final line break, so a password may end in blanks.
  if (text !== undefined && typeof loaded !== "string" && "kind" in loaded) loaded = load(text.replace(/\n$/, ""));
  if (typeof loaded === "string") return refuse(loaded);
  if (!("kind" in loaded)) return loaded;
  if (loaded.kind === "unsupported") return refuse(`is encrypted with an unsupported algorithm (${loaded.algorithm})`);
  if (loaded.kind === "password") return refuse(`cannot be decrypted; correct ${passwordKey}`);
  return refuse(`is not a PEM, PKCS12 or JKS file${isKeyStore ? " with a private key" : ""}`);
}

function loadIdentity(bytes: Buffer, password = ""): Loaded {
  if (isJks(bytes)) {
    const entries = readJks(bytes, password);
    if (typeof entries === "string") return { kind: entries };
    const entry = entries.find(({ key }) => key !== undefined);
    if (entry === undefined) return "holds no private key";
    const key = decryptJksKey(entry.key!, password);
    return key === undefined ? "the key's password differs from the store's" : identity(key, entry.chain.map(toPem));
  }
  const pem = pemOf(bytes);
  if (pem !== undefined) {
    const missing = ["PRIVATE KEY", "CERTIFICATE"].find((part) => !pem.includes(`${part}-----`));
    if (missing !== undefined)
      return `holds no ${missing.toLowerCase()}; a PEM key store needs the key and its certificate in one file`;
    return { key: pem, cert: pem, passphrase: password };
  }
  const read = readPkcs12Identity(bytes, password);
  return read.kind === "identity" ? identity(read.key, read.chain.map(String)) : read;
}

function identity(key: KeyObject, chain: readonly string[]): Loaded {
  if (chain.length === 0) return "holds no certificate for its key";
  return { key: key.export({ type: "pkcs8", format: "pem" }), cert: chain.join("") };
}

/**
 * Apache trusts only the trusted certificate entries (PKIXParameters). On its admin port, Jetty also trusts the first
 * certificate of each key entry (TrustManagerFactory), which is `withKeyEntries`.
 */
function loadTrust(bytes: Buffer, password: string | undefined, withKeyEntries: boolean): Loaded {
  if (isJks(bytes)) {
    const entries = readJks(bytes, password);
    if (typeof entries === "string") return { kind: entries };
    const trusted = entries.filter(({ key }) => key === undefined || withKeyEntries);
    return trust(trusted.flatMap(({ chain }) => chain.slice(0, 1)).map(toPem), NO_TRUSTED_ENTRY);
  }
  const pem = pemOf(bytes);
  if (pem !== undefined) {
    const blocks = pem.match(PEM_CERTIFICATE) ?? [];
    // Node would skip a damaged certificate without an error.
    for (const block of blocks) toPem(block);
    return trust(blocks, "holds no certificate");
  }
  const read = readPkcs12Certificates(bytes, password ?? "");
  if (read.kind !== "certificates") return read;
  return trust([...read.certificates, ...(withKeyEntries ? read.ofKeys : [])].map(toPem), NO_TRUSTED_ENTRY);
}

/** As in Java, each is a trust anchor: a root, an intermediate CA or a pinned leaf. */
function trust(ca: string[], ifEmpty: string): Loaded {
  return ca.length === 0 ? ifEmpty : { ca, allowPartialTrustChain: true };
}

/** The certificates of a loaded key store, its own first. */
export function chainOf({ cert }: SecureContextOptions): X509Certificate[] {
  return (String(cert ?? "").match(PEM_CERTIFICATE) ?? []).map((pem) => new X509Certificate(pem));
}

/** The text of a PEM file. Undefined for any other file. */
function pemOf(bytes: Buffer): string | undefined {
  const text = decodeText(bytes);
  return text.includes("-----BEGIN ") ? text : undefined;
}

function toPem(certificate: Buffer | string): string {
  return new X509Certificate(certificate).toString();
}
