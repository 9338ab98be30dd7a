/**
 * Resolves the imports between this package's modules without the file system. For each of those thousands, Node would
 * look up the file, its real path and its package, which takes a third of a command's start. It applies to what the
 * importing thread loads later.
 */
import { existsSync } from "node:fs";
import { enableCompileCache, registerHooks } from "node:module";
import path from "node:path";

const ROOT = new URL("..", import.meta.url).href;
/** In a clone, the root also has node_modules, and perhaps a user's files. */
const OWN_FOLDER = /^(check|cli|core|net|real|recipes|scenarios|sim|testing|torture|viewer)\//;
const EXTENSION = path.extname(import.meta.filename);
const FORMAT = EXTENSION === ".ts" ? "module-typescript" : "module";

registerHooks({
  resolve(specifier, context, nextResolve) {
    const { parentURL = "" } = context;
    const isOwn =
      specifier.startsWith(".") &&
      specifier.endsWith(EXTENSION) &&
      parentURL.startsWith(ROOT) &&
      OWN_FOLDER.test(parentURL.slice(ROOT.length));
    if (!isOwn) return nextResolve(specifier, context);
    return { url: new URL(specifier, parentURL).href, format: FORMAT, shortCircuit: true };
  },
});

// A clone also keeps the compiled modules, without their types. Code from that cache gives no exact coverage.
const checkout = path.join(import.meta.dirname, EXTENSION === ".ts" ? ".." : "../..");
if (existsSync(path.join(checkout, "package-lock.json")) && !process.env["NODE_V8_COVERAGE"])
  enableCompileCache(path.join(checkout, "node_modules/.cache/vivarium/compiled"));
