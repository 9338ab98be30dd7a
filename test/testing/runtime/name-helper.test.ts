import * as esbuild from "esbuild";
import { expect, test } from "vitest";
import { hoistNameHelper } from "../../../testing/runtime/modules/name-helper.ts";

const SOURCE = "function outer() { const inner = () => {}; return inner.name; }";

test("a function that needs esbuild's helper can be called before its module has run", () => {
  const { code } = esbuild.transformSync(SOURCE, { keepNames: true });
  // oxlint-disable-next-line no-implied-eval
  const callFirst = (body) => new Function(`return outer();\n${body}`)();
  expect(() => callFirst(code)).toThrow(TypeError);
  expect(callFirst(hoistNameHelper(code, esbuild))).toBe("inner");
});

test("an esbuild that writes its helper in another form is refused, each time", () => {
  const transformSync = (source, options) => esbuild.transformSync(source, { ...options, minifyWhitespace: true });
  const other = { version: "9.9.9", transformSync };
  for (const code of ["", SOURCE]) expect(() => hoistNameHelper(code, other)).toThrow("does not support esbuild 9.9.9");
});
