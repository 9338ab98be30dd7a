/** The holes of a power loss that a server cannot tell from corruption, and so must take for damage (core/storage/torn-tail.ts). */
import { ADLER_BASE } from "../../../core/base/checksums.ts";
import type { Disk } from "../../world/disk/disk.ts";
import { SECTOR_BYTES } from "../../world/disk/file-image.ts";

const SMALL_HOLE_BYTES = 8;
/** How much four corrupt bytes can add to the sum of an entry's bytes. */
const GAINED_MAX = 4 * 255;
/** With at most two non-zero bytes among so many, the zeros of a hole may be the end of a value's own. */
const EDGE_BYTES = 32;

/** Judges the first sector that each log has lost. */
export function hasAmbiguousHole(whole: Disk, crashed: Disk): boolean {
  return crashed.names().some((name) => {
    const file = name.includes("/log.") ? whole.file(name) : undefined;
    if (file === undefined) return false;
    const [written, kept] = [file.read(0, file.filled), crashed.file(name)!.read(0, file.filled)];
    const first = written.findIndex((byte, i) => byte !== kept[i]);
    if (first < 0) return false;
    const end = first - (first % SECTOR_BYTES) + SECTOR_BYTES;
    const lost = written.subarray(first, end).filter((byte, i) => byte !== 0 && byte !== kept[first + i]);
    return lost.length <= SMALL_HOLE_BYTES || (wrapsChecksum(lost) && endsData(kept.subarray(end, end + EDGE_BYTES)));
  });
}

/** Adler-32 sums modulo 65,521, so losing almost that much looks like a small gain. */
function wrapsChecksum(lost: Uint8Array): boolean {
  const gain = ADLER_BASE - lost.reduce((sum, byte) => sum + byte, 0);
  return gain >= 0 && gain <= GAINED_MAX;
}

/** Little more than the entry's end byte follows. */
function endsData(after: Uint8Array): boolean {
  const filled = after.filter((byte) => byte !== 0).length;
  return filled > 0 && filled <= 2;
}
