import type { DiskOutcome } from "./actor.ts";

/** The most that one `readAt` returns. Longer arrays depend on the engine and the machine, and the hosts must agree. */
export const READ_BYTES_MAX: number = 2 ** 31;

/** The outcome of a read that would return more than that. */
export function readTooLong(file: string, length: number): DiskOutcome {
  const detail = `readAt ${file}: ${length} bytes are more than the 2 GiB that one read can return`;
  return { kind: "failed", error: "io", detail };
}
