/** Generates the values that clients write. Zeros and fake log entries among them test the reader of a damaged log. */
import { allocateBytes } from "../../core/base/bytes.ts";
import { adler32 } from "../../core/base/checksums.ts";
import { Writer } from "../../core/jute/writer.ts";
import { OpCode } from "../../core/protocol/op-codes.ts";
import { ENTRY_END, ENTRY_OVERHEAD_BYTES } from "../../core/storage/disk/formats.ts";

/** The first half of the session id in a fake log entry. No real session has it. */
export const FAKE_SESSION = 0x7f7f7f7f;
/** Shorter values are always the plain pattern. */
const SPECIAL_BYTES_MIN = 128;
const FAKE_PAYLOAD_BYTES = 36;

/** The length selects the value: 1 in 4 is mostly zeros, 1 in 4 log entries, the rest a position-dependent pattern. */
export function generatedValue(length: number): Uint8Array {
  const bytes = allocateBytes(length);
  for (let i = 0; i < length; i++) bytes[i] = i * 7 + length;
  if (length < SPECIAL_BYTES_MIN) return bytes;
  if (length % 4 === 1) bytes.fill(0, 4, length - 4);
  if (length % 4 === 3) fillWithFakeEntries(bytes);
  return bytes;
}

/** Intact entries, with zxids that a short run reaches. */
function fillWithFakeEntries(bytes: Uint8Array): void {
  const step = FAKE_PAYLOAD_BYTES + ENTRY_OVERHEAD_BYTES;
  const epoch = (bytes.length >> 2) % 3;
  for (let at = 0, counter = 1 + (bytes.length % 40); at + step <= bytes.length; at += step, counter++) {
    const payload = new Writer(FAKE_PAYLOAD_BYTES);
    // Session, cxid, zxid, time, and a txn that is an error.
    for (const field of [FAKE_SESSION, 1, counter, epoch, counter, 0, 1, OpCode.error, -1]) payload.int(field);
    const entry = new Writer(step);
    entry.long(adler32(payload.bytes, 0, payload.length));
    entry.int(payload.length);
    entry.raw(payload.bytes, 0, payload.length);
    bytes.set(entry.take(), at);
    bytes[at + step - 1] = ENTRY_END;
  }
}
