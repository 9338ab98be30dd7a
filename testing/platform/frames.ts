/**
 * Reads the frames of a formatted stack. V8's call sites are gone once an error's stack has been read, and they lack the
 * source maps of the test runner. The parsers on npm split a frame at its parentheses, which a path may have too.
 */
import { isAbsolute, sep } from "node:path";
import { fileURLToPath } from "node:url";

/** The text before and after a site is captured too. The first form that matches counts. */
const FORMS: readonly RegExp[] = [
  // `at SITE`. Only this form ends in a digit.
  /^(\s+at (?:async )?)(.+:\d+:\d+)()$/s,
  // `at NAME (SITE)`, where the site is an absolute path or a URL. The name may have parentheses.
  /^(\s+at .*? \()((?:[/\\]|[a-z]:[/\\]|file:|node:).*:\d+:\d+)(\))$/is,
  /^(\s+at .*? \()(.+:\d+:\d+)(\))$/s,
];
/** `at eval (eval at NAME (SITE), <anonymous>:1:1)`. The code has no file, and a later frame has its caller. */
const EVALUATED = /, <anonymous>:\d+:\d+\)?$/;

interface Frame {
  readonly before: string;
  /** `file:line:column`, where the file is a path or a URL. */
  readonly site: string;
  readonly after: string;
}

function parseFrame(line: string): Frame | undefined {
  if (EVALUATED.test(line)) return undefined;
  for (const form of FORMS) {
    const match = form.exec(line);
    if (match !== null) return { before: match[1]!, site: match[2]!, after: match[3]! };
  }
  return undefined;
}

/** `file:line:column` of each frame. */
export function sitesOf(stack: string): string[] {
  return stack.split("\n").flatMap((line) => parseFrame(line)?.site ?? []);
}

export function replaceSites(stack: string, replace: (site: string) => string): string {
  const lines = stack.split("\n").map((line) => {
    const frame = parseFrame(line);
    return frame === undefined ? line : frame.before + replace(frame.site) + frame.after;
  });
  return lines.join("\n");
}

/** On Windows, vitest names the files that it compiles with forward slashes. */
export function nativePath(file: string): string {
  return isAbsolute(file) ? file.replaceAll("/", sep) : file;
}

/** The site with a path of this platform in place of a URL. It keeps its position even if the URL has a query. */
export function withPath(site: string): string {
  if (!site.startsWith("file:")) return nativePath(site);
  return fileURLToPath(site.replace(/[?#].*(?=:\d+:\d+$)/, ""));
}
