/**
 * A slab allocator for the znodes' paths and data. Blocks come in size classes, and each page of at most 64 KiB holds
 * one class. A million nodes cost no JS object per node, and a page whose last block is freed goes back to the runtime.
 * Pages start small and double, because a simulation holds thousands of trees with a handful of nodes.
 *
 * A larger value has a page of its own, of its exact length. Once that length changes, it probably will again, so the
 * next page comes from the host's pool. Any other user of the pool may overwrite such a page as soon as it is freed.
 *
 * The caller keeps track of each value's length.
 */
import type { BufferPool } from "../base/buffer-pool.ts";
import { invariant } from "../invariant.ts";
import type { Audit } from "../verify.ts";
import { released } from "../released.ts";

/** A block: page number and offset in granules of 8 bytes. Only meaningful to the slab that gave it. */
export type BlockRef = number;

const GRANULE_SHIFT = 3;
const OFFSET_BITS = 13;
const OFFSET_MASK = (1 << OFFSET_BITS) - 1;
const PAGE_BYTES_MAX = 1 << (OFFSET_BITS + GRANULE_SHIFT);
const PAGE_BYTES_MIN = 64;
/** 2^19 pages of 64 KiB: 32 GiB. */
const PAGES_MAX = 1 << 19;
const BLOCK_BYTES_MAX = 16384;
const CLASSES = 44;
/** Each class may keep an empty page, and one that is partly used. */
const SPARE_BYTES_KEPT = 2 * CLASSES * PAGE_BYTES_MAX;
const CLASS_LARGE = -1;
const NO_BLOCK = -1;
/** Below these lengths a loop is faster than a call of TypedArray.set. */
const COPY_LOOP_MAX = 48;
const COPY_WORDS_MAX = 256;
const COPY_OUT_LOOP_MAX = 96;

const NO_BYTES = new Uint8Array(0);

/** The class of a length: multiples of 8 up to 128, then four classes per doubling. */
function classOf(length: number): number {
  if (length <= 128) return length === 0 ? 0 : (length - 1) >>> 3;
  const top = 31 - Math.clz32(length - 1);
  return 16 + ((top - 7) << 2) + ((length - 1) >>> (top - 2)) - 4;
}

const CLASS_BYTES: readonly number[] = Array.from({ length: CLASSES }, (_, index) =>
  index < 16 ? (index + 1) << 3 : (5 + (index & 3)) << (5 + ((index - 16) >> 2)),
);

/** One page's bookkeeping. Pages with room are in a doubly linked list per class. */
class Page {
  readonly index: number;
  readonly sizeClass: number;
  readonly blocks: number;
  used = 0;
  /** Where never used blocks begin, in bytes. */
  fresh = 0;
  /** The first freed block's offset in bytes; each freed block holds the next one's in its first four bytes. */
  freed: number = NO_BLOCK;
  view: DataView | undefined = undefined;
  /** Where the bytes came from, and return to. */
  pool: BufferPool | undefined = undefined;
  previous: Page | undefined = undefined;
  next: Page | undefined = undefined;

  constructor(index: number, sizeClass: number, blocks: number) {
    this.index = index;
    this.sizeClass = sizeClass;
    this.blocks = blocks;
  }
}

export class Slab {
  /** For {@link resize}. The pool bounds its spares, and its host trims them. */
  pool: BufferPool | undefined = undefined;
  /** The bytes of each page, by page number: what {@link Slab.page} reads on every hot path. */
  readonly #bytes: Uint8Array[] = [];
  readonly #pages: (Page | undefined)[] = [];
  readonly #freeIndexes: number[] = [];
  /** Per class: the first page with room, and how large the next page will be. */
  readonly #roomy: (Page | undefined)[] = [];
  readonly #nextPageBytes: number[] = [];
  #reserved = 0;
  /** The bytes of the free blocks in all pages. */
  #spare = 0;

  /** Bytes held from the runtime, used or not. */
  get reservedBytes(): number {
    return this.#reserved;
  }

  /** More than a fifth of the pages' bytes are free, and {@link relocate} could return some of them. */
  get isSparse(): boolean {
    return this.#spare > SPARE_BYTES_KEPT && 5 * this.#spare > this.#reserved;
  }

  /** The page a block is in. Valid until the block is freed. */
  page(block: BlockRef): Uint8Array {
    return this.#bytes[block >>> OFFSET_BITS]!;
  }

  /** {@link page} for reading four bytes at once. */
  view(block: BlockRef): DataView {
    return (this.#pages[block >>> OFFSET_BITS]!.view ??= new DataView(this.page(block).buffer));
  }

  offset(block: BlockRef): number {
    return (block & OFFSET_MASK) << GRANULE_SHIFT;
  }

  /** A block of at least `length` bytes, with unspecified contents. */
  allocate(length: number): BlockRef {
    if (length > BLOCK_BYTES_MAX) return this.#addPage(CLASS_LARGE, new Uint8Array(length), 1).index << OFFSET_BITS;
    const sizeClass = classOf(length);
    const page = this.#roomy[sizeClass] ?? this.#addClassPage(sizeClass);
    let at = page.freed;
    if (at === NO_BLOCK) {
      at = page.fresh;
      page.fresh = at + CLASS_BYTES[sizeClass]!;
    } else {
      page.freed = readInt(this.#bytes[page.index]!, at);
    }
    page.used++;
    this.#spare -= CLASS_BYTES[sizeClass]!;
    if (page.used === page.blocks) this.#unlink(page);
    return (page.index << OFFSET_BITS) | (at >>> GRANULE_SHIFT);
  }

  /** A block holding a copy of `bytes[start, end)`. */
  store(bytes: Uint8Array, start: number, end: number): BlockRef {
    const block = this.allocate(end - start);
    this.write(block, bytes, start, end);
    return block;
  }

  /** Like {@link store}, four bytes at a time. It may read up to three bytes beyond `length`. */
  storeFrom(source: DataView, start: number, length: number): BlockRef {
    if (length > COPY_WORDS_MAX)
      return this.store(new Uint8Array(source.buffer, source.byteOffset + start, length), 0, length);
    const block = this.allocate(length);
    const page = this.#pages[block >>> OFFSET_BITS]!;
    const target = (page.view ??= new DataView(this.page(block).buffer));
    const at = this.offset(block);
    for (let i = 0; i < length; i += 4) target.setInt32(at + i, source.getInt32(start + i, true), true);
    return block;
  }

  /** Overwrites the beginning of a block. */
  write(block: BlockRef, bytes: Uint8Array, start: number, end: number): void {
    const page = this.page(block);
    const at = this.offset(block);
    if (end - start <= COPY_LOOP_MAX) {
      for (let i = start; i < end; i++) page[at + i - start] = bytes[i]!;
    } else {
      page.set(start === 0 && end === bytes.length ? bytes : bytes.subarray(start, end), at);
    }
  }

  /** Copies the first `length` bytes of a block to `target[at…]`. */
  read(block: BlockRef, length: number, target: Uint8Array, at: number): void {
    const page = this.page(block);
    const start = this.offset(block);
    if (length <= COPY_OUT_LOOP_MAX) for (let i = 0; i < length; i++) target[at + i] = page[start + i]!;
    else target.set(page.subarray(start, start + length), at);
  }

  /** Whether a value of `length` bytes may stay in a block that was allocated for `capacity` bytes. */
  fits(capacity: number, length: number): boolean {
    if (capacity > BLOCK_BYTES_MAX) return length === capacity;
    return length <= BLOCK_BYTES_MAX && classOf(length) === classOf(capacity);
  }

  /** Exchanges the block of a value of `before` bytes for one of at least `length`, with unspecified contents. */
  resize(block: BlockRef, before: number, length: number): BlockRef {
    if (this.fits(before, length)) return block;
    this.free(block);
    if (length <= BLOCK_BYTES_MAX || this.pool === undefined) return this.allocate(length);
    const page = this.#addPage(CLASS_LARGE, this.pool.take(length), 1);
    page.pool = this.pool;
    return page.index << OFFSET_BITS;
  }

  free(block: BlockRef): void {
    const page = this.#pages[block >>> OFFSET_BITS]!;
    released?.(this.page(block), this.offset(block), this.offset(block) + (CLASS_BYTES[page.sizeClass] ?? Infinity));
    page.used--;
    if (page.sizeClass !== CLASS_LARGE) this.#spare += CLASS_BYTES[page.sizeClass]!;
    if (page.used === 0 && this.#dropIfSpare(page)) return;
    const at = this.offset(block);
    writeInt(this.#bytes[page.index]!, at, page.freed);
    page.freed = at;
    if (page.used === page.blocks - 1) this.#link(page);
  }

  /**
   * Moves a block out of a page with room, into the page that is being filled, and returns its new reference. Doing so
   * for all blocks leaves each class with full pages, besides at most two.
   */
  relocate(block: BlockRef, length: number): BlockRef {
    const page = this.#pages[block >>> OFFSET_BITS]!;
    if (page.used === page.blocks || page === this.#roomy[page.sizeClass]) return block;
    const moved = this.store(this.page(block), this.offset(block), this.offset(block) + length);
    this.free(block);
    return moved;
  }

  #addClassPage(sizeClass: number): Page {
    const size = CLASS_BYTES[sizeClass]!;
    const wanted = this.#nextPageBytes[sizeClass] ?? PAGE_BYTES_MIN;
    this.#nextPageBytes[sizeClass] = Math.min(wanted * 2, PAGE_BYTES_MAX);
    const blocks = Math.max(1, Math.floor(wanted / size));
    const page = this.#addPage(sizeClass, new Uint8Array(blocks * size), blocks);
    this.#spare += blocks * size;
    this.#link(page);
    return page;
  }

  #addPage(sizeClass: number, bytes: Uint8Array, blocks: number): Page {
    const index = this.#freeIndexes.pop() ?? this.#bytes.length;
    invariant(index < PAGES_MAX, "the tree fits in the slab's pages");
    const page = new Page(index, sizeClass, blocks);
    if (sizeClass === CLASS_LARGE) page.used = 1;
    this.#bytes[index] = bytes;
    this.#pages[index] = page;
    this.#reserved += bytes.length;
    return page;
  }

  /** Releases an empty page, unless it is its class's only page with room, which would soon be allocated again. */
  #dropIfSpare(page: Page): boolean {
    if (page.sizeClass !== CLASS_LARGE) {
      if (page.blocks > 1 && page.previous === undefined && page.next === undefined) return false;
      if (page.blocks > 1) this.#unlink(page);
      this.#spare -= this.#bytes[page.index]!.length;
    }
    this.#reserved -= this.#bytes[page.index]!.length;
    page.pool?.give(this.#bytes[page.index]!);
    this.#bytes[page.index] = NO_BYTES;
    this.#pages[page.index] = undefined;
    this.#freeIndexes.push(page.index);
    return true;
  }

  #link(page: Page): void {
    const first = this.#roomy[page.sizeClass];
    page.next = first;
    if (first !== undefined) first.previous = page;
    this.#roomy[page.sizeClass] = page;
  }

  #unlink(page: Page): void {
    if (page.previous === undefined) this.#roomy[page.sizeClass] = page.next;
    else page.previous.next = page.next;
    if (page.next !== undefined) page.next.previous = page.previous;
    page.previous = undefined;
    page.next = undefined;
  }

  /** `live` has the block and the length of each value that the caller keeps. */
  verify(audit: Audit, live: readonly (readonly [block: BlockRef, length: number])[]): void {
    const taken = new Set<number>();
    const used = this.#pages.map(() => 0);
    for (const [block, length] of live) {
      const page = this.#pages[block >>> OFFSET_BITS];
      const sizeClass = length > BLOCK_BYTES_MAX ? CLASS_LARGE : classOf(length);
      audit.holds(
        page?.sizeClass === sizeClass && !taken.has(block | 0),
        "a value has a block of its own, of its size",
      );
      taken.add(block | 0);
      used[block >>> OFFSET_BITS]!++;
    }
    let [reserved, spare] = [0, 0];
    const withRoom: Page[] = [];
    for (const page of this.#pages) {
      if (page === undefined) continue;
      const bytes = this.#bytes[page.index]!;
      reserved += bytes.length;
      audit.equal("the number of a slab page's used blocks", page.used, used[page.index]);
      if (page.sizeClass === CLASS_LARGE) continue;
      const size = CLASS_BYTES[page.sizeClass]!;
      let free = page.blocks - page.fresh / size;
      for (let at = page.freed; at !== NO_BLOCK && free <= page.blocks; at = readInt(bytes, at), free++)
        audit.holds(!taken.has((page.index << OFFSET_BITS) | (at >>> GRANULE_SHIFT)), "a free block holds no value");
      audit.equal("the number of a slab page's free blocks", free, page.blocks - page.used);
      spare += free * size;
      if (free > 0) withRoom.push(page);
    }
    const listed: Page[] = [];
    for (let page of this.#roomy)
      for (; page !== undefined && listed.length <= used.length; page = page.next) listed.push(page);
    audit.sameItems("a slab's pages with room", listed, withRoom);
    audit.sameItems(
      "a slab's free page numbers",
      this.#freeIndexes,
      [...used.keys()].filter((index) => !this.#pages[index]),
    );
    audit.equal("a slab's reserved bytes", this.#reserved, reserved);
    audit.equal("a slab's spare bytes", this.#spare, spare);
  }
}

function readInt(bytes: Uint8Array, at: number): number {
  return bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24);
}

function writeInt(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value;
  bytes[at + 1] = value >>> 8;
  bytes[at + 2] = value >>> 16;
  bytes[at + 3] = value >>> 24;
}
