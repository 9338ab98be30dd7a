/** Reads whole files up to a limit, such as the small ones that configure a server: zoo.cfg, key stores and passwords. */
import fs from "node:fs";
import { hasUndecoded } from "../../core/base/undecoded.ts";
import { decodeText } from "./decode.ts";
import { ExitCode, StartError } from "./start-error.ts";

export const SMALL_BYTES_MAX: number = 4 * 1024 * 1024;
const CHUNK_BYTES = 64 * 1024;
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

/**
 * Also reads pipes, and standard input as 0. Throws the system's error, or one without a `code` if the file is too large.
 * `advice` ends the message of that one.
 */
export function readBounded(file: string | 0, bytesMax: number = SMALL_BYTES_MAX, advice: string = ""): Buffer {
  const fd = file === 0 ? file : fs.openSync(file, "r");
  try {
    const stat = fs.fstatSync(fd);
    const size = stat.isFile() ? stat.size : 0;
    const chunks: Buffer[] = [];
    for (let total = 0; Math.max(size, total) <= bytesMax;) {
      const wanted = Math.max(size + 1 - total, CHUNK_BYTES);
      const chunk = readUpTo(fd, wanted);
      chunks.push(chunk);
      total += chunk.length;
      if (chunk.length < wanted && total <= bytesMax) return Buffer.concat(chunks);
    }
    throw new Error(`it is larger than ${Math.floor(bytesMax / 2 ** 20)} MiB${advice}`);
  } finally {
    if (file !== 0) fs.closeSync(fd);
  }
}

/** Fewer bytes only at the end of the file. */
function readUpTo(fd: number, wanted: number): Buffer {
  const bytes = Buffer.allocUnsafe(wanted);
  let length = 0;
  for (let count = 1; count > 0 && length < wanted; length += count) count = readOrWait(fd, bytes.subarray(length));
  return bytes.subarray(0, length);
}

/** Standard input does not block once any module has imported `node:process`. */
function readOrWait(fd: number, bytes: Buffer): number {
  for (;;) {
    try {
      return fs.readSync(fd, bytes, 0, bytes.length, null);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "EAGAIN") throw error;
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1);
    }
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
