/** Runs one task at a time in a process, not a thread: a mutation can abort V8. */
import type { ChildProcess } from "node:child_process";
import { fork } from "node:child_process";
import type { Result, Task } from "./worker.ts";

/** About twenty times what the slowest seed takes. */
const HUNG_AFTER = 20_000;

export class Child {
  #child: ChildProcess | undefined;

  /** A task that hangs or ends its process counts as a violation, as it does for `explore`. */
  run(task: Task): Promise<Result> {
    const child = (this.#child ??= fork(new URL("./worker.ts", import.meta.url), { stdio: "ignore" }));
    return new Promise((resolve) => {
      const timer = setTimeout(() => child.kill("SIGKILL"), HUNG_AFTER);
      const finish = (result: Result): void => {
        clearTimeout(timer);
        child.removeAllListeners("message").removeAllListeners("exit");
        resolve(result);
      };
      child.on("message", finish).on("exit", () => {
        this.#child = undefined;
        finish({ hash: 0, violated: child.killed ? "hung" : "crashed", reached: [], reachedAtLoad: [] });
      });
      child.send(task);
    });
  }

  close(): void {
    this.#child?.kill();
    this.#child = undefined;
  }
}
