import { expect, test, vi } from "vitest";
import { checkAcl, fixupAcl, maskDigestIds, NO_IDS } from "../../../core/auth/acl.ts";
import { AuthProviders } from "../../../core/auth/providers.ts";
import { DEFAULT_SERVER_CONFIG } from "../../../core/config.ts";
import { Code } from "../../../core/protocol/codes.ts";
import { CREATOR_ALL_ACL, OPEN_ACL_UNSAFE, Perms, READ_ACL_UNSAFE } from "../../../core/protocol/data.ts";
import type { Acl, Id, RawAcl } from "../../../core/protocol/data.ts";
import { secondsOf } from "../../support/seconds-of.ts";

const AUTH = new AuthProviders({ ...DEFAULT_SERVER_CONFIG.auth, extraSchemes: ["x509", "sasl"] });
const IP: Id = { scheme: "ip", id: "10.0.0.7" };
const BOB: Id = { scheme: "digest", id: "bob:hash" };

function entry(perms: number, scheme: string, id: string): Acl {
  return { perms, scheme, id };
}
function may(acl: readonly Acl[], perm: number, ids: readonly Id[] = [IP]): boolean {
  return checkAcl(AUTH, acl, perm, ids, false);
}
function fixup(acl: readonly RawAcl[] | null, ids: readonly Id[] = [IP]): readonly Acl[] | number {
  return fixupAcl(AUTH, acl, ids);
}

test("ACL: a world entry grants its permissions to every client, and no others", () => {
  expect(may(OPEN_ACL_UNSAFE, Perms.ADMIN)).toBe(true);
  expect(may(READ_ACL_UNSAFE, Perms.READ)).toBe(true);
  expect(may(READ_ACL_UNSAFE, Perms.WRITE)).toBe(false);
  expect(may(READ_ACL_UNSAFE, Perms.READ, NO_IDS)).toBe(true);
  expect(may([entry(Perms.ALL, "digest", "anyone")], Perms.READ, NO_IDS)).toBe(false);
  expect(may([entry(Perms.ALL, "world", "bob")], Perms.READ, NO_IDS)).toBe(false);
});

test("ACL: a check for several permissions passes if any one is granted", () => {
  expect(may(READ_ACL_UNSAFE, Perms.READ | Perms.ADMIN)).toBe(true);
});

test("ACL: the permissions of one entry do not apply to the id of another", () => {
  const acl = [entry(Perms.READ, "digest", "bob:hash"), entry(Perms.WRITE, "digest", "eve:hash")];
  expect(may(acl, Perms.WRITE, [IP, BOB])).toBe(false);
  expect(may(acl, Perms.READ, [IP, BOB])).toBe(true);
});

test("ACL: an empty list, skipACL and the super user pass every check", () => {
  const closed = [entry(0, "world", "anyone")];
  expect(may([], Perms.WRITE)).toBe(true);
  expect(may(closed, Perms.WRITE)).toBe(false);
  expect(checkAcl(AUTH, closed, Perms.WRITE, [], true)).toBe(true);
  expect(may(closed, Perms.WRITE, [{ scheme: "super", id: "" }])).toBe(true);
});

test("ACL: an entry matches only an id of the same auth scheme", () => {
  expect(may([entry(31, "ip", "10.0.0.0/24")], Perms.READ)).toBe(true);
  expect(may([entry(31, "ip", "10.0.1.0/24")], Perms.READ)).toBe(false);
  expect(may([entry(31, "x509", "bob:hash")], Perms.READ, [BOB])).toBe(false);
  expect(may([entry(31, "gone", "x")], Perms.READ, [{ scheme: "gone", id: "x" }])).toBe(false);
});

test("ACL: a list is stored as given, except that duplicate entries are dropped", () => {
  const acl = [
    entry(1, "digest", "a:b"),
    entry(31, "world", "anyone"),
    entry(1, "digest", "a:b"),
    entry(255, "ip", "::1"),
  ];
  expect(fixup(acl)).toEqual([acl[0], acl[1], acl[3]]);
  expect(fixup([entry(0, "world", "anyone")])).toEqual([entry(0, "world", "anyone")]);
});

test.each<[string, RawAcl[] | null]>([
  ["null", null],
  ["empty", []],
  ["with a null scheme", [{ perms: 1, scheme: null, id: "x" }]],
  ["with the world under another id", [entry(31, "world", "unknown")]],
  ["of an unknown scheme", [entry(31, "nonsense", "x")]],
  ["of an unknown scheme with a null id", [{ perms: 1, scheme: "nonsense", id: null }]],
  ["of scheme super", [entry(31, "super", "")]],
  ["with a digest that is none", [entry(31, "digest", "a")]],
  ["with auth and no authenticated user", [...CREATOR_ALL_ACL]],
  ["with anyone as a digest", [entry(31, "digest", "anyone")]],
  ["with a null scheme behind a good entry", [entry(31, "world", "anyone"), { perms: 1, scheme: null, id: "x" }]],
  ["with a bad entry that reads like a good one", [entry(1, "digest", "a id b:c"), entry(1, "digest id a", "b:c")]],
  ["with a bad entry behind a good one", [entry(31, "world", "anyone"), entry(31, "ip", "x")]],
])("ACL: a list that is %s is invalid", (_what, acl) => {
  expect(fixup(acl)).toBe(Code.INVALIDACL);
});

test("ACL: a null id is a marshalling error, except in the auth scheme, which ignores the id", () => {
  for (const scheme of ["world", "digest", "ip", "x509"]) {
    expect(fixup([{ perms: 1, scheme, id: null }]), scheme).toBe(Code.MARSHALLINGERROR);
  }
  const afterWordNull = ["null", null].map((id) => ({ perms: 1, scheme: "sasl", id }));
  expect(fixup(afterWordNull)).toBe(Code.MARSHALLINGERROR);
  expect(fixup([{ perms: 1, scheme: "auth", id: null }], [BOB])).toEqual([entry(1, "digest", "bob:hash")]);
});

test("ACL: an auth entry expands to one entry per authenticated id, excluding the IP address", () => {
  const alice: Id = { scheme: "x509", id: "CN=alice" };
  expect(fixup(CREATOR_ALL_ACL, [IP, BOB, { scheme: "super", id: "" }, alice])).toEqual([
    entry(31, "digest", "bob:hash"),
    entry(31, "x509", "CN=alice"),
  ]);
});

test("ACL: expanding an auth entry may duplicate an explicit entry", () => {
  const acl = [entry(31, "digest", "bob:hash"), ...CREATOR_ALL_ACL];
  expect(fixup(acl, [BOB])).toEqual([entry(31, "digest", "bob:hash"), entry(31, "digest", "bob:hash")]);
});

test("ACL: entries whose concatenated scheme and id are equal are not duplicates", () => {
  const acl = [entry(1, "ip", "1.2.3.4"), entry(1, "digest", "a:b"), entry(11, "ip", "1.2.3.4")];
  expect(fixup(acl)).toEqual(acl);
});

test("ACL: a packet-sized list is validated quickly, and the expansion of auth entries is bounded", () => {
  const many = Array.from({ length: 60_000 }, (_, i) => entry(i, "auth", ""));
  const ids = Array.from({ length: 100 }, (_, i) => ({ scheme: "digest", id: `user${i}:hash` }));
  expect(fixup(many, ids)).toBe(Code.INVALIDACL);
  expect(fixup(many, [BOB])).toHaveLength(60_000);
});

test("ACL: a long list is scanned once per connection, and results are not shared between connections", () => {
  const acl = Array.from({ length: 50_000 }, (_, i) => entry(Perms.READ, "ip", `10.1.${i >> 8}.${i & 255}`));
  const [stranger, known]: Id[][] = [[IP], [{ scheme: "ip", id: "10.1.100.1" }]];
  const ask = (): void => {
    for (let i = 0; i < 3000; i++) {
      expect([may(acl, Perms.READ, stranger), may(acl, Perms.READ, known), may(acl, Perms.WRITE, known)]).toEqual([
        false,
        true,
        false,
      ]);
    }
  };
  expect(secondsOf(ask)).toBeLessThan(10);
  expect(may([...acl, entry(Perms.READ, "world", "anyone")], Perms.READ, stranger)).toBe(true);
});

test("ACL: a short list is not scanned repeatedly for a connection with many ids", () => {
  const acl = Array.from({ length: 60 }, (_, i) => entry(Perms.READ, "digest", `owner${i}:hash`));
  const ids = Array.from({ length: 1500 }, (_, i) => ({ scheme: "digest", id: `user${i}:hash` }));
  let allowed = 0;
  const ask = (): void => {
    for (let i = 0; i < 60_000; i++) if (may(acl, Perms.READ, ids)) allowed++;
  };
  expect(secondsOf(ask)).toBeLessThan(10);
  expect(allowed).toBe(0);
});

test("ACL: digest ids are masked from the first colon on, and ids of other schemes are shown", () => {
  const acl = [entry(31, "digest", "bob:hash:more"), entry(1, "x509", "a:b"), entry(2, "digest", "bare")];
  expect(maskDigestIds(acl).map(({ id }) => id)).toEqual(["bob:x", "a:b", "bare"]);
  expect(maskDigestIds(OPEN_ACL_UNSAFE)).toBe(OPEN_ACL_UNSAFE);
});

test("ACL: a long list is not compared with each of a connection's many digest ids", () => {
  const ids = [IP, ...Array.from({ length: 100 }, (_, i) => ({ scheme: "digest", id: `mine${i}:hash` }))];
  const acl = Array.from({ length: 100 }, (_, i) => entry(Perms.ALL, "digest", `other${i}:hash`));
  acl.push(entry(Perms.READ, "digest", "mine99:hash"), entry(Perms.WRITE, "ip", IP.id));
  acl.push(entry(Perms.ADMIN, "x509", "mine0:hash"));
  const providers = new AuthProviders(DEFAULT_SERVER_CONFIG.auth);
  const matches = vi.spyOn(providers, "matches");
  const allowed = [Perms.READ, Perms.WRITE, Perms.ADMIN].map((perm) => checkAcl(providers, acl, perm, ids, false));
  expect([allowed, matches.mock.calls.length]).toEqual([[true, true, false], 1]);
});

test.each([1, 100])("ACL: with the digest scheme disabled, a list of %i digest entries grants nothing", (length) => {
  const providers = new AuthProviders({ ...DEFAULT_SERVER_CONFIG.auth, digestEnabled: false });
  const acl = Array.from({ length }, () => ({ perms: Perms.ALL, ...BOB }));
  expect(checkAcl(providers, acl, Perms.READ, [BOB], false)).toBe(false);
});
