/**
 * The entries of a PKCS #12 file (RFC 7292), as Java's PKCS12KeyStore sees them. Node's `pfx` option needs a private key
 * and trusts its whole chain. node-forge's own reader rejects secret key entries and non-ASCII passwords.
 */
import { X509Certificate, createPrivateKey } from "node:crypto";
import type { KeyObject } from "node:crypto";
import { child, children, decode, encode, objectIdentifier, octets, Tag, tagOf } from "./der.ts";
import type { Element } from "./der.ts";
import { decrypt, UnsupportedAlgorithm } from "./pbe.ts";

export type Pkcs12Refusal =
  | { readonly kind: "malformed" | "password" }
  | { readonly kind: "unsupported"; readonly algorithm: string };
export interface Pkcs12Certificates {
  readonly kind: "certificates";
  /** The certificates of the trusted entries. */
  readonly certificates: readonly Buffer[];
  /** The first certificate of each key entry. */
  readonly ofKeys: readonly Buffer[];
}
export interface Pkcs12Identity {
  readonly kind: "identity";
  readonly key: KeyObject;
  /** The key's own certificate, followed by its issuers in order. Empty if the key has no certificate. */
  readonly chain: readonly X509Certificate[];
}

interface Bag {
  readonly type: string;
  readonly value: Element;
  /** The encoded values, by object identifier. */
  readonly attributes: ReadonlyMap<string, string>;
}

const DATA = "1.2.840.113549.1.7.1";
const ENCRYPTED_DATA = "1.2.840.113549.1.7.6";
const KEY_BAGS = ["1.2.840.113549.1.12.10.1.1", "1.2.840.113549.1.12.10.1.2"];
const CERTIFICATE_BAG = "1.2.840.113549.1.12.10.1.3";
const X509 = "1.2.840.113549.1.9.22.1";
const FRIENDLY_NAME = "1.2.840.113549.1.9.20";
const LOCAL_KEY_ID = "1.2.840.113549.1.9.21";
/** Oracle's attribute that makes a certificate a trusted entry. */
const TRUSTED_KEY_USAGE = "2.16.840.1.113894.746875.1.1";

class WrongPassword extends Error {}

export function readPkcs12Certificates(file: Buffer, password: string): Pkcs12Certificates | Pkcs12Refusal {
  return unlessRefused(() => {
    const bags = bagsOf(file, password);
    const certificates = bags.filter(isCertificate);
    const ofKey = ({ attributes }: Bag): Bag | undefined => {
      const link = attributes.has(LOCAL_KEY_ID) ? LOCAL_KEY_ID : FRIENDLY_NAME;
      return certificates.find((bag) => attributes.has(link) && bag.attributes.get(link) === attributes.get(link));
    };
    return {
      kind: "certificates",
      certificates: certificates.filter(({ attributes }) => attributes.has(TRUSTED_KEY_USAGE)).map(certificateOf),
      ofKeys: bags
        .filter(isKey)
        .flatMap((key) => ofKey(key) ?? [])
        .map(certificateOf),
    };
  });
}

/** The first private key and its chain. */
export function readPkcs12Identity(file: Buffer, password: string): Pkcs12Identity | Pkcs12Refusal {
  return unlessRefused(() => {
    const bags = bagsOf(file, password);
    const keyBag = bags.find(isKey);
    if (keyBag === undefined) throw new Error("no private key");
    const key = decryptKey(keyBag.value, password);
    const certificates = bags.filter(isCertificate).map((bag) => new X509Certificate(certificateOf(bag)));
    const chain: X509Certificate[] = [];
    let next = certificates.find((certificate) => certificate.checkPrivateKey(key));
    while (next !== undefined && !chain.includes(next)) {
      const last = next;
      chain.push(last);
      next = certificates.find((certificate) => certificate !== last && last.checkIssued(certificate));
    }
    return { kind: "identity", key, chain };
  });
}

function unlessRefused<Read>(read: () => Read): Read | Pkcs12Refusal {
  try {
    return read();
  } catch (error) {
    if (error instanceof UnsupportedAlgorithm) return { kind: "unsupported", algorithm: error.message };
    return { kind: error instanceof WrongPassword ? "password" : "malformed" };
  }
}

function bagsOf(file: Buffer, password: string): Bag[] {
  return children(safeOf(child(decode(file), 1), password))
    .flatMap((info) => children(safeOf(info, password)))
    .map((bag) => {
      const attributes = children(bag)[2];
      const entries = (attributes === undefined ? [] : children(attributes)).map(
        (attribute) => [objectIdentifier(child(attribute, 0)), encode(child(attribute, 1)).toString("hex")] as const,
      );
      return { type: objectIdentifier(child(bag, 0)), value: child(bag, 1, 0), attributes: new Map(entries) };
    });
}

/** The sequence in a ContentInfo, decrypted if need be. */
function safeOf(info: Element, password: string): Element {
  const [type, content] = [objectIdentifier(child(info, 0)), child(info, 1, 0)];
  if (type === DATA) return decode(octets(content));
  if (type !== ENCRYPTED_DATA) throw new UnsupportedAlgorithm(type);
  const clear = decrypt(child(content, 1, 1), octets(child(content, 1, 2)), password);
  try {
    const safe = decode(clear!);
    if (tagOf(safe) === Tag.sequence) return safe;
  } catch {
    // About one wrong password in 256 decrypts to bytes with valid padding.
  }
  throw new WrongPassword();
}

function decryptKey(info: Element, password: string): KeyObject {
  try {
    return createPrivateKey({ key: encode(info), format: "der", type: "pkcs8", passphrase: password });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ERR_OSSL_EVP_UNSUPPORTED") throw new WrongPassword();
    throw new UnsupportedAlgorithm(objectIdentifier(child(info, 0, 0)));
  }
}

function isKey({ type }: Bag): boolean {
  return KEY_BAGS.includes(type);
}

function isCertificate({ type, value }: Bag): boolean {
  return type === CERTIFICATE_BAG && objectIdentifier(child(value, 0)) === X509;
}

function certificateOf({ value }: Bag): Buffer {
  return octets(child(value, 1, 0));
}
