/** What stored ephemeral owners mean (Java: EphemeralType, EphemeralTypeEmulate353). */
import { expect, test } from "vitest";
import {
  CONTAINER_OWNER,
  isKnownOwner,
  OwnerKind,
  ownerHigh,
  ownerKindOf,
  ownerLow,
  ownerOf,
  ttlOf,
  ttlOwner,
} from "../../../core/tree/owner.ts";
import { TTL_MAX } from "../../../core/protocol/txns.ts";

const PLAIN = { extendedTypes: false, emulate353: false };
const EXTENDED = { extendedTypes: true, emulate353: false };
const EMULATE353 = { extendedTypes: true, emulate353: true };
const TTL_OWNER = BigInt.asIntN(64, 0xff00_0000_0000_1388n);
const OLD_TTL_OWNER = BigInt.asIntN(64, 0x8000_0000_0000_1388n);

function kind(owner: bigint, options: typeof PLAIN): OwnerKind {
  return ownerKindOf(ownerHigh(owner), ownerLow(owner), options);
}

test("ephemeralOwner: the value is decoded as no owner, a session, a container or a TTL", () => {
  expect(kind(0n, EXTENDED)).toBe(OwnerKind.none);
  expect(kind(0x0100_0000_0000_0001n, EXTENDED)).toBe(OwnerKind.session);
  expect(kind(0x0100_0000_0000_0001n, EMULATE353)).toBe(OwnerKind.session);
  expect(kind(-5n << 40n, PLAIN)).toBe(OwnerKind.session);
  expect([PLAIN, EXTENDED, EMULATE353].map((options) => kind(CONTAINER_OWNER, options))).toEqual([2, 2, 2]);
  expect([PLAIN, EXTENDED, EMULATE353].map((options) => kind(TTL_OWNER, options))).toEqual([1, 3, 3]);
  expect([PLAIN, EXTENDED, EMULATE353].map((options) => kind(OLD_TTL_OWNER, options))).toEqual([1, 1, 3]);
});

test("ephemeralOwner: a TTL round-trips through its encoding", () => {
  for (const options of [EXTENDED, EMULATE353]) {
    for (const ttl of [1, 5000, 2 ** 32 + 7, TTL_MAX]) {
      const owner = ttlOwner(ttl, options)!;
      expect(ttlOf(ownerHigh(owner), ownerLow(owner), options)).toBe(ttl);
      expect(kind(owner, options)).toBe(OwnerKind.ttl);
    }
  }
  expect([TTL_OWNER, OLD_TTL_OWNER + 2n ** 44n].map((owner) => ttlOf(ownerHigh(owner), 5000, EMULATE353))).toEqual([
    5000,
    2 ** 44 + 5000,
  ]);
  expect(ttlOwner(5000, EXTENDED)).toBe(TTL_OWNER);
  expect(ttlOwner(5000, EMULATE353)).toBe(OLD_TTL_OWNER);
  expect([0, -1, TTL_MAX + 1, Number.NaN].map((ttl) => ttlOwner(ttl, EXTENDED))).toEqual(Array(4).fill(undefined));
});

test("ephemeralOwner: an undefined extended type is unknown, unless extended types are off or those of 3.5.3", () => {
  const owner = BigInt.asIntN(64, 0xff00_0100_0000_0001n);
  const known = [PLAIN, EXTENDED, EMULATE353].map((options) => isKnownOwner(ownerHigh(owner), options));
  expect([...known, isKnownOwner(ownerHigh(TTL_OWNER), EXTENDED)]).toEqual([true, false, true, true]);
});

test("ephemeralOwner: the value round-trips through two 32-bit halves", () => {
  for (const owner of [0n, 1n, -1n, 0x8000_0000n, 0xffff_ffffn, CONTAINER_OWNER, 2n ** 63n - 1n]) {
    expect(ownerOf(ownerHigh(owner), ownerLow(owner))).toBe(owner);
  }
});
