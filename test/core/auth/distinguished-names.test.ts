import { expect, test } from "vitest";
import { canonicalName } from "../../../core/auth/distinguished-names.ts";

test.each([
  ["CN=alice,O=Example\\, Inc.,C=DE"],
  ["CN=alice+UID=7,DC=example"],
  ["1.2.840.113549.1.9.1=#160161,CN=x"],
  ["OID.2.5.4.3=x"],
  ['O="a, b; c",CN=x'],
  ['CN= "a \\"b\\"" '],
  ["CN=#168103616263"],
  ["CN="],
  [""],
])("%s is a valid distinguished name", (text) => {
  expect(canonicalName(text)).toBeDefined();
});

test.each([
  ["alice"],
  ["XX=alice"],
  ["CN=a,"],
  ["CN=a,,O=b"],
  ["=a"],
  ['CN="a'],
  ['CN="a"b'],
  ["CN=#16016"],
  ["CN=a\\"],
  ["CN=a<b"],
  ["OU"],
  ['CN="a"xO=b'],
  ["CN=#"],
  ["CN=#160261"],
  ["CN=#160161xO=b"],
  ["CN=a+b"],
])("%s is not a valid distinguished name", (text) => {
  expect(canonicalName(text)).toBeUndefined();
});

test("name comparison ignores blanks around separators and keyword case, but not value case", () => {
  const name = canonicalName("CN=alice,O=Example");
  expect(canonicalName(" cn = alice ; o=Example ")).toBe(name);
  expect(canonicalName("CN=Alice,O=Example")).not.toBe(name);
  expect(canonicalName("O=Example,CN=alice")).not.toBe(name);
  expect(canonicalName("CN=alice+O=Example")).not.toBe(name);
});

test("an escaped trailing blank is part of an attribute value", () => {
  expect(canonicalName("CN=a\\ ,O=b")).not.toBe(canonicalName("CN=a,O=b"));
  expect(canonicalName("CN=a\\ ,O=b")).not.toBe(canonicalName("CN=a\\,O=b"));
  expect(canonicalName("CN=a\\\\ ,O=b")).toBe(canonicalName("CN=a\\\\,O=b"));
});
