/** Leads from the code that the kit has compiled back to its source. Converted code starts on line 2. */
import type { SourceMap, SourceMapping } from "node:module";
import { pathToFileURL } from "node:url";
import { replaceSites } from "../../platform/frames.ts";
import { isSandboxed, RealModule } from "../../platform/platform.ts";

/** As JSON, by file. A file that runs unchanged has none. */
export const sourceMaps: Map<string, string> = new Map();
const parsedMaps = new Map<string, SourceMap>();
/** The files by the names that a stack shows for their compiled code. */
const files = new Map<string, string>();

/** The comment that names the script. V8 ignores a name with white space or quotes. */
export function sourceUrlComment(file: string): string {
  const name = file.replace(/[\s"]/g, encodeURIComponent).replaceAll("'", "%27");
  files.set(name, file);
  return `\n//# sourceURL=${name}`;
}

/** What the call sites of an ES module report. jest's stacks show it too, so there it differs from the source's URL. */
export function scriptUrl(file: string): string {
  const { href } = pathToFileURL(file);
  if (!isSandboxed) return href;
  const name = `${href}#compiled`;
  files.set(name, file);
  return name;
}

/** The comment from which a debugger reads the source map. Empty for a file that runs unchanged. */
export function inlineMap(file: string): string {
  const map = sourceMaps.get(file);
  if (map === undefined) return "";
  const { mappings, sources, ...rest } = JSON.parse(map) as { mappings: string; sources: string[] };
  const shifted = { ...rest, sources: sources.map(() => pathToFileURL(file).href), mappings: `;${mappings}` };
  return `\n//# sourceMappingURL=data:application/json;base64,${Buffer.from(JSON.stringify(shifted)).toString("base64")}`;
}

/** Rewrites the positions in a stack trace to those of the sources. They get URLs, which a second call leaves alone. */
export function mapStack(stack: string): string {
  return replaceSites(stack, mapSite);
}

function mapSite(site: string): string {
  const [, name = "", line, column] = /^(.*):(\d+):(\d+)$/s.exec(site)!;
  const file = files.get(name) ?? name;
  const entry: Partial<SourceMapping> = mapOf(file)?.findEntry(Number(line) - 2, Number(column) - 1) ?? {};
  if (entry.originalLine === undefined) return `${file}:${line}:${column}`;
  return `${pathToFileURL(file).href}:${entry.originalLine + 1}:${entry.originalColumn! + 1}`;
}

function mapOf(file: string): SourceMap | undefined {
  const map = sourceMaps.get(file);
  if (map !== undefined && !parsedMaps.has(file)) parsedMaps.set(file, new RealModule.SourceMap(JSON.parse(map)));
  return parsedMaps.get(file);
}
