/** Notices that esbuild has changed the name of a class or a function. Its source map tells where each identifier came from. */
import type * as Codec from "@jridgewell/sourcemap-codec";
import { RealModule } from "../platform/platform.ts";

interface Output {
  readonly code: string;
  readonly map: string;
}

const LINE_BREAK = /\r\n|[\n\r\u2028\u2029]/;
/**
 * Tried only where the source map has a token of esbuild's output, and so never in a comment or a string: an identifier from
 * which a class or function may get its name. `(0, ` begins the call of an import.
 */
const NAMING =
  /(?<=\b(?:class|function\*?) )(?!extends )([\p{IDC}$]+)| *([\p{IDC}$]+) (?:\?\?|\|\||&&)?= (?:async\b|function\b|class\b|\((?!0, ))/uy;
const IDENTIFIER = /[\p{IDC}$]+/uy;
const load = RealModule.createRequire(import.meta.url);

function segmentsOf(map: string): Codec.SourceMapMappings {
  const { decode } = load("@jridgewell/sourcemap-codec") as typeof Codec;
  return decode((JSON.parse(map) as { mappings: string }).mappings);
}

function readAt(token: RegExp, line: string | undefined, column: number): RegExpExecArray | null {
  token.lastIndex = column;
  return token.exec(line ?? "");
}

/** esbuild renames an identifier that shadows another, and names a default export. */
export function hasRenamed(source: string, { code, map }: Output): boolean {
  const [written, printed] = [source.split(LINE_BREAK), code.split(LINE_BREAK)];
  let previous: Codec.SourceMapSegment | undefined;
  return segmentsOf(map).some((segments, line) =>
    segments.some((segment) => {
      // A line that begins with no token repeats the position before it.
      const isFiller = segment[0] === 0 && segment[2] === previous?.[2] && segment[3] === previous?.[3];
      previous = segment;
      const name = isFiller ? null : readAt(NAMING, printed[line], segment[0]);
      return name !== null && (name[1] ?? name[2]) !== readAt(IDENTIFIER, written[segment[2]!], segment[3]!)?.[0];
    }),
  );
}

/** In an import cycle, a function may be called before its module has set the variable with the helper of `keepNames`. */
export function hoistNameHelper({ code, map }: Output): string {
  const lines = code.split("\n");
  // esbuild's helpers come before the first line that has a source.
  const helpers = lines.splice(
    0,
    segmentsOf(map).findIndex(({ length }) => length > 0),
  );
  const hoisted = helpers.map((line) =>
    line.replace(
      /^var (__name\d*) = .*;$/,
      'function $1(target, value) { return ({}).constructor.defineProperty(target, "name", { value, configurable: true }); }',
    ),
  );
  return [...hoisted, ...lines].join("\n");
}
