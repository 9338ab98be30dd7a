/** Fails the test if a simulated process uses what is not simulated: real sockets, threads, watchers and Node's own timers. */
import childProcess from "node:child_process";
import dgram from "node:dgram";
import dns from "node:dns";
import fs from "node:fs";
import net from "node:net";
import util from "node:util";
import threads from "node:worker_threads";
import { guardResults, RATE_LIMITERS } from "../../sim/world/kernel/node-tripwires.ts";
import { NotSimulatedError } from "../base/errors.ts";
import { put, wrap, wrapIfPresent } from "./patch.ts";
import { callers, isUserSite } from "../platform/platform.ts";
import type { ProcessActor } from "./process-actor.ts";
import { running } from "./process-actor.ts";
import { outOfSimulation } from "../platform/context.ts";

const STUB = "replace it with a stub in the test";
/** These talk to their own threads while they load a module for a process. */
const LOADERS = /node_modules.(esbuild|tsx|@babel.register)[/\\]/;

/** Fails the run even if the caller catches the error. */
export function refuse(process: ProcessActor, what: string, advice: string = STUB): never {
  const error = new NotSimulatedError(`${process.name} uses ${what}, which is not simulated: ${advice}`);
  process.threw(error);
  throw error;
}

export function installEscapes(): void {
  forbidSockets();
  forbidThreads();
  forbidNodeTimers();
  const watcherAdvice = "read the file again with setInterval, or replace the watcher with a stub in the test";
  forbid(fs, ["watch", "watchFile"], "a file watcher", watcherAdvice);
  forbid(fs.promises, ["watch"], "a file watcher", watcherAdvice);
}

function forbid(owner: object, names: readonly string[], what: string, advice?: string): void {
  for (const name of names) wrap(owner, name, (process) => refuse(process, what, advice));
}

/** For a class that only some versions of Node have. `check` gets the first argument of its constructor. */
function checkInstances(owner: object, name: string, check: (process: ProcessActor, options: unknown) => void): void {
  const real: unknown = Reflect.get(owner, name);
  if (typeof real !== "function") return;
  const construct = (...args: Parameters<typeof Reflect.construct>): object => {
    const process = running();
    if (process !== undefined) check(process, args[1][0]);
    return Reflect.construct(...args) as object;
  };
  put(owner, name, new Proxy(real, { construct }));
}

function forbidSockets(): void {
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
  checkInstances(net, "BoundSocket", (process) => refuse(process, "net.BoundSocket", "pass the port to listen"));
}

/** These use timers that Node has captured for itself. */
function forbidNodeTimers(): void {
  for (const name of RATE_LIMITERS) {
    const real: unknown = Reflect.get(util, name);
    if (typeof real !== "function") continue;
    // A module may create the function outside the process that calls it.
    const check = (process = running()): void =>
      process && refuse(process, `util.${name}`, "use setTimeout, or a package that is built on it");
    put(util, name, guardResults(real, check));
  }
  checkInstances(fs, "Utf8Stream", (process, options) => {
    if (Object(options).periodicFlush > 0)
      refuse(process, "periodicFlush of fs.Utf8Stream", "leave it out, and call flush with setInterval");
  });
  wrapIfPresent(Atomics, "waitAsync", (process) => refuse(process, "Atomics.waitAsync", "await a timer or a promise"));
  // The test's body may block, because no fault applies to it.
  wrap(Atomics, "wait", (process, real, args) =>
    process.variables !== undefined && isCalledByUser()
      ? refuse(process, "Atomics.wait", "await a timer or a promise")
      : real(...args),
  );
}

function forbidThreads(): void {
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
  const channelAdvice = "to pass messages within a process, use an EventEmitter, and between processes, a socket";
  forbid(threads.BroadcastChannel.prototype, ["postMessage"], "a BroadcastChannel", channelAdvice);
  wrap(threads.MessagePort.prototype, "postMessage", (process, real, args) =>
    isCalledByUser() ? refuse(process, "a message port") : real(...args),
  );
}

/** Call this directly from the patched function. A worker's `postMessage` calls that of its port. */
function isCalledByUser(): boolean {
  const site = callers(4)
    .slice(2)
    .find((one) => !one.startsWith("node:internal/worker:"));
  return isUserSite(site) && !LOADERS.test(site!);
}

/** A loader such as tsx starts esbuild on the first `require` that needs it. */
function unlessCompiler<T>(process: ProcessActor, what: string, start: () => T): T {
  return callers(6).some((site) => /node_modules.esbuild/.test(site)) ? outOfSimulation(start) : refuse(process, what);
}
