/** Escapes control characters, so that a user's text cannot forge a field or a line, or drive a terminal. */
export function printable(text: string): string {
  return text.replace(/[\p{Cc}\u2028\u2029]/gu, (c) => `\\u${c.charCodeAt(0).toString(16).padStart(4, "0")}`);
}

/** C0 and C1 controls but for tabs and line ends, Unicode's line separators, and what changes the direction of text. */
const CONTROLS = /(?![\t\n]|\r\n)[\p{Cc}\p{Bidi_Control}\u2028\u2029]/gu;

/** For text of several lines: control characters as `\u001b`. JSON stays valid, and keeps its value. */
export function escapeControls(text: string): string {
  return text.replace(CONTROLS, (control) => `\\u${control.charCodeAt(0).toString(16).padStart(4, "0")}`);
}

/** For one line on a terminal: as {@link escapeControls}, with tabs and line ends escaped too. */
export function escapeLine(text: string): string {
  return escapeControls(printable(text));
}

/** An error for a terminal. Each line begins with `program`, so that no name in the message can pass for other output. */
export function formatComplaint(message: string, program: string = "vivarium"): string {
  return message
    .split("\n")
    .map((line) => `${program}: ${escapeControls(line)}`)
    .join("\n");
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
