/**
 * `cp` over an existing file keeps its identity, and a padded log keeps its size too. To `stat`, that looks like `touch`
 * or `chmod`. So after such a change, and only then, a few bytes are read that an older copy would not have.
 */
import fs from "node:fs";
import { ENTRY_END, FILE_HEADER_BYTES } from "../../core/storage/formats.ts";

export interface Expected {
  /** For a log: offsets at which the server has ended a write. */
  ends?: readonly number[] | undefined;
  /** For an epoch file. */
  text?: string | undefined;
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
