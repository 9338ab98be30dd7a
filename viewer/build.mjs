// Bundles the browser code into dist/viewer/assets. Runs after tsc, as part of `npm run build`.
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { build } from "esbuild";
import { renderStatusPage } from "../dist/viewer/html.js";

const outdir = "dist/viewer/assets";
const { outputFiles, metafile } = await build({
  entryPoints: { page: "viewer/page/main.tsx", worker: "viewer/page/worker.ts", status: "viewer/page/status.tsx" },
  outdir,
  bundle: true,
  minify: true,
  define: { VERSION: JSON.stringify(JSON.parse(readFileSync("package.json", "utf8")).version) },
  target: "es2025",
  legalComments: "none",
  metafile: true,
  write: false,
});

/** Pages are passed around on their own, so each bundle carries the licenses of its libraries. */
function licenses(inputs) {
  const packages = new Set(inputs.flatMap((file) => file.match(/.*node_modules\/(?:@[^/]+\/)?[^/]+/) ?? []));
  return Array.from(packages, (folder) => {
    const file = readdirSync(folder).find((name) => /^licen[sc]e/i.test(name));
    const text = readFileSync(`${folder}/${file}`, "utf8").replace(/\s+/g, " ");
    return `/*! ${folder.split("node_modules/").at(-1)}: ${text}*/\n`;
  }).join("");
}

mkdirSync(outdir, { recursive: true });
for (const { path, text } of outputFiles) {
  const { inputs } = metafile.outputs[`${outdir}/${path.split(/[\\/]/).at(-1)}`];
  writeFileSync(path, text + licenses(Object.keys(inputs)));
}
writeFileSync(`${outdir}/status.html`, renderStatusPage());
