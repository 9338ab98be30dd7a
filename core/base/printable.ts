/** Escapes control characters, so that a user's text cannot forge a field or a line, or drive a terminal. */
export function printable(text: string): string {
  return text.replace(/[\p{Cc}\u2028\u2029]/gu, (c) => `\\u${c.charCodeAt(0).toString(16).padStart(4, "0")}`);
}

export function isWindowsPath(path: string): boolean {
  return /^(?:[a-z]:[/\\]|\\\\)/i.test(path);
}

/**
 * `word` as one argument of a shell command. For Windows it is written so that cmd.exe, PowerShell and Git Bash read it
 * alike: with forward slashes, and in double quotes. Only single quotes keep the last two from expanding `$` and the
 * backtick, so such a word is not for cmd.exe.
 */
export function shellQuote(word: string, isForWindows: boolean = isWindowsPath(word)): string {
  if (!isForWindows) return /^[\w./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
  const slashed = word.replaceAll("\\", "/");
  if (/^[\w./:-]+$/.test(slashed)) return slashed;
  return /[$`"\u201c-\u201e]/.test(slashed) ? inPowerShell(slashed) : `"${slashed}"`;
}

/** PowerShell also takes typographic quotes for quotes. */
export function inPowerShell(word: string): string {
  return `'${word.replace(/['\u2018-\u201b]/g, "$&$&")}'`;
}
