/** Validates node paths by their UTF-16 code units, without normalizing them (Java: PathUtils.validatePath). */
const SLASH = 0x2f;
const DOT = 0x2e;

/** Returns the rule that `path` breaks, or undefined if it is valid. */
export function pathFault(path: string): string | undefined {
  if (typeof path !== "string") return "a path is a string";
  if (path.length === 0) return "a path has at least one character";
  if (path.charCodeAt(0) !== SLASH) return "a path begins with /";
  if (path.length === 1) return undefined;
  if (path.charCodeAt(path.length - 1) === SLASH) return "a path does not end with /";
  let start = 1;
  for (let i = 1; i <= path.length; i++) {
    const unit = i === path.length ? SLASH : path.charCodeAt(i);
    if (unit !== SLASH) {
      if (isIllegal(unit)) return `a path does not contain U+${unit.toString(16).toUpperCase().padStart(4, "0")}`;
      continue;
    }
    const length = i - start;
    if (length === 0) return "a path has no empty part";
    const dots =
      path.charCodeAt(start) === DOT && (length === 1 || (length === 2 && path.charCodeAt(start + 1) === DOT));
    if (dots) return "a path is not relative";
    start = i + 1;
  }
  return undefined;
}

/** Controls, surrogates, private use and specials. */
function isIllegal(unit: number): boolean {
  if (unit < 0x20) return true;
  if (unit < 0x7f) return false;
  return unit <= 0x9f || (unit >= 0xd800 && unit <= 0xf8ff) || unit >= 0xfff0;
}
