/** One build of core with all mutations in it, and of the tests and the simulator that import it. */
import fs from "node:fs";
import path from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { build } from "esbuild";
import type { Mutation } from "./guards.ts";
import { digest, instrument } from "./guards.ts";

/** The files below `folder` that match, relative to `root`. */
export const filesIn = (root: string, folder: string, pattern: RegExp): string[] =>
  fs
    .readdirSync(path.join(root, folder), { recursive: true, encoding: "utf8" })
    .map((name) => `${folder}/${name.replaceAll(path.sep, "/")}`)
    .filter((name) => pattern.test(name))
    .toSorted();

const NO_GUARDS = ["core/mutants.ts", "core/invariant.ts", "core/planted/"];

/** `inputs` are other files on which results depend. `versionOf` changes with them, with core, and with a module's imports. */
export async function buildAll(root: string, out: string, entries: readonly string[], inputs: readonly string[]) {
  const read = (file: string): string => fs.readFileSync(path.resolve(root, file), "utf8");
  const core = filesIn(root, "core", /(?<!\.d)\.ts$/);
  const mutations: Mutation[] = [];
  const sources = new Map<string, string>();
  let slot = 0;
  for (const file of core.filter((name) => !NO_GUARDS.some((start) => name.startsWith(start)))) {
    const result = instrument(file, read(file), slot);
    mutations.push(...result.mutations);
    sources.set(file, result.code);
    slot = result.nextSlot;
  }

  // The modules stay apart, so that the worker can load a test file again without core.
  const imports = new Map<string, string[]>();
  const hashes = new Map<string, string>();
  const relative = (file: string): string => path.relative(root, file).replaceAll(path.sep, "/");
  const options = { bundle: true, format: "esm", platform: "node", target: "es2023", logLevel: "error" } as const;
  fs.rmSync(out, { recursive: true, force: true });
  for (let files = [...core, ...entries]; files.length > 0;) {
    for (const file of files) imports.set(file, []);
    await build({
      ...options,
      absWorkingDir: root,
      entryPoints: files.map((file) => `./${file}`),
      outbase: root,
      outdir: out,
      plugins: [
        {
          name: "sweep",
          setup(plugin) {
            plugin.onResolve({ filter: /./ }, ({ kind, path: name, importer, resolveDir }) => {
              if (kind === "entry-point") return undefined;
              if (/^\..*\.ts$/.test(name)) imports.get(relative(importer))!.push(relative(path.join(resolveDir, name)));
              return { path: name.replace(/\.ts$/, ".js"), external: true };
            });
            plugin.onLoad({ filter: /./ }, ({ path: file }) => {
              const contents = sources.get(relative(file)) ?? read(file);
              hashes.set(relative(file), digest(contents));
              // A module finds the project's other files from the place of its source.
              const meta = JSON.stringify({ url: pathToFileURL(file).href, dirname: path.dirname(file) });
              return {
                contents: contents.replace(/\bimport\.meta(?=\.(url|dirname)\b)/g, () => `(${meta})`),
                loader: "ts",
              };
            });
          },
        },
      ],
    });
    files = [...new Set([...imports.values()].flat())].filter((file) => !imports.has(file));
  }
  const worker = path.join(out, "worker.js");
  const entryPoints = [fileURLToPath(new URL("./worker.ts", import.meta.url))];
  await build({ ...options, entryPoints, outfile: worker, packages: "external" });
  fs.writeFileSync(path.join(out, "all.js"), core.map((file) => `import "./${file.slice(0, -2)}js";\n`).join(""));

  const common = digest(process.version, ...[worker, ...inputs].map(read), ...core.map((file) => hashes.get(file)!));
  function versionOf(entry: string): string {
    const reached = new Set([entry]);
    for (const file of reached) for (const next of imports.get(file)!) reached.add(next);
    return digest(common, ...[...reached].toSorted().map((file) => hashes.get(file)!));
  }
  return { mutations, worker, common, versionOf };
}
