// Bundles the worker and this checkout's programs so that they load the kit, client and recipes of another build.
import { readFileSync } from "node:fs";
import path from "node:path";
import { pathToFileURL } from "node:url";
import { build } from "esbuild";

export async function bundleWorker(checkout, outfile) {
  const { exports } = JSON.parse(readFileSync(path.join(checkout, "package.json"), "utf8"));
  const entryPoint = (name) => {
    const file = path.resolve(checkout, exports[`./${name}`].default);
    return { path: pathToFileURL(file).href, external: true };
  };
  const setup = (bundler) => {
    bundler.onResolve({ filter: /^vivarium\// }, (found) => entryPoint(path.basename(found.path)));
    // The programs in test/ import an entry point by its source, such as ../../../testing/index.ts.
    bundler.onResolve({ filter: /\/index\.ts$/ }, (found) => entryPoint(path.basename(path.dirname(found.path))));
  };
  await build({
    entryPoints: [path.join(import.meta.dirname, "worker.mjs")],
    outfile,
    bundle: true,
    format: "esm",
    platform: "node",
    plugins: [{ name: "build-under-test", setup }],
  });
}
