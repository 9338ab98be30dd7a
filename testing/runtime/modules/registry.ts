/**
 * The modules of one start of a process. Node never frees an ES module, so the test kit evaluates modules itself: compiled code is
 * shared, and module state is garbage once the process has ended.
 */
import { existsSync } from "node:fs";
import path from "node:path";
import { pathToFileURL } from "node:url";
import * as errors from "../../../core/client/errors.ts";
import type { Import } from "../../syntax/esm.ts";
import { UNDICI_GLOBAL } from "../fetch.ts";
import { wrap } from "../patch.ts";
import { isSandboxed, RealModule } from "../../platform/platform.ts";
import type { ProcessActor } from "../process-actor.ts";
import * as context from "../../platform/context.ts";
import * as runtime from "../runtime.ts";
import type { Compiled } from "./compile.ts";
import { compile } from "./compile.ts";
import { trackLoadedFiles } from "./loaded-files.ts";
import { isMocked } from "./mocks.ts";
import { resolveModule } from "./resolve.ts";
import { canVitestLoad, isCommonJs, VitestModules } from "./vitest.ts";
import { reportDependency } from "./watch.ts";

export type Exports = Record<string, unknown>;

interface Module {
  exports: Exports;
  isEsm?: boolean;
  loaded?: boolean;
  /** Set if the module or one of its imports uses top-level await. */
  evaluated?: Promise<unknown>;
  namespace?: Exports;
}

const { outOfSimulation } = context;
const requireReal = RealModule.createRequire(import.meta.url);
const OWN_FOLDER = path.join(path.dirname(requireReal.resolve("vivarium/package.json")), "dist", path.sep);
/** Native addons cannot be loaded twice, and test tools must be the runner's instance. */
const SHARED = /^node:|\.node$|node_modules.(vitest|fast-check)[/\\]/;
const registries = new WeakMap<ProcessActor, ModuleRegistry>();
let isRequirePatched = false;

export function modulesOf(process: ProcessActor): ModuleRegistry {
  if (!isRequirePatched) {
    isRequirePatched = true;
    // Covers `require` in the test file, and `createRequire` in a module of the process.
    wrap<{ filename: string | null }>(RealModule.prototype, "require", (caller, real, [specifier], { filename }) => {
      const registry = registries.get(caller);
      return filename !== null && registry?.serves(filename)
        ? registry.require(specifier as string, filename)
        : real(specifier);
    });
  }
  if (!registries.has(process)) registries.set(process, new ModuleRegistry(process));
  return registries.get(process)!;
}

/** Resolves a module that the test names: a URL, or a path or package name from the working directory. */
export function resolveEntry(module: string | URL): string {
  const resolve = (specifier: string): string => resolveModule(specifier, path.resolve("index.js"), "import");
  return outOfSimulation(() => {
    try {
      return resolve(String(module));
    } catch (error) {
      // `path.join` drops a leading `./`, and Node then takes the path for a package name.
      if (typeof module !== "string" || !existsSync(module)) throw error;
      return resolve(path.resolve(module));
    }
  });
}

export class ModuleRegistry {
  /** The file that the process was started from. */
  main: string | undefined;
  /** Also serves `require` calls of modules that it did not load. */
  servesAll = false;
  /** By file name. This is `require.cache`. */
  readonly #cache: Record<string, Module>;

  readonly #process: ProcessActor | undefined;
  #vitest: VitestModules | undefined;

  constructor(process: ProcessActor | undefined, preloaded: Record<string, Module> = {}) {
    this.#process = process;
    this.#cache = preloaded;
    if (process !== undefined) trackLoadedFiles(process, this.#cache);
  }

  serves(parent: string): boolean {
    return this.servesAll || parent in this.#cache;
  }

  require(specifier: string, parent: string): unknown {
    const { exports, isEsm, evaluated } = this.#load(
      outOfSimulation(() => resolveModule(specifier, parent, "require")),
      parent,
    );
    if (evaluated !== undefined)
      throw new TypeError(`cannot require ${specifier}, which uses top-level await: use import()`);
    return isEsm && "module.exports" in exports ? exports["module.exports"] : exports;
  }

  /** Imports a module that the test names. */
  importEntry(file: string): Promise<Exports> {
    const isOwn = file.startsWith(OWN_FOLDER);
    if (isOwn || isInstalled(file) || !canVitestLoad(file) || outOfSimulation(() => isCommonJs(file)))
      return this.import(file);
    const packages = {
      isShared: (name: string) =>
        name.startsWith(OWN_FOLDER) || /^@?vitest\b|node_modules.(@?vitest|fast-check)[/\\]/.test(name),
      import: async (name: string) => {
        const resolved = outOfSimulation(() => resolveModule(name, file, "import"));
        const namespace = await this.import(resolved);
        // As vitest does for CommonJS that was compiled from an ES module.
        const { exports, isEsm } = this.#cache[resolved]!;
        return isEsm !== true && exports?.["__esModule"] === true && "default" in exports ? exports : namespace;
      },
    };
    this.#vitest ??= new VitestModules(this.#process!, packages, (name) => name === this.main);
    return this.#vitest.import(file);
  }

  async import(file: string, parent?: string): Promise<Exports> {
    const module = this.#load(file, parent);
    await module.evaluated;
    return namespaceOf(module);
  }

  #load(file: string, parent: string = ""): Module {
    // Test runners do not apply mocks to what installed packages import.
    if (parent !== "" && !isInstalled(parent) && outOfSimulation(() => isMocked(file)))
      this.#process?.warnings.raise("ignored-mock", { file, parent });
    if (file in this.#cache) return this.#cache[file]!;
    const isOwn = file.startsWith(OWN_FOLDER);
    if (isOwn && isSandboxed) {
      if (this !== SANDBOXED) return outOfSimulation(() => SANDBOXED.#load(file));
    } else if (isOwn || SHARED.test(file)) {
      const exports = (file === "node:process" ? process : outOfSimulation(() => requireReal(file))) as Exports;
      return (this.#cache[file] = { exports, isEsm: Reflect.get(exports, Symbol.toStringTag) === "Module" });
    }
    if (!isOwn) reportDependency(file);
    const compiled = outOfSimulation(() => compile(file));
    const module: Module = (this.#cache[file] = { exports: {}, loaded: false });
    try {
      if (compiled.imports === undefined) this.#evaluateCommonJs(file, module, compiled, parent);
      else this.#evaluateEsm(file, module, compiled);
    } catch (error) {
      delete this.#cache[file];
      throw error;
    }
    module.loaded = true;
    return module;
  }

  #evaluateCommonJs(file: string, module: Module, { evaluate }: Compiled, parent: string): void {
    const require = Object.assign((specifier: string) => this.require(specifier, file), {
      resolve: (...args: Parameters<NodeJS.RequireResolve>) => RealModule.createRequire(file).resolve(...args),
      extensions: requireReal.extensions,
      cache: this.#cache,
      main: this.#cache[this.main ?? ""],
    });
    const folder = path.dirname(file);
    Object.assign(module, {
      id: file === this.main ? "." : file,
      filename: file,
      path: folder,
      paths: [],
      children: [],
      require,
      parent: file === this.main ? null : (this.#cache[parent] ?? {}),
    });
    evaluate.call(module.exports, module.exports, require, module, file, folder, this.#hooks(file));
  }

  #evaluateEsm(file: string, module: Module, { evaluate, imports = [], hasTopLevelAwait }: Compiled): void {
    module.isEsm = true;
    const exports = (module.exports = Object.create(null, {
      __esModule: { value: true },
      [Symbol.toStringTag]: { value: "Module" },
    }) as Exports);
    const bindings = Object.create(null) as Exports;
    const define = (getters: object): unknown =>
      Object.defineProperties(exports, Object.getOwnPropertyDescriptors(getters));
    const body = (
      evaluate(Object.assign(this.#hooks(file), { bindings, define })) as () => Generator | AsyncGenerator
    )();
    // Exports and bindings exist before any import is evaluated, which import cycles rely on.
    void body.next();
    const dependencies = imports.map((entry) => this.#link(file, entry, bindings));
    const pending = dependencies.flatMap((load, i) => {
      const dependency = load();
      const { names, specifier } = imports[i]!;
      const namespace = namespaceOf(dependency);
      for (const name of names === undefined ? Object.keys(namespace) : []) {
        if (name !== "default" && !(name in exports)) expose(exports, name, () => namespace[name]);
      }
      const missing =
        dependency.isEsm &&
        dependency.loaded !== false &&
        names?.find(([name]) => name !== "*" && !(name in namespace));
      if (missing)
        throw new SyntaxError(`${specifier} does not provide an export named '${missing[0]}', imported by ${file}`);
      return dependency.evaluated ?? [];
    });
    if (hasTopLevelAwait || pending.length > 0) module.evaluated = Promise.all(pending).then(() => body.next());
    else void body.next();
  }

  /** Defines the names of one import statement. Returns a function that loads its module. */
  #link(file: string, { specifier, names = [] }: Import, bindings: Exports): () => Module {
    let module: Module | undefined;
    const load = (): Module =>
      (module ??= this.#load(
        outOfSimulation(() => resolveModule(specifier, file, "import")),
        file,
      ));
    for (const [name, local] of names)
      expose(bindings, local, () => (name === "*" ? namespaceOf(load()) : namespaceOf(load())[name]));
    return load;
  }

  /** What compiled code calls for `import()` and `import.meta`. */
  #hooks(file: string): object {
    const resolve = (specifier: unknown): string =>
      outOfSimulation(() => resolveModule(String(specifier), file, "import"));
    const urlOf = (name: string): string => (name.startsWith("node:") ? name : pathToFileURL(name).href);
    const meta = {
      get url() {
        return urlOf(file);
      },
      filename: file,
      dirname: path.dirname(file),
      main: file === this.main,
      resolve: (specifier: string) => urlOf(resolve(specifier)),
    };
    const load = (specifier: unknown): Promise<Exports> =>
      Promise.resolve().then(() => this.import(resolve(specifier), file));
    return { meta, import: load, undiciGlobal: UNDICI_GLOBAL };
  }
}

const own = (file: string): string => path.join(OWN_FOLDER, file);
/** Vivarium's own modules under jest, where Node's `require` would load them outside the sandbox and its patched globals. */
const SANDBOXED: ModuleRegistry = new ModuleRegistry(undefined, {
  [own("core/client/errors.js")]: { exports: errors, isEsm: true },
  [own("testing/platform/context.js")]: { exports: context, isEsm: true },
  [own("testing/runtime/runtime.js")]: { exports: runtime, isEsm: true },
  [own("testing/register.js")]: { exports: {}, isEsm: true },
});

function isInstalled(file: string): boolean {
  return /[/\\]node_modules[/\\]/.test(file);
}

function namespaceOf(module: Module): Exports {
  if (module.isEsm) return module.exports;
  if (module.namespace !== undefined) return module.namespace;
  const { exports } = module;
  const namespace: Exports = { default: exports };
  for (const name of Object.keys(exports ?? {})) if (name !== "default") expose(namespace, name, () => exports[name]);
  if (module.loaded !== false) module.namespace = namespace;
  return namespace;
}

function expose(owner: object, name: string, get: () => unknown): void {
  Object.defineProperty(owner, name, { get, enumerable: true });
}
