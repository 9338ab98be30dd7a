/** Reads the declaration files of the built package: its exports, their members, and the types that they refer to. */
import { readFileSync } from "node:fs";
import path from "node:path";
import { parseSync } from "oxc-parser";
import { ROOT } from "./project.ts";

/** A top-level name of a declaration file. A type and a value of one name, or overloads, are one declaration. */
export class Declaration {
  readonly nodes = [];
  readonly #module: Module;

  constructor(module: Module) {
    this.#module = module;
  }

  /** The declarations that its signature names. */
  get uses(): Declaration[] {
    return this.#module.namedIn(this.nodes);
  }

  /** The names of its fields and methods, with the inherited ones and those of inline types, unless they are internal. */
  get members(): string[] {
    const own = descendantsOf(this.nodes)
      .filter(({ type, key }) => key && type !== "TSMappedType" && key.type !== "PrivateIdentifier")
      .filter(({ start }) => !this.#module.internal.has(start))
      .map(({ key }) => key.name ?? key.value);
    const bases = this.nodes.flatMap((node) =>
      [node.superClass, node.extends ?? [], partsOf(node.typeAnnotation)].flat(),
    );
    // The first name of `Base<T>` is Base. That of `Pick<T, K>` is T, because Pick is not declared here.
    const inherited = bases.flatMap((base) => this.#module.namedIn(base)[0]?.members ?? []);
    return [...new Set([...own, ...inherited])];
  }
}

/** The named types in an alias such as `A & B`. */
function partsOf(type) {
  return (type?.types ?? [type]).filter(
    (part) => part?.type === "TSTypeReference" && !part.typeName.name?.endsWith("Array"),
  );
}

function descendantsOf(node) {
  if (typeof node !== "object" || node === null) return [];
  return [node, ...Object.values(node).flatMap(descendantsOf)];
}

class Module {
  static readonly #all = new Map<string, Module>();
  /** The offsets of what is marked `@internal`. */
  readonly internal: Set<number>;
  readonly #file: string;
  readonly #body;
  readonly #declared = new Map<string, Declaration>();

  static of(file: string): Module {
    const declarations = path.resolve(ROOT, file).replace(/\.[jt]s$/, ".d.ts");
    if (!Module.#all.has(declarations)) Module.#all.set(declarations, new Module(declarations));
    return Module.#all.get(declarations)!;
  }

  constructor(file: string) {
    this.#file = file;
    const text = readFileSync(file, "utf8");
    const { program, comments } = parseSync(file, text);
    const marks = comments.filter(({ value }) => value.includes("@internal"));
    this.internal = new Set(marks.map(({ end }) => end + text.slice(end).search(/\S/)));
    this.#body = program.body;
    for (const node of this.#body.flatMap(declaredBy)) {
      if (!this.#declared.has(node.id.name)) this.#declared.set(node.id.name, new Declaration(this));
      this.#declared.get(node.id.name)!.nodes.push(node);
    }
  }

  get exportedNames(): string[] {
    return this.#body.flatMap((node) => {
      if (node.type === "ExportAllDeclaration") return node.exported?.name ?? this.#from(node)!.exportedNames;
      if (node.type !== "ExportNamedDeclaration") return [];
      return [...declaredBy(node).map(({ id }) => id.name), ...node.specifiers.map(({ exported }) => exported.name)];
    });
  }

  exported(name: string): Declaration | undefined {
    for (const node of this.#body.filter(({ type }) => type === "ExportNamedDeclaration")) {
      const local = node.specifiers.find(({ exported }) => exported.name === name)?.local.name;
      if (local !== undefined) return node.source ? this.#from(node)?.exported(local) : this.#inScope(local);
    }
    const starred = this.#body.filter(({ type }) => type === "ExportAllDeclaration");
    return this.#declared.get(name) ?? starred.map((node) => this.#from(node)?.exported(name)).find(Boolean);
  }

  /** The declarations that a syntax tree names. The names of members and parameters do not count. */
  namedIn(node): Declaration[] {
    if (typeof node !== "object" || node === null) return [];
    if (node.type === "TSQualifiedName") return [this.#inScope(node.left.name, node.right.name) ?? []].flat();
    if (node.type === "MemberExpression") return [this.#inScope(node.object.name, node.property.name) ?? []].flat();
    if (node.type === "Identifier" && !node.typeAnnotation) return [this.#inScope(node.name) ?? []].flat();
    return Object.entries(node).flatMap(([field, child]) => (field === "key" ? [] : this.namedIn(child)));
  }

  /** `member` applies if `name` is an imported namespace. */
  #inScope(name: string, member?: string): Declaration | undefined {
    for (const node of this.#body.filter(({ type }) => type === "ImportDeclaration")) {
      const specifier = node.specifiers.find(({ local }) => local.name === name);
      if (specifier !== undefined) return this.#from(node)?.exported(specifier.imported?.name ?? member);
    }
    return this.#declared.get(name);
  }

  /** Undefined for another package. */
  #from({ source }): Module | undefined {
    return source.value.startsWith(".") ? Module.of(path.join(this.#file, "..", source.value)) : undefined;
  }
}

function declaredBy(statement) {
  const node = statement.declaration ?? statement;
  return (node.declarations ?? [node]).filter(({ id }) => id?.name !== undefined);
}

/** The exports of each entry point, such as `vivarium/sim`. Those that only a tool loads have no table of exports. */
export function entryPoints(): Map<string, Map<string, Declaration | undefined>> {
  const { exports } = JSON.parse(readFileSync(path.join(ROOT, "package.json"), "utf8"));
  return new Map(
    Object.entries<{ default?: string }>(exports).map(([subpath, target]) => {
      const module = target.default === undefined ? undefined : Module.of(target.default);
      const names = module?.exportedNames ?? [];
      return [`vivarium${subpath.slice(1)}`, new Map(names.map((name) => [name, module!.exported(name)]))];
    }),
  );
}
