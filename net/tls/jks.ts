/** Reads Java's JKS key store format. Java: sun.security.provider.JavaKeyStore, KeyProtector. */
import { createHash, createPrivateKey } from "node:crypto";
import type { KeyObject } from "node:crypto";
import { Reader } from "../../core/jute/reader.ts";
import { child, decode, octets } from "./der.ts";

export interface JksEntry {
  /** An EncryptedPrivateKeyInfo. Undefined for a trusted certificate. */
  readonly key: Buffer | undefined;
  /** DER certificates, leaf first. */
  readonly chain: readonly Buffer[];
}

const SHA1_BYTES = 20;
const PRIVATE_KEY = 1;
const TRUSTED_CERTIFICATE = 2;
/** The format mixes this constant into its integrity hash. */
const HASH_SALT = Buffer.from("Mighty Aphrodite");

export function isJks(file: Buffer): boolean {
  return file.toString("hex", 0, 4) === "feedfeed";
}

/** Without a password the integrity hash is not checked, as in Java. */
export function readJks(file: Buffer, password: string | undefined): JksEntry[] | "malformed" | "password" {
  if (file.length < 12 + SHA1_BYTES) return "malformed";
  const body = file.subarray(0, -SHA1_BYTES);
  const r = new Reader(body, 4);
  const skipText = (): void => {
    for (let left = ((r.byte() & 0xff) << 8) | (r.byte() & 0xff); left > 0 && !r.failed; left--) r.byte();
  };
  const bytes = (): Buffer => Buffer.from(r.buffer() ?? []);
  const version = r.int();
  const entries: JksEntry[] = [];
  for (let left = r.int(); left > 0 && !r.failed; left--) {
    const tag = r.int();
    if (tag !== PRIVATE_KEY && tag !== TRUSTED_CERTIFICATE) return "malformed";
    skipText(); // alias
    r.int64(); // creation time
    const key = tag === PRIVATE_KEY ? bytes() : undefined;
    const chain: Buffer[] = [];
    for (let count = key === undefined ? 1 : r.int(); count > 0 && !r.failed; count--) {
      if (version > 1) skipText(); // certificate type
      chain.push(bytes());
    }
    entries.push({ key, chain });
  }
  if (r.failed) return "malformed";
  return password === undefined || hash(password, HASH_SALT, body).equals(file.subarray(-SHA1_BYTES))
    ? entries
    : "password";
}

/** Undefined if the password is wrong. The content is a salt, the key XORed with a SHA-1 chain, and a check value. */
export function decryptJksKey(info: Buffer, password: string): KeyObject | undefined {
  let content: Buffer;
  try {
    content = octets(child(decode(info), 1));
  } catch {
    return undefined;
  }
  const key = Buffer.from(content.subarray(SHA1_BYTES, -SHA1_BYTES));
  let stream = content.subarray(0, SHA1_BYTES);
  for (let i = 0; i < key.length; i++) {
    if (i % SHA1_BYTES === 0) stream = hash(password, stream);
    key[i]! ^= stream[i % SHA1_BYTES]!;
  }
  if (!hash(password, key).equals(content.subarray(-SHA1_BYTES))) return undefined;
  return createPrivateKey({ key, format: "der", type: "pkcs8" });
}

function hash(password: string, ...parts: Buffer[]): Buffer {
  return createHash("sha1")
    .update(Buffer.concat([Buffer.from(password, "utf16le").swap16(), ...parts]))
    .digest();
}
