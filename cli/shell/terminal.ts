/** Keeps the control characters of data, names and messages from a terminal, which would obey them. */
import { escapeControls } from "../../core/base/printable.ts";

/** Whether `text` can be put into the line that is being edited. */
export function isEditable(text: string): boolean {
  return !text.includes("\n") && escapeControls(text) === text;
}

/** Writes `text` and a newline. Standard output is data, so it goes unchanged to a pipe or a file. */
export function writeLine(stream: NodeJS.WriteStream, text: string): void {
  const isData = !stream.isTTY && stream !== process.stderr;
  stream.write(`${isData ? text : escapeControls(text)}\n`);
}
