/**
 * A bounded queue of log lines for stdout or stderr. Node queues without limit what a pipe does not accept, so a reader
 * that stops would fill the heap. Lines beyond the limit are dropped, counted and reported. A gap is a run of dropped
 * lines.
 */
import type { Writable } from "node:stream";

export type LineKind = "log" | "audit";

/** A line of each kind is dropped if the total backlog exceeds this. Log lines are dropped long before audit lines. */
const BACKLOG_BYTES: Readonly<Record<LineKind, number>> = { log: 4 * 1024 * 1024, audit: 64 * 1024 * 1024 };
/** Waiting lines are joined into buffers of this size, outside the heap. */
const CHUNK_BYTES = 64 * 1024;
const KINDS: readonly LineKind[] = ["log", "audit"];

type Counts = Record<LineKind, number>;
const none = (): Counts => ({ log: 0, audit: 0 });

export interface LossReports {
  /** The first line of a gap was dropped. */
  began?: (kind: LineKind) => void;
  /** The stream takes lines again. */
  ended?: (kind: LineKind, lines: number) => void;
}

export class LogOutputQueue {
  /** Since the process began. */
  readonly dropped: Counts = none();
  /** Accepted, and not yet written. */
  readonly waiting: Counts = none();
  readonly isTTY: boolean;
  reports: LossReports = {};
  readonly #stream: Writable;
  readonly #limits: Readonly<Counts>;
  /** Dropped in the current gap. */
  readonly #gap: Counts = none();
  #chunk = "";
  #inChunk: Counts = none();
  /** Writes whose callbacks are still to come. The next of those flushes the chunk. */
  #writes = 0;

  constructor(stream: Writable & { readonly isTTY?: boolean }, limits: Readonly<Counts> = BACKLOG_BYTES) {
    this.#stream = stream;
    this.#limits = limits;
    this.isTTY = stream.isTTY === true;
    // A closed stream must not stop the server. Each write's callback counts what was lost.
    stream.on("error", () => {});
  }

  /** `text` holds that many whole `lines`. */
  write(text: string, kind: LineKind = "log", lines = 1): void {
    const backlog = this.#stream.writableLength;
    // A gap lasts until the backlog is gone, so that one report covers it.
    if (backlog > 0 && (backlog > this.#limits[kind] || this.#gap[kind] > 0)) return this.#drop(kind, lines);
    this.#chunk += text;
    this.#inChunk[kind] += lines;
    this.waiting[kind] += lines;
    if (backlog === 0 || this.#writes === 0 || this.#chunk.length >= CHUNK_BYTES) this.#flush();
  }

  #flush(): void {
    const [bytes, lines] = [Buffer.from(this.#chunk), this.#inChunk];
    this.#chunk = "";
    this.#inChunk = none();
    this.#writes++;
    this.#stream.write(bytes, (error) => this.#written(lines, error ?? undefined));
  }

  #written(lines: Counts, error: Error | undefined): void {
    this.#writes--;
    for (const kind of KINDS) {
      this.waiting[kind] -= lines[kind];
      if (error !== undefined && lines[kind] > 0) this.#drop(kind, lines[kind]);
    }
    if (this.#chunk !== "") return this.#flush();
    if (error !== undefined || this.#stream.writableLength > 0) return;
    for (const kind of KINDS) {
      const gap = this.#gap[kind];
      this.#gap[kind] = 0;
      if (gap > 0) this.reports.ended?.(kind, gap);
    }
  }

  #drop(kind: LineKind, lines: number): void {
    const isFirst = this.#gap[kind] === 0;
    this.dropped[kind] += lines;
    this.#gap[kind] += lines;
    if (isFirst) this.reports.began?.(kind);
  }
}

let output: LogOutputQueue | undefined;
let errors: LogOutputQueue | undefined;

export function standardOutputQueue(): LogOutputQueue {
  return (output ??= new LogOutputQueue(process.stdout));
}

export function standardErrorQueue(): LogOutputQueue {
  return (errors ??= new LogOutputQueue(process.stderr));
}

/** The number of lines that standard output has dropped. */
export function droppedLines(kind: LineKind): number {
  return output?.dropped[kind] ?? 0;
}

/**
 * Node blocks in a write to a terminal, so Ctrl-S or a stalled ssh connection would stop the server. `_handle` is internal
 * to Node; without it writes block as before.
 */
export function neverWaitForTerminal(): void {
  for (const stream of [process.stdout, process.stderr]) {
    const { _handle: handle } = stream as { _handle?: { setBlocking?(isBlocking: boolean): void } };
    if (stream.isTTY) handle?.setBlocking?.(false);
  }
}
