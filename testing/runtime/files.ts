/**
 * Tracks the `node:fs` calls of a simulated process, which use the real file system. Each call is a fault point (a
 * place where a crash or pause can be injected), a killed process changes no file, and its descriptors are closed when
 * it ends.
 */
import fs from "node:fs";
import type { FileHandle } from "node:fs/promises";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { closerOf, currentDescriptor } from "./descriptors.ts";
import type { FileUse } from "./file-history.ts";
import { callers, isOwnFile } from "../platform/platform.ts";
import { bound } from "./runtime.ts";
import type { RunningProcess } from "../platform/context.ts";
import type { Passed } from "./points.ts";
import { outOfSimulation } from "../platform/context.ts";

const words = (list: string): ReadonlySet<string> => new Set(list.split(" "));
/** Calls whose first argument is the file that they use. */
const READS = words("readFile read readv readdir opendir");
const PROBES = words("exists access stat lstat");
const CHANGES = words("write writev truncate ftruncate fsync fdatasync sync datasync rm rmdir unlink");
/** Calls that write the file in their second argument. */
const COPIES = words("copyFile cp rename link symlink");
/** Calls that return a descriptor or a handle. */
export const OPENS: ReadonlySet<string> = words("open mkstemp");
/** Module loaders and test runners use files in the async context of the process, but only the first time. */
const TOOLS =
  /^node:internal\/(modules|deps)|node_modules.(@?(vite|vitest|jest|babel|swc)|tsx|esbuild|ts-node|jest-\w+)[/\\]/;
/** Stack frames of helpers between a file call and its real caller. */
const FILE_HELPERS =
  /^(node:(?!internal\/(modules|deps))|null:|undefined:)|node_modules.(graceful-fs|write-file-atomic)[/\\]/;
/** A dead process that retries in a loop would never end. Its further calls do nothing. */
const INTERRUPTS_MAX = 100;

/** What a file call throws in a process that is dead, so that the code after it does not run. */
class ProcessKilled extends Error {}

/** The process that makes the calls. */
interface Owner extends RunningProcess {
  readonly runId: object;
  readonly isOver: boolean;
  isInterrupted: boolean;
  log(text: string): void;
  passes(passed: Passed): boolean;
  usesFile(file: string, use: FileUse, isListing: boolean): void;
}

export class Files {
  readonly #process: Owner;
  readonly #open = new Map<number | FileHandle, { readonly file: string; readonly close: () => void }>();
  /** The number of calls on Node's thread pool. Their descriptors must stay open. */
  #running = 0;
  #hasEnded = false;
  #interrupts = 0;

  constructor(process: Owner) {
    this.#process = process;
  }

  /** False if a module loader or test runner made the call. Call this directly from the patched function. */
  isOwnCall(): boolean {
    // Only the test body has no `variables`. It gets no faults, and its conditions may read a file after every step.
    if (this.#process.variables === undefined) return true;
    const sites = callers(12);
    // A stack is being formatted, for which jest looks for source maps.
    if (sites.length === 0) return false;
    return !TOOLS.test(sites.find((site) => !isOwnFile(site) && !FILE_HELPERS.test(site)) ?? "");
  }

  /** Reports the fault point. False if the process is dead and the call would change a file. May modify `args`. */
  mayCall(name: string, args: unknown[], isSync: boolean): boolean {
    const process = this.#process;
    const [target] = args;
    if (typeof target === "number" && process.alive) args[0] = outOfSimulation(() => currentDescriptor(target, name));
    const source = name === "copyFile" || name === "cp" ? this.#fileOf(target) : undefined;
    if (source !== undefined && process.alive) process.usesFile(source, "read", false);
    const file = this.#fileOf(COPIES.has(name) ? args[1] : target);
    const use = useOf(name, args);
    if (file === undefined || use === undefined) return true;
    const isChange = use !== "read" && use !== "probe";
    if (process.alive) process.usesFile(file, use, name === "readdir" || name === "opendir");
    // A pause cannot interrupt synchronous code, so a point before a synchronous read would add nothing.
    if (process.alive && (isChange || !isSync))
      process.passes({ type: "step", text: `${name} ${path.basename(file)}` });
    if (name === "writeFile" && use === "replace" && typeof target !== "number" && process.alive) {
      process.passes({ type: "truncated", text: `writeFile ${path.basename(file)}, after truncating it` });
      if (!process.alive && fs.existsSync(path.dirname(file))) outOfSimulation(() => fs.writeFileSync(file, ""));
    }
    return process.alive || !isChange || process.isOver;
  }
  interrupt(name: string): void {
    if (!this.#process.isInterrupted)
      this.#process.log(`ends inside ${name}, which throws; catch and finally blocks still run`);
    this.#process.isInterrupted = true;
    if (++this.#interrupts <= INTERRUPTS_MAX)
      throw new ProcessKilled(`${this.#process.name} was killed before ${name}`);
  }

  /** Records a call's start, in the process's async context. The returned callback may run in any context. */
  started(name: string, args: readonly unknown[]): (result: unknown) => void {
    this.#running++;
    if (name === "close") this.#open.delete(args[0] as number);
    // Closing a handle ends its streams, whose listeners must not run outside the process.
    const closeHandle = OPENS.has(name)
      ? bound((handle: FileHandle) => void handle.close().catch(() => {}))
      : undefined;
    return (result) => {
      this.#running--;
      if (closeHandle !== undefined && result !== undefined) {
        const [target, opened] = openedBy(name, args, result);
        const file = this.#fileOf(target) ?? "";
        const use = useOf(name, args);
        const entry = { file, isForWriting: use === "append" || use === "replace", run: this.#process.runId };
        const close = typeof opened === "number" ? closerOf(opened, entry) : () => closeHandle(opened);
        this.#open.set(opened, { file, close });
      }
      if (this.#hasEnded) this.close();
    };
  }

  close(): void {
    this.#hasEnded = true;
    if (this.#running > 0) return;
    const open = [...this.#open.values()];
    this.#open.clear();
    for (const { close } of open) close();
  }

  #fileOf(target: unknown): string | undefined {
    if (typeof target === "string" || Buffer.isBuffer(target)) return path.resolve(String(target));
    if (target instanceof URL) return target.protocol === "file:" ? fileURLToPath(target) : undefined;
    return this.#open.get(target as number)?.file;
  }
}

/** For a call in `OPENS`. */
export function openedBy(
  name: string,
  args: readonly unknown[],
  result: unknown,
): [file: unknown, opened: number | FileHandle] {
  if (name === "open") return [args[0], result as number | FileHandle];
  const { path: file, fd, handle } = result as { path: unknown; fd?: number; handle?: FileHandle };
  return [file, fd ?? handle!];
}

function useOf(name: string, [, second, third]: readonly unknown[]): FileUse | undefined {
  if (READS.has(name)) return "read";
  if (PROBES.has(name)) return "probe";
  if (COPIES.has(name)) return "replace";
  if (CHANGES.has(name)) return "change";
  if (name === "mkdir" || name === "mkdtemp" || name === "mkstemp") return "mkdir";
  if (name === "appendFile") return "append";
  if (name === "writeFile") return useOfFlags(Object(third).flag ?? "w");
  return name === "open" ? useOfFlags(typeof second === "function" ? "r" : (second ?? "r")) : undefined;
}

function useOfFlags(flags: unknown): FileUse {
  const { O_APPEND, O_CREAT, O_EXCL, O_RDWR, O_TRUNC, O_WRONLY } = fs.constants;
  const has = (letter: string, bits: number): boolean =>
    typeof flags === "number" ? (flags & bits) !== 0 : String(flags).includes(letter);
  if (has("x", O_EXCL)) return "update";
  if (has("w", O_TRUNC)) return "replace";
  if (has("a", O_APPEND) && !has("+", O_RDWR)) return "append";
  return has("+", O_RDWR | O_WRONLY | O_CREAT) ? "update" : "read";
}
