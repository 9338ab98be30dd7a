/**
 * Resolves the imports between this package's modules with one look at each file. For each of those thousands
 * of imports, Node would look up the file, its real path and its package. It applies to what the importing thread loads
 * later.
 */
import { existsSync } from "node:fs";
import { enableCompileCache, registerHooks } from "node:module";
import path from "node:path";

const ROOT = new URL("..", import.meta.url).href;
/** In a clone, the root also has node_modules, and perhaps a user's files. */
const OWN_FOLDER = /^(check|cli|core|net|real|recipes|scenarios|sim|testing|torture|viewer)\//;
const EXTENSION = path.extname(import.meta.filename);
const FORMAT = EXTENSION === ".ts" ? "module-typescript" : "module";
const found = new Map<string, boolean>();

registerHooks({
  resolve(specifier, context, nextResolve) {
    const { parentURL = "" } = context;
    const isOwn =
      specifier.startsWith(".") &&
      specifier.endsWith(EXTENSION) &&
      parentURL.startsWith(ROOT) &&
      OWN_FOLDER.test(parentURL.slice(ROOT.length));
    if (!isOwn) return nextResolve(specifier, context);
    const url = new URL(specifier, parentURL).href;
    // Node's own error names the file that has the wrong import.
    if (!found.getOrInsertComputed(url, () => existsSync(new URL(url)))) return nextResolve(specifier, context);
    return { url, format: FORMAT, shortCircuit: true };
  },
});

// A clone also keeps the compiled modules, without their types. Code from that cache gives no exact coverage.
const checkout = path.join(import.meta.dirname, EXTENSION === ".ts" ? ".." : "../..");
if (existsSync(path.join(checkout, "package-lock.json")) && !process.env["NODE_V8_COVERAGE"])
  enableCompileCache(path.join(checkout, "node_modules/.cache/vivarium/compiled"));
