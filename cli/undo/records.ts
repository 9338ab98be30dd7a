/** Splits a file into the texts of its JSON objects. It may be gzipped, and an object may be indented as by `jq .`. */
import fs from "node:fs";
import { pipeline } from "node:stream";
import { createGunzip } from "node:zlib";
import { GZIP_MAGIC } from "../../core/storage/disk/formats.ts";
import { readLines } from "../shell/script.ts";
import { CommandError } from "../shell/types.ts";
import { LINE_LENGTH_MAX } from "./memory.ts";
import { markUndecoded } from "../../core/base/undecoded.ts";
import { printable } from "../../core/base/printable.ts";
import { MORE_MEMORY } from "../../net/system/large-file.ts";

/** An import keeps all nodes in memory. */
const BYTES_MAX = 2 ** 30;
const CHUNK_BYTES = 2 ** 20;
/** Of an object's characters outside strings. Parsed, each may take 20 bytes. */
const STRUCTURE_MAX = 2 ** 20;
const TOO_LARGE = "it is larger than 1 GiB. Export its subtrees one by one";

/** Throws a {@link CommandError}. For an error of `take`, that names the line on which the object begins. */
export async function readRecords(file: string, take: (text: string) => void): Promise<void> {
  const stat = fs.statSync(file, { throwIfNoEntry: false });
  if (stat === undefined || stat.isDirectory()) throw new CommandError(`${file} is not a file`);
  if (stat.size > BYTES_MAX) throw new CommandError(`${file}: ${TOO_LARGE}`);
  let [number, first] = [0, 0];
  let open: OpenObject | undefined;
  const validity = new Validity();
  try {
    for await (const untrimmed of readLines(validity.check(plainBytes(file)))) {
      number++;
      const line = (validity.isUtf8 ? untrimmed : markUndecoded(untrimmed)).trim();
      if (line === "") continue;
      if (open === undefined) first = number;
      if (line === "{" || line.length > STRUCTURE_MAX) open ??= new OpenObject();
      if (open?.add(line) === "open") continue;
      take(open?.text ?? line);
      open = undefined;
    }
    if (open !== undefined) take(open.text);
  } catch (error) {
    const { message, code } = error as NodeJS.ErrnoException;
    if (code?.startsWith("Z_"))
      throw new CommandError(`${file} is a gzip file that is damaged or cut short: ${message}`);
    const isOfFile = error instanceof CommandError || (code !== undefined && "syscall" in (error as Error));
    throw new CommandError(printable(`${file}${isOfFile ? "" : `, line ${first}`}: ${message}`));
  }
}

/** In valid UTF-8, U+FFFD is data: exports of 0.5.0 and 0.6.0 have it without an escape, and so has the output of `jq`. */
class Validity {
  /** The chunks so far are valid. */
  isUtf8 = true;

  async *check(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    const decoder = new TextDecoder("utf-8", { fatal: true });
    for await (const chunk of chunks) {
      try {
        if (this.isUtf8) decoder.decode(chunk, { stream: true });
      } catch {
        this.isUtf8 = false;
      }
      yield chunk;
    }
  }
}

class OpenObject {
  text = "";
  #depth = 0;
  #structure = 0;

  add(line: string): "open" | "closed" {
    for (let at = 0, isInString = false; at < line.length; at++) {
      const character = line[at];
      if (!isInString) this.#structure++;
      if (character === '"') isInString = !isInString;
      else if (isInString) at += character === "\\" ? 1 : 0;
      else if (character === "{") this.#depth++;
      else if (character === "}") this.#depth--;
    }
    this.text += `${line}\n`;
    if (this.#structure > STRUCTURE_MAX) throw new Error("it has too many values for one object of an export");
    if (this.text.length > LINE_LENGTH_MAX) throw new Error(`it is too large for the heap. To read it, ${MORE_MEMORY}`);
    return this.#depth > 0 ? "open" : "closed";
  }
}

/** The file is read only once, because it may be a pipe. */
async function* plainBytes(file: string): AsyncGenerator<Buffer> {
  const stream = fs.createReadStream(file, { highWaterMark: CHUNK_BYTES });
  try {
    const rest = stream[Symbol.asyncIterator]() as AsyncIterableIterator<Buffer>;
    const first = await rest.next();
    if (first.done === true) return;
    const start = first.value;
    async function* all(): AsyncGenerator<Buffer> {
      yield start;
      yield* rest;
    }
    // An error of the pipeline also ends the iteration below.
    const chunks: AsyncIterable<Buffer> = GZIP_MAGIC.every((byte, i) => start[i] === byte)
      ? pipeline(all(), createGunzip({ chunkSize: CHUNK_BYTES }), () => {})
      : all();
    let bytes = 0;
    for await (const chunk of chunks) {
      bytes += chunk.length;
      if (bytes > BYTES_MAX) throw new CommandError(TOO_LARGE);
      yield chunk;
    }
  } finally {
    stream.destroy();
  }
}
