/** The hashes of the `digest` scheme: those that both the JDK's MessageDigest and Node have. */
import { md5, sha1 } from "@noble/hashes/legacy.js";
import { sha224, sha256, sha384, sha512, sha512_224, sha512_256 } from "@noble/hashes/sha2.js";
import { sha3_224, sha3_256, sha3_384, sha3_512, shake128_32, shake256_64 } from "@noble/hashes/sha3.js";
import type { DigestAlgorithm } from "../config.ts";

interface Algorithm {
  readonly hash: (bytes: Uint8Array) => Uint8Array;
  /** The JDK's other names for it, in upper case. */
  readonly aliases: readonly string[];
  /** The options that select it in `openssl dgst`. */
  readonly openssl: string;
}

/** The JDK takes an object identifier as a name, with and without a prefix. */
function oid(identifier: string): string[] {
  return [identifier, `OID.${identifier}`];
}
function nist(arc: number): string[] {
  return oid(`2.16.840.1.101.3.4.2.${arc}`);
}

export const DIGEST_ALGORITHMS: Readonly<Record<DigestAlgorithm, Algorithm>> = {
  SHA1: { hash: sha1, aliases: ["SHA", "SHA-1", ...oid("1.3.14.3.2.26")], openssl: "-sha1" },
  "SHA-224": { hash: sha224, aliases: ["SHA224", ...nist(4)], openssl: "-sha224" },
  "SHA-256": { hash: sha256, aliases: ["SHA256", ...nist(1)], openssl: "-sha256" },
  "SHA-384": { hash: sha384, aliases: ["SHA384", ...nist(2)], openssl: "-sha384" },
  "SHA-512": { hash: sha512, aliases: ["SHA512", ...nist(3)], openssl: "-sha512" },
  "SHA-512/224": { hash: sha512_224, aliases: ["SHA512/224", ...nist(5)], openssl: "-sha512-224" },
  "SHA-512/256": { hash: sha512_256, aliases: ["SHA512/256", ...nist(6)], openssl: "-sha512-256" },
  "SHA3-224": { hash: sha3_224, aliases: nist(7), openssl: "-sha3-224" },
  "SHA3-256": { hash: sha3_256, aliases: nist(8), openssl: "-sha3-256" },
  "SHA3-384": { hash: sha3_384, aliases: nist(9), openssl: "-sha3-384" },
  "SHA3-512": { hash: sha3_512, aliases: nist(10), openssl: "-sha3-512" },
  "SHAKE128-256": { hash: shake128_32, aliases: ["SHAKE128", ...nist(11)], openssl: "-shake128 -xoflen 32" },
  "SHAKE256-512": { hash: shake256_64, aliases: ["SHAKE256", ...nist(12)], openssl: "-shake256 -xoflen 64" },
  MD5: { hash: md5, aliases: oid("1.2.840.113549.2.5"), openssl: "-md5" },
};

export const DIGEST_ALGORITHM_NAMES: readonly DigestAlgorithm[] = Object.keys(DIGEST_ALGORITHMS) as DigestAlgorithm[];

/** Case does not matter, as in the JDK. */
export function digestAlgorithmNamed(name: string): DigestAlgorithm | undefined {
  const upper = name.toUpperCase();
  return DIGEST_ALGORITHM_NAMES.find((each) => each === upper || DIGEST_ALGORITHMS[each].aliases.includes(upper));
}
