// A durable log. Each entry is one line of JSON behind its checksum, so that recovery notices a torn write.
/** @import { Context, DiskOp, DiskOutcome } from "vivarium/core" */
import { crc32 } from "node:zlib";

const DIRECTORY = "data";
const FILE = "data/log";
const CHECKSUM_LENGTH = 8;

/** @param {string} json */
const checksumOf = (json) => crc32(json).toString(16).padStart(CHECKSUM_LENGTH, "0");

/** @template Entry */
export class Log {
  /** @type {Map<DiskOp, (cx: Context, outcome: DiskOutcome) => void>} */
  #waiting = new Map();

  /**
   * Call it in `onStarted`.
   * @param {Context} cx
   * @param {(cx: Context, entries: Entry[]) => void} onOpened
   */
  open(cx, onOpened) {
    cx.append(FILE, new Uint8Array());
    this.#waiting.set(cx.readAt(FILE, 0, Infinity), (cx, outcome) => {
      const { entries, length } = parse(outcome.kind === "read" ? Buffer.from(outcome.bytes).toString() : "");
      cx.truncate(FILE, length);
      // After a crash without a power loss, the file may have entries that are not durable yet.
      this.sync(cx, (cx) => this.#waiting.set(cx.syncDirectory(DIRECTORY), (cx) => onOpened(cx, entries)));
    });
  }

  /**
   * @param {Context} cx
   * @param {Entry} entry
   */
  append(cx, entry) {
    const json = JSON.stringify(entry);
    cx.append(FILE, Buffer.from(`${checksumOf(json)}${json}\n`));
  }

  /**
   * @param {Context} cx
   * @param {(cx: Context) => void} onDurable Called when all entries so far are durable.
   */
  sync(cx, onDurable) {
    this.#waiting.set(cx.sync(FILE), onDurable);
  }

  /**
   * Call it in `onDiskDone`.
   * @param {Context} cx
   * @param {DiskOp} op
   * @param {DiskOutcome} outcome
   */
  onDiskDone(cx, op, outcome) {
    if (outcome.kind === "failed") return cx.halt(1, outcome.detail);
    this.#waiting.get(op)?.(cx, outcome);
    this.#waiting.delete(op);
  }
}

/**
 * The entries before the first damaged one, and their length in bytes.
 * @param {string} text
 */
function parse(text) {
  const entries = [];
  let length = 0;
  for (const line of text.split("\n").slice(0, -1)) {
    const json = line.slice(CHECKSUM_LENGTH);
    if (!line.startsWith(checksumOf(json))) break;
    entries.push(JSON.parse(json));
    length += Buffer.byteLength(line) + 1;
  }
  return { entries, length };
}
