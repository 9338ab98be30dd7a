/** A user's command as a host that faults can pause, kill and restart. Signals go to its descendants too. */
import { spawn } from "node:child_process";
import type { Readable } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import type { Micros } from "../../sim/base/time.ts";
import { MICROS_PER_MILLI } from "../../sim/base/time.ts";
import type { AnyHost } from "../../sim/faults/fault-kind.ts";
import { ProcessTree } from "./process-tree.ts";

export interface CommandEvents {
  printed(line: string): void;
  /** A process is gone, for any reason. */
  gone(): void;
  /** It ended by itself, and its output has been read. */
  exited(code: number | null, signal: NodeJS.Signals | null): void;
  failedToStart(error: NodeJS.ErrnoException): void;
}

const OUTPUT_MAX = 4 * 1024 * 1024;
const LINE_MAX = 500;
/** How long to read output after the exit. A detached descendant can keep the pipes open forever. */
const DRAIN_MS = 500;
const SHUTDOWN_POLL_MS = 50;

export class CommandHost implements AnyHost {
  readonly name: string;
  readonly disk: AnyHost["disk"] = { copy: () => new Map(), replace: () => {} };
  /** When its last pause ended, by `performance.now()`. */
  resumedAt: number = -Infinity;
  readonly #command: readonly string[];
  readonly #env: NodeJS.ProcessEnv;
  readonly #events: CommandEvents;
  #tree: ProcessTree | undefined;
  #closed: Promise<void> | undefined;
  /** The signal by which a fault is ending the process. */
  #ending: NodeJS.Signals | undefined;
  #output = "";
  #terminating = false;
  #pausedUntil = 0;
  #resume: NodeJS.Timeout | undefined;
  #restart: NodeJS.Timeout | undefined;

  constructor(name: string, command: readonly string[], env: NodeJS.ProcessEnv, events: CommandEvents) {
    this.name = name;
    this.#command = command;
    this.#env = env;
    this.#events = events;
  }

  /** Its standard output and error, or their end. */
  get output(): string {
    if (this.#output.length <= OUTPUT_MAX) return this.#output;
    return `(Earlier output is left out. The limit is ${OUTPUT_MAX >> 20} MiB.)\n${this.#output.slice(-OUTPUT_MAX)}`;
  }
  get running(): boolean {
    return this.#tree !== undefined && this.#ending !== "SIGKILL";
  }
  get paused(): boolean {
    return this.running && this.#pausedUntil > 0;
  }
  /** It has no process, and none is going to start. */
  get finished(): boolean {
    return this.#closed === undefined && this.#restart === undefined;
  }

  start(): void {
    const [program, ...args] = this.#command;
    let child;
    try {
      child = spawn(program!, args, { env: this.#env, stdio: ["ignore", "pipe", "pipe"], detached: true });
    } catch (error) {
      return this.#events.failedToStart(error as Error);
    }
    child.on("error", (error) => this.#events.failedToStart(error));
    this.#ending = undefined;
    const streams = [child.stdout, child.stderr];
    const closed: Promise<unknown>[] = [new Promise((resolve) => child.once("close", resolve))];
    if (child.pid !== undefined) {
      for (const stream of streams) this.#read(stream);
      const tree = new ProcessTree(child.pid);
      this.#tree = tree;
      closed.push(tree.closed);
      const clearUp = async (): Promise<void> => {
        // A wrapper such as `sh -c` dies of SIGTERM at once, while the service below it still shuts down.
        while (this.#terminating && tree.hasMembers()) await sleep(SHUTDOWN_POLL_MS);
        // Background processes that it left behind.
        tree.kill();
        this.#tree = undefined;
        this.heal();
        setTimeout(() => streams.forEach((stream) => stream.destroy()), DRAIN_MS).unref();
        this.#events.gone();
      };
      child.once("exit", () => void clearUp());
    }
    this.#closed = Promise.all(closed).then(() => {
      this.#closed = undefined;
      if (this.#ending === "SIGTERM" && !this.#terminating) this.startLater(0);
      else if (this.#ending === undefined && child.pid !== undefined)
        this.#events.exited(child.exitCode, child.signalCode);
    });
  }
  startLater(delay: Micros): void {
    clearTimeout(this.#restart);
    this.#restart = setTimeout(() => {
      this.#restart = undefined;
      if (this.#closed === undefined) this.start();
      else this.startLater(MICROS_PER_MILLI);
    }, delay / MICROS_PER_MILLI);
  }

  crash(): void {
    clearTimeout(this.#restart);
    this.#restart = undefined;
    this.#ending = "SIGKILL";
    this.#tree?.kill();
  }
  /** It restarts once it has exited. */
  requestStop(): void {
    this.#ending = "SIGTERM";
    this.#tree?.signal("SIGTERM");
  }
  /** SIGTERM, without a restart. It has finished once its descendants have exited too. */
  terminate(): void {
    clearTimeout(this.#restart);
    this.#restart = undefined;
    this.#terminating = true;
    this.#tree?.signal("SIGTERM");
  }
  pause(lasts: Micros): void {
    const until = performance.now() + lasts / MICROS_PER_MILLI;
    if (until <= this.#pausedUntil) return;
    this.#pausedUntil = until;
    this.#tree?.stop();
    clearTimeout(this.#resume);
    if (lasts !== Infinity) this.#resume = setTimeout(() => this.heal(), lasts / MICROS_PER_MILLI);
  }
  heal(): void {
    clearTimeout(this.#resume);
    if (this.paused) this.resumedAt = performance.now();
    this.#pausedUntil = 0;
    this.#tree?.signal("SIGCONT");
  }
  /** Looks for new descendants now, because the command may exit before the next regular scan. */
  findDescendants(): void {
    this.#tree?.scan();
  }
  /** Does nothing: only a server can be given another myid. */
  pose(): void {}

  async end(): Promise<void> {
    this.crash();
    await this.#closed;
  }

  #read(stream: Readable): void {
    let partial = "";
    stream.setEncoding("utf8").on("data", (text: string) => {
      if (this.#output.length > 2 * OUTPUT_MAX) this.#output = this.#output.slice(-OUTPUT_MAX);
      this.#output += text;
      const lines = (partial + text).split(/\r?\n/).map((line) => line.slice(0, LINE_MAX));
      partial = lines.pop()!;
      for (const line of lines) this.#events.printed(line);
    });
  }
}
