/** Gives core the faster checksums that it cannot import itself. */
import zlib from "node:zlib";
import type { Checksum } from "../../core/base/checksums.ts";
import { adler32, crc32, setChecksums } from "../../core/base/checksums.ts";
import { hasUnlimitedAddressSpace } from "./address-space.ts";
import { compileAdler32 } from "./adler32-simd.ts";

let isSet = false;

/** Call it before a server starts or its data is read. Only the first call of a process has an effect. */
export function useNativeChecksums(): void {
  if (isSet) return;
  isSet = true;
  const adler = hasUnlimitedAddressSpace() ? ifWorking(compileAdler32, adler32) : undefined;
  const crc = ifWorking(() => zlib.crc32, crc32);
  setChecksums(adler, crc);
}

/** A wrong checksum would make a log unreadable elsewhere, so each function must first agree with core's. */
function ifWorking(load: () => Checksum, own: typeof crc32): Checksum | undefined {
  const sample = Uint8Array.from({ length: 1001 }, (_, i) => i * i + (i >> 3));
  const running = 0x9abc_def0;
  try {
    const native = load();
    return native(sample, running) === own(sample, 0, sample.length, running) ? native : undefined;
  } catch {
    return undefined;
  }
}
