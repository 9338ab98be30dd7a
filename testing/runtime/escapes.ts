/** Fails the test if a simulated process uses real sockets, child processes or threads, which are not simulated. */
import childProcess from "node:child_process";
import dgram from "node:dgram";
import dns from "node:dns";
import net from "node:net";
import threads from "node:worker_threads";
import { NotSimulatedError } from "../base/errors.ts";
import { put, wrap } from "./patch.ts";
import { callers } from "../platform/platform.ts";
import type { ProcessActor } from "./process-actor.ts";
import { running } from "./process-actor.ts";
import { outOfSimulation } from "../platform/context.ts";

const STUB = "replace it with a stub in the test";

/** Fails the run even if the caller catches the error. */
export function refuse(process: ProcessActor, what: string, advice: string = STUB): never {
  const error = new NotSimulatedError(`${process.name} uses ${what}, which is not simulated: ${advice}`);
  process.threw(error);
  throw error;
}

export function installEscapes(): void {
  const forbid = (owner: object, names: readonly string[], what: string, advice?: string): void => {
    for (const name of names) wrap(owner, name, (process) => refuse(process, what, advice));
  };
  const socketAdvice =
    "create the socket inside the process, and import vivarium/testing/register before other modules";
  forbid(net.Socket.prototype, ["connect"], "a real socket", socketAdvice);
  // Standard output is a socket too, but has no remote port.
  wrap<net.Socket>(net.Socket.prototype, "_writeGeneric", (process, real, args, socket) =>
    socket.connecting || socket.remotePort !== undefined
      ? refuse(process, "a real socket", socketAdvice)
      : real(...args),
  );
  forbid(dgram.Socket.prototype, ["bind", "connect", "send"], "UDP");
  for (const owner of [dns, dns.promises]) forbid(owner, ["lookupService"], "dns.lookupService");
  wrap(childProcess.ChildProcess.prototype, "spawn", (process, real, args) =>
    unlessCompiler(process, "a child process", () => real(...args)),
  );
  const Worker = new Proxy(threads.Worker, {
    construct(...args) {
      const process = running();
      const construct = (): object => Reflect.construct(...args) as object;
      return process === undefined ? construct() : unlessCompiler(process, "a worker thread", construct);
    },
  });
  put(threads, "Worker", Worker);
  // A port that a process listens on would look like a pending import, and keep the test's own process alive.
  wrap(threads.MessagePort.prototype, "ref", (_process, real) =>
    callers(6).some((site) => site.startsWith("node:internal/event_target")) ? undefined : real(),
  );
}

/** A loader such as tsx starts esbuild on the first `require` that needs it. */
function unlessCompiler<T>(process: ProcessActor, what: string, start: () => T): T {
  return callers(6).some((site) => /node_modules.esbuild/.test(site)) ? outOfSimulation(start) : refuse(process, what);
}
