/** What the project's tsconfig.json means for a file: path aliases, and how its TypeScript is compiled. */
import path from "node:path";
import type * as GetTsconfig from "get-tsconfig";
import { mayHaveDecorators } from "../../syntax/modules.ts";
import { RealModule } from "../../platform/platform.ts";

export interface Project {
  /** With everything that it extends. */
  readonly compilerOptions: NonNullable<GetTsconfig.TsConfigJson["compilerOptions"]>;
  /** The files that `paths` and `baseUrl` offer for a specifier. */
  readonly aliases: (specifier: string) => string[];
}

const projects = new Map<string, Project | undefined>();
const load = RealModule.createRequire(import.meta.url);

/** From the nearest tsconfig.json. Installed packages have none. */
export function projectOf(file: string): Project | undefined {
  const folder = path.dirname(file);
  if (folder.split(path.sep).includes("node_modules")) return undefined;
  if (!projects.has(folder)) {
    const { getTsconfig, createPathsMatcher } = load("get-tsconfig") as typeof GetTsconfig;
    const found = getTsconfig(folder);
    const project = found && {
      compilerOptions: found.config.compilerOptions ?? {},
      aliases: createPathsMatcher(found) ?? (() => []),
    };
    projects.set(folder, project ?? undefined);
  }
  return projects.get(folder);
}

/** The compiler's API up to TypeScript 6. */
interface TypeScript {
  transpileModule?(source: string, options: object): { readonly outputText: string };
}
interface Swc {
  transformSync(source: string, options: object): { readonly code: string };
}

/**
 * esbuild cannot emit the parameter types that `emitDecoratorMetadata` asks for, so the project's own compiler goes first.
 * Returns JavaScript with its source map, or undefined if the file needs no metadata.
 */
export function withDecoratorMetadata(file: string, source: string): string | undefined {
  const options = /\.[cm]?ts$/.test(file) ? projectOf(file)?.compilerOptions : undefined;
  if (options?.emitDecoratorMetadata !== true || !mayHaveDecorators(file, source)) return undefined;
  const { target = "es2022" } = options;
  const { useDefineForClassFields = /^es(202[2-9]|next)/i.test(target) } = options;
  const typescript = optional<TypeScript>("typescript", file);
  if (typescript?.transpileModule !== undefined) {
    const decorators = { experimentalDecorators: true, emitDecoratorMetadata: true };
    const compilerOptions = {
      ...decorators,
      useDefineForClassFields,
      target: "es2022",
      module: "esnext",
      inlineSourceMap: true,
    };
    return typescript.transpileModule(source, { fileName: file, compilerOptions }).outputText;
  }
  const swc = optional<Swc>("@swc/core", file);
  if (swc === undefined) {
    throw new TypeError(
      `${file} needs emitDecoratorMetadata: install @swc/core in the project, run the test with vitest, or start from the built JavaScript`,
    );
  }
  const transform = { legacyDecorator: true, decoratorMetadata: true, useDefineForClassFields };
  const jsc = { parser: { syntax: "typescript", decorators: true }, target: "es2022", transform };
  return swc.transformSync(source, { filename: file, swcrc: false, sourceMaps: "inline", jsc }).code;
}

function optional<T>(name: string, from: string): T | undefined {
  try {
    return RealModule.createRequire(from)(name) as T;
  } catch {
    return undefined;
  }
}
