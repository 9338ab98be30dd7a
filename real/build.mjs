// Bundles the server process for `vivarium chaos`, which starts a new ensemble for every run: loading some 200 modules one by
// one is most of a server's start. Runs after tsc, as part of `npm run build`.
import { rmSync } from "node:fs";
import { build } from "esbuild";

// net/system/package-files.ts finds the files of the package from this depth.
const outdir = "dist/bundle";
rmSync(outdir, { recursive: true, force: true });
await build({
  entryPoints: ["dist/real/servers/server-main.js"],
  outdir,
  bundle: true,
  // Keeps TLS, HTTP and metrics lazy.
  splitting: true,
  format: "esm",
  platform: "node",
  packages: "external",
  minify: true,
});
