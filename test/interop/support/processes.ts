/**
 * Child processes of tests: each one is ended by its own pid, at the latest when this process exits.
 * Nothing here looks processes up by name.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { closeSync, existsSync, mkdtempSync, openSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Readable } from "node:stream";

export { fourLetterWord } from "../../../real/servers/four-letter-word.ts";
export { freePort } from "../../../real/servers/free-port.ts";

/** Output kept per process: enough for a stack trace or two. */
const OUTPUT_CHARACTERS_MAX = 200_000;

const running = new Set<ChildProcess>();
const directories = new Set<string>();

process.once("exit", () => {
  for (const child of running) child.kill("SIGKILL");
  if (process.env["INTEROP_KEEP"] !== undefined) return;
  for (const directory of directories) rmSync(directory, { recursive: true, force: true });
});
for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => process.exit(130));

export interface SpawnOptions {
  readonly env?: Readonly<Record<string, string>>;
  readonly cwd?: string;
  /** Append output to this file instead of collecting it in memory, for long-running processes. */
  readonly outputFile?: string;
}

/** A child whose output is collected. */
export class Process {
  readonly child: ChildProcess;
  /** Standard output and standard error, each alone. Both stay empty with an `outputFile`. */
  out = "";
  err = "";
  readonly #ended: Promise<number>;
  readonly #outputFile: string | undefined;
  #output = "";
  #code: number | undefined;

  constructor(command: string, args: readonly string[], options: SpawnOptions = {}) {
    this.#outputFile = options.outputFile;
    const file = options.outputFile === undefined ? undefined : openSync(options.outputFile, "a");
    this.child = spawn(command, args, {
      stdio: ["pipe", file ?? "pipe", file ?? "pipe"],
      env: { ...process.env, ...options.env },
      cwd: options.cwd,
    });
    if (file !== undefined) closeSync(file);
    running.add(this.child);
    this.#collect(this.child.stdout, "out");
    this.#collect(this.child.stderr, "err");
    // The child may exit before its input is written; its exit code reports that.
    this.child.stdin?.on("error", () => {});
    this.#ended = new Promise((resolve) => {
      this.child.once("error", (error) => {
        this.#output += `${command}: ${error.message}\n`;
        this.#finish(127, resolve);
      });
      this.child.once("close", (code, signal) => this.#finish(code ?? (signal === null ? 1 : 128), resolve));
    });
  }

  #collect(stream: Readable | null, name: "out" | "err"): void {
    stream?.setEncoding("utf8").on("data", (text: string) => {
      this[name] = (this[name] + text).slice(-OUTPUT_CHARACTERS_MAX);
      this.#output = (this.#output + text).slice(-OUTPUT_CHARACTERS_MAX);
    });
  }

  #finish(code: number, resolve: (code: number) => void): void {
    running.delete(this.child);
    this.#code ??= code;
    resolve(this.#code);
  }

  /** Standard output and error in the order they came. */
  get output(): string {
    const file = this.#outputFile;
    return file !== undefined && existsSync(file) ? readFileSync(file, "utf8") + this.#output : this.#output;
  }

  /** The exit code, or undefined while it runs. */
  get code(): number | undefined {
    return this.#code;
  }

  get ended(): Promise<number> {
    return this.#ended;
  }

  /** Sends `signal`, and SIGKILL after `timeout` ms without an end. */
  async stop(signal: NodeJS.Signals = "SIGTERM", timeout = 10_000): Promise<number> {
    if (this.#code !== undefined) return this.#code;
    this.child.kill(signal);
    const timer = setTimeout(() => this.child.kill("SIGKILL"), timeout);
    const code = await this.#ended;
    clearTimeout(timer);
    return code;
  }
}

/** Runs a command to its end, `timeout` ms at most, with `input` on its standard input. */
export async function run(
  command: string,
  args: readonly string[],
  options: SpawnOptions & { readonly input?: string; readonly timeout?: number } = {},
): Promise<{ readonly code: number; readonly output: string }> {
  const child = new Process(command, args, options);
  child.child.stdin?.end(options.input ?? "");
  const timer = setTimeout(() => child.child.kill("SIGKILL"), options.timeout ?? 60_000);
  const code = await child.ended;
  clearTimeout(timer);
  return { code, output: child.output };
}

/** A directory that goes away with this process, unless INTEROP_KEEP is set. */
export function temporaryDirectory(label: string): string {
  const directory = mkdtempSync(join(tmpdir(), `vivarium-${label}-`));
  directories.add(directory);
  return directory;
}

/** Removes it now. */
export function removeDirectory(directory: string): void {
  directories.delete(directory);
  rmSync(directory, { recursive: true, force: true });
}
