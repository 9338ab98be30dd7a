/**
 * A session's password follows from its id, so any server can check it without storing it.
 *
 * - The public password is Apache's: 16 bytes from java.util.Random, which a mixed ensemble must reproduce exactly (Java:
 *   ZooKeeperServer.generatePasswd). Any client can compute it.
 * - The secret password is an HMAC of the id. password-state.ts decides which kind is in use.
 */
import { hmac } from "@noble/hashes/hmac.js";
import { sha256 } from "@noble/hashes/sha2.js";
import type { SessionId } from "../base/ids.ts";

const PASSWORD_BYTES = 16;

const SECRET = 0xb3415c00n;
/** java.util.Random's multiplier 0x5DEECE66D and 48-bit state, in halves of 24 bits: products stay exact. */
const MULTIPLIER_HIGH = 0x5de;
const MULTIPLIER_LOW = 0xece66d;
const MULTIPLIER = 0x5deece66dn;
const INCREMENT = 0xb;
const TWO_24 = 0x1000000;

export function publicPassword(session: SessionId): Uint8Array {
  const seed = BigInt.asUintN(48, session ^ SECRET ^ MULTIPLIER);
  let high = Number(seed >> 24n);
  let low = Number(seed & 0xffffffn);
  const password = new Uint8Array(PASSWORD_BYTES);
  for (let i = 0; i < PASSWORD_BYTES; i += 4) {
    const product = low * MULTIPLIER_LOW + INCREMENT;
    high = (high * MULTIPLIER_LOW + low * MULTIPLIER_HIGH + Math.floor(product / TWO_24)) % TWO_24;
    low = product % TWO_24;
    // Bits 16 to 47 of the state, the lowest byte first.
    password[i] = low >>> 16;
    password[i + 1] = high;
    password[i + 2] = high >>> 8;
    password[i + 3] = high >>> 16;
  }
  return password;
}

/** The secret passwords of `key`, which is in hexadecimal: the first half of HMAC-SHA256 over the id's eight bytes. */
export function secretPasswords(key: string): (session: SessionId) => Uint8Array {
  const keyed = hmac.create(sha256, Uint8Array.fromHex(key));
  const scratch = keyed.clone();
  const id = new Uint8Array(8);
  const view = new DataView(id.buffer);
  const digest = new Uint8Array(keyed.outputLen);
  return (session) => {
    view.setBigInt64(0, session);
    keyed._cloneInto(scratch).update(id).digestInto(digest);
    return digest.slice(0, PASSWORD_BYTES);
  };
}

/** Its time does not depend on where the two differ. */
export function isSamePassword(expected: Uint8Array, given: Uint8Array | null): boolean {
  if (given?.length !== expected.length) return false;
  let difference = 0;
  for (let i = 0; i < expected.length; i++) difference |= expected[i]! ^ given[i]!;
  return difference === 0;
}
