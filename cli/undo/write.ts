/** Writes an export to standard output, or to a new file that appears only when it is complete. */
import { once } from "node:events";
import fs from "node:fs";
import type { ExportedNode } from "../../core/storage/past/nodes.ts";
import type { ExportHead } from "./format.ts";
import { endLine, headLine, nodeLine } from "./format.ts";
import { escapeControls } from "../../core/base/printable.ts";

const CHUNK_LENGTH = 64 * 1024;

/** Batches of nodes. */
export type Nodes = Iterable<Iterable<ExportedNode>> | AsyncIterable<Iterable<ExportedNode>>;

/** Why `file` cannot take an export. Ask before the work that the export needs. */
export function whyUnusable(file: string): string | undefined {
  return fs.existsSync(file) ? `${file} exists, and an export replaces no file. Name a new one` : undefined;
}

/** Resolves with the number of nodes. */
export async function writeExport(file: string | undefined, head: ExportHead, nodes: Nodes): Promise<number> {
  if (file === undefined) return writeLines(head, nodes, print);
  const temporary = `${file}.${process.pid}.tmp`;
  // Data and ACLs may hold secrets.
  const fd = fs.openSync(temporary, "wx", 0o600);
  try {
    let count: number;
    try {
      count = await writeLines(head, nodes, (text) => fs.writeFileSync(fd, text));
      fs.fsyncSync(fd);
    } finally {
      fs.closeSync(fd);
    }
    fs.renameSync(temporary, file);
    return count;
  } finally {
    fs.rmSync(temporary, { force: true });
  }
}

function print(text: string): Promise<unknown> | undefined {
  const { stdout } = process;
  return stdout.write(stdout.isTTY ? escapeControls(text) : text) ? undefined : once(stdout, "drain");
}

async function writeLines(
  head: ExportHead,
  nodes: Nodes,
  write: (text: string) => Promise<unknown> | void,
): Promise<number> {
  let text = headLine(head);
  let count = 0;
  for await (const batch of nodes) {
    for (const node of batch) {
      text += nodeLine(node);
      count++;
      if (text.length < CHUNK_LENGTH) continue;
      await write(text);
      text = "";
    }
  }
  await write(text + endLine(count));
  return count;
}
