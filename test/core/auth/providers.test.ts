import { createHash } from "node:crypto";
import { expect, test } from "vitest";
import type { Address } from "../../../core/actor.ts";
import { AuthProviders, digestId, mergeIds } from "../../../core/auth/providers.ts";
import { DIGEST_ALGORITHM_NAMES, DIGEST_ALGORITHMS } from "../../../core/auth/digest-algorithms.ts";
import { DEFAULT_SERVER_CONFIG } from "../../../core/config.ts";
import type { AuthConfig } from "../../../core/config.ts";
import { encodeUtf8 } from "../../../core/jute/utf8.ts";

const HERE = "10.0.0.7:5000" as Address;
const SUPER_DIGEST = "super:r6E2C++zNwVMDz3XvPehmL0jqnY=";

function providers(config: Partial<AuthConfig> = {}): AuthProviders {
  return new AuthProviders({ ...DEFAULT_SERVER_CONFIG.auth, extraSchemes: ["x509", "ensemble"], ...config });
}

test.each([
  ["super:adm", SUPER_DIGEST],
  ["bob:pw", "bob:ikIaKsbtGweaHnb/jKn7OHqbunM="],
  ["bobpw", "bobpw:KXV5lfOmXj1HOy0eE1tRGdIyUHw="],
])("the digest id of %s is %s", (text, id) => {
  expect(digestId(text, "SHA1")).toBe(id);
});

test("digest ids are longer with a digest algorithm other than SHA-1", () => {
  expect(digestId("abc", "SHA-256")).toBe("abc:ungWv48Bz+pBQUDeXa4iI7ADYaOWF3qctBD/YfIAFa0=");
  expect(digestId("abc", "SHA-512")).toHaveLength("abc:".length + 88);
});

test.each(DIGEST_ALGORITHM_NAMES)("digestAlg %s gives the same hash as openssl", (algorithm) => {
  const [name, , length] = DIGEST_ALGORITHMS[algorithm].openssl.slice(1).split(" ");
  const hash = createHash(name!, length === undefined ? {} : { outputLength: Number(length) });
  expect(digestId("bob:pé", algorithm)).toBe(`bob:${hash.update("bob:pé").digest("base64")}`);
});

test("a digest auth packet adds its id to the connection, and a repeated one adds no duplicate", () => {
  const auth = providers();
  const first = auth.authenticate("digest", encodeUtf8("bob:pw"), HERE, []);
  expect(first).toEqual({ kind: "ok", add: [{ scheme: "digest", id: "bob:ikIaKsbtGweaHnb/jKn7OHqbunM=" }] });
  const ids = first.kind === "ok" ? first.add : [];
  expect(auth.authenticate("digest", encodeUtf8("bob:pw"), HERE, ids)).toEqual({ kind: "ok", add: [] });
});

test("the super digest adds the super id beside the digest id, only if it is configured", () => {
  const packet = encodeUtf8("super:adm");
  expect(providers({ superDigest: SUPER_DIGEST }).authenticate("digest", packet, HERE, [])).toEqual({
    kind: "ok",
    add: [
      { scheme: "super", id: "" },
      { scheme: "digest", id: SUPER_DIGEST },
    ],
  });
  expect(providers().authenticate("digest", packet, HERE, [])).toMatchObject({ add: [{ scheme: "digest" }] });
});

test("authentication fails for an unknown scheme, for world, and for digest without credentials", () => {
  const auth = providers();
  for (const scheme of ["world", "auth", "super", "nonsense", "", null]) {
    expect(auth.authenticate(scheme, encodeUtf8("x"), HERE, []), String(scheme)).toEqual({ kind: "failed" });
  }
  expect(auth.authenticate("digest", null, HERE, [])).toEqual({ kind: "failed" });
  expect(providers({ digestEnabled: false }).authenticate("digest", encodeUtf8("a:b"), HERE, [])).toEqual({
    kind: "failed",
  });
});

test("ip authentication always succeeds, and adds no id beyond the address that the connection has", () => {
  const auth = providers();
  const ids = auth.connectionIds(HERE);
  expect(ids).toEqual([{ scheme: "ip", id: "10.0.0.7" }]);
  expect(auth.authenticate("ip", null, HERE, ids)).toEqual({ kind: "ok", add: [] });
});

test("garbage in an auth packet becomes a user name and never throws", () => {
  const result = providers().authenticate("digest", Uint8Array.of(0xff, 0xfe, 0x3a, 0xc3), HERE, []);
  expect(result.kind).toBe("ok");
});

test.each([
  ["a:b", true],
  [":b", true],
  ["a:b:", true],
  ["a:b::", true],
  ["a", false],
  ["a:", false],
  ["a:b:c", false],
  ["", false],
  [":", false],
])("the digest id %j in an ACL is validated, with the result %j", (id, valid) => {
  expect(providers().isValidId("digest", id)).toBe(valid);
});

test("an auth scheme that is not configured has no valid ACL ids, and authenticates no client", () => {
  const auth = providers({ extraSchemes: [], x509SuperUser: "CN=alice" });
  expect(auth.authenticate("ensemble", null, HERE, []).kind).toBe("failed");
  expect(auth.isValidId("x509", "CN=alice")).toBe(false);
  expect(auth.isValidId("ip", "10.0.0.0/8")).toBe(true);
  expect(auth.x509Ids("CN=alice")).toEqual([]);
});

test("an ip ACL entry matches by address family and prefix, and never an IPv6 address with a zone", () => {
  const auth = providers();
  expect(auth.matches("ip", "10.0.0.7", "10.0.0.0/8")).toBe(true);
  expect(auth.matches("ip", "11.0.0.7", "10.0.0.0/8")).toBe(false);
  expect(auth.matches("ip", "0:0:0:0:0:0:0:1", "::1")).toBe(true);
  expect(auth.matches("ip", "fe80:0:0:0:0:0:0:1%eth0", "fe80::/10")).toBe(false);
  expect(auth.matches("ip", "fe80:0:0:0:0:0:0:1", "fe80::/10")).toBe(true);
  expect(auth.matches("ip", "10.0.0.7", "::/0")).toBe(false);
  expect(auth.matches("ip", "client-a", "client-a")).toBe(false);
});

test("an x509 entry matches the same name, and the super user matches every entry", () => {
  const auth = providers({ x509SuperUser: "CN=root" });
  expect(auth.matches("x509", "CN=alice,O=x", "CN=alice, O=x")).toBe(true);
  expect(auth.matches("x509", "CN=alice,O=x", "CN=alice,O=y")).toBe(false);
  expect(auth.matches("x509", "CN=root", "CN=alice,O=x")).toBe(true);
  // Node prints some attributes with keywords that Java does not know.
  expect(auth.matches("x509", "title=a", "title=a")).toBe(true);
  expect(auth.matches("x509", "title=a", "title=b")).toBe(false);
  expect(auth.x509Ids("CN=alice")).toEqual([{ scheme: "x509", id: "CN=alice" }]);
  expect(auth.x509Ids("CN=root")).toEqual([
    { scheme: "x509", id: "CN=root" },
    { scheme: "super", id: "CN=root" },
  ]);
});

test("x509 authentication succeeds only on a connection with a client certificate", () => {
  const auth = providers();
  expect(auth.authenticate("x509", null, HERE, auth.connectionIds(HERE)).kind).toBe("failed");
  expect(auth.authenticate("x509", null, HERE, auth.x509Ids("CN=alice"))).toEqual({ kind: "ok", add: [] });
});

test("ensemble authentication rejects another ensemble's name and accepts a client that gives none", () => {
  const auth = providers({ ensembleNames: ["one", "uno"] });
  expect(auth.authenticate("ensemble", encodeUtf8("uno"), HERE, [])).toEqual({ kind: "ok", add: [] });
  expect(auth.authenticate("ensemble", encodeUtf8("two"), HERE, [])).toEqual({ kind: "misdirected" });
  expect(auth.authenticate("ensemble", encodeUtf8(""), HERE, []).kind).toBe("ok");
  expect(auth.authenticate("ensemble", null, HERE, []).kind).toBe("ok");
  expect(providers().authenticate("ensemble", encodeUtf8("two"), HERE, []).kind).toBe("ok");
});

test("whoAmI lists user names, without password hashes or the super id", () => {
  const ids = [
    { scheme: "ip", id: "10.0.0.7" },
    { scheme: "digest", id: "bob:ikIaKsbtGweaHnb/jKn7OHqbunM=" },
    { scheme: "super", id: "CN=root" },
    { scheme: "x509", id: "CN=alice" },
  ];
  expect(providers().whoAmI(ids)).toEqual([
    { scheme: "ip", id: "10.0.0.7" },
    { scheme: "digest", id: "bob" },
    { scheme: "super", id: "" },
    { scheme: "x509", id: "CN=alice" },
  ]);
});

test("enforced authentication requires an id of an enforced scheme, and those schemes must exist", () => {
  const auth = providers({ enforcedSchemes: ["digest", "x509"] });
  expect(auth.satisfiesEnforcement([{ scheme: "ip", id: "10.0.0.7" }])).toBe(false);
  expect(auth.satisfiesEnforcement([{ scheme: "x509", id: "CN=alice" }])).toBe(true);
  expect(providers().satisfiesEnforcement([])).toBe(true);
  expect(auth.unknownEnforcedSchemes()).toEqual([]);
  expect(providers({ enforcedSchemes: ["digest", "nonsense"] }).unknownEnforcedSchemes()).toEqual(["nonsense"]);
});

test("a connection's list of authenticated ids has no duplicates", () => {
  const bob = { scheme: "digest", id: "bob:x" };
  const ids = mergeIds([bob], [{ ...bob }, { scheme: "digest", id: "eve:x" }]);
  expect(ids.map(({ id }) => id)).toEqual(["bob:x", "eve:x"]);
  expect(mergeIds(ids, [bob])).toBe(ids);
  expect(mergeIds([bob], [{ ...bob, scheme: "sasl" }])).toHaveLength(2);
});

test("a sasl entry names a user or a Kerberos principal, and matches that user and the super user", () => {
  const auth = providers({ extraSchemes: ["sasl"], anySaslUser: "all" });
  const ids = ["bob", "bob/host@REALM", "bob@A@B", "a/b/c@REALM"];
  expect(ids.filter((id) => auth.isValidId("sasl", id))).toEqual(["bob", "bob/host@REALM"]);
  const usersOf = (aclId: string) => ["bob", "eve", "super"].filter((user) => auth.matches("sasl", user, aclId));
  expect(usersOf("bob")).toEqual(["bob", "super"]);
  expect(usersOf("all")).toEqual(["bob", "eve", "super"]);
});
