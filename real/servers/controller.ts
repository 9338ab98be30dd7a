/** Controls one real server across its processes: starts, pauses, stops, kills and restarts it. */
import path from "node:path";
import type { Micros } from "../../sim/base/time.ts";
import { MICROS_PER_MILLI } from "../../sim/base/time.ts";
import type { AnyHost } from "../../sim/faults/fault-kind.ts";
import type { LocalServer } from "./layout.ts";
import type { ProcessEnd } from "./member.ts";
import { RealDisk } from "./disk.ts";
import type { Launch, Launched } from "./server-process.ts";
import type { Fact, Message, StartOptions } from "./messages.ts";

export interface ServerEvents {
  /** Its process was told to start, and will listen shortly. */
  started(server: RealServer): void;
  fact(server: RealServer, fact: Fact): void;
  reported(server: RealServer, report: Message & { readonly kind: "report" }): void;
  /** It has reached a fault's trigger, a protocol event (`fact`), and is blocked until {@link RealServer.release}. */
  blocked(server: RealServer, fault: number): void;
  /** `killed`: by {@link RealServer.crash}. */
  ended(server: RealServer, ending: ProcessEnd, killed: boolean): void;
}

export class RealServer implements AnyHost {
  readonly name: string;
  /** Its zoo.cfg and log file are in here, its data in `data` below. */
  readonly directory: string;
  readonly disk: RealDisk;
  readonly #server: LocalServer;
  readonly #launch: Launch;
  readonly #startOptions: () => StartOptions;
  readonly #events: ServerEvents;
  /** The number of restarts still expected. */
  #restarts: number;
  #process: Launched | undefined;
  /** The next process, loaded in advance: loading takes longer than many faults keep a server down. */
  #next: Launched | undefined;
  #killed = false;
  #over = false;
  /** Its process has been sent SIGTERM. */
  stopping = false;
  /** When the pause ends, by `performance.now()`; 0 while it is not paused. */
  #pausedUntil = 0;
  #myidOverride: number | undefined;
  /** Earliest restart, by `performance.now()`. Undefined: only on request. */
  #startAt: number | undefined;
  readonly #timers: Set<NodeJS.Timeout> = new Set();

  constructor(
    name: string,
    server: LocalServer,
    launch: Launch,
    restarts: number,
    startOptions: () => StartOptions,
    events: ServerEvents,
  ) {
    this.name = name;
    this.directory = server.directory;
    this.disk = new RealDisk(path.join(server.directory, "data", "version-2"));
    this.#server = server;
    this.#launch = launch;
    this.#restarts = restarts;
    this.#startOptions = startOptions;
    this.#events = events;
  }

  /** Its next process has loaded its modules and can start. */
  get ready(): boolean {
    return this.#next?.ready ?? false;
  }
  get running(): boolean {
    return this.#process !== undefined && !this.#killed;
  }

  get pid(): number | undefined {
    return this.running ? this.#process!.pid : undefined;
  }

  /** Spawns the next process, so that {@link start} is quick. */
  prepare(): void {
    if (this.#next !== undefined) return;
    const next = this.#launch(this.#server, {
      message: (line) => this.#message(next, line),
      ended: (ending) => this.#ended(next, ending),
    });
    this.#next = next;
  }

  start(): void {
    this.startLater(0);
  }
  /** Does nothing if the server is running by then. */
  startLater(delay: Micros): void {
    if (this.running) return;
    this.#startAt = Math.min(performance.now() + delay / MICROS_PER_MILLI, this.#startAt ?? Infinity);
    this.#startIfDue();
  }

  crash(): void {
    if (!this.running) return;
    this.#killed = true;
    this.#startAt = undefined;
    this.#process!.signal("SIGKILL");
  }
  requestStop(): void {
    this.stopping = this.running;
    this.#process?.signal("SIGTERM");
  }
  /** SIGSTOP, and SIGCONT after `lasts`. */
  pause(lasts: Micros): void {
    if (!this.running) return;
    this.#process!.signal("SIGSTOP");
    const until = performance.now() + lasts / MICROS_PER_MILLI;
    this.#pausedUntil = Math.max(this.#pausedUntil, until);
    if (lasts !== Infinity)
      this.#later(lasts / MICROS_PER_MILLI, () => void (this.#pausedUntil === until && this.#resume()));
  }
  get paused(): boolean {
    return this.running && this.#pausedUntil > 0;
  }
  #resume(): void {
    this.#pausedUntil = 0;
    this.#process?.signal("SIGCONT");
  }
  /** Restarts it with another server's id; undefined restores its own. */
  pose(as: number | undefined): void {
    this.#myidOverride = as;
    if (!this.running) return;
    this.crash();
    this.start();
  }
  /** Resumes it, and restores its own id. */
  heal(): void {
    this.#resume();
    if (this.#myidOverride !== undefined) this.pose(undefined);
  }
  /** Unblocks it at a trigger. */
  release(): void {
    if (this.running) this.#process!.answer("");
  }

  /** Stops it without a restart. Resolves when its processes have exited. */
  async end(now: boolean): Promise<void> {
    this.#over = true;
    for (const timer of this.#timers) clearTimeout(timer);
    this.#process?.signal("SIGCONT");
    await Promise.all([this.#process?.end(now), this.#next?.end(true)]);
  }

  /** Starts the next process once it is time, it is ready, and the one before is gone. */
  #startIfDue(): void {
    if (this.#over || this.#startAt === undefined || this.#process !== undefined) return;
    this.prepare();
    if (!this.ready) return;
    const left = this.#startAt - performance.now();
    if (left > 0) return this.#later(left, () => this.#startIfDue());
    this.#startAt = undefined;
    this.disk.settle();
    this.#process = this.#next!;
    this.#next = undefined;
    this.#events.started(this);
    this.#process.answer(JSON.stringify({ ...this.#startOptions(), alias: this.#myidOverride }));
    if (this.#restarts-- > 0) this.prepare();
  }

  #later(delay: number, act: () => void): void {
    const timer = setTimeout(() => {
      this.#timers.delete(timer);
      act();
    }, delay);
    this.#timers.add(timer);
  }

  #message(process: Launched, line: Message): void {
    if (line.kind === "fact") return this.#events.fact(this, line);
    if (line.kind === "report") return this.#events.reported(this, line);
    if (line.kind === "ready") return this.#startIfDue();
    if (process === this.#process) this.#events.blocked(this, line.fault);
  }

  #ended(process: Launched, ending: ProcessEnd): void {
    if (process === this.#next) {
      this.#next = undefined;
      return this.#events.ended(this, ending, false);
    }
    this.#process = undefined;
    this.#pausedUntil = 0;
    this.stopping = false;
    const killed = this.#killed;
    this.#killed = false;
    this.#events.ended(this, ending, killed);
    this.#startIfDue();
  }
}
