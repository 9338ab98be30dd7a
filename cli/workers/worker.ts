/** What a pool needs of a thread or a process that runs its tasks. */

/**
 * What a worker module exports as `work`. Tasks, results and progress are copied between threads. A `report` without
 * an argument only shows that the task does not hang. `isStopping` is true once the pool has been asked to stop.
 */
export type Work<Task = unknown, Result = unknown, Progress = unknown> = (
  task: Task,
  report: (progress?: Progress) => void,
  isStopping: () => boolean,
) => Result | Promise<Result>;

/** After an `error`, a worker takes no more tasks. */
export type Reply = { readonly result: unknown } | { readonly progress: unknown } | { readonly error: unknown };

export interface PoolWorker {
  run(task: unknown): void;
  /** Makes `isStopping` true. */
  stop(): void;
  end(): void;
}
