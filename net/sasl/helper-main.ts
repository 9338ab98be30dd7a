/**
 * The Kerberos helper process. Each login and target has a thread, so a ticket request that waits for the KDC delays
 * neither incoming logins nor those with a cached ticket.
 */
import { parentPort, Worker } from "node:worker_threads";
import type { MessagePort } from "node:worker_threads";
import { ABANDONED } from "../../core/protocol/sasl.ts";
import { gssExchange } from "./gssapi-exchanges.ts";
import type { GssExchange } from "./gssapi-exchanges.ts";
import type { HelperReply, HelperRequest } from "./helper.ts";

function routeToThreads(): void {
  // process.exit would wait for a thread that is blocked in the library.
  const end = (): void => void process.kill(process.pid, "SIGKILL");
  const startThread = (): Worker =>
    new Worker(new URL(import.meta.url))
      .on("message", (reply: HelperReply) => process.send!(reply, (error) => error && end()))
      .on("error", (error) => {
        console.error(error);
        end();
      });
  const threads = new Map<string, Worker>();
  process.on("disconnect", end).on("message", (request: HelperRequest) => {
    if (!threads.has(request.thread)) threads.set(request.thread, startThread());
    threads.get(request.thread)!.postMessage(request);
  });
  if (!process.connected) end();
}

function runExchanges(port: MessagePort): void {
  const running = new Map<number, GssExchange>();
  port.on("message", ({ thread, exchange, role, token }: HelperRequest) => {
    if (token === undefined) {
      running.get(exchange)?.return(ABANDONED);
      running.delete(exchange);
      return;
    }
    if (!running.has(exchange)) running.set(exchange, gssExchange(role, token));
    const { done, value } = running.get(exchange)!.next(token);
    if (done) running.delete(exchange);
    port.postMessage({ thread, outcome: value } satisfies HelperReply);
  });
}

if (parentPort === null) routeToThreads();
else runExchanges(parentPort);
