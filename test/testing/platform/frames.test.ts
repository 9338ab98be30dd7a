import path from "node:path";
import { pathToFileURL } from "node:url";
import { runInNewContext } from "node:vm";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { replaceSites, sitesOf, withPath } from "../../../testing/platform/frames.ts";

const unit = fc.constantFrom("a", " ", "(", ")", " (", "#", "?", "%", "%20", "é", "'", ":1:2", " at ", "async ");
const files = fc
  .array(fc.string({ unit, minLength: 1 }), { minLength: 1, maxLength: 3 })
  .map((folders) => path.resolve("/", ...folders.map((name) => `my${name}`), "a.js"));

/** Gives each call site beside V8's text for it: a method, a constructor, and code without a name. */
const PROGRAM = `Error.prepareStackTrace = (_, sites) => sites.slice(0, 4);
  const object = { "get (cached)": () => new Error().stack };
  class Caller { constructor() { return object["get (cached)"](); } }
  (() => new Caller())();`;

test("the sites in a formatted stack are V8's call sites, for any path or URL", async () => {
  await fc.assert(
    fc.property(files, fc.boolean(), (file, isUrl) => {
      const frames = [...runInNewContext(PROGRAM, {}, { filename: isUrl ? pathToFileURL(file).href : file })];
      const stack = ["Error: at a.js:1:1", ...frames.map((frame) => `    at ${frame}`)].join("\n");
      const expected = frames.map((frame) => `${file}:${frame.getLineNumber()}:${frame.getColumnNumber()}`);
      expect(sitesOf(stack).map(withPath)).toEqual(expected);
      expect(sitesOf(replaceSites(stack, withPath))).toEqual(expected);
    }),
  );
});

test.each([
  ["async /a (2)/b.js:1:2", ["/a (2)/b.js:1:2"]],
  ["async f (C:\\Program Files (x86)\\b.js:1:2)", ["C:\\Program Files (x86)\\b.js:1:2"]],
  ["Timeout.f [as _onTimeout] (a (2)/b.js:1:2)", ["a (2)/b.js:1:2"]],
  ["listOnTimeout (node:internal/timers:1:2)", ["node:internal/timers:1:2"]],
  ["eval (eval at f (/a.js:1:2), <anonymous>:1:1)", []],
  ["async Promise.all (index 0)", []],
])("the frame %s has the sites %j", (frame, sites) => {
  expect(sitesOf(`Error\n    at ${frame}`)).toEqual(sites);
});

test("a URL with a query keeps its position", () => {
  expect(withPath(`${pathToFileURL("a.js").href}?v=1:3:4`)).toBe(`${path.resolve("a.js")}:3:4`);
});
