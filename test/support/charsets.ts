/** The digests that Apache computes with other default charsets than UTF-8. */
import { AdHash, countsInDigest, nodeDigest } from "../../core/tree/digest.ts";
import { crc32 } from "node:zlib";
import type { DataTree } from "../../core/tree/data-tree.ts";
import { NO_NODE } from "../../core/tree/data-tree.ts";
import { PreorderCursor } from "../../core/tree/preorder-cursor.ts";

/** As Java's `String.getBytes`. */
export const CHARSETS = {
  "UTF-8": (path: string): Buffer => Buffer.from(path),
  ASCII: (path: string): Buffer => Buffer.from(path.replaceAll(/\P{ASCII}/gu, "?")),
  "ISO-8859-1": (path: string): Buffer => Buffer.from(path.replaceAll(/[\u{100}-\u{10ffff}]/gu, "?"), "latin1"),
} as const;

export type Charset = keyof typeof CHARSETS;

export function digestIn(charset: Charset, tree: DataTree): AdHash {
  const sum = new AdHash();
  const cursor = new PreorderCursor(tree);
  for (let n = cursor.next(); n !== NO_NODE; n = cursor.next()) {
    const path = tree.path(n);
    if (!countsInDigest(path)) continue;
    const prefix = crc32(Buffer.concat([CHARSETS[charset](path === "/" ? "" : path), tree.data(n) ?? Buffer.of()]));
    const { czxid, mzxid, pzxid, ctime, mtime, version, aversion } = tree.stat(n);
    sum.add(nodeDigest(prefix, czxid, mzxid, pzxid, ctime, mtime, version, tree.cversion(n), aversion, tree.owner(n)));
  }
  return sum;
}
