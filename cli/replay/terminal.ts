/** The output streams of `replay` and `shrink`. They escape every control character but tabs and line ends. */
import { formatSpan } from "../explore/progress.ts";
import { escapeControls, escapeLine, formatComplaint } from "../../core/base/printable.ts";

export interface Terminal {
  readonly print: (text: string) => void;
  /** Prints an error or warning on standard error. */
  readonly complain: (text: string) => void;
  /** Says what the command is doing, if it has been silent for a while. Simulations block timers, so they call this. */
  readonly progress?: (text: string) => void;
}

interface Stream {
  readonly isTTY?: boolean;
  readonly columns?: number;
  write(text: string): unknown;
}

/** In milliseconds: the silence before the first report of progress, and the time between reports. */
const ON_TERMINAL = { first: 1000, every: 200 };
const IN_LOG = { first: 3000, every: 10_000 };
const ERASE_LINE = "\r\x1b[K";

export function terminalOf(stdout: Stream, stderr: Stream, now: () => number = () => performance.now()): Terminal {
  const { first, every } = stderr.isTTY === true ? ON_TERMINAL : IN_LOG;
  const began = now();
  let dueAt = began + first;
  let isDrawn = false;
  const write = (stream: Stream, text: string): void => {
    if (isDrawn) stderr.write(ERASE_LINE);
    isDrawn = false;
    dueAt = now() + first;
    stream.write(`${text}\n`);
  };
  return {
    print: (text) => write(stdout, escapeControls(text)),
    complain: (text) => write(stderr, formatComplaint(text)),
    progress(text) {
      if (now() < dueAt) return;
      dueAt = now() + every;
      const line = `${escapeLine(text)} (${formatSpan((now() - began) / 1000)} so far)`;
      isDrawn = stderr.isTTY === true;
      stderr.write(isDrawn ? ERASE_LINE + line.slice(0, (stderr.columns || Infinity) - 1) : `${line}\n`);
    },
  };
}

export const TERMINAL: Terminal = terminalOf(process.stdout, process.stderr);
