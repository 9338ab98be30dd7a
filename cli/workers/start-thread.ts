import { Worker } from "node:worker_threads";
import { programFile } from "../../real/program.ts";
import type { PoolWorker, Reply } from "./worker.ts";

/** Large enough for most simulated runs to end before their objects are promoted. */
const YOUNG_GENERATION_MB = 96;

/** Starts a thread that runs the `work` of `module`. */
export function startThread(module: string, onReply: (reply: Reply) => void): PoolWorker {
  const stopping = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
  const thread = new Worker(programFile("cli/workers/thread-main"), {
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
