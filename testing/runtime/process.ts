/** Patches `process`: each simulated process has its own pid, environment, exit, signals, clock and listeners. */
import type { EventEmitter } from "node:events";
import { constants } from "node:os";
import { syncBuiltinESMExports } from "node:module";
// `exportBuiltins` reaches only a module that has been imported, and vitest imports a test's modules one by one.
import "node:process";
import { WARNING_NAME } from "../../core/base/warnings.ts";
import { copyOfEnvironment } from "./environment-copy.ts";
import type { AnyFunction, Simulated } from "./patch.ts";
import { patch, patchValue, put, wrap, wrapIfPresent } from "./patch.ts";
import { channelStandIns, installProcessSettings, OWN_PROPERTIES, settingsOf } from "./process-settings.ts";
import { running } from "./process-actor.ts";
import type { ProcessActor } from "./process-actor.ts";
import { systemError } from "./system-error.ts";
import { UNCAUGHT } from "./uncaught.ts";
import { ProcessExit } from "../base/errors.ts";
import { outOfSimulation } from "../platform/context.ts";

/** Methods of an EventEmitter, but for `emit`. */
const LISTENING = [
  "on",
  "addListener",
  "once",
  "prependListener",
  "prependOnceListener",
  "off",
  "removeListener",
  "removeAllListeners",
  "listeners",
  "rawListeners",
  "listenerCount",
  "eventNames",
  "setMaxListeners",
  "getMaxListeners",
] as const;
/** The exit code that a shell reports after SIGABRT. */
const ABORTED = 134;

export function installProcess(): void {
  patch(process, "exit", exit as Simulated<AnyFunction>);
  patch(process, "abort", (actor) => endAtOnce(actor, new ProcessExit(ABORTED, "process.abort()")));
  wrapIfPresent(process, "reallyExit", (actor, _real, [code = 0]) => endAtOnce(actor, new ProcessExit(Number(code))));
  wrapIfPresent(process, "_kill", (actor, _real, [target, signal]) =>
    actor.kill(Number(target), Number(signal)) ? 0 : -constants.errno.ESRCH,
  );
  patch(process, "uptime", ({ now }) => now / 1000);
  const { pid } = process;
  Object.defineProperty(process, "pid", { get: () => running()?.pid ?? pid, configurable: true, enumerable: true });
  for (const name of ["env", "argv"] as const) patchValue(process, name, ({ variables }) => variables);
  patch(process, "kill", (actor, target: number, signal: string | number = "SIGTERM") => {
    if (!actor.kill(target, signal)) throw systemError("ESRCH", "kill");
    return true;
  });
  installWarnings();
  installClock();
  installListening();
  installProcessSettings();
  installOwnProperties();
}

/**
 * After each file, a worker process of vitest puts back the real `process.exit`, as a bound function. A test's own
 * replacement, such as a mock, has source text and stays.
 */
export function keepExit(): void {
  if (String(Reflect.get(process, "exit")).includes("[native code]"))
    patch(process, "exit", exit as Simulated<AnyFunction>);
}

/** Updates the named imports of built-in modules. `env` and `argv` are read once, so they become views. */
export function exportBuiltins(): void {
  const names = ["env", "argv"] as const;
  const real = names.map((name) => process[name]);
  for (const [i, name] of names.entries())
    Reflect.set(
      process,
      name,
      viewOf(real[i]!, () => process[name]),
    );
  syncBuiltinESMExports();
  for (const [i, name] of names.entries()) Reflect.set(process, name, real[i]);
}

/** Behaves as the object that `current` returns at the time. */
function viewOf(real: object, current: () => object): object {
  return new Proxy(real, {
    get: (_, key) => Reflect.get(current(), key) as unknown,
    set: (_, key, value) => Reflect.set(current(), key, value),
    has: (_, key) => Reflect.has(current(), key),
    deleteProperty: (_, key) => Reflect.deleteProperty(current(), key),
    defineProperty: (_, key, descriptor) => Reflect.defineProperty(current(), key, descriptor),
    ownKeys: () => Reflect.ownKeys(current()),
    getOwnPropertyDescriptor: (_, key) => Reflect.getOwnPropertyDescriptor(current(), key),
  });
}

/** Node does not let `process.exitCode` be redefined, so a simulated process gets a proxy as its global `process`. */
function installOwnProperties(): void {
  let node = process;
  const ownerOf = (key: PropertyKey): ProcessActor | undefined =>
    (key === "exitCode" || OWN_PROPERTIES.has(key)) && running()?.variables !== undefined ? running() : undefined;
  const standIns = channelStandIns(node);
  const own = new Proxy(node, {
    get(target, key) {
      const owner = ownerOf(key);
      if (owner !== undefined && key === "exitCode") return owner.exitCode;
      const value: unknown = (owner && settingsOf(owner).get(key)) ?? Reflect.get(target, key);
      return standIns.get(value) ?? value;
    },
    set(target, key, value) {
      const owner = ownerOf(key);
      if (owner === undefined) return Reflect.set(target, key, value);
      if (key !== "exitCode") settingsOf(owner).set(key, value);
      else owner.exitCode = (value ?? undefined) === undefined ? undefined : Number(value);
      return true;
    },
  });
  const real = node;
  Object.defineProperty(globalThis, "process", {
    get: () => (node === real && running()?.variables !== undefined ? own : node),
    set(value: NodeJS.Process) {
      node = value === own ? real : value;
    },
    configurable: true,
  });
}

/** `process.env` and `process.argv` for one start. The real environment is copied on first use. */
export function variablesOf(
  added: Readonly<Record<string, unknown>>,
  argv: readonly string[],
): ProcessActor["variables"] {
  let env: Record<string, unknown> | undefined;
  return {
    argv: [...argv],
    get env() {
      if (env !== undefined) return env;
      env = outOfSimulation(() => copyOfEnvironment(process.env));
      for (const [key, value] of Object.entries(added)) {
        if (value === undefined) delete env[key];
        else env[key] = value;
      }
      return env;
    },
    set env(value) {
      env = value;
    },
  };
}

/**
 * The library warns once per real process. As output of a simulated process, that would make the first run differ from
 * its replay. A process with fresh modules warns at each start, so repeats are dropped here. So is the warning of an
 * outage, which most tests have.
 */
function installWarnings(): void {
  const warned = new Set<unknown>();
  wrap(process, "emitWarning", (_, real, [message, ...rest]) => {
    if (Object(rest[0]).type !== WARNING_NAME) return real(message, ...rest);
    if (warned.has(message) || Object(rest[0]).isOutage === true) return undefined;
    warned.add(message);
    return outOfSimulation(() => real(message, ...rest));
  });
}

function installClock(): void {
  const { hrtime } = process;
  const simulated = (since?: readonly [number, number]): [number, number] => {
    const actor = running();
    if (actor === undefined) return hrtime(since as [number, number] | undefined);
    const [seconds, nanos] = since ?? [0, 0];
    const elapsed = actor.readClock("now") * 1e6 - seconds * 1e9 - nanos;
    return [Math.floor(elapsed / 1e9), elapsed % 1e9];
  };
  const bigint = (): bigint => {
    const actor = running();
    return actor === undefined ? hrtime.bigint() : BigInt(actor.readClock("now")) * 1_000_000n;
  };
  put(process, "hrtime", Object.assign(simulated, { bigint }));
}

function installListening(): void {
  const node: EventEmitter = process;
  for (const name of LISTENING) {
    patch(node, name, ({ events }, ...args) => {
      const result = (events[name] as AnyFunction).apply(events, args);
      return result === events ? process : result;
    });
  }
  const emit = node.emit.bind(node);
  // Events without a simulated listener, such as warnings, go to Node. Uncaught errors return through uncaught.ts.
  patch(node, "emit", ({ events }, name: string, ...args) => {
    return (!UNCAUGHT.includes(name) && events.emit(name, ...args)) || emit(name, ...args);
  });
}

/** As `exit`, without the `exit` event. */
function endAtOnce(actor: ProcessActor, error: ProcessExit): never {
  actor.events.removeAllListeners("exit");
  actor.threw(error);
  throw error;
}

/** Throws, so that the code after the call does not run. */
function exit(actor: ProcessActor, code: number | string = process.exitCode ?? 0): never {
  const error = new ProcessExit(Number(code));
  actor.threw(error);
  throw error;
}
