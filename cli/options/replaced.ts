/** Keeps a copy of a saved scenario or test before it is replaced. Users edit such files, and an edit may leave no trace. */
import { createHash } from "node:crypto";
import fs from "node:fs";
import path from "node:path";
import { printable } from "../../core/base/printable.ts";
import { redirectedStream, writeOutput } from "./output.ts";

/** Beside the file. A replay of the folder skips it. */
const DIRECTORY = path.join(".vivarium", "replaced");

/** The text of an output that the guard has accepted. Empty unless it is a regular file. */
export function earlierText(file: string): string {
  return earlierBytes(file).toString();
}

function earlierBytes(file: string): Buffer {
  const isFile = fs.statSync(file, { throwIfNoEntry: false })?.isFile() === true;
  return isFile && redirectedStream(file) === undefined ? fs.readFileSync(file) : Buffer.alloc(0);
}

/** Copies `file` unless it is empty or has one of the `expendable` texts, and says where. */
export function keepCopy(file: string, expendable: readonly string[], say: (text: string) => void): void {
  const bytes = earlierBytes(file);
  if (bytes.length === 0 || expendable.includes(bytes.toString())) return;
  const hash = createHash("sha256").update(bytes).digest("hex").slice(0, 12);
  const copy = path.join(path.dirname(file), DIRECTORY, hash + path.extname(file));
  writeOutput(copy, bytes, { makesDirectories: true });
  say(printable(`The earlier content of ${file} is kept in ${copy}`));
}
