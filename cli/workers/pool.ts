/**
 * The pool of worker threads for commands that run many simulations. Each thread loads one module and calls its
 * exported `work` for one task at a time.
 *
 * ```ts
 * const pool = new WorkerPool<number, Outcome>(new URL("./worker.js", import.meta.url), { workers: 2 });
 * const outcomes = await Promise.all(seeds.map((seed) => pool.run(seed))).finally(() => pool.close());
 * ```
 */
import { setImmediate as nextTurn } from "node:timers/promises";
import type { Worker } from "node:worker_threads";
import { startThread } from "./start-thread.ts";

/** What a worker module exports as `work`. Tasks, results and progress are copied between threads. */
export type Work<Task, Result, Progress = never> = (
  task: Task,
  report: (progress: Progress) => void,
) => Result | Promise<Result>;

export interface PoolOptions {
  /** Threads. With 0, tasks run in the calling thread. */
  readonly workers: number;
  /** Milliseconds of CPU time after which a task counts as hung. Not wall time, which a busy machine stretches. */
  readonly cpuLimit?: number;
}

interface Job<Task, Result, Progress> {
  readonly task: Task;
  readonly report: (progress: Progress) => void;
  readonly resolve: (result: Result) => void;
  readonly reject: (error: unknown) => void;
}

const CPU_CHECK_MS = 1000;
/** Large enough for most simulated runs to end before their objects are promoted. */
const YOUNG_GENERATION_MB = 96;

export class WorkerPool<Task, Result, Progress = never> {
  readonly #module: URL;
  readonly #options: PoolOptions;
  readonly #queue: Job<Task, Result, Progress>[] = [];
  readonly #threads = new Set<Worker>();
  readonly #idle: Worker[] = [];
  #running = 0;
  #closed = false;

  /** `module` is the URL of the built .js file. If only its TypeScript source exists, tsx loads that. */
  constructor(module: URL, options: PoolOptions) {
    this.#module = module;
    this.#options = options;
  }

  /** Rejects if the task throws, ends its thread or hangs. Other tasks continue in a new thread. */
  run(task: Task, report: (progress: Progress) => void = () => {}): Promise<Result> {
    return new Promise((resolve, reject) => {
      this.#queue.push({ task, report, resolve, reject });
      if (this.#running < Math.max(1, this.#options.workers)) void this.#drain();
    });
  }

  /** Ends all threads. Unfinished tasks never settle. */
  close(): void {
    this.#closed = true;
    for (const thread of this.#threads) void thread.terminate();
  }

  async #drain(): Promise<void> {
    this.#running++;
    while (!this.#closed && this.#queue.length > 0) {
      const job = this.#queue.shift()!;
      try {
        const result = await (this.#options.workers === 0 ? this.#runHere(job) : this.#runInThread(job));
        if (!this.#closed) job.resolve(result);
      } catch (error) {
        if (!this.#closed) job.reject(error);
      }
    }
    this.#running--;
  }

  async #runHere({ task, report }: Job<Task, Result, Progress>): Promise<Result> {
    const { work } = (await import(this.#module.href)) as { work: Work<Task, Result, Progress> };
    // Signals and timers get a turn between tasks.
    await nextTurn();
    if (this.#closed) throw new Error("the worker pool is closed");
    return work(task, report);
  }

  async #runInThread({ task, report }: Job<Task, Result, Progress>): Promise<Result> {
    const thread = this.#idle.pop() ?? this.#start();
    const { workers, cpuLimit = Infinity } = this.#options;
    const began = process.cpuUsage();
    let stopListening = (): void => {};
    try {
      const result = await new Promise<Result>((resolve, reject) => {
        const onMessage = (message: { result: Result } | { progress: Progress }): void =>
          "result" in message ? resolve(message.result) : report(message.progress);
        const onExit = (code: number): void => reject(new Error(`the worker exited with code ${code}`));
        const watchdog = setInterval(() => {
          // Node counts CPU time for the whole process only.
          const { user, system } = process.cpuUsage(began);
          if ((user + system) / 1000 > cpuLimit * workers)
            reject(new Error(`no result after ${cpuLimit / 1000} s of CPU time`));
        }, CPU_CHECK_MS);
        stopListening = () => {
          clearInterval(watchdog);
          thread.off("message", onMessage).off("error", reject).off("exit", onExit);
        };
        thread.on("message", onMessage).on("error", reject).on("exit", onExit).postMessage(task);
      });
      this.#idle.push(thread);
      return result;
    } catch (error) {
      this.#threads.delete(thread);
      void thread.terminate();
      throw error;
    } finally {
      stopListening();
    }
  }

  #start(): Worker {
    const thread = startThread(new URL("./thread.js", import.meta.url), {
      workerData: this.#module.href,
      resourceLimits: { maxYoungGenerationSizeMb: YOUNG_GENERATION_MB },
    });
    this.#threads.add(thread);
    return thread;
  }
}
