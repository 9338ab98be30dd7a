/** Runs one task at a time in a process, not a thread: a mutation can abort V8. */
import type { ChildProcess, ForkOptions } from "node:child_process";
import { fork } from "node:child_process";

export class Child<Task extends object, Result> {
  readonly #start: () => ChildProcess;
  readonly #failed: (how: "hung" | "crashed") => Result;
  #child: ChildProcess | undefined;

  /** `failed` makes the result of a task that hangs or ends its process. */
  constructor(module: URL | string, failed: (how: "hung" | "crashed") => Result, options: ForkOptions = {}) {
    this.#start = () => fork(module, { stdio: "ignore", ...options });
    this.#failed = failed;
  }

  get isRunning(): boolean {
    return this.#child?.connected === true;
  }

  /** The default limit is about twenty times what the slowest seed takes. */
  run(task: Task, hungAfter = 20_000): Promise<Result> {
    if (!this.isRunning) this.#child = this.#start();
    const child = this.#child!;
    return new Promise((resolve) => {
      const timer = setTimeout(() => child.kill("SIGKILL"), hungAfter);
      const finish = (result: Result): void => {
        clearTimeout(timer);
        child.removeAllListeners("message").removeAllListeners("exit");
        resolve(result);
      };
      child.on("message", finish).on("exit", () => {
        this.#child = undefined;
        finish(this.#failed(child.killed ? "hung" : "crashed"));
      });
      // If the process has just ended, "exit" reports that.
      child.send(task, () => {});
    });
  }

  close(): void {
    this.#child?.kill("SIGKILL");
    this.#child = undefined;
  }
}
