/** A user's command as a host that faults can pause, kill and restart. Signals go to its whole process group. */
import { spawn } from "node:child_process";
import type { Readable } from "node:stream";
import type { Micros } from "../../sim/kernel/events.ts";
import { MICROS_PER_MILLI } from "../../sim/kernel/events.ts";
import type { AnyHost } from "../../sim/faults/fault-kind.ts";

export interface CommandEvents {
  printed(line: string): void;
  /** A process is gone, for any reason. */
  gone(): void;
  /** It ended by itself, and its output has been read. */
  exited(code: number | null, signal: NodeJS.Signals | null): void;
  failedToStart(error: NodeJS.ErrnoException): void;
}

const OUTPUT_MAX = 256 * 1024;
const LINE_MAX = 500;
/** A daemon that has left the process group can keep the pipes open. */
const DRAIN_MS = 500;
/** Kills the group when standard input closes, which covers a SIGKILL of this process. */
const WATCHDOG = 'read _; kill -9 "-$0"';

export class CommandHost implements AnyHost {
  readonly name: string;
  readonly disk: AnyHost["disk"] = { copy: () => new Map(), replace: () => {} };
  /** The end of its standard output and error. */
  output = "";
  /** By `performance.now()`. */
  resumedAt: number = -Infinity;
  readonly #command: readonly string[];
  readonly #env: NodeJS.ProcessEnv;
  readonly #events: CommandEvents;
  #pid: number | undefined;
  #closed: Promise<void> | undefined;
  /** The signal by which a fault is ending the process. */
  #ending: NodeJS.Signals | undefined;
  #pausedUntil = 0;
  #resume: NodeJS.Timeout | undefined;
  #restart: NodeJS.Timeout | undefined;

  constructor(name: string, command: readonly string[], env: NodeJS.ProcessEnv, events: CommandEvents) {
    this.name = name;
    this.#command = command;
    this.#env = env;
    this.#events = events;
  }

  get running(): boolean {
    return this.#pid !== undefined && this.#ending !== "SIGKILL";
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
    this.#pid = child.pid;
    this.#ending = undefined;
    const streams = [child.stdout, child.stderr];
    const closed = [new Promise((resolve) => child.once("close", resolve))];
    if (child.pid !== undefined) {
      for (const stream of streams) this.#read(stream);
      const watchdog = spawn("/bin/sh", ["-c", WATCHDOG, String(child.pid)], {
        stdio: ["pipe", "ignore", "ignore"],
        detached: true,
      });
      closed.push(new Promise((resolve) => watchdog.once("close", resolve).once("error", resolve)));
      child.once("exit", () => {
        // Background processes that it left behind.
        this.#signal("SIGKILL");
        this.#pid = undefined;
        this.heal();
        watchdog.kill("SIGKILL");
        setTimeout(() => streams.forEach((stream) => stream.destroy()), DRAIN_MS).unref();
        this.#events.gone();
      });
    }
    this.#closed = Promise.all(closed).then(() => {
      this.#closed = undefined;
      if (this.#ending === "SIGTERM") this.startLater(0);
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
    this.#signal((this.#ending = "SIGKILL"));
  }
  /** It restarts once it has exited. */
  requestStop(): void {
    this.#signal((this.#ending = "SIGTERM"));
  }
  pause(lasts: Micros): void {
    const until = performance.now() + lasts / MICROS_PER_MILLI;
    if (until <= this.#pausedUntil) return;
    this.#pausedUntil = until;
    this.#signal("SIGSTOP");
    clearTimeout(this.#resume);
    if (lasts !== Infinity) this.#resume = setTimeout(() => this.heal(), lasts / MICROS_PER_MILLI);
  }
  heal(): void {
    clearTimeout(this.#resume);
    if (this.paused) this.resumedAt = performance.now();
    this.#pausedUntil = 0;
    this.#signal("SIGCONT");
  }
  /** Only servers have ids. */
  pose(): void {}

  /** Resolves when its process is gone. */
  async end(): Promise<void> {
    this.crash();
    await this.#closed;
  }

  #signal(signal: NodeJS.Signals): void {
    try {
      if (this.#pid !== undefined) process.kill(-this.#pid, signal);
    } catch {
      // The group is empty.
    }
  }

  #read(stream: Readable): void {
    let partial = "";
    stream.setEncoding("utf8").on("data", (text: string) => {
      this.output = (this.output + text).slice(-OUTPUT_MAX);
      const lines = (partial + text).split(/\r?\n/).map((line) => line.slice(0, LINE_MAX));
      partial = lines.pop()!;
      for (const line of lines) this.#events.printed(line);
    });
  }
}
