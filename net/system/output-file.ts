/** The guard that keeps a command from replacing a file that it did not write. */
import fs from "node:fs";
import { fitsHeap } from "./large-file.ts";
import { heapUse } from "./memory.ts";

export interface OutputKind {
  /** Completes "it exists and is not …". */
  readonly name: string;
  /** How such a file begins, whichever release wrote it. */
  readonly head: RegExp;
  /** For a format that users write too: whether the whole text may be replaced. */
  readonly isReplaceable?: (text: string) => boolean;
}

const HEAD_BYTES = 64 * 1024;
/** A larger file is not read whole, so it is kept if its head does not decide. */
const WHOLE_BYTES_MAX = 64 * 1024 * 1024;

/** False for a regular file whose content is not an earlier output of this kind. Throws if it cannot be read. */
export function mayReplace(file: string, kind: OutputKind): boolean {
  const stat = fs.statSync(file, { throwIfNoEntry: false });
  if (stat === undefined || !stat.isFile() || stat.size === 0) return true;
  if (!kind.head.test(readStart(file, HEAD_BYTES))) return false;
  if (kind.isReplaceable === undefined) return true;
  if (stat.size > Math.min(WHOLE_BYTES_MAX, heapUse().limit / 8)) return false;
  const text = readStart(file, stat.size);
  return fitsHeap(text) && kind.isReplaceable(text);
}

/** Why `file` must not be written, as a clause that names it. Undefined if it may be. */
export function whyProtected(file: string, kind: OutputKind): string | undefined {
  try {
    return mayReplace(file, kind) ? undefined : `cannot write ${file}: it exists and is not ${kind.name}`;
  } catch (error) {
    return `cannot write ${file}: ${(error as Error).message}`;
  }
}

/**
 * For names that are known only after the work, when a refusal would lose its result. Adds a number to `stem` if that is
 * needed to write a file with each extension in `kinds`.
 */
export function freeStem(stem: string, kinds: Readonly<Record<string, OutputKind>>): string {
  const isTaken = (file: string, kind: OutputKind): boolean =>
    fs.existsSync(file) && whyProtected(file, kind) !== undefined;
  for (let nth = 1; ; nth++) {
    const numbered = nth === 1 ? stem : `${stem}-${nth}`;
    if (!Object.entries(kinds).some(([extension, kind]) => isTaken(numbered + extension, kind))) return numbered;
  }
}

/** Git may have changed the line ends of a file that was committed. */
function readStart(file: string, length: number): string {
  const fd = fs.openSync(file, "r");
  try {
    const bytes = Buffer.allocUnsafe(length);
    const count = fs.readSync(fd, bytes, 0, length, 0);
    return bytes.toString("utf8", 0, count).replaceAll("\r\n", "\n");
  } finally {
    fs.closeSync(fd);
  }
}
