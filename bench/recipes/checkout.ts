/** Makes `vivarium/…` resolve in the built checkout that the last argument names. Load it with `--import`. */
import { registerHooks } from "node:module";
import { join } from "node:path";
import { pathToFileURL } from "node:url";

const parentURL = pathToFileURL(join(process.argv.at(-1)!, "package.json")).href;

registerHooks({
  resolve: (specifier, context, next) =>
    next(specifier, specifier.startsWith("vivarium/") ? { ...context, parentURL } : context),
});
