// `npm run pack:client`: packs vivarium-client, the built files that the client and the recipes import. Its arguments go to
// `npm pack`.
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { spawnSync } from "cross-spawn";
import { build, transformSync } from "esbuild";
import { declarationsOf, reexportedTypes } from "./declarations.mjs";

const ENTRIES = { ".": "net/connect", "./recipes": "recipes/index" };
/** Started by its path, so no import leads to it. */
const KERBEROS_HELPER = "dist/net/sasl/helper-main.js";
const OPTIONAL_PEERS = ["@types/node", "koffi"];

const stage = mkdtempSync(path.join(tmpdir(), "vivarium-client-"));
try {
  const entries = Object.values(ENTRIES).map((name) => `dist/${name}.js`);
  for (const file of await modulesOf([...entries, KERBEROS_HELPER])) write(file, withoutComments(file));
  for (const file of declarationsOf(entries.map((entry) => `./${entry}`))) cpSync(file, path.join(stage, file));
  await writeCommonJs();
  write("package.json", `${JSON.stringify(manifest(), undefined, 2)}\n`);
  cpSync("LICENSE", path.join(stage, "LICENSE"));
  cpSync("packaging/client.md", path.join(stage, "README.md"));
  process.exitCode = spawnSync("npm", ["pack", stage, ...process.argv.slice(2)], { stdio: "inherit" }).status ?? 1;
} finally {
  rmSync(stage, { recursive: true, force: true });
}

function write(file, text) {
  mkdirSync(path.dirname(path.join(stage, file)), { recursive: true });
  writeFileSync(path.join(stage, file), text);
}

/** The declarations keep the doc comments, which are a large part of each module. */
function withoutComments(file) {
  return transformSync(readFileSync(file, "utf8"), { sourcefile: file }).code;
}

/** Every module that these may load. Throws if one imports another package. */
async function modulesOf(entryPoints) {
  const options = { bundle: true, format: "esm", platform: "node", packages: "external", outdir: stage };
  const { metafile } = await build({ ...options, entryPoints, metafile: true, write: false });
  for (const [file, { imports }] of Object.entries(metafile.inputs)) {
    const dependency = imports.find((one) => one.external && !one.path.startsWith("node:"));
    if (dependency) throw new Error(`${file} imports ${dependency.path}, but vivarium-client has no dependencies`);
  }
  return Object.keys(metafile.inputs);
}

/** For loaders that cannot require an ES module, such as jest's. Node and bundlers take the ES modules. */
async function writeCommonJs() {
  const names = Object.values(ENTRIES);
  const contents = names.map((name) => `export * as ${path.dirname(name)} from "./dist/${name}.js";`).join("\n");
  await build({
    stdin: { contents, resolveDir: "." },
    outfile: path.join(stage, "cjs/bundle.js"),
    bundle: true,
    format: "cjs",
    platform: "node",
    // It keeps the names and the lines, so stack traces stay readable.
    minifySyntax: true,
    banner: { js: '"use strict";' },
    // net/system/package-files.ts does without it.
    logOverride: { "empty-import-meta": "silent" },
  });
  write("cjs/package.json", '{ "type": "commonjs" }\n');
  for (const name of names) {
    const exported = `require("../bundle.js").${path.dirname(name)}`;
    write(`cjs/${name}.js`, `module.exports = { __esModule: true, ...${exported} };\n`);
    write(`cjs/${name}.d.ts`, reexportedTypes(`../../dist/${name}.js`));
  }
}

function manifest() {
  const { version, license, type, engines, peerDependencies } = JSON.parse(readFileSync("package.json", "utf8"));
  const exports = Object.entries(ENTRIES).map(([subpath, name]) => {
    const esm = `./dist/${name}.js`;
    return [subpath, { "module-sync": esm, module: esm, require: `./cjs/${name}.js`, default: esm }];
  });
  return {
    name: "vivarium-client",
    version,
    description: "A ZooKeeper client with locks, elections and queues, and no dependencies",
    license,
    type,
    engines,
    sideEffects: false,
    exports: { ...Object.fromEntries(exports), "./package.json": "./package.json" },
    main: `./cjs/${ENTRIES["."]}.js`,
    typesVersions: { "*": { recipes: [`./cjs/${ENTRIES["./recipes"]}.d.ts`] } },
    peerDependencies: Object.fromEntries(OPTIONAL_PEERS.map((name) => [name, peerDependencies[name]])),
    peerDependenciesMeta: Object.fromEntries(OPTIONAL_PEERS.map((name) => [name, { optional: true }])),
  };
}
