/** Keeps the control characters of data, names and messages from a terminal, which would obey them. */

/** C0 and C1 controls but for tabs and line ends, Unicode's line separators, and what changes the direction of text. */
const CONTROLS = /(?![\t\n]|\r\n)[\p{Cc}\p{Bidi_Control}\u2028\u2029]/gu;

/** Control characters as `\u001b`. JSON stays valid, and keeps its value. */
export function escapeControls(text: string): string {
  return text.replace(CONTROLS, (control) => `\\u${control.charCodeAt(0).toString(16).padStart(4, "0")}`);
}

/** Whether `text` can be put into the line that is being edited. */
export function isEditable(text: string): boolean {
  return !text.includes("\n") && escapeControls(text) === text;
}

/** Writes `text` and a newline: escaped to a terminal, and unchanged to a pipe or a file. */
export function writeLine(stream: NodeJS.WriteStream, text: string): void {
  stream.write(`${stream.isTTY ? escapeControls(text) : text}\n`);
}
