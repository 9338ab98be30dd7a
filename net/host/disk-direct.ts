/**
 * Large durable appends to a preallocated (zero-padded) log file, bypassing the page cache (O_DIRECT). A log is seldom
 * read, and allocating cache pages for it costs three times the CPU of the write itself. Such a write covers whole
 * blocks: it begins with the bytes that the last block already holds, and ends with the zeros of the padding.
 */
import fs from "node:fs";

const BLOCK = 4096;
/** For smaller writes, the page cache is no slower. */
const DIRECT_BYTES_MIN = 32 * 1024;
const STAGE_BYTES = 4 * 1024 * 1024;
const WASM_PAGE = 64 * 1024;
/** ext4 and XFS, by the magic numbers of statfs: they keep direct and cached access to one file coherent. */
const FILE_SYSTEMS = [0xef53, 0x58465342];

declare const WebAssembly: { Memory: new (size: { initial: number }) => { buffer: ArrayBuffer } };

/** The aligned staging buffer, used by one write at a time. Null if it cannot be allocated. */
let stage: Uint8Array | null | undefined;
let isStageBusy = false;

/** WebAssembly's is the only memory that Node aligns to a page. */
function makeStage(): Uint8Array | null {
  try {
    return new Uint8Array(new WebAssembly.Memory({ initial: STAGE_BYTES / WASM_PAGE }).buffer);
  } catch {
    return null;
  }
}

export class DirectAppender {
  readonly #path: string;
  /** The file is at least this long, and holds zeros behind what was appended. */
  padded = 0;
  #fd = -1;
  #isUsable = process.platform === "linux";
  /** The file's bytes from the last block boundary up to `#end`, which is -1 while they are unknown. */
  readonly #lastBlock = new Uint8Array(BLOCK);
  #end = -1;

  constructor(path: string) {
    this.#path = path;
  }

  /** Records that `bytes[0..length)` were written at `position`, directly or not. */
  appended(bytes: Uint8Array, length: number, position: number): void {
    const end = position + length;
    const known = Math.min(length, end % BLOCK);
    this.#lastBlock.set(bytes.subarray(length - known, length), (end % BLOCK) - known);
    this.#end = known === end % BLOCK || this.#end === position ? end : -1;
  }

  /** Writes `bytes[0..length)` durably and calls `then`, or calls `otherwise`, which has to write them. */
  write(
    bytes: Uint8Array,
    length: number,
    position: number,
    then: (error: NodeJS.ErrnoException | undefined) => void,
    otherwise: () => void,
  ): void {
    const before = position % BLOCK;
    const start = position - before;
    const size = Math.ceil((before + length) / BLOCK) * BLOCK;
    const fits = length >= DIRECT_BYTES_MIN && size <= STAGE_BYTES && start + size <= this.padded;
    if (!fits || !this.#isUsable || this.#end !== position) return otherwise();
    if (this.#fd < 0) return this.#open(() => this.write(bytes, length, position, then, otherwise));
    if (stage === undefined) stage = makeStage();
    if (stage === null || isStageBusy) return otherwise();
    isStageBusy = true;
    stage.set(this.#lastBlock.subarray(0, before));
    stage.set(bytes.subarray(0, length), before);
    stage.fill(0, before + length, size);
    fs.write(this.#fd, stage, 0, size, start, (error, written) => {
      isStageBusy = false;
      if (error ? error.code !== "EINVAL" : written === size) return then(error ?? undefined);
      // The device has larger blocks, or the disk is nearly full. An ordinary write will succeed or report the error.
      this.#isUsable = false;
      otherwise();
    });
  }

  close(): void {
    if (this.#fd >= 0) fs.close(this.#fd, () => {});
  }

  #open(then: () => void): void {
    const { O_WRONLY, O_DSYNC, O_DIRECT } = fs.constants;
    this.#isUsable = false;
    fs.statfs(this.#path, (statError, stats) => {
      if (statError || !FILE_SYSTEMS.includes(stats.type)) return then();
      fs.open(this.#path, O_WRONLY | O_DSYNC | O_DIRECT, (error, fd) => {
        if (!error) [this.#fd, this.#isUsable] = [fd, true];
        then();
      });
    });
  }
}
