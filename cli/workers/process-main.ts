/**
 * One process of a worker pool. Its tasks run in a thread, so that the main thread can always measure them, and can end
 * the process when its parent is gone.
 */
import { PARENT_SIGNALS } from "./start-process.ts";
import type { Order } from "./start-process.ts";
import { startThread } from "./start-thread.ts";
import type { Reply } from "./worker.ts";

const CHECK_MS = 250;

const [module, seconds] = process.argv.slice(2) as [string, string];
/** The CPU time at the running task's last sign of progress. */
let since: NodeJS.CpuUsage | undefined;

// `process.exit` would wait for the thread.
const die = (): void => void process.kill(process.pid, "SIGKILL");
const send = (reply: Reply): void => void process.send!(reply, undefined, undefined, (error) => error && die());

for (const signal of PARENT_SIGNALS) process.on(signal, () => {});
process.on("disconnect", die);
if (!process.connected) die();

const thread = startThread(module, (reply) => {
  since = "progress" in reply ? process.cpuUsage() : undefined;
  if ("error" in reply) {
    const { code, message = String(reply.error) } = Object(reply.error) as Partial<NodeJS.ErrnoException>;
    send({ error: code === "ERR_WORKER_OUT_OF_MEMORY" ? { cause: "memory" } : { message } });
  } else if (!("progress" in reply) || reply.progress !== undefined) send(reply);
});

process.on("message", (order: Order) => {
  if (order === "stop") return thread.stop();
  since = process.cpuUsage();
  thread.run(order.task);
});

setInterval(() => {
  if (since === undefined) return;
  const { user, system } = process.cpuUsage(since);
  if (user + system < Number(seconds) * 1_000_000) return;
  since = undefined;
  send({ error: { cause: "hang" } });
}, CHECK_MS);
