/** Password-based decryption of the parts of a PKCS #12 file. */
import { createDecipheriv, pbkdf2Sync } from "node:crypto";
import type * as Forge from "node-forge";
import { requirePackage } from "../system/package-files.ts";
import { child, children, objectIdentifier, octets, Tag, tagOf } from "./der.ts";
import type { Element } from "./der.ts";

const PBES2 = "1.2.840.113549.1.5.13";
const PBKDF2 = "1.2.840.113549.1.5.12";
/** SHA-1 with triple DES or 40-bit RC2, as Java 8, OpenSSL 1, Windows and cert-manager write. */
const LEGACY_SCHEMES = ["1.2.840.113549.1.12.1.3", "1.2.840.113549.1.12.1.6"];
const HASHES: Readonly<Record<string, string>> = {
  "1.2.840.113549.2.7": "sha1",
  "1.2.840.113549.2.8": "sha224",
  "1.2.840.113549.2.9": "sha256",
  "1.2.840.113549.2.10": "sha384",
  "1.2.840.113549.2.11": "sha512",
};
const CIPHERS: Readonly<Record<string, readonly [name: string, keyLength: number]>> = {
  "2.16.840.1.101.3.4.1.2": ["aes-128-cbc", 16],
  "2.16.840.1.101.3.4.1.22": ["aes-192-cbc", 24],
  "2.16.840.1.101.3.4.1.42": ["aes-256-cbc", 32],
  "1.2.840.113549.3.7": ["des-ede3-cbc", 24],
};
/** More would only keep the process busy: Java writes 10,000, OpenSSL 2,048. */
const ITERATIONS_MAX = 10_000_000;

/** Its message is the algorithm's object identifier. */
export class UnsupportedAlgorithm extends Error {}

/** Undefined if the padding shows that the password is wrong. Throws on malformed parameters. */
export function decrypt(algorithm: Element, bytes: Buffer, password: string): Buffer | undefined {
  const [scheme, parameters] = [objectIdentifier(child(algorithm, 0)), child(algorithm, 1)];
  if (scheme === PBES2) return decryptPbes2(parameters, bytes, password);
  if (LEGACY_SCHEMES.includes(scheme)) return decryptLegacy(scheme, parameters, bytes, password);
  throw new UnsupportedAlgorithm(scheme);
}

/** With Node's crypto: node-forge's PBKDF2 is JavaScript, and a reload runs on the event loop. */
function decryptPbes2(parameters: Element, bytes: Buffer, password: string): Buffer | undefined {
  const [derivation, encryption] = [child(parameters, 0), child(parameters, 1)];
  lookUp({ [PBKDF2]: true }, derivation);
  const [cipher, keyLength] = lookUp(CIPHERS, encryption);
  // Search for the PRF, because the optional key length may come before it.
  const prf = children(child(derivation, 1)).find((element) => tagOf(element) === Tag.sequence);
  const iterations = Number.parseInt(octets(child(derivation, 1, 1)).toString("hex"), 16);
  if (iterations > ITERATIONS_MAX) throw new Error("too many iterations");
  const salt = octets(child(derivation, 1, 0));
  const key = pbkdf2Sync(password, salt, iterations, keyLength, prf === undefined ? "sha1" : lookUp(HASHES, prf));
  const decipher = createDecipheriv(cipher, key, octets(child(encryption, 1)));
  try {
    return Buffer.concat([decipher.update(bytes), decipher.final()]);
  } catch {
    return undefined;
  }
}

/** With node-forge: Node has neither this key derivation nor, without a start-up flag, RC2. */
function decryptLegacy(scheme: string, parameters: Element, bytes: Buffer, password: string): Buffer | undefined {
  const { pbe, util } = loadForge(scheme) as typeof Forge & {
    pbe: { getCipher(scheme: string, parameters: Element, password: string): Forge.cipher.BlockCipher };
  };
  const cipher = pbe.getCipher(scheme, parameters, password);
  cipher.update(util.createBuffer(bytes.toString("latin1")));
  return cipher.finish() ? Buffer.from(cipher.output.getBytes(), "latin1") : undefined;
}

function loadForge(scheme: string): unknown {
  try {
    return requirePackage("node-forge");
  } catch {
    throw new UnsupportedAlgorithm(`${scheme}, unless the package node-forge is installed beside the bundle`);
  }
}

function lookUp<T>(table: Readonly<Record<string, T>>, algorithm: Element): T {
  const identifier = objectIdentifier(child(algorithm, 0));
  const found = table[identifier];
  if (found === undefined) throw new UnsupportedAlgorithm(identifier);
  return found;
}
