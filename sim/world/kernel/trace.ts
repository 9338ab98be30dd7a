/**
 * A hash of every event and effect, so that two runs can be compared, and an optional transcript. The transcript is off
 * by default, because formatting costs more than the simulation.
 *
 * A line has fixed columns (docs/reference/formats.md explains them):
 *
 *     event     seconds  host      happened      with what                        | asked for
 *        17    0.001542  server    received      conn 1 from client: 44 bytes     | append log/version-2/log.1 64 bytes
 */
import { escapeLine } from "../../../core/base/printable.ts";
import type { Micros } from "../../base/time.ts";
import { formatPayload } from "./payload.ts";

/**
 * The kinds of event, as the transcript names them. "disk did": an operation took effect; "disk done": the process was
 * notified. The numbers go into the hash, so only append.
 */
export const TRACED = {
  started: 0,
  accepted: 1,
  connected: 2,
  received: 3,
  drained: 4,
  closed: 5,
  "disk did": 6,
  "disk done": 7,
  deadline: 8,
  "asked to stop": 9,
  called: 10,
  crashed: 11,
  halted: 12,
  threw: 13,
  paused: 14,
  resumed: 15,
  fault: 16,
  noted: 17,
} as const;
/** A kind of event in a {@link Trace}. */
export type Traced = keyof typeof TRACED;

/** The lines of a run; index in `lines` equals index in `hashes`. */
export interface Recording {
  /** One line per event. */
  readonly lines: string[];
  /** The run's hash after each event. */
  readonly hashes: number[];
}

const HIGH_UNIT = 0x1_0000_0000;

/** Tests the frequent events first, because a lookup by a varying key is slow. */
function codeOf(what: Traced): number {
  if (what === "received") return TRACED.received;
  if (what === "disk did") return TRACED["disk did"];
  return what === "deadline" ? TRACED.deadline : TRACED[what];
}

/** A running hash of every event and effect, and on request a transcript. */
export class Trace {
  /** @internal Whether the transcript shows payloads and log lines. An ensemble has its own ways to show them. */
  showsText = false;
  #low = 0x811c9dc5 | 0;
  #high = 0x1b873593 | 0;
  #events = 0;
  #recording: Recording | undefined;
  #head = "";
  #details = "";
  #effects = "";
  /** Called with the number of an event, its hash and its line when it is over. */
  #listener: ((index: number, hash: number, line: string) => void) | undefined;

  /** Keeps the lines from here on; the array grows as the run goes on. */
  record(): Recording {
    this.#recording ??= { lines: [], hashes: [] };
    return this.#recording;
  }

  /** `listener` gets every event from here on, with its line if `record` was called too. */
  listen(listener: (index: number, hash: number, line: string) => void): void {
    this.#listener = listener;
  }

  /** Whether a transcript is being recorded. */
  get wordy(): boolean {
    return this.#recording !== undefined;
  }
  /** The number of events so far. */
  get events(): number {
    return this.#events;
  }
  /** A 53-bit hash of everything so far. */
  get hash(): number {
    return (this.#high >>> 11) * HIGH_UNIT + (this.#low >>> 0);
  }

  /** @internal */
  begin(at: Micros, host: string, hostNumber: number, what: Traced, a: number, b: number): void {
    this.mix(at);
    this.mix((codeOf(what) << 16) ^ (hostNumber << 8) ^ Math.floor(at / HIGH_UNIT));
    this.mix(a);
    this.mix(b);
    if (this.#recording === undefined) return;
    const seconds = `${Math.floor(at / 1_000_000)}.${String(at % 1_000_000).padStart(6, "0")}`;
    this.#head = `${String(this.#events).padStart(8)} ${seconds.padStart(13)}  ${host.padEnd(10)} ${what.padEnd(13)}`;
    this.#details = "";
    this.#effects = "";
  }

  /** @internal */
  detail(text: string): void {
    this.#details = text;
  }
  /** @internal */
  effect(text: string): void {
    this.#effects += this.#effects === "" ? text : `, ${text}`;
  }

  /** @internal What follows the size of a payload in its line: its text, if it is text. */
  payload(bytes: Uint8Array | undefined, start: number = 0, end: number = bytes?.length ?? 0): string {
    const text = this.showsText && bytes !== undefined ? formatPayload(bytes, start, end) : undefined;
    return text === undefined ? "" : ` ${text}`;
  }

  /** @internal Hashes the lowest 32 bits of a safe integer. */
  mix(word: number): void {
    const low = Math.imul(this.#low ^ word, 0x9e3779b1);
    this.#low = low ^ (low >>> 15);
    const high = Math.imul(this.#high + word, 0x85ebca6b);
    this.#high = high ^ (high >>> 13) ^ low;
  }

  /** @internal */
  bytes(bytes: Uint8Array, start: number, end: number): void {
    let hash = end - start;
    let i = start;
    for (; i + 4 <= end; i += 4) {
      const word = bytes[i]! | (bytes[i + 1]! << 8) | (bytes[i + 2]! << 16) | (bytes[i + 3]! << 24);
      hash = Math.imul(hash ^ word, 0x01000193);
      hash ^= hash >>> 17;
    }
    for (; i < end; i++) hash = Math.imul(hash ^ bytes[i]!, 0x01000193);
    this.mix(hash);
  }

  /** @internal */
  text(text: string): void {
    let hash = text.length;
    for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193);
    this.mix(hash);
  }

  /** @internal */
  end(): void {
    const index = this.#events++;
    let line = "";
    if (this.#recording !== undefined) {
      const rest = this.#effects === "" ? this.#details : `${this.#details.padEnd(44)} | ${this.#effects}`;
      line = escapeLine(`${this.#head} ${rest}`);
      this.#recording.lines.push(line);
      this.#recording.hashes.push(this.hash);
    }
    if (this.#listener !== undefined) this.#listener(index, this.hash, line);
  }
}
