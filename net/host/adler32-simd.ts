/**
 * Adler-32 with WebAssembly's vector instructions. Node exports no Adler-32, and the scalar one of hash-wasm is no faster
 * than JavaScript at 1 KiB. The module is one loop, so it is assembled here and needs no compiler.
 *
 * For n bytes, the low half grows by their sum. The high half grows by n times the low half, and by each byte times its
 * distance from the end. That distance is the one within the byte's block, plus a block's length for each later block.
 */
import type { Checksum } from "../../core/base/checksums.ts";
import { ADLER_BASE } from "../../core/base/checksums.ts";

declare const WebAssembly: {
  Module: new (bytes: Uint8Array) => object;
  Instance: new (module: object) => { exports: { m: { buffer: ArrayBuffer }; f: (at: number, end: number) => void } };
};

const BLOCK = 32;
/** Fits into the processor's first cache. The largest lane reaches 2^28. */
const PIECE = 16 * 1024;
/** The memory begins with the distances within a block, 16 bits each. Three vectors of results and the input follow. */
const RESULTS = 2 * BLOCK;
const INPUT = 128;

type Code = readonly number[];
const [AT, END, SUMS, EARLIER, WEIGHTED, FIRST, SECOND, WEIGHTS] = [0, 1, 2, 3, 4, 5, 6, 7] as const;

/** Emits an instruction after its operands. */
function instruction(...opcode: Code): (...operands: Code[]) => Code {
  return (...operands) => [...operands.flat(), ...opcode];
}
const get = (local: number): Code => [0x20, local];
const set = (local: number, value: Code): Code => [...value, 0x21, local];
/** Below 64. */
const constant = (value: number): Code => [0x41, value];
const load = (address: Code, offset: number): Code => [...address, 0xfd, 0x00, 4, offset];
const store = (offset: number, vector: Code): Code => [...constant(0), ...vector, 0xfd, 0x0b, 4, offset];
const doWhile = (body: Code[], condition: Code): Code => [0x03, 0x40, ...body.flat(), ...condition, 0x0d, 0, 0x0b];
const i32 = { add: instruction(0x6a), ltU: instruction(0x49) };
const i16x8 = {
  extaddPairwiseU: instruction(0xfd, 0x7d),
  extendLowU: instruction(0xfd, 0x89, 1),
  extendHighU: instruction(0xfd, 0x8a, 1),
  add: instruction(0xfd, 0x8e, 1),
};
const i32x4 = {
  extaddPairwiseS: instruction(0xfd, 0x7e),
  add: instruction(0xfd, 0xae, 1),
  dot: instruction(0xfd, 0xba, 1),
};

/** The function `f(at, end)`, for one block or more. */
function sumBlocks(): Code {
  const addTo = (local: number, vector: Code): Code => set(local, i32x4.add(get(local), vector));
  const quarters = [FIRST, SECOND].flatMap((half) => [i16x8.extendLowU(get(half)), i16x8.extendHighU(get(half))]);
  const pairs = i16x8.add(i16x8.extaddPairwiseU(get(FIRST)), i16x8.extaddPairwiseU(get(SECOND)));
  const block = [
    set(FIRST, load(get(AT), 0)),
    set(SECOND, load(get(AT), 16)),
    addTo(EARLIER, get(SUMS)),
    addTo(SUMS, i32x4.extaddPairwiseS(pairs)),
    ...quarters.map((quarter, i) => addTo(WEIGHTED, i32x4.dot(quarter, get(WEIGHTS + i)))),
    set(AT, i32.add(get(AT), constant(BLOCK))),
  ];
  return [
    [1, 9, 0x7b], // nine local vectors
    ...quarters.map((_, i) => set(WEIGHTS + i, load(constant(0), 16 * i))),
    doWhile(block, i32.ltU(get(AT), get(END))),
    ...[SUMS, EARLIER, WEIGHTED].map((local, i) => store(RESULTS + 16 * i, get(local))),
    [0x0b],
  ].flat();
}

function assemble(): Uint8Array {
  const sized = (code: Code): Code => [(code.length & 0x7f) | 0x80, code.length >> 7, ...code];
  const section = (id: number, ...entries: Code[]): Code => [id, ...sized([entries.length, ...entries.flat()])];
  const parts = [
    [0, 0x61, 0x73, 0x6d, 1, 0, 0, 0],
    section(1, [0x60, 2, 0x7f, 0x7f, 0]), // the type (i32, i32) => void
    section(3, [0]), // a function of that type
    section(5, [1, 1, 1]), // a memory of one page
    section(7, [1, "f".charCodeAt(0), 0, 0], [1, "m".charCodeAt(0), 2, 0]), // the exports
    section(10, sized(sumBlocks())),
  ];
  return new Uint8Array(parts.flat());
}

/** Throws where WebAssembly or its vector instructions are missing. */
export function compileAdler32(): Checksum {
  const { m, f } = new WebAssembly.Instance(new WebAssembly.Module(assemble())).exports;
  const [memory, view] = [new Uint8Array(m.buffer), new DataView(m.buffer)];
  for (let i = 0; i < BLOCK; i++) memory[2 * i] = BLOCK - i;
  const lane = (at: number): number => view.getInt32(RESULTS + at, true);
  const total = (at: number): number => (lane(at) + lane(at + 4) + lane(at + 8) + lane(at + 12)) % ADLER_BASE;
  return (bytes, running) => {
    let low = running & 0xffff;
    let high = running >>> 16;
    for (let at = 0; at < bytes.length; at += PIECE) {
      const piece = bytes.length <= PIECE ? bytes : bytes.subarray(at, at + PIECE);
      // Leading zeros fill the first block, and change no sum.
      const start = INPUT + (-piece.length & (BLOCK - 1));
      for (let i = INPUT; i < start; i += 4) view.setInt32(i, 0);
      memory.set(piece, start);
      f(INPUT, start + piece.length);
      high = (high + piece.length * low + BLOCK * total(16) + total(32)) % ADLER_BASE;
      low = (low + total(0)) % ADLER_BASE;
    }
    return ((high << 16) | low) >>> 0;
  };
}
