/** A copy of the build in which a seeded sample of Stryker's mutations can be switched on, one at a time. */
import fs from "node:fs";
import path from "node:path";
import { Prng } from "../../../core/base/prng.ts";
import { ROOT } from "../../support/project.ts";

export interface Mutation {
  /** Its switch in the copy. */
  readonly id: string;
  /** Where it is in dist, and what it changes. */
  readonly text: string;
}

/** The server: all of core but the client library and the list of planted bugs. */
const SERVER = /^(?!client\/|mutants\.js|index\.js).*\.js$/;

/** Changing these cannot change what a correct server does. */
const NOT_BEHAVIOUR = /^(invariant|.*facts\.log)$/;
const AUDIT = /^(function )?#?verify\w*\(audit\b/;
const PLANTED_BUG = /\bbugs\.\w+$/;

const quiet = { debug() {}, info() {}, warn() {}, isDebugEnabled: () => false };
const OPTIONS = {
  plugins: null,
  excludedMutations: [],
  ignorers: [
    {
      shouldIgnore(found: unknown) {
        const node = found as {
          isCallExpression(): boolean;
          isMemberExpression(): boolean;
          isFunction(): boolean;
          get(key: string): { toString(): string };
          toString(): string;
        };
        if (node.isMemberExpression() && PLANTED_BUG.test(node.toString())) return "a planted bug";
        if (node.isFunction() && AUDIT.test(node.toString().replace(/^(\s*\/\*[^]*?\*\/)*\s*/, ""))) return "the audit";
        return node.isCallExpression() && NOT_BEHAVIOUR.test(node.get("callee").toString())
          ? "not behaviour"
          : undefined;
      },
    },
  ],
};

/** The server's built files, relative to dist/core. They are named after the sources: dist may hold an older build's too. */
export function serverFiles(only: RegExp): string[] {
  return fs
    .readdirSync(path.join(ROOT, "core"), { recursive: true, encoding: "utf8" })
    .map((name) => name.replace(/\.ts$/, ".js"))
    .filter((name) => SERVER.test(name) && only.test(name))
    .toSorted();
}

export async function buildSample(directory: string, seed: number, size: number, only: RegExp) {
  // Slow to load, and not needed to check the options.
  const { Instrumenter } = await import("@stryker-mutator/instrumenter");
  fs.cpSync(path.join(ROOT, "dist"), path.join(directory, "dist"), { recursive: true });
  fs.copyFileSync(path.join(ROOT, "package.json"), path.join(directory, "package.json"));
  fs.symlinkSync(path.join(ROOT, "node_modules"), path.join(directory, "node_modules"));
  const core = path.join(directory, "dist/core");
  const files = serverFiles(only).map((name) => ({
    name,
    content: fs.readFileSync(path.join(core, name), "utf8"),
    mutate: true,
  }));
  const instrumenter = new Instrumenter(quiet as never);
  const all = (await instrumenter.instrument(files, OPTIONS)).mutants.filter(({ status }) => status !== "Ignored");
  const population = all.length;
  const prng = new Prng(seed);
  const chosen = Array.from({ length: Math.min(size, population) }, () => all.splice(prng.below(all.length), 1)[0]!);

  // Switches only where the sample is, so that the copy stays fast.
  const narrowed = files.map((file) => ({
    ...file,
    mutate: chosen.filter(({ fileName }) => fileName === file.name).map(({ location }) => location),
  }));
  const result = await instrumenter.instrument(
    narrowed.filter(({ mutate }) => mutate.length > 0),
    OPTIONS,
  );
  for (const { name, content } of result.files) fs.writeFileSync(path.join(core, name), content);
  const keyOf = ({ fileName, location, replacement }: (typeof all)[number]) =>
    JSON.stringify([fileName, location, replacement]);
  const ids = new Map(result.mutants.map((mutant) => [keyOf(mutant), mutant.id]));
  const short = (code: string) => code.replace(/\s+/g, " ").slice(0, 70);
  const mutations = chosen.map((mutant): Mutation => {
    const { start, end } = mutant.location;
    const lines = files.find(({ name }) => name === mutant.fileName)!.content.split("\n");
    const original = [...lines.slice(start.line, end.line), lines[end.line]!.slice(0, end.column)]
      .join("\n")
      .slice(start.column);
    const id = ids.get(keyOf(mutant));
    const text = `dist/core/${mutant.fileName}:${start.line + 1}: ${short(original)}  =>  ${short(mutant.replacement)}`;
    if (id === undefined) throw new Error(`no switch was placed for ${text}`);
    return { id, text };
  });
  return { population, mutations };
}
