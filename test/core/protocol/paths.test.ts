/** Paths by example (Java: PathUtils). */
import { expect, test } from "vitest";
import { pathFault } from "../../../core/protocol/paths.ts";

test.each([
  "/",
  "/a",
  "/a/b",
  "/..a",
  "/.x",
  "/...",
  "/a..",
  "/a/.b./c",
  "/a b",
  "/\u00a0",
  "/\u2028",
  "/\ud7ff",
  "/\uf900",
  "/\uffef",
])("%j is a legal path", (path) => {
  expect(pathFault(path)).toBeUndefined();
});

test.each(["", "foo", "/x/", "//", "//a", "/a//b", "/.", "/..", "/a/.", "/a/..", "/./a", "/../a", "/a/../b", "/a/./b"])(
  "the invalid znode path %j is refused",
  (path) => {
    expect(pathFault(path)).toBeDefined();
  },
);

test.each([
  "\0",
  "\u0001",
  "\u001f",
  "\u007f",
  "\u0080",
  "\u009f",
  "\ud800",
  "\u{1f600}",
  "\ue000",
  "\uf8ff",
  "\ufff0",
  "\uffff",
])("the character %j is refused in a path", (text) => {
  expect(pathFault(`/a${text}b`)).toMatch(/U\+/);
});
