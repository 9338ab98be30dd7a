/**
 * `cp` over an existing file keeps its identity, and a padded log keeps its size too. To `stat`, that looks like `touch`
 * or `chmod`, or like the server's own write. So after a change, a few bytes are read that an older copy would not have.
 */
import fs from "node:fs";
import { ENTRY_END, FILE_HEADER_BYTES } from "../../core/storage/disk/formats.ts";
import { BLOCK } from "./disk-direct.ts";

export interface Expected {
  /** For a log: offsets at which the server has ended a write. */
  ends?: readonly number[] | undefined;
  /** For an epoch file. */
  text?: string | undefined;
}

/** The last two ends, and one in an earlier block: a direct write fills its whole first block again. */
export function withEnd(ends: readonly number[], end: number): number[] {
  const last = ends.at(-1) ?? -1;
  return [ends.findLast((one) => one <= last - (last % BLOCK)) ?? -1, last, end];
}

/** False if the file cannot be read. */
export async function isOverwritten(file: string, { ends = [], text }: Expected): Promise<boolean> {
  const offsets = ends.filter((end) => end > FILE_HEADER_BYTES);
  if (text === undefined && offsets.length === 0) return false;
  let handle: fs.promises.FileHandle | undefined;
  try {
    handle = await fs.promises.open(file, "r");
    if (text !== undefined) return (await handle.readFile("latin1")) !== text;
    for (const end of offsets)
      if ((await handle.read(Buffer.alloc(1), 0, 1, end - 1)).buffer[0] !== ENTRY_END) return true;
    return false;
  } catch {
    return false;
  } finally {
    await handle?.close();
  }
}

export function textOf(file: string): string | undefined {
  try {
    return fs.readFileSync(file, "latin1");
  } catch {
    return undefined;
  }
}
