/** Imports a user's scenario or adapter, in TypeScript or JavaScript, ESM or CommonJS. Works in worker threads. */
import { existsSync } from "node:fs";
import { createRequire } from "node:module";
import path from "node:path";
import { pathToFileURL } from "node:url";
import { needsBuild } from "../../core/base/manual.ts";
import { IS_SOURCE } from "../../net/system/package-files.ts";

export const MODULE_FILE: RegExp = /\.([cm]?[jt]s|tsx)$/;
const OWN_FOLDER = path.join(import.meta.dirname, "../../");
let tsx: Promise<void> | undefined;

/** The export `name`, or else the default export. */
export async function importUserModule(file: string, name: string): Promise<unknown> {
  let value = await load(pathToFileURL(path.resolve(file)).href).catch((error: unknown) => {
    const { code, message = "" } = Object(error) as Partial<NodeJS.ErrnoException>;
    const lacksBuiltFile =
      String(code).endsWith("MODULE_NOT_FOUND") && message.includes(`'${path.join(OWN_FOLDER, "dist/")}`);
    throw IS_SOURCE && lacksBuiltFile ? new Error(needsBuild('an import of "vivarium"'), { cause: error }) : error;
  });
  // CommonJS adds one level of `default`, and ESM compiled to CommonJS another.
  for (let depth = 0; depth < 2 && Object(value)[name] === undefined; depth++) {
    value = Object(value).default ?? (depth === 0 ? undefined : value);
  }
  return Object(value)[name] ?? value;
}

async function load(url: string): Promise<unknown> {
  if (/\.[cm]?js$/.test(url)) {
    try {
      return await import(url);
    } catch (error) {
      // It may import TypeScript. Node remembers the failure, so the second attempt needs a namespace of its own.
      if (!/EXTENSION|NOT_FOUND|UNSUPPORTED/.test(String(Object(error).code)) && !(error instanceof SyntaxError))
        throw error;
      if (!existsSync(new URL(url))) throw error;
      return (await import("tsx/esm/api")).tsImport(url, import.meta.url);
    }
  }
  await (tsx ??= registerTsx());
  return import(url);
}

/** Without a namespace, so that the module shares this process's instance of Vivarium. */
async function registerTsx(): Promise<void> {
  (await import("tsx/esm/api")).register();
  const { extensions } = createRequire(import.meta.url);
  const native = extensions[".js"];
  (await import("tsx/cjs/api")).register();
  // For `require`, tsx would compile a second copy of Vivarium.
  const compiling = extensions[".js"];
  extensions[".js"] = (module, file) => (file.startsWith(OWN_FOLDER) ? native : compiling)(module, file);
}
