/** One thread of a worker pool. An error is left uncaught: it ends the thread, and the pool fails the task with it. */
import "../own-imports.ts";
import { on } from "node:events";
import { parentPort, workerData } from "node:worker_threads";
import type { Work } from "./worker.ts";

const port = parentPort!;
const { module, stopping } = workerData as { module: string; stopping: Int32Array };
const { work } = (await import(module)) as { work: Work };
const report = (progress: unknown): void => port.postMessage({ progress });
for await (const [task] of on(port, "message")) {
  port.postMessage({ result: await work(task, report, () => Atomics.load(stopping, 0) !== 0) });
}
