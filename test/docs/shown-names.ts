/** The names that the user's pages and the examples show. A program can rely on these, and on no others. */
import { entryPoints } from "../support/declarations.ts";
import { projectFiles } from "../support/project.ts";
import { readPage } from "./pages.ts";

/** The code blocks and code spans of the user's pages, and the programs in `examples`. */
export function shownCode(): string {
  const pages = projectFiles().filter((file) => /^(docs\/(?!internals).*|README|SECURITY)\.md$/.test(file));
  const examples = projectFiles().filter((file) => /^examples\/.*\.[cm]?[jt]s$/.test(file));
  const code = pages.flatMap((file) => readPage(file).match(/```[^]*?```|`[^`]+`/g) ?? []);
  return [...code, ...examples.map(readPage)].join("\n");
}

export const shownWords = (): Set<string> => new Set(shownCode().match(/\w+/g));

/** For each entry point, the exports that the manual shows, and those that their signatures need. */
export function documentedExports(): Map<string, string[]> {
  const shown = shownWords();
  const entries = [...entryPoints()];
  const all = entries.flatMap(([, exports]) => [...exports]);
  const needed = new Set(all.filter(([name]) => shown.has(name)).map(([, declaration]) => declaration));
  for (const declaration of needed) for (const used of declaration?.uses ?? []) needed.add(used);
  return new Map(
    entries.map(([entry, exports]) => [entry, [...exports.keys()].filter((name) => needed.has(exports.get(name)))]),
  );
}
