/** The file of an import's journal: lines of JSON, which are only appended. */
import fs from "node:fs";
import path from "node:path";
import { syncDirectory } from "../../net/system/directories.ts";
import { readLines } from "../shell/script.ts";

const HEAD = '{"type":"import-journal","version":1}';
const { O_APPEND, O_CREAT, O_NOFOLLOW, O_WRONLY } = fs.constants;

export class JournalFile {
  readonly name: string;
  /** Why there can be no journal under this name. */
  #obstacle: string | undefined;
  #fd: number | undefined;
  /** The lines from before {@link open}. A preview writes nothing. */
  #waiting: string[] = [];
  /** What this import has read and written. */
  #bytes = 0;

  constructor(exportFile: string) {
    const isFile = fs.statSync(exportFile).isFile();
    this.name = `${isFile && fs.lstatSync(exportFile).isSymbolicLink() ? fs.realpathSync(exportFile) : exportFile}.journal`;
    if (!isFile) this.#obstacle = "the export is not a regular file";
  }

  get hasWaiting(): boolean {
    return this.#waiting.length > 0;
  }

  get isOpen(): boolean {
    return this.#fd !== undefined;
  }

  /** Another import has written to it since {@link read}. */
  get hasOtherWriter(): boolean {
    return this.#fd !== undefined && fs.fstatSync(this.#fd).size !== this.#bytes;
  }

  async read(take: (record: unknown) => void): Promise<void> {
    if (!fs.existsSync(this.name)) return;
    const input = fs.createReadStream(this.name);
    try {
      let isFirst = true;
      for await (const line of readLines(input)) {
        if (isFirst && line !== HEAD) throw new Error("that file is not a journal of this release");
        // A crash can leave a part of a line. No request has depended on that line, because it was not synced.
        if (!isFirst && line.startsWith("{") && line.endsWith("]}")) take(JSON.parse(line));
        isFirst = false;
      }
      this.#bytes = input.bytesRead;
    } catch (error) {
      this.#obstacle = error instanceof SyntaxError ? "that file is damaged" : (error as Error).message;
    } finally {
      input.destroy();
    }
  }

  /** Returns the reason if it cannot be written. */
  open(): string | undefined {
    if (this.#obstacle !== undefined || this.isOpen) return this.#obstacle;
    try {
      this.#fd = fs.openSync(this.name, O_WRONLY | O_APPEND | O_CREAT | O_NOFOLLOW, 0o600);
      if (fs.fstatSync(this.#fd).size === 0) this.#write(HEAD);
      for (const line of this.#waiting) this.#write(line);
      this.sync();
      syncDirectory(path.dirname(this.name));
    } catch (error) {
      this.close();
      this.#obstacle = (error as Error).message;
    }
    this.#waiting = [];
    return this.#obstacle;
  }

  /** The last field of `record` must be a list. */
  append(record: object): void {
    const line = `\n${JSON.stringify(record)}`;
    if (this.#fd !== undefined) this.#write(line);
    else if (this.#obstacle === undefined) this.#waiting.push(line);
  }

  sync(): void {
    if (this.#fd !== undefined) fs.fdatasyncSync(this.#fd);
  }

  close(): void {
    if (this.#fd !== undefined) fs.closeSync(this.#fd);
    this.#fd = undefined;
  }

  /** False if its directory forbids that. */
  remove(): boolean {
    try {
      fs.rmSync(this.name, { force: true });
      return true;
    } catch {
      return false;
    }
  }

  #write(text: string): void {
    fs.writeFileSync(this.#fd!, text);
    this.#bytes += Buffer.byteLength(text);
  }
}
