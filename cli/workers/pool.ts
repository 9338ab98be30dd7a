/**
 * The pool of workers for commands that run many simulations. Each worker loads one module and calls its
 * exported `work` for one task at a time.
 *
 * ```ts
 * const pool = new WorkerPool<number, Outcome>(programFile("cli/explore/worker"), { workers: 2 });
 * const outcomes = await Promise.all(seeds.map((seed) => pool.run(seed))).finally(() => pool.close());
 * ```
 */
import { setImmediate as nextTurn } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { InterruptedError, startProcess } from "./start-process.ts";
import { startThread } from "./start-thread.ts";
import type { PoolWorker, Reply, Work } from "./worker.ts";

export interface PoolOptions {
  /** With 0, tasks run in the calling thread, where nothing can end one that hangs. */
  readonly workers: number;
  /**
   * The CPU time without a report after which a task counts as hung. Not wall time, which a busy or suspended machine
   * stretches. With this limit the workers are processes, so a task may also abort V8. Without it they are threads.
   */
  readonly hangSeconds?: number;
}

interface Job<Task, Result, Progress> {
  readonly task: Task;
  readonly report: (progress: Progress) => void;
  readonly resolve: (result: Result) => void;
  readonly reject: (error: unknown) => void;
}

export class WorkerPool<Task, Result, Progress = never> {
  readonly #module: URL;
  readonly #options: PoolOptions;
  readonly #queue: Job<Task, Result, Progress>[] = [];
  /** Each worker, with the receiver of its replies while it has a task. */
  readonly #workers = new Map<PoolWorker, ((reply: Reply) => void) | undefined>();
  #running = 0;
  #stopping = false;
  #closed = false;

  constructor(module: string | URL, options: PoolOptions) {
    this.#module = typeof module === "string" ? pathToFileURL(module) : module;
    this.#options = options;
  }

  /** Rejects if the task throws, ends its worker or hangs. Other tasks continue in a new worker. */
  run(task: Task, report: (progress: Progress) => void = () => {}): Promise<Result> {
    return new Promise((resolve, reject) => {
      this.#queue.push({ task, report, resolve, reject });
      if (this.#running < Math.max(1, this.#options.workers)) void this.#drain();
    });
  }

  /** Asks the tasks to end early, if they can. */
  stop(): void {
    this.#stopping = true;
    for (const worker of this.#workers.keys()) worker.stop();
  }

  /** Ends all workers. Unfinished tasks never settle. */
  close(): void {
    this.#closed = true;
    for (const worker of this.#workers.keys()) worker.end();
  }

  async #drain(): Promise<void> {
    this.#running++;
    while (!this.#closed && this.#queue.length > 0) {
      const job = this.#queue.shift()!;
      try {
        const result = await (this.#options.workers === 0 ? this.#runHere(job) : this.#runInWorker(job));
        if (!this.#closed) job.resolve(result);
      } catch (error) {
        if (error instanceof InterruptedError) this.#queue.unshift(job);
        else if (!this.#closed) job.reject(error);
      }
    }
    this.#running--;
  }

  async #runHere({ task, report }: Job<Task, Result, Progress>): Promise<Result> {
    const { work } = (await import(this.#module.href)) as { work: Work<Task, Result, Progress> };
    // Signals and timers get a turn between tasks.
    await nextTurn();
    if (this.#closed) throw new Error("the worker pool is closed");
    return work(
      task,
      (progress) => progress !== undefined && report(progress),
      () => this.#stopping,
    );
  }

  #runInWorker({ task, report }: Job<Task, Result, Progress>): Promise<Result> {
    const worker = [...this.#workers].find(([, receiver]) => receiver === undefined)?.[0] ?? this.#start();
    return new Promise((resolve, reject) => {
      this.#workers.set(worker, (reply) => {
        if ("error" in reply) reject(reply.error);
        else if ("result" in reply) {
          this.#workers.set(worker, undefined);
          resolve(reply.result as Result);
        } else if (reply.progress !== undefined) report(reply.progress as Progress);
      });
      worker.run(task);
    });
  }

  #start(): PoolWorker {
    const onReply = (reply: Reply): void => {
      this.#workers.get(worker)?.(reply);
      if ("error" in reply && this.#workers.delete(worker)) worker.end();
    };
    const [{ href }, { hangSeconds }] = [this.#module, this.#options];
    const worker = hangSeconds === undefined ? startThread(href, onReply) : startProcess(href, hangSeconds, onReply);
    if (this.#stopping) worker.stop();
    return worker;
  }
}
