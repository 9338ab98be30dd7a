/**
 * ASN.1 through node-forge, whose bytes are Latin-1 strings. Every function throws on malformed input. Its version 2 calls
 * `require("crypto")` as it loads, which fails in a bundle that is an ES module. So package.json has version 1.
 */
import type * as Forge from "node-forge";
// @ts-expect-error Only the whole package has types, and it takes five times as long to load.
import asn1Module from "node-forge/lib/asn1.js";

export type Element = Forge.asn1.Asn1;

const asn1 = asn1Module as Omit<typeof Forge.asn1, "fromDer"> & {
  fromDer(bytes: string, options: { parseAllBytes: boolean; decodeBitStrings: boolean }): Element;
};

export const Tag = {
  objectIdentifier: 0x06,
  sequence: 0x10,
  bmpString: 0x1e,
  explicit0: 0x80,
  explicit3: 0x83,
} as const;

/** The first element in `bytes`, DER or BER. Some tools leave padding after it. */
export function decode(bytes: Buffer): Element {
  return asn1.fromDer(bytes.toString("latin1"), { parseAllBytes: false, decodeBitStrings: false });
}

export function encode(element: Element): Buffer {
  return Buffer.from(asn1.toDer(element).getBytes(), "latin1");
}

/** Class and number, without the bit for constructed elements. */
export function tagOf({ tagClass, type }: Element): number {
  return tagClass | type;
}

export function children(element: Element | undefined): Element[] {
  if (!Array.isArray(element?.value)) throw new Error("expected a constructed ASN.1 element");
  return element.value;
}

/** The element at `path`, a list of child indexes. */
export function child(element: Element, ...path: number[]): Element {
  const found = path.reduce<Element | undefined>((parent, index) => children(parent)[index], element);
  if (found === undefined) throw new Error("an ASN.1 element is missing");
  return found;
}

/** The content of a primitive element, or of a string that comes in pieces. */
export function octets(element: Element): Buffer {
  const { value } = element;
  if (Array.isArray(value)) return Buffer.concat(value.map(octets));
  return tagOf(element) === Tag.bmpString ? Buffer.from(value, "utf16le").swap16() : Buffer.from(value, "latin1");
}

/** In dotted form. */
export function objectIdentifier(element: Element): string {
  if (tagOf(element) !== Tag.objectIdentifier) throw new Error("expected an ASN.1 object identifier");
  return asn1.derToOid(octets(element).toString("latin1"));
}
