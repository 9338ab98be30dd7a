/** The shell's interactive prompt, with completion, a history file and Ctrl-C. */
import { appendFileSync, closeSync, fstatSync, openSync, readSync } from "node:fs";
import { homedir } from "node:os";
import path from "node:path";
import * as readline from "node:readline";
import { complete } from "./complete.ts";
import type { Completion } from "./complete.ts";
import { markUndecoded } from "../../core/base/undecoded.ts";
import { LineJoiner } from "./script.ts";
import { Exit } from "./session.ts";
import type { Shell } from "./session.ts";
import { isEditable, writeLine } from "./terminal.ts";
import { escapeControls } from "../../core/base/printable.ts";
import { SMALL_BYTES_MAX } from "../../net/system/read-file.ts";

const HISTORY_LINES = 1000;

/** From its construction until `run` ends, the terminal is in raw mode, where Ctrl-C is a key and not a signal. */
export class Repl {
  readonly #session: Shell;
  readonly #editor: readline.Interface;
  readonly #joiner: LineJoiner = new LineJoiner();
  /** Lines that were typed or pasted, and have not run yet. */
  readonly #queue: string[] = [];
  #wake: (() => void) | undefined;
  #running: AbortController | undefined;
  /** The prompt is shown, perhaps with a partly typed line. */
  #isPrompting = false;
  /** The input has ended, perhaps while a command runs. */
  #isClosed = false;

  constructor(session: Shell) {
    this.#session = session;
    this.#editor = readline.createInterface({
      input: process.stdin,
      output: process.stdout,
      history: readHistory(),
      historySize: HISTORY_LINES,
      removeHistoryDuplicates: true,
      completer: (line: string, callback: (error: null, result: Completion) => void) => {
        // Within a quoted word of several lines, a tab is data.
        if (this.#joiner.quote !== "") callback(null, [["\t"], ""]);
        else void complete(session.zk, line).then((result) => callback(null, result));
      },
    });
    this.#editor.on("SIGINT", () => this.#interrupt());
    this.#editor.on("line", (line) => {
      this.#queue.push(line);
      this.#wake?.();
    });
    this.#editor.on("close", () => {
      this.#isClosed = true;
      this.#wake?.();
    });
  }

  /** Runs commands until `quit` or the end of the input. */
  async run(): Promise<void> {
    writeLine(process.stdout, "Welcome to ZooKeeper!");
    while (!this.#session.finished) {
      const line = await this.#nextLine();
      const entry = line === undefined ? this.#joiner.take() : this.#joiner.add(line);
      if (entry !== undefined) {
        this.#running = new AbortController();
        await this.#session.runLine(markUndecoded(entry.text), { signal: this.#running.signal });
        this.#running = undefined;
        writeHistory(entry.text);
      }
      if (line === undefined) break;
    }
    this.#editor.close();
    // An interactive user has already seen any errors.
    this.#session.exitCode = Exit.ok;
  }

  /** Prints an event above the line that is being typed. */
  printEvent(text: string): void {
    if (this.#isPrompting) {
      readline.cursorTo(process.stdout, 0);
      readline.clearLine(process.stdout, 0);
    }
    writeLine(process.stdout, text);
    if (this.#isPrompting) this.#prompt();
  }

  /** Undefined at the end of the input. */
  async #nextLine(): Promise<string | undefined> {
    if (this.#queue.length === 0) this.#prompt();
    while (this.#queue.length === 0 && !this.#isClosed) await new Promise<void>((resolve) => (this.#wake = resolve));
    this.#isPrompting = false;
    return this.#queue.shift();
  }

  /** Ctrl-C stops the running command, and discards all that was typed and has not run. */
  #interrupt(): void {
    if (this.#session.finished) {
      // `quit` waits for a server that does not answer.
      this.#editor.close();
      process.exit(Exit.interrupted);
    }
    this.#queue.length = 0;
    this.#joiner.take();
    if (this.#editor.line !== "") {
      for (const name of ["e", "u"]) this.#editor.write(null, { ctrl: true, name });
      // With TERM=dumb, readline ignores those keys.
      Object.assign(this.#editor, { line: "", cursor: 0 });
    }
    writeLine(process.stdout, "^C");
    if (this.#running === undefined) this.#prompt();
    else this.#running.abort();
  }

  #prompt(): void {
    if (this.#isClosed) return;
    this.#isPrompting = true;
    const { quote } = this.#joiner;
    this.#editor.setPrompt(quote === "" ? escapeControls(this.#session.prompt) : `${quote}> `);
    this.#editor.prompt(true);
  }
}

function historyFile(): string {
  return process.env["VIVARIUM_HISTORY"] ?? path.join(homedir(), ".vivarium_history");
}

/** The file only grows, so only its end is read. */
function lastLinesOf(file: string): string[] {
  const fd = openSync(file, "r");
  try {
    const { size } = fstatSync(fd);
    const bytes = Buffer.alloc(Math.min(size, SMALL_BYTES_MAX));
    const count = readSync(fd, bytes, 0, bytes.length, size - bytes.length);
    return bytes
      .toString("utf8", 0, count)
      .split(/\r?\n/)
      .slice(size > bytes.length ? 1 : 0);
  } finally {
    closeSync(fd);
  }
}

/** Newest first, as readline wants it. A history that cannot be read is an empty one. */
function readHistory(): string[] {
  try {
    const lines = lastLinesOf(historyFile());
    return lines
      .filter((line) => line !== "" && isEditable(line))
      .slice(-HISTORY_LINES)
      .reverse();
  } catch {
    return [];
  }
}

/** Appends a command to the history file, unless it holds credentials, even misspelled, or has several lines. */
function writeHistory(text: string): void {
  if (text.trim() === "" || /^\W*add[-_ ]?auth/i.test(text) || !isEditable(text)) return;
  try {
    appendFileSync(historyFile(), `${text}\n`, { mode: 0o600 });
  } catch {
    // The shell works without a writable history file.
  }
}
