/** A jest transformer that converts an ES module to CommonJS, unless jest is loading it as ESM. */
import type * as Path from "node:path";
import type * as Url from "node:url";
import type * as Esbuild from "esbuild";

const path = require("node:path") as typeof Path;
const url = require("node:url") as typeof Url;
const esbuild = require("esbuild") as typeof Esbuild;

module.exports = {
  process(source: string, file: string, { supportsStaticESM }: { readonly supportsStaticESM: boolean }) {
    if (supportsStaticESM) return { code: source };
    const define = { "import.meta.url": JSON.stringify(url.pathToFileURL(file).href) };
    return esbuild.transformSync(source, {
      format: "cjs",
      // A source map has URLs, in which a folder's `#` or `%` would mean something else.
      sourcefile: path.basename(file),
      sourcemap: true,
      define,
      supported: { "dynamic-import": false },
    });
  },
};
