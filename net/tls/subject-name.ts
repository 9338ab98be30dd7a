/**
 * Formats a certificate's subject by RFC 2253, exactly as Java's X500Principal.getName() does, because that text is the
 * id in `x509` ACLs. Node offers only OpenSSL's format.
 */

import { child, children, decode, encode, objectIdentifier, octets, Tag, tagOf } from "./der.ts";
import type { Element } from "./der.ts";

/** Attribute types that RFC 2253 names; all others are printed by number. */
const NAMES: Readonly<Record<string, string>> = {
  "2.5.4.3": "CN",
  "2.5.4.6": "C",
  "2.5.4.7": "L",
  "2.5.4.8": "ST",
  "2.5.4.9": "STREET",
  "2.5.4.10": "O",
  "2.5.4.11": "OU",
  "0.9.2342.19200300.100.1.25": "DC",
  "0.9.2342.19200300.100.1.1": "UID",
};

/** `certificate` is in DER. Undefined when it is not understood. */
export function subjectName(certificate: Buffer): string | undefined {
  try {
    const body = child(decode(certificate), 0);
    // [0] version is optional; then serial number, algorithm, issuer, validity, subject.
    const subject = child(body, tagOf(child(body, 0)) === Tag.explicit0 ? 5 : 4);
    const parts = children(subject).map((part) => children(part).map(printAttribute).join("+"));
    return parts.reverse().join(",");
  } catch {
    return undefined;
  }
}

function printAttribute(attribute: Element): string {
  const [number, value] = [objectIdentifier(child(attribute, 0)), child(attribute, 1)];
  const name = NAMES[number];
  const text = name === undefined ? undefined : decodeText(value);
  if (text === undefined) return `${name ?? number}=#${encode(value).toString("hex")}`;
  return `${name}=${escapeText(text)}`;
}

function escapeText(text: string): string {
  return text
    .replace(/[,=+<>#;"\\]/g, "\\$&")
    .replaceAll("\0", "\\00")
    .replace(/^ +| +$/g, (blanks) => blanks.replaceAll(" ", "\\ "));
}

/** PrintableString, UTF8String, T61String, IA5String, GeneralString, BMPString. */
const TEXTS = [0x13, 0x0c, 0x14, 0x16, 0x1b, 0x1e];

/** Java decodes every string type as UTF-8, even T61String, GeneralString and BMPString. */
function decodeText(value: Element): string | undefined {
  return TEXTS.includes(tagOf(value)) ? octets(value).toString("utf8") : undefined;
}
