/** Turns the shell's input into commands: decodes its lines, and joins those of a quoted word. */
import { isUtf8 } from "node:buffer";
import { LINE_LENGTH_MAX, MORE_MEMORY } from "../undo/memory.ts";
import { isComment, openQuoteOf } from "./parse.ts";
import { CommandError } from "./types.ts";

export interface Entry {
  /** One command, or a comment or a blank line. Its lines are joined with `\n`. */
  readonly text: string;
  /** The number of its first line, from 1. */
  readonly line: number;
}

/** Collects lines until every quote is closed. */
export class LineJoiner {
  #lines: string[] = [];
  #count = 0;
  #quote = "";

  /** The quote that the lines so far leave open, or "". */
  get quote(): string {
    return this.#quote;
  }

  /** Returns the entry that `line` completes. */
  add(line: string): Entry | undefined {
    this.#count++;
    this.#lines.push(line);
    if (this.#quote !== "" || !isComment(line)) this.#quote = openQuoteOf(this.#quote + line);
    return this.#quote === "" ? this.take() : undefined;
  }

  /** Removes the lines so far, even if a quote is open. */
  take(): Entry | undefined {
    const lines = this.#lines.splice(0);
    this.#quote = "";
    return lines.length === 0 ? undefined : { text: lines.join("\n"), line: this.#count - lines.length + 1 };
  }
}

/** Yields each entry as soon as it is complete, because the writer may wait for its result. */
export async function* readScript(input: AsyncIterable<Buffer>): AsyncGenerator<Entry> {
  const joiner = new LineJoiner();
  for await (const line of readLines(input)) {
    const entry = joiner.add(line);
    if (entry !== undefined) yield entry;
  }
  const unfinished = joiner.take();
  if (unfinished !== undefined) yield unfinished;
}

/** For text that Node has decoded: marks each U+FFFD, which stands for invalid bytes, with a lone surrogate. */
export function markUndecoded(text: string): string {
  return text.replaceAll("\ufffd", "\udc80");
}

export function hasUndecoded(text: string): boolean {
  return /[\ud800-\udfff]/.test(text) && /\p{Surrogate}/u.test(text);
}

type Encoding = "utf8" | "utf16le" | "utf16be";

/** Lines end with LF, CRLF or CR. A byte order mark stays, and counts as white space. Throws at a line that is too long. */
export async function* readLines(input: AsyncIterable<Buffer>): AsyncGenerator<string> {
  let encoding: Encoding | undefined;
  let unread: Buffer = Buffer.alloc(0);
  /** The code units of the unfinished line. For UTF-8 these are bytes, so that each line is validated by itself. */
  let units = "";
  let isAfterCr = false;
  let count = 0;
  for await (const chunk of input) {
    unread = Buffer.concat([unread, chunk]);
    if (encoding === undefined && unread.length < 2) continue;
    encoding ??= encodingOf(unread);
    const whole = unread.subarray(0, encoding === "utf8" ? unread.length : unread.length & ~1);
    unread = unread.subarray(whole.length);
    if (whole.length === 0) continue;
    const text = (encoding === "utf16be" ? whole.swap16() : whole).toString(encoding === "utf8" ? "latin1" : "utf16le");
    const parts = (isAfterCr ? text.replace(/^\n/, "") : text).split(/\r\n|\r|\n/);
    isAfterCr = text.endsWith("\r");
    parts[0] = units + parts[0]!;
    units = parts.pop()!;
    for (const part of parts) yield decodeLine(part, encoding);
    count += parts.length;
    if (units.length > LINE_LENGTH_MAX)
      throw new CommandError(
        `line ${count + 1} is longer than ${LINE_LENGTH_MAX >> 20} MiB. A line may take a sixteenth of the heap, up to 256 MiB. For a larger heap, ${MORE_MEMORY}`,
      );
  }
  // What is left unread is an input of one byte, or half a code unit of UTF-16.
  if (unread.length > 0) units += encoding === undefined ? unread.toString("latin1") : markUndecoded("\ufffd");
  if (units !== "") yield decodeLine(units, encoding ?? "utf8");
}

/** UTF-16 begins with a byte order mark, or else with an ASCII character, of which one byte is 0. */
function encodingOf(start: Buffer): Encoding {
  const mark = start.readUInt16BE(0);
  if (mark === 0xfffe || start[1] === 0) return "utf16le";
  return mark === 0xfeff || start[0] === 0 ? "utf16be" : "utf8";
}

function decodeLine(units: string, encoding: Encoding): string {
  if (encoding !== "utf8" || !/[\u0080-\u00ff]/.test(units)) return units;
  const bytes = Buffer.from(units, "latin1");
  return isUtf8(bytes) ? bytes.toString() : markUndecoded(bytes.toString());
}
