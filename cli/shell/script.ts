/** Turns the shell's input into commands: decodes its lines, and joins those of a quoted word. */
import { markUndecoded } from "../../core/base/undecoded.ts";
import { decodeChunks } from "../../net/system/decode.ts";
import { LINE_LENGTH_MAX } from "../undo/memory.ts";
import { eachWord, isComment } from "./parse.ts";
import { CommandError } from "./types.ts";
import { MORE_MEMORY } from "../../net/system/large-file.ts";

/** A word, and each line of a quoted word, takes about as much memory as this many characters. */
const WORD_SIZE = 32;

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
  #size = 0;
  readonly #sizeMax: number;

  constructor(sizeMax: number = Infinity) {
    this.#sizeMax = sizeMax;
  }

  /** The quote that the lines so far leave open, or "". */
  get quote(): string {
    return this.#quote;
  }

  /** Returns the entry that `line` completes. Throws a {@link CommandError} if it is too long. */
  add(line: string): Entry | undefined {
    this.#count++;
    this.#lines.push(line);
    if (this.#quote === "" && isComment(line)) return this.take();
    this.#size += line.length;
    for (const { isOpen, quote } of eachWord(this.#quote + line)) {
      this.#quote = isOpen ? quote : "";
      if ((this.#size += WORD_SIZE) > this.#sizeMax) throw this.#tooLong();
    }
    return this.#quote === "" ? this.take() : undefined;
  }

  #tooLong(): CommandError {
    const first = this.#count - this.#lines.length + 1;
    const cause = first === this.#count ? "" : `, because a quote in it is still open in line ${this.#count}`;
    return new CommandError(
      `the command in line ${first} is too long${cause}. A command may take a sixteenth of the heap, up to 256 MiB. For a larger heap, ${MORE_MEMORY}`,
    );
  }

  /** Removes the lines so far, even if a quote is open. */
  take(): Entry | undefined {
    const lines = this.#lines.splice(0);
    this.#quote = "";
    this.#size = 0;
    return lines.length === 0 ? undefined : { text: lines.join("\n"), line: this.#count - lines.length + 1 };
  }
}

/** Yields each entry as soon as it is complete, because the writer may wait for its result. */
export async function* readScript(input: AsyncIterable<Buffer>): AsyncGenerator<Entry> {
  const joiner = new LineJoiner(LINE_LENGTH_MAX);
  for await (const line of readLines(input)) {
    const entry = joiner.add(markUndecoded(line));
    if (entry !== undefined) yield entry;
  }
  const unfinished = joiner.take();
  if (unfinished !== undefined) yield unfinished;
}

/** Lines end with LF, CRLF or CR. Throws at a line that is too long, for which `node:readline` has no limit. */
export async function* readLines(input: AsyncIterable<Buffer>): AsyncGenerator<string> {
  let unfinished = "";
  let isAfterCr = false;
  let count = 0;
  for await (const text of decodeChunks(input)) {
    const lines = (isAfterCr ? text.replace(/^\n/, "") : text).split(/\r\n|\r|\n/);
    isAfterCr = text.endsWith("\r");
    lines[0] = unfinished + lines[0]!;
    unfinished = lines.pop()!;
    yield* lines;
    count += lines.length;
    if (unfinished.length > LINE_LENGTH_MAX)
      throw new CommandError(
        `line ${count + 1} is longer than ${LINE_LENGTH_MAX >> 20} MiB. A line may take a sixteenth of the heap, up to 256 MiB. For a larger heap, ${MORE_MEMORY}`,
      );
  }
  if (unfinished !== "") yield unfinished;
}
