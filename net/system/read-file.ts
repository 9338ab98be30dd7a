/** Reads the small files that configure a server: zoo.cfg, JAAS files, key stores and passwords. */
import fs from "node:fs";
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
    const subject = where === undefined ? file : `${where}: ${file}`;
    throw new StartError(`${subject}: cannot be read: ${REASONS[code] ?? message}`, ExitCode.invocation);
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

/** UTF-8, or UTF-16 with a byte order mark. Anything else is Latin-1, as for Java's property files. */
export function decodeText(bytes: Buffer): string {
  const mark = bytes.toString("hex", 0, 2);
  const encoding = mark === "fffe" ? "utf-16le" : mark === "feff" ? "utf-16be" : "utf-8";
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    return bytes.toString("latin1");
  }
}
