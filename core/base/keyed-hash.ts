/**
 * The hash of every table whose keys a client or a peer chooses: HalfSipHash-1-3. Without its key, no client can choose
 * entries that share a bucket. A host sets a secret key for its process; the simulator keeps the default.
 *
 * Only speed may depend on a hash: no table is iterated in the order of its buckets, and no hash leaves the process.
 */
import { invariant } from "../invariant.ts";

export interface HashKey {
  readonly low: number;
  readonly high: number;
}

export const HASH_KEY_BYTES = 8;

let current: HashKey = { low: 0, high: 0 };

/** Sets the key of the hash tables that are made from now on: 8 secret random bytes. Call it before making a server. */
export function setHashKey(bytes: Uint8Array): void {
  invariant(bytes.length === HASH_KEY_BYTES, "a hash key has 8 bytes");
  current = { low: wordAt(bytes, 0), high: wordAt(bytes, 4) };
}

/** The key for a new table, which must keep it. */
export function hashKey(): HashKey {
  return current;
}

/** SipHash's four words after the whole words of the last input, and how many of those there were. */
const state = new Int32Array(5);

/** The hash of `bytes[0..length)`, as a signed 32-bit integer. */
export function hashBytes(key: HashKey, bytes: Uint8Array, length: number): number {
  begin(key);
  return extend(bytes, length);
}

/** The hash of `bytes[0..length)` for each of the ascending `lengths`, in one pass. */
export function hashPrefixes(key: HashKey, bytes: Uint8Array, lengths: readonly number[]): number[] {
  begin(key);
  return lengths.map((length) => extend(bytes, length));
}

export function hashText(key: HashKey, text: string): number {
  return hashBytes(key, codeUnitsOf(text), 2 * text.length);
}

/** {@link hashText} of `text.slice(0, length)` for each of the ascending `lengths`, in one pass. */
export function hashTextPrefixes(key: HashKey, text: string, lengths: readonly number[]): number[] {
  const bytes = codeUnitsOf(text);
  begin(key);
  return lengths.map((length) => extend(bytes, 2 * length));
}

let units = new Uint16Array(0);
let unitBytes = new Uint8Array(0);

/** Valid until the next call. */
function codeUnitsOf(text: string): Uint8Array {
  if (text.length > units.length) {
    units = new Uint16Array(2 * text.length);
    unitBytes = new Uint8Array(units.buffer);
  }
  const into = units;
  for (let i = 0; i < text.length; i++) into[i] = text.charCodeAt(i);
  return unitBytes;
}

const NUMBER_BYTES = new Uint8Array(8);
const AS_DOUBLE = new Float64Array(NUMBER_BYTES.buffer);
const AS_LONG = new BigInt64Array(NUMBER_BYTES.buffer);

/** Of a bigint, only the low 64 bits count. */
export function hashNumber(key: HashKey, value: number | bigint): number {
  if (typeof value === "bigint") AS_LONG[0] = value;
  // Adding 0 turns -0 into 0.
  else AS_DOUBLE[0] = value + 0;
  return hashBytes(key, NUMBER_BYTES, 8);
}

function begin({ low, high }: HashKey): void {
  state[0] = low;
  state[1] = high;
  state[2] = low ^ 0x6c796765;
  state[3] = high ^ 0x74656462;
  state[4] = 0;
}

/** One round for each whole word, one for the rest with the length, and three to finish. */
function extend(bytes: Uint8Array, length: number): number {
  let v0 = state[0]!;
  let v1 = state[1]!;
  let v2 = state[2]!;
  let v3 = state[3]!;
  const words = length >>> 2;
  for (let i = state[4]!; i < words + 4; i++) {
    let word = 0;
    if (i < words) word = wordAt(bytes, i << 2);
    else if (i === words) {
      state[0] = v0;
      state[1] = v1;
      state[2] = v2;
      state[3] = v3;
      state[4] = words;
      word = length << 24;
      for (let at = i << 2; at < length; at++) word |= bytes[at]! << ((at & 3) << 3);
    } else if (i === words + 1) v2 ^= 0xff;
    v3 ^= word;
    v0 = (v0 + v1) | 0;
    v1 = ((v1 << 5) | (v1 >>> 27)) ^ v0;
    v0 = (v0 << 16) | (v0 >>> 16);
    v2 = (v2 + v3) | 0;
    v3 = ((v3 << 8) | (v3 >>> 24)) ^ v2;
    v0 = (v0 + v3) | 0;
    v3 = ((v3 << 7) | (v3 >>> 25)) ^ v0;
    v2 = (v2 + v1) | 0;
    v1 = ((v1 << 13) | (v1 >>> 19)) ^ v2;
    v2 = (v2 << 16) | (v2 >>> 16);
    v0 ^= word;
  }
  return v1 ^ v3;
}

function wordAt(bytes: Uint8Array, at: number): number {
  return bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24);
}
