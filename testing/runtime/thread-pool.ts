/**
 * Patches the calls that Node runs on its thread pool (files, crypto and zlib) to be deterministic in simulated
 * processes. They really run, while virtual time waits, and the results arrive in the order of the calls.
 */
import crypto from "node:crypto";
import fs from "node:fs";
import zlib from "node:zlib";
import { openedBy, OPENS } from "./files.ts";
import type { Callback } from "./patch.ts";
import { optionalBuiltin, wrap, wrapIfPresent } from "./patch.ts";
import { callers } from "../platform/platform.ts";
import type { ProcessActor } from "./process-actor.ts";
import { bound } from "./runtime.ts";
import { outOfSimulation } from "../platform/context.ts";

const CRYPTO =
  "argon2 checkPrime decapsulate diffieHellman encapsulate generateKey generateKeyPair generatePrime hkdf pbkdf2 scrypt sign verify";
/** Without `close`, which waits for the handle's streams and so must not block their results. */
const FILE_HANDLE =
  "appendFile chmod chown datasync read readFile readv stat sync truncate utimes write writeFile writev";

export function installThreadPool(): void {
  for (const name of Object.keys(fs).filter((key) => `${key}Sync` in fs)) {
    wrapSyncFileCall(name);
    wrapFileCallback(name);
    // The promise form of glob is an iterator.
    if (name !== "glob") wrapFilePromise(fs.promises, name);
  }
  for (const name of CRYPTO.split(" "))
    wrapIfPresent(crypto, name, (process, real, args) => callInOrder(process, name, real, args));
  const subtle = Object.getPrototypeOf(crypto.subtle) as object;
  for (const name of Object.getOwnPropertyNames(subtle)) if (name !== "constructor") wrapPromise(subtle, name);
  wrapPromise(optionalBuiltin("node:sqlite") ?? {}, "backup");
  for (const name of ["compile", "instantiate"])
    wrapPromise((Reflect.get(globalThis, "WebAssembly") ?? {}) as object, name);
  for (const name of ["Inflate", "BrotliCompress", "BrotliDecompress", "ZstdCompress", "ZstdDecompress"]) {
    const stream = (Reflect.get(zlib, `create${name}`) as (() => zlib.Inflate) | undefined)?.();
    if (stream !== undefined) wrapCodec(Object.getPrototypeOf(Reflect.get(stream, "_handle")) as object);
    stream?.close();
  }
}

/** Loggers write to the standard streams by descriptor. Returns the length of the text if it must not be printed. */
function capturedOutput(
  process: ProcessActor,
  name: string,
  [descriptor, data]: readonly unknown[],
): number | undefined {
  if (name !== "write" || (descriptor !== 1 && descriptor !== 2)) return undefined;
  return process.output(String(data)) ? Buffer.byteLength(data as string) : undefined;
}

function wrapSyncFileCall(name: string): void {
  wrapIfPresent(fs, `${name}Sync`, (process, real, args) => {
    const captured = capturedOutput(process, name, args);
    if (captured !== undefined) return captured;
    const { files } = process;
    // Node implements some file calls with others. The inner calls must not count as places to inject a fault.
    if (!process.files.isOwnCall()) return outOfSimulation(() => real(...args));
    if (!files.mayCall(name, args, true)) return files.interrupt(`${name}Sync`);
    const finished = files.started(name, args);
    let result: unknown;
    try {
      return (result = outOfSimulation(() => real(...args)));
    } finally {
      outOfSimulation(() => finished(result));
    }
  });
}

function wrapFileCallback(name: string): void {
  wrapIfPresent(fs, name, (process, real, args) => {
    const callback = args.findLast((arg) => typeof arg === "function") as Callback | undefined;
    const captured = capturedOutput(process, name, args);
    if (captured !== undefined) return process.awaitIo(name, () => Promise.resolve(() => callback?.(null, captured)));
    if (!process.files.isOwnCall()) return callInOrder(process, name, real, args);
    const { files } = process;
    if (!files.mayCall(name, args, false)) return undefined;
    const call = (): unknown => callInOrder(process, name, real, args, files.started(name, args));
    return process.isPaused ? process.whenAwake(bound(call)) : call();
  });
}

/** `finished` is called with the result as soon as Node has it. */
function callInOrder(
  process: ProcessActor,
  name: string,
  real: Callback,
  args: unknown[],
  finished: (result: unknown) => void = () => {},
): unknown {
  const at = args.findLastIndex((arg) => typeof arg === "function");
  let done: Callback = () => {};
  const callback = at < 0 ? undefined : bound(args[at] as Callback);
  const result = new Promise<() => void>((resolve) => {
    done = (...values) => {
      finished(values[1]);
      resolve(() => callback?.(...values));
    };
  });
  try {
    // Starts now, so that invalid arguments throw to the caller.
    const returned = outOfSimulation(() => real(...(at < 0 ? args : args.with(at, done))));
    if (at >= 0) return process.awaitIo(name, () => result);
    outOfSimulation(() => finished(undefined));
    return returned;
  } catch (error) {
    outOfSimulation(() => finished(undefined));
    throw error;
  }
}

function inOrder(process: ProcessActor, name: string, start: () => unknown): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const call = (): void =>
      process.awaitIo(name, async () => {
        try {
          const value = await start();
          return () => resolve(value);
        } catch (error) {
          return () => reject(error);
        }
      });
    if (process.isPaused) process.whenAwake(call);
    else call();
  });
}

function wrapPromise(owner: object, name: string): void {
  wrapIfPresent(owner, name, (process, real, args) => {
    const result = outOfSimulation(() => real(...args)) as Promise<unknown>;
    if (isCalledByNode()) return result;
    outOfSimulation(() => void result.catch(() => {}));
    return inOrder(process, name, () => result);
  });
}

/** Promise-based file calls start one at a time, so that concurrent calls on one file do not race. */
function wrapFilePromise(owner: object, name: string): void {
  wrapIfPresent(owner, name, async (process, real, args) => {
    if (name === "readFile" && isCalledByNode()) return real(...args);
    const isOwn = process.files.isOwnCall();
    // A stream to be written may need virtual time to pass.
    const at = args.findIndex((arg) => Symbol.asyncIterator in Object(arg));
    if (at >= 0) {
      const chunks: unknown[] = [];
      for await (const chunk of args[at] as AsyncIterable<unknown>) chunks.push(chunk);
      args[at] = chunks;
    }
    const { files } = process;
    // The call of a dead process never starts.
    if (isOwn) files.mayCall(name, owner === fs.promises ? args : [owner, ...args], false);
    const result = await inOrder(process, name, () => real(...args));
    if (!OPENS.has(name)) return result;
    const [, handle] = openedBy(name, args, result);
    for (const method of FILE_HANDLE.split(" ")) wrapFilePromise(handle as object, method);
    if (isOwn) files.started(name, args)(result);
    return result;
  });
}

/** Node caches what it loads for itself, so such a result must arrive even if the process is killed. */
function isCalledByNode(): boolean {
  return /^node:internal\/(modules|deps)/.test(callers(3).at(-1) ?? "");
}

/** Runs each step of a zlib stream synchronously, and calls back in a task. */
function wrapCodec(prototype: object): void {
  const callbacks = new WeakMap<object, Callback>();
  wrap<object>(prototype, "init", (_process, real, args, handle) => {
    callbacks.set(handle, args.find((arg) => typeof arg === "function") as Callback);
    return real(...args);
  });
  wrap<{ writeSync: Callback }>(prototype, "write", (process, real, args, handle) => {
    const callback = callbacks.get(handle);
    if (callback === undefined) return real(...args);
    handle.writeSync(...args);
    const next = bound(() => void callback.call(handle));
    return process.awaitIo("zlib", () => Promise.resolve(next));
  });
}
