/**
 * Traps for Node's own modules, which a browser lacks. Their clocks and randomness cause a warning in an actor. Their
 * timers, locks and messages throw, because the work that waits for them would not be part of the run.
 *
 * A named import sees a replaced function only after `syncBuiltinESMExports`, which is slow and touches every built-in
 * module. So these traps are installed once and stay. Outside an actor, they only pass the call on. They are installed
 * at the import, because during a test that call would leave the test's mocks in named imports for good.
 */
import { trip, USE_DEADLINE, USE_NOW, USE_SEED, warnOfUse } from "./tripwires.ts";

type Properties = Record<string, unknown>;
declare const process: (Properties & { getBuiltinModule?(name: string): Properties | undefined }) | undefined;

const RANDOM_FUNCTIONS =
  `randomBytes randomFill randomFillSync randomInt randomUUID randomUUIDv7 pseudoRandomBytes prng rng
  generateKey generateKeySync generateKeyPair generateKeyPairSync generatePrime generatePrimeSync`.split(/\s+/);
const TIMERS = ["setTimeout", "setInterval", "setImmediate"];
/** Functions of `node:util` that return a function with timers of its own. */
export const RATE_LIMITERS: readonly string[] = ["debounce", "throttle"];

/** Jest loads this module anew for each test file. A trap around the last one would keep all those files in memory. */
const INSTALLED = Symbol.for("vivarium.nodeTripwire");
interface Installed {
  readonly trap: object;
  readonly original: object;
}

const installed = new WeakMap<object, Installed>();
let isInstalled = false;

export function installNodeTripwires(): void {
  if (isInstalled || typeof process === "undefined") return;
  isInstalled = true;
  const builtin = (name: string): Properties | undefined => process.getBuiltinModule?.(`node:${name}`);
  const warn = (owner: unknown, key: string, name: string, instead: string): void =>
    trap(owner, key, (real) => guardCalls(real, () => warnOfUse(name, instead)));
  const forbid = (owner: unknown, key: string, name: string, instead: string): void =>
    trap(owner, key, (real) => guardCalls(real, () => trip(name, instead)));

  warn(process["hrtime"], "bigint", "process.hrtime.bigint", USE_NOW);
  warn(process, "hrtime", "process.hrtime", USE_NOW);
  warn(process, "uptime", "process.uptime", USE_NOW);
  warn(builtin("os"), "uptime", "os.uptime", USE_NOW);
  for (const name of RANDOM_FUNCTIONS) warn(builtin("crypto"), name, `${name} of node:crypto`, USE_SEED);

  for (const module of ["timers", "timers/promises"])
    for (const name of TIMERS) forbid(builtin(module), name, `${name} of node:${module}`, USE_DEADLINE);
  for (const name of ["wait", "yield"])
    forbid(builtin("timers/promises")?.["scheduler"], name, `scheduler.${name}`, USE_DEADLINE);
  for (const name of RATE_LIMITERS)
    trap(builtin("util"), name, (real) => guardResults(real, () => trip(`util.${name}`, USE_DEADLINE)));
  const { locks, BroadcastChannel: channel } = builtin("worker_threads") ?? {};
  const lockMethods: unknown = locks && Object.getPrototypeOf(locks);
  forbid(lockMethods, "request", "navigator.locks", "keep the lock's state in the actor");
  forbid(Object(channel).prototype, "postMessage", "a BroadcastChannel", "use cx.send");

  const updateImports = builtin("module")?.["syncBuiltinESMExports"];
  if (typeof updateImports === "function") updateImports();
}

/** Node's own function, if `value` is the trap around it. */
export function withoutTripwire(value: unknown): unknown {
  const earlier = Reflect.get(Object(value), INSTALLED) as Installed | undefined;
  return earlier !== undefined && earlier.trap === value ? earlier.original : value;
}

function trap(owner: unknown, key: string, guard: (original: object) => object): void {
  const present = (owner as Properties | undefined)?.[key];
  if (typeof present !== "function") return;
  const original = withoutTripwire(present) as object;
  const value = guard(original);
  installed.set(value, { trap: value, original });
  // Some of these properties have only a getter.
  Reflect.defineProperty(owner as object, key, { value, writable: true, configurable: true });
}

/** Behaves as `real`, but each call first calls `check`, and its result passes through `map`. */
function guardCalls(real: object, check: () => void, map: (result: unknown) => unknown = (result) => result): object {
  const guarded: object = new Proxy(real, {
    apply(_, self, args: unknown[]): unknown {
      check();
      return map(Reflect.apply(real as () => unknown, self, args));
    },
    get: (_, key, receiver): unknown => (key === INSTALLED ? installed.get(guarded) : Reflect.get(real, key, receiver)),
  });
  return guarded;
}

/** For one of {@link RATE_LIMITERS}: each call of a function that it has returned first calls `check`. */
export function guardResults(create: object, check: () => void): object {
  const guard = (limited: unknown): object => {
    const guarded = guardCalls(limited as object, check);
    // These return the function, for chaining.
    for (const name of ["ref", "unref"])
      Reflect.set(
        guarded,
        name,
        guardCalls(Reflect.get(guarded, name) as object, noCheck, () => guarded),
      );
    return guarded;
  };
  return guardCalls(create, noCheck, guard);
}

function noCheck(): void {}
