import { existsSync } from "node:fs";
import type { WorkerOptions } from "node:worker_threads";
import { Worker } from "node:worker_threads";
import type { PoolWorker, Reply } from "./worker.ts";

/** Large enough for most simulated runs to end before their objects are promoted. */
const YOUNG_GENERATION_MB = 96;

/** Starts a thread that runs the `work` of `module`. */
export function startThread(module: string, onReply: (reply: Reply) => void): PoolWorker {
  const stopping = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
  const thread = threadOf(new URL("./thread-main.js", import.meta.url), {
    workerData: { module, stopping },
    resourceLimits: { maxYoungGenerationSizeMb: YOUNG_GENERATION_MB },
  })
    .on("message", onReply)
    .on("error", (error) => onReply({ error }))
    .on("exit", (code) => onReply({ error: new Error(`the worker exited with code ${code}`) }));
  return {
    run: (task) => thread.postMessage(task),
    stop: () => void Atomics.store(stopping, 0, 1),
    end: () => void thread.terminate(),
  };
}

/** Starts a built module, or its source through tsx. */
function threadOf(main: URL, options: WorkerOptions): Worker {
  if (existsSync(main)) return new Worker(main, options);
  const tsx = JSON.stringify(import.meta.resolve("tsx/esm/api"));
  const source = JSON.stringify(main.href.replace(/\.js$/, ".ts"));
  return new Worker(`import(${tsx}).then((tsx) => (tsx.register(), import(${source})));`, {
    ...options,
    eval: true,
    execArgv: [],
  });
}
