/** Formats log lines as pino's JSON, or as text for a terminal. Uses no library, to keep the server's start fast. */
import type { Facts } from "../../core/actor.ts";
import { NO_FACTS } from "../../core/actor.ts";
import { escapeControls, escapeLine } from "../../core/base/printable.ts";
import { standardErrorQueue, standardOutputQueue } from "./log-output.ts";
import type { LogOutputQueue } from "./log-output.ts";
import { plain, toJsonValue } from "./plain-logger.ts";

export type LogLevel = "debug" | "info" | "warn" | "error";
export interface Logger {
  log: Facts["log"];
}
type Fields = Readonly<Record<string, unknown>>;

const NUMBERS: Readonly<Record<LogLevel, number>> = { debug: 20, info: 30, warn: 40, error: 50 };

/** Where lines go. A line is written at once if the reader keeps up: the last ones matter most when a process dies. */
export interface LogOutput {
  readonly isTTY?: boolean;
  write(text: string): unknown;
}

export function createLogger(level: LogLevel, out: LogOutput = standardOutput()): Logger {
  const least = NUMBERS[level];
  const lineOf = out.isTTY === true ? textLine : jsonLine;
  return {
    log(lineLevel, message, fields = {}) {
      if (NUMBERS[lineLevel] >= least) out.write(`${lineOf(lineLevel, message, fields)}\n`);
    },
  };
}

/** `Facts` is the server's interface for reporting log lines and protocol events. This one ignores the events. */
export function loggingFacts(logger: Logger): Facts {
  return { ...NO_FACTS, log: (level, message, fields) => logger.log(level, message, fields) };
}

/** The queue for stdout. It never blocks on a pipe, has a bounded backlog, and reports the lines that it drops. */
export function standardOutput(): LogOutputQueue {
  const out = standardOutputQueue();
  out.reports.ended ??= (kind, lines) => {
    const message = `${kind} lines were dropped because standard output did not take them`;
    createLogger("error", out).log("error", message, { lines });
  };
  out.reports.began ??= (kind) => {
    if (kind === "audit") standardErrorQueue().write("vivarium: dropping audit lines: standard output takes none\n");
  };
  return out;
}

function jsonLine(level: LogLevel, message: string, fields: Fields): string {
  const head = { level: NUMBERS[level], time: Date.now(), pid: process.pid };
  return escapeControls(JSON.stringify({ ...head, ...fields, msg: message }, toJsonValue));
}

/** `12:34:56.789 info  message key=value …`, in local time; an error's stack below. */
function textLine(level: LogLevel, message: string, { error, ...fields }: Fields): string {
  const now = new Date();
  const clock = `${now.toTimeString().slice(0, 8)}.${String(now.getMilliseconds()).padStart(3, "0")}`;
  const rest = Object.entries(fields).map(([key, value]) => ` ${key}=${plain(value)}`);
  const stack = error === undefined ? "" : `\n${error instanceof Error ? error.stack : plain(error)}`;
  return `${clock} ${level.padEnd(5)} ${escapeLine(message + rest.join(""))}${escapeControls(stack)}`;
}
