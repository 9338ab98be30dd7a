/** Reads the small files that configure a server: zoo.cfg, JAAS files, key stores and passwords. */
import fs from "node:fs";
import { hasUndecoded } from "../../core/base/undecoded.ts";
import { decodeText } from "./decode.ts";
import { ExitCode, StartError } from "./start-error.ts";

const BYTES_MAX = 4 * 1024 * 1024;
const REASONS: Readonly<Record<string, string>> = {
  ENOENT: "there is no such file",
  EISDIR: "it is a directory",
  EACCES: "permission denied",
};

/** Also reads pipes. `where` names the key that refers to the file. Throws {@link StartError}. */
export function readSmallFile(file: string, where?: string): Buffer {
  try {
    return readBounded(file);
  } catch (error) {
    const { code = "", message } = error as NodeJS.ErrnoException;
    throw new StartError(`${subjectOf(file, where)}: cannot be read: ${REASONS[code] ?? message}`, ExitCode.invocation);
  }
}

function readBounded(file: string): Buffer {
  const fd = fs.openSync(file, "r");
  try {
    const bytes = Buffer.allocUnsafe(BYTES_MAX + 1);
    for (let length = 0; length <= BYTES_MAX;) {
      const count = fs.readSync(fd, bytes, length, bytes.length - length, null);
      if (count === 0) return Buffer.from(bytes.subarray(0, length));
      length += count;
    }
    throw new Error("it is larger than 4 MiB");
  } finally {
    fs.closeSync(fd);
  }
}

export function readTextFile(file: string, where?: string): string {
  return decodeText(readSmallFile(file, where));
}

/** For a file that is one value, such as a password. Throws {@link StartError} if it has lost a character. */
export function readValueFile(file: string, where?: string): string {
  const text = readTextFile(file, where);
  if (!hasUndecoded(text)) return text;
  const problem = "has U+FFFD, which stands for bytes that are not UTF-8. Type its text again, and save it as UTF-8";
  throw new StartError(`${subjectOf(file, where)}: ${problem}`, ExitCode.invocation);
}

function subjectOf(file: string, where: string | undefined): string {
  return where === undefined ? file : `${where}: ${file}`;
}
