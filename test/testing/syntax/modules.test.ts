import { expect, test } from "vitest";
import { hasDynamicImport, unlink } from "../../../testing/syntax/esm.ts";
import { compilesAsCommonJs, jestMocksIn, mayHaveDecorators } from "../../../testing/syntax/modules.ts";

test("the kind of a module does not depend on its layout or its comments", () => {
  expect(compilesAsCommonJs("const a=1;export{a}")).toBe(false);
  expect(compilesAsCommonJs("const a = await b;")).toBe(false);
  expect(compilesAsCommonJs("#!/usr/bin/env node\n/*\nimport a from 'a'\n*/ exports.a = 1")).toBe(true);
});

test("a decorator is found anywhere in a line, and not in text", () => {
  expect(mayHaveDecorators("a.ts", "class A { constructor(@Inject() b: B) {} }")).toBe(true);
  expect(mayHaveDecorators("a.ts", "const css: string = `\n@media print {}`")).toBe(false);
});

test("a mock of jest is found anywhere in a line, and not in a comment", () => {
  const source = "/*\njest.mock('a')\n*/ beforeAll(() => jest.doMock(`b`)); jest.mock<C>('c')";
  expect(jestMocksIn("a.test.ts", source).sort()).toEqual(["b", "c"]);
});

test.each([
  `@import("a"); await @import((await @import("b")).name);`,
  `const word = /import(ed)?/, text = "import(";`,
  `/"/.test("é😀") ? @import("a") : b.import("c");`,
  `class A { import(a = f(1)) { return @import(a); } }`,
  `if (done) return; @import("a");`,
])("only the dynamic imports are redirected in %s", (code) => {
  const source = code.replaceAll("@", "");
  expect(unlink("a.js", source, "kit").body).toBe(code.replaceAll("@", "kit."));
  expect(hasDynamicImport("a.js", `async function lazy() { ${source} }`)).toBe(code.includes("@"));
});
