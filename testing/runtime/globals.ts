/** Patches `Date`, timers, `performance.now`, `Math.random` and `crypto`, for code in simulated processes only. */
import timersPromises from "node:timers/promises";
import { promisify } from "node:util";
import vm from "node:vm";
import { trip, USE_DEADLINE } from "../../sim/world/kernel/tripwires.ts";
import { isInRecipe } from "./call-origins.ts";
import { isInLoadedFile } from "./modules/loaded-files.ts";
import { Origin, userLine } from "./origin.ts";
import { wrap } from "./patch.ts";
import { callers, isUserSite } from "../platform/platform.ts";
import { bound } from "./runtime.ts";
import type { ProcessActor } from "./process-actor.ts";
import { running, TIMEOUT_MIN } from "./process-actor.ts";

type Callback = (...args: unknown[]) => void;
type AnyFunction = (...args: never[]) => unknown;

/** Finding the caller is slow, and a shorter timer fires within the default fault period. */
const BACKGROUND_MIN = 2000;

/** What `setTimeout` returns in a simulated process; Node's has the same methods. */
class SimulatedTimer {
  onClose: (() => void) | undefined;
  readonly #process: ProcessActor;
  readonly #callback: () => void;
  readonly #delay: number;
  readonly #every: number | undefined;
  readonly #origin = new Origin();
  #id: number;
  #isClosed = false;
  #hasRef = true;
  #isBackground: boolean | undefined;

  constructor(process: ProcessActor, callback: () => void, delay: number, every?: number) {
    this.#process = process;
    this.#callback = callback;
    this.#delay = delay;
    this.#every = every;
    this.#id = process.setTimer(callback, delay, every, this.#origin);
  }
  ref(): this {
    return this.#setRef(true);
  }
  unref(): this {
    this.#isBackground ??= this.#delay >= BACKGROUND_MIN && mayHoldWork(callers(1)[0]);
    return this.#setRef(false);
  }
  hasRef(): boolean {
    return this.#hasRef;
  }
  #setRef(ref: boolean): this {
    this.#hasRef = ref;
    this.#process.timers.ref(this.#id, ref, this.#isBackground);
    return this;
  }
  refresh(): this {
    if (this.#isClosed) return this;
    const caller = running();
    // Node's WebSocket keeps one timer for all its time limits, which no test can change.
    if (caller?.alive === true && !this.#process.alive && new Origin().isOfUser)
      caller.warnings.raise("shared-timer", { name: caller.name, place: userLine() });
    this.#process.timers.clear(this.#id);
    this.#id = this.#process.setTimer(this.#callback, this.#delay, this.#every, this.#origin);
    return this.#setRef(this.#hasRef);
  }
  close(): void {
    this.#isClosed = true;
    this.onClose?.();
    this.#process.timers.clear(this.#id);
  }
  [Symbol.dispose](): void {
    this.close();
  }
  [Symbol.toPrimitive](): number {
    // Negative, because Node's own ids are positive.
    return -this.#id;
  }
}

/** As in Node, a delay outside 1 to 2^31-1 becomes 1. */
export function delayOf(delay: unknown): number {
  const millis = Number(delay);
  return millis >= 1 && millis <= 0x7fff_ffff ? Math.trunc(millis) : 1;
}

function startTimer(
  process: ProcessActor,
  callback: Callback,
  delay: number,
  args: unknown[],
  every?: number,
): SimulatedTimer {
  if (typeof callback !== "function") throw new TypeError("The callback of a timer must be a function");
  const timer: SimulatedTimer = new SimulatedTimer(
    process,
    bound(() => callback.apply(timer, args)),
    delay,
    every,
  );
  return timer;
}

/** The kit's timers also replace those of `node:timers`, and with them the simulator's traps for actors. */
function timersOwner(name: string): ProcessActor | undefined {
  const process = running();
  if (process === undefined) trip(name, USE_DEADLINE);
  return process;
}

function clearTimer(timer: unknown, real: AnyFunction): void {
  if (timer instanceof SimulatedTimer) return timer.close();
  const id = Number(timer);
  if (id < 0) running()?.timers.clear(-id);
  else (real as Callback)(timer);
}

const REAL_DATE = Date;
const SIMULATED_DATE = simulatedDate(Date);
let installed = false;

/** Idempotent. */
export function installGlobals(): void {
  if (installed) return;
  installed = true;
  const { setTimeout, setInterval, setImmediate, clearTimeout, clearInterval, clearImmediate } = globalThis;

  const timeout = (callback: Callback, delay?: unknown, ...args: unknown[]): unknown => {
    const process = timersOwner("setTimeout");
    if (process === undefined) return setTimeout(callback, delay as number, ...args);
    const millis = delayOf(delay);
    const timer = startTimer(process, callback, millis, args);
    // The simulator's tripwire wraps the global function.
    const site = millis < TIMEOUT_MIN ? undefined : callers(2).find((one) => !/tripwires\.[jt]s:/.test(one));
    if (isUserSite(site)) timer.onClose = process.noteTimer(millis, isInLoadedFile(process, site!));
    return timer;
  };
  const interval = (callback: Callback, delay?: unknown, ...args: unknown[]): unknown => {
    const process = timersOwner("setInterval");
    if (process === undefined) return setInterval(callback, delay as number, ...args);
    return startTimer(process, callback, delayOf(delay), args, delayOf(delay));
  };
  const immediate = (callback: Callback, ...args: unknown[]): unknown => {
    const process = timersOwner("setImmediate");
    return process === undefined ? setImmediate(callback, ...args) : startTimer(process, callback, 0, args);
  };
  // The forms that util.promisify returns; builtins.ts replaces these.
  const sleep = (...args: unknown[]): unknown => (timersPromises.setTimeout as AnyFunction)(...(args as never[]));
  const yields = (...args: unknown[]): unknown => (timersPromises.setImmediate as AnyFunction)(...(args as never[]));
  replace(globalThis, "setTimeout", Object.assign(timeout, { [promisify.custom]: sleep }));
  replace(globalThis, "setInterval", interval);
  replace(globalThis, "setImmediate", Object.assign(immediate, { [promisify.custom]: yields }));
  replace(globalThis, "clearTimeout", (timer: unknown) => clearTimer(timer, clearTimeout));
  replace(globalThis, "clearInterval", (timer: unknown) => clearTimer(timer, clearInterval));
  replace(globalThis, "clearImmediate", (timer: unknown) => clearTimer(timer, clearImmediate));

  // Node loses the async context of an exception in a microtask.
  const { queueMicrotask } = globalThis;
  replace(globalThis, "queueMicrotask", (callback: Callback) => {
    const process = running();
    if (process === undefined || typeof callback !== "function") return queueMicrotask(callback);
    queueMicrotask(() => {
      try {
        callback();
      } catch (error) {
        process.threw(error);
      }
    });
  });

  replace(globalThis, "Date", SIMULATED_DATE);
  // Equality helpers may check `date.constructor === Date`.
  replace(Date.prototype, "constructor", Date);
  const realNow = performance.now.bind(performance);
  replace(performance, "now", () => running()?.readClock("now") ?? realNow());
  const { timeOrigin } = performance;
  const origin = (): number => {
    const process = running();
    return process === undefined ? timeOrigin : process.wall - process.now;
  };
  Object.defineProperty(performance, "timeOrigin", { get: origin, configurable: true, enumerable: true });
  const { random } = Math;
  replace(Math, "random", () => {
    const process = running();
    return process === undefined ? random() : randomOf(process);
  });
  installRaces();
  installCrypto();
  installAbortSignal();
  installContexts();
  // Lets recipes/base/instants.ts find the running simulated process without importing this package.
  replace(globalThis, Symbol.for("vivarium.process"), running);
}

/** After `vi.setSystemTime` vitest puts back the `Date` that was there before the test kit was. */
export function keepDate(): void {
  if (Date === REAL_DATE) replace(globalThis, "Date", SIMULATED_DATE);
}

/** Each context of `node:vm` has a `Date` and a `Math` of its own. */
function installContexts(): void {
  const seen = new WeakSet<object>();
  const isNative = (value: unknown, name: string): boolean =>
    typeof value === "function" && String(value) === `function ${name}() { [native code] }`;
  wrap(vm.Script.prototype, "runInContext", (_process, real, args) => {
    const context = Object(args[0]) as vm.Context;
    if (vm.isContext(context) && !seen.has(context)) {
      seen.add(context);
      const realm = vm.runInContext("this", context) as typeof globalThis;
      if (isNative(realm.Date, "Date")) Reflect.defineProperty(realm, "Date", { value: simulatedDate(realm.Date) });
      if (isNative(realm.Math?.random, "random")) Reflect.set(realm.Math, "random", Math.random);
    }
    return real(...args);
  });
}

function installRaces(): void {
  for (const name of ["race", "any"] as const) {
    const real = Reflect.get(Promise, name) as AnyFunction;
    replace(Promise, name, function (this: unknown, promises: unknown): unknown {
      const result: unknown = Reflect.apply(real, this, [promises]);
      running()?.timers.noteRace();
      return result;
    });
  }
}

function installAbortSignal(): void {
  wrap<AbortController>(AbortController.prototype, "abort", ({ deliveries }, real, args, controller) => {
    real(...args);
    deliveries.aborted(controller.signal.reason);
  });
  const realTimeout = AbortSignal.timeout.bind(AbortSignal);
  replace(AbortSignal, "timeout", (delay: number) => {
    const process = running();
    // Let Node reject an invalid delay.
    if (process === undefined || delay >>> 0 !== delay) return realTimeout(delay);
    const controller = new AbortController();
    const reason = new DOMException("The operation was aborted due to timeout", "TimeoutError");
    const abort = bound(() => {
      process.deliveries.timerFired(delay, true);
      controller.abort(reason);
    });
    process.timers.ref(process.setTimer(abort, delay), false);
    process.noteTimer(delay);
    return controller.signal;
  });
}

function installCrypto(): void {
  const { crypto } = globalThis;
  const fill = crypto.getRandomValues.bind(crypto);
  const uuid = crypto.randomUUID.bind(crypto);
  replace(crypto, "getRandomValues", (array: ArrayBufferView) => {
    const process = running();
    if (process === undefined) return fill(array as Uint8Array<ArrayBuffer>);
    new Uint8Array(array.buffer, array.byteOffset, array.byteLength).set(process.prng.bytes(array.byteLength));
    return array;
  });
  replace(crypto, "randomUUID", () => {
    const process = running();
    return process === undefined ? uuid() : uuidOf(process);
  });
}

/** From 0 to 1, 1 excluded. */
export function randomOf({ prng }: ProcessActor): number {
  return prng.below(2 ** 31) / 2 ** 31;
}

/** RFC 9562, version 4. */
export function uuidOf({ prng }: ProcessActor): string {
  const bytes = prng.bytes(16);
  bytes[6] = (bytes[6]! & 0x0f) | 0x40;
  bytes[8] = (bytes[8]! & 0x3f) | 0x80;
  const hex = Buffer.from(bytes).toString("hex");
  return [hex.slice(0, 8), hex.slice(8, 12), hex.slice(12, 16), hex.slice(16, 20), hex.slice(20)].join("-");
}

function simulatedDate(Real: DateConstructor): DateConstructor {
  const now = (): number => running()?.readClock("wall") ?? Real.now();
  return new Proxy(Real, {
    construct: (target, args: unknown[], newTarget) =>
      Reflect.construct(target, args.length === 0 ? [now()] : args, newTarget) as object,
    apply: () => new Real(now()).toString(),
    get: (target, name, receiver) => (name === "now" ? now : (Reflect.get(target, name, receiver) as unknown)),
  });
}

function replace(owner: object, name: string | symbol, value: unknown): void {
  Object.defineProperty(owner, name, { value, configurable: true, writable: true, enumerable: false });
}

/** Node's own timers, such as those of `fetch`, only close idle connections. Those of the recipes clean up or warn. */
function mayHoldWork(site: string | undefined): boolean {
  return site !== undefined && !site.startsWith("node:") && !isInRecipe(site);
}
