/**
 * The tree digest of an Apache server whose JVM has ASCII as its default charset, as Java up to 17 has without `LANG`.
 * Java's DigestCalculator then hashes every other character of a path as `?`.
 *
 * This digest is only compared, and never written. A tree keeps it from the first digest that has not matched.
 */
import { crc32, crc32Words } from "../base/checksums.ts";
import { AdHash } from "./digest.ts";
import type { NodeRef, NodeTable } from "./node-table.ts";
import { DATA_BLOCK, DATA_LENGTH, DIGEST, NO_NODE, PATH_BLOCK, PATH_LENGTH } from "./node-table.ts";
import type { CursorSource } from "./preorder-cursor.ts";
import { PreorderCursor } from "./preorder-cursor.ts";
import type { Slab } from "./slab.ts";

interface Tree extends CursorSource {
  readonly nodes: NodeTable;
  readonly slab: Slab;
  readonly digest: AdHash;
  countsInDigest(n: NodeRef): boolean;
  digestWith(n: NodeRef, prefix: number): number;
}

const QUESTION_MARK = 0x3f;
const FIRST_NON_ASCII = 0x80;
/** In UTF-8, the bytes from {@link FIRST_NON_ASCII} up to this one continue a character. */
const FIRST_LEAD_BYTE = 0xc0;

/** The words of a node's record. All are 0 if its path is ASCII. */
const IS_NON_ASCII = 0;
const ASCII_PREFIX = 1;
const ASCII_DIGEST = 2;
const UTF8_DIGEST = 3;
const RECORD_WORDS = 4;

export class AsciiDigest {
  readonly #tree: Tree;
  /** The ASCII digest less the tree's own: the sum over the records. */
  readonly #difference = new AdHash();
  /** By node. It ends after the last node that has needed a record. */
  #records = new Uint32Array(0);
  #path = new Uint8Array(256);

  /** Reads every path, and the data of the nodes whose paths are not ASCII. */
  constructor(tree: Tree) {
    this.#tree = tree;
    const cursor = new PreorderCursor(tree);
    for (let n = cursor.next(); n !== NO_NODE; n = cursor.next()) {
      if (!tree.countsInDigest(n)) continue;
      this.onDataSet(n);
      this.onDigestRefreshed(n);
    }
  }

  get sum(): AdHash {
    const sum = this.#tree.digest.copy();
    sum.add(this.#difference.low);
    sum.high = (sum.high + this.#difference.high) >>> 0;
    return sum;
  }

  /** A node whose path is not ASCII, or NO_NODE. */
  findNonAscii(): NodeRef {
    for (let n = 0 as NodeRef; n * RECORD_WORDS < this.#records.length; n++) if (this.#hasRecord(n)) return n;
    return NO_NODE;
  }

  /** The node is new, or has other data. {@link onDigestRefreshed} follows. */
  onDataSet(n: NodeRef): void {
    if (this.#hasAsciiPath(n)) return;
    const { nodes, slab } = this.#tree;
    let prefix = this.#hashPath(n);
    const length = nodes.int(n, DATA_LENGTH);
    if (length > 0) {
      const block = nodes.int(n, DATA_BLOCK);
      const start = slab.offset(block);
      prefix = crc32Words(slab.view(block), start, start + length, prefix);
    }
    const at = n * RECORD_WORDS;
    if (at >= this.#records.length) this.#grow(at + RECORD_WORDS);
    this.#records[at + IS_NON_ASCII] = 1;
    this.#records[at + ASCII_PREFIX] = prefix;
  }

  onDigestRefreshed(n: NodeRef): void {
    if (!this.#hasRecord(n)) return;
    const ascii = this.#tree.digestWith(n, this.#word(n, ASCII_PREFIX));
    this.#setDigests(n, ascii, this.#tree.nodes.int(n, DIGEST) >>> 0);
  }

  onRemoved(n: NodeRef): void {
    if (!this.#hasRecord(n)) return;
    this.#setDigests(n, 0, 0);
    this.#records.fill(0, n * RECORD_WORDS, (n + 1) * RECORD_WORDS);
  }

  #setDigests(n: NodeRef, ascii: number, utf8: number): void {
    this.#difference.subtract(this.#word(n, ASCII_DIGEST));
    this.#difference.add(this.#word(n, UTF8_DIGEST));
    this.#difference.add(ascii);
    this.#difference.subtract(utf8);
    this.#records[n * RECORD_WORDS + ASCII_DIGEST] = ascii;
    this.#records[n * RECORD_WORDS + UTF8_DIGEST] = utf8;
  }

  #hasRecord(n: NodeRef): boolean {
    return this.#word(n, IS_NON_ASCII) === 1;
  }

  #word(n: NodeRef, word: number): number {
    return this.#records[n * RECORD_WORDS + word] ?? 0;
  }

  #grow(words: number): void {
    const records = new Uint32Array(Math.max(words, 2 * this.#records.length));
    records.set(this.#records);
    this.#records = records;
  }

  #hasAsciiPath(n: NodeRef): boolean {
    const { nodes, slab } = this.#tree;
    const length = nodes.int(n, PATH_LENGTH);
    // The root's path has no block.
    if (length === 0) return true;
    const block = nodes.int(n, PATH_BLOCK);
    const view = slab.view(block);
    const start = slab.offset(block);
    for (let i = start; i < start + length; i++) if (view.getUint8(i) >= FIRST_NON_ASCII) return false;
    return true;
  }

  /** Java writes one `?` for each code point, and so also one for a surrogate pair. */
  #hashPath(n: NodeRef): number {
    const { nodes, slab } = this.#tree;
    const length = nodes.int(n, PATH_LENGTH);
    const block = nodes.int(n, PATH_BLOCK);
    const view = slab.view(block);
    const start = slab.offset(block);
    if (length > this.#path.length) this.#path = new Uint8Array(2 * length);
    let end = 0;
    for (let i = start; i < start + length; i++) {
      const byte = view.getUint8(i);
      if (byte < FIRST_NON_ASCII) this.#path[end++] = byte;
      else if (byte >= FIRST_LEAD_BYTE) this.#path[end++] = QUESTION_MARK;
    }
    return crc32(this.#path, 0, end);
  }
}
