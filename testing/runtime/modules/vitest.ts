/**
 * Under vitest, the project's modules are compiled and evaluated by vitest, so that its aliases, plugins, mocks and coverage
 * apply. Each start of a process has a module runner of its own, and so fresh state. Packages come from the test kit's registry.
 */
import { existsSync, readFileSync } from "node:fs";
import { fileURLToPath, pathToFileURL } from "node:url";
import { reportMissing } from "../../platform/vitest.ts";
import { compilesAsCommonJs } from "../../syntax/modules.ts";
import { nativePath } from "../../platform/frames.ts";
import type { ProcessActor } from "../process-actor.ts";
import { reportDependency } from "./watch.ts";
import { outOfSimulation } from "../../platform/context.ts";

type Exports = Record<string, unknown>;

/** The members of Vite's `ModuleRunner` and of vitest's subclass that this file uses. */
interface Runner {
  readonly options: { readonly createImportMeta?: (file: string) => object };
  readonly evaluator: { readonly startOffset?: number; runInlinedModule(...args: unknown[]): Promise<void> };
  import(url: string): Promise<Exports>;
  fetchModule(url: string, importer?: string): Promise<ModuleNode>;
  cachedRequest(url: string, node: ModuleNode, callstack: string[]): Promise<Exports>;
}
interface ModuleNode {
  readonly id: string;
  readonly meta: { readonly externalize?: string; readonly file?: string | null; readonly mockedModule?: unknown };
}
interface Mocker {
  readonly moduleRunner?: Runner;
  getDependencyMock?(id: string): unknown;
}

/** What the test kit's registry does for the runner. */
export interface Packages {
  /** Whether all processes use the test's instance of this file. */
  isShared(file: string): boolean;
  import(file: string): Promise<Exports>;
}

const mocker = (): Mocker | undefined => Reflect.get(globalThis, "__vitest_mocker__") as Mocker | undefined;
const commonJs = new Map<string, boolean>();

export function isMockedByVitest(file: string): boolean {
  return Boolean(mocker()?.getDependencyMock?.(file));
}

/** False outside vitest, and before its version 4. */
export function canVitestLoad(file: string): boolean {
  const runner = mocker()?.moduleRunner;
  const has = (owner: object | undefined, method: string): boolean => typeof Object(owner)[method] === "function";
  const canRun =
    has(runner, "fetchModule") && has(runner, "cachedRequest") && has(runner?.evaluator, "runInlinedModule");
  if (canRun && has(mocker(), "getDependencyMock")) return !file.startsWith("node:");
  const consequence = "the kit loads the modules of a process itself, without vitest's aliases, plugins and mocks";
  outOfSimulation(() => reportMissing("module runner that the kit can use", consequence));
  return false;
}

/** vitest would run a CommonJS file as an ES module, and does not handle its `require` calls. */
export function isCommonJs(file: string): boolean {
  if (!file.endsWith(".js")) return /\.c[jt]s$/.test(file);
  if (!commonJs.has(file)) commonJs.set(file, compilesAsCommonJs(readFileSync(file, "utf8")));
  return commonJs.get(file)!;
}

export class VitestModules {
  readonly #runner: Runner;
  readonly #process: ProcessActor;
  readonly #packages: Packages;
  /** Loaders for the modules that the runner must not evaluate itself, by module id. */
  readonly #externals = new Map<string, () => Promise<Exports>>();

  constructor(process: ProcessActor, packages: Packages, isMain: (file: string) => boolean) {
    this.#process = process;
    this.#packages = packages;
    const { options, evaluator, constructor } = mocker()!.moduleRunner!;
    const ModuleRunner = Object.getPrototypeOf(constructor) as new (options: object, evaluator: object) => Runner;
    const invoke = async ({ data }: { data: { name: string; data: [string, string?] } }): Promise<object> => ({
      result: data.name === "fetchModule" ? await this.#fetch(data.data[0], data.data[1]) : [],
    });
    const createImportMeta = (file: string): object => ({
      url: pathToFileURL(file).href,
      ...options.createImportMeta?.(file),
      main: isMain(nativePath(file)),
    });
    this.#runner = new ModuleRunner(
      { transport: { invoke }, hmr: false, sourcemapInterceptor: false, createImportMeta },
      {
        startOffset: evaluator.startOffset,
        runInlinedModule: evaluator.runInlinedModule.bind(evaluator),
        runExternalModule: (name: string) => this.#externals.get(name)!(),
      },
    );
  }

  import(file: string): Promise<Exports> {
    reportDependency(file);
    return this.#runner.import(file);
  }

  /** Virtual time waits for vitest. A cached module takes as many ticks as a new one, so all runs are alike. */
  #fetch(url: string, importer: string | undefined): Promise<object> {
    return new Promise((resolve, reject) =>
      this.#process.awaitIo(`loading ${url}`, () =>
        this.#describe(url, importer).then(
          (description) => () => resolve(description),
          (error: unknown) => () => reject(error),
        ),
      ),
    );
  }

  async #describe(url: string, importer: string | undefined): Promise<object> {
    const tests = mocker()!.moduleRunner!;
    const node = await tests.fetchModule(url, importer);
    const { externalize, file: inlined } = node.meta;
    const file =
      externalize?.startsWith("file:") === true ? fileURLToPath(externalize) : (externalize ?? inlined ?? node.id);
    if (inlined) reportDependency(inlined);
    const external = (load: () => Promise<Exports>): object => {
      this.#externals.set(node.id, load);
      return { externalize: node.id, type: "builtin" };
    };
    // A mock is the test's own object, so that the test can assert on it.
    if ("mockedModule" in node.meta || isMockedByVitest(node.id) || this.#packages.isShared(nativePath(file))) {
      const exports = await tests.cachedRequest(url, node, importer === undefined ? [] : [importer]);
      return external(() => Promise.resolve(exports));
    }
    if (externalize === undefined && !(file === node.id && existsSync(file) && isCommonJs(file)))
      return { ...node.meta, invalidate: false };
    return external(() => this.#packages.import(file));
  }
}
