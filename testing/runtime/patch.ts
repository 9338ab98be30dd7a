/** Replaces functions of the platform for simulated processes only. */
import { realProcess } from "../platform/platform.ts";
import { running } from "./process-actor.ts";
import type { ProcessActor } from "./process-actor.ts";

export type AnyFunction = (...args: never[]) => unknown;
export type Simulated<F extends AnyFunction> = (process: ProcessActor, ...args: Parameters<F>) => unknown;

/** In simulated processes `simulated` is called instead. */
export function patch<Name extends string>(
  owner: Readonly<Record<Name, AnyFunction>>,
  name: Name,
  simulated: (process: ProcessActor, ...args: never[]) => unknown,
): void {
  wrap(owner, name, (process, _real, args) => simulated(process, ...(args as never[])));
}

export type Callback = (...args: unknown[]) => unknown;

type Wrapper<Self> = (process: ProcessActor, real: Callback, args: unknown[], self: Self) => unknown;

/** The error for a Node version that lacks something to patch. Otherwise tests would pass with it unsimulated. */
export function unsupportedNode(missing: string): Error {
  return new Error(`vivarium/testing does not support Node ${process.version}, which has no ${missing}`);
}

/** For a public function that only some versions of Node have. */
export function wrapIfPresent<Self = unknown>(owner: object, name: string, simulated: Wrapper<Self>): void {
  if (typeof Reflect.get(owner, name) === "function") wrap(owner, name, simulated);
}

/** A module that only some versions of Node have. Loads it without the warning that it is experimental. */
export function optionalBuiltin(name: string): object | undefined {
  const emitWarning: unknown = Reflect.get(realProcess, "emitWarning");
  put(realProcess, "emitWarning", () => {});
  try {
    return realProcess.getBuiltinModule(name);
  } finally {
    put(realProcess, "emitWarning", emitWarning);
  }
}

/** As `patch`, with the original function bound to `self`. Throws if there is none. */
export function wrap<Self = unknown>(owner: object, name: string, simulated: Wrapper<Self>): void {
  const real = Reflect.get(owner, name) as Callback | undefined;
  if (typeof real !== "function") throw unsupportedNode(`function ${name} in ${owner.constructor?.name}`);
  function either(this: Self, ...args: unknown[]): unknown {
    const process = running();
    return process === undefined ? real!.apply(this, args) : simulated(process, real!.bind(this), args, this);
  }
  // Keeps `name`, `length`, `realpath.native` and the hints for util.promisify.
  const { prototype: _, ...properties } = Object.getOwnPropertyDescriptors(real);
  put(owner, name, Object.defineProperties(either, properties));
}

/** Gives a data property another value in each simulated process. `own` returns where that is kept, or undefined to share. */
export function patchValue<Name extends string>(
  owner: object,
  name: Name,
  own: (process: ProcessActor) => Record<Name, unknown> | undefined,
): void {
  const shared = { [name]: Reflect.get(owner, name) } as Record<Name, unknown>;
  const holder = (process = running()): Record<Name, unknown> => (process && own(process)) ?? shared;
  const set = (value: unknown): void => void (holder()[name] = value);
  Object.defineProperty(owner, name, { get: () => holder()[name], set, configurable: true, enumerable: true });
}

export function put(owner: object, name: string | symbol, value: unknown): void {
  Object.defineProperty(owner, name, { value, configurable: true, writable: true, enumerable: true });
}
