/**
 * Reads a log that a running server may be writing. That server can fill the padding between two reads, which looks
 * like a hole before intact entries. But it only appends, so the hole is filled by the time that the later entries are
 * seen. Damage therefore counts only if the same place is still damaged when it is read again. A start does not use this.
 */
import type { LogStep, TxnLogReader } from "./txn-log-reader.ts";

export interface LiveLog {
  /** Returns fewer bytes than `length` only at the end of the file. */
  read(offset: number, length: number): Uint8Array;
  /** Waits and returns true, if a write may still be in progress after `waits` earlier calls for the same place. */
  awaitWrite(waits: number): boolean;
}

/** Like {@link TxnLogReader.next}, but it feeds the reader, and returns `damaged` only for damage that stays. */
export function nextConfirmed(reader: TxnLogReader, log: LiveLog): Exclude<LogStep, "more"> {
  let suspectOffset: number | undefined;
  let waits = 0;
  for (;;) {
    const step = reader.next();
    if (step === "entry" || step === "end") return step;
    if (step === "damaged") {
      if (reader.damageOffset === suspectOffset && !log.awaitWrite(waits++)) return step;
      suspectOffset = reader.damageOffset;
      reader.rereadDamage();
    }
    const bytes = log.read(reader.wantedOffset, reader.wantedLength);
    reader.feed(bytes, bytes.length < reader.wantedLength);
  }
}
