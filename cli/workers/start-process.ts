/**
 * Starts a worker as a child process. A thread cannot contain a task that exhausts memory: if one large allocation
 * fails, V8 aborts the whole process, whatever the thread's `resourceLimits` are.
 */
import { fork } from "node:child_process";
import { createInterface } from "node:readline";
import { programFile } from "../../real/program.ts";
import { V8_FLAGS } from "./v8-flags.ts";
import type { PoolWorker, Reply } from "./worker.ts";

export type Order = { readonly task: unknown } | "stop";

/** A terminal or a supervisor sends these to all processes at once. Only the parent acts on them. */
export const PARENT_SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"] as const;
/** The exit code of a process that Ctrl-C has ended on Windows. */
const STATUS_CONTROL_C_EXIT = 0xc000_013a;
/** The first line of what V8 prints before it aborts. */
const ABORT = /^(<--- Last few GCs|FATAL ERROR|# Fatal )/;
const OUT_OF_MEMORY = /out of memory|invalid size error/;

/** One of `PARENT_SIGNALS` ended a process that did not ignore it yet. Its task is not at fault. */
export class InterruptedError extends Error {}

/** The process runs the `work` of `module`, and reports a task that makes no progress in `hangSeconds` of CPU time. */
export function startProcess(module: string, hangSeconds: number, onReply: (reply: Reply) => void): PoolWorker {
  // The parent has the debugger's port.
  const flags = process.execArgv.filter((flag) => !flag.startsWith("--inspect"));
  const child = fork(programFile("cli/workers/process-main"), [module, String(hangSeconds)], {
    execArgv: [...V8_FLAGS, ...flags],
    serialization: "advanced",
    stdio: ["ignore", "inherit", "pipe", "ipc"],
  });
  const fail = (error: Error): void => onReply({ error });
  const outOfMemory = (): void => fail(new Error("it ran out of memory"));

  // V8's last words are a long native stack, which says nothing about the task.
  let lastWords = "";
  if (child.stderr)
    createInterface(child.stderr).on("line", (line) => {
      if (lastWords !== "" || ABORT.test(line)) lastWords += `${line}\n`;
      else if (!/^#?$/.test(line)) process.stderr.write(`${line}\n`);
    });

  child.on("error", fail).on("message", (reply: Reply) => {
    if (!("error" in reply)) return onReply(reply);
    const { cause, message } = reply.error as { readonly cause?: "hang" | "memory"; readonly message?: string };
    if (cause === "memory") outOfMemory();
    else if (cause === "hang") fail(new Error(`one run took more than ${hangSeconds} s of CPU time`));
    else fail(new Error(message));
  });
  child.on("close", (code, signal) => {
    if (code === STATUS_CONTROL_C_EXIT || PARENT_SIGNALS.some((one) => one === signal))
      return fail(new InterruptedError());
    if (OUT_OF_MEMORY.test(lastWords)) return outOfMemory();
    process.stderr.write(lastWords);
    if (signal === "SIGKILL") fail(new Error("its process was killed, perhaps because the machine ran out of memory"));
    else fail(new Error(`its process ended with ${signal ?? `the exit code ${code}`}`));
  });

  // If a message cannot be sent, the process has ended, and "close" says why.
  const send = (order: Order): void => void (child.connected && child.send(order, () => {}));
  return { run: (task) => send({ task }), stop: () => send("stop"), end: () => void child.kill("SIGKILL") };
}
