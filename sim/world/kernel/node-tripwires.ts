/**
 * Warns if an actor uses the clocks or the randomness of Node's own modules. A browser has none of them.
 *
 * A named import sees a replaced function only after `syncBuiltinESMExports`, which is slow and touches every built-in
 * module. So these traps are installed once and stay. Outside an actor, they only pass the call on. They are installed
 * at the import, because during a test that call would leave the test's mocks in named imports for good.
 */
import { USE_NOW, USE_SEED, warnOfUse } from "./tripwires.ts";

type Properties = Record<string, unknown>;
declare const process: (Properties & { getBuiltinModule?(name: string): Properties | undefined }) | undefined;

const RANDOM_FUNCTIONS = ["randomBytes", "randomFill", "randomFillSync", "randomInt", "randomUUID"];

/** Jest loads this module anew for each test file. A trap around the last one would keep all those files in memory. */
const INSTALLED = Symbol.for("vivarium.nodeTripwire");
interface Installed {
  readonly trap: object;
  readonly original: object;
}

let isInstalled = false;

export function installNodeTripwires(): void {
  if (isInstalled || typeof process === "undefined") return;
  isInstalled = true;
  trap(process["hrtime"] as Properties | undefined, "bigint", "process.hrtime.bigint", USE_NOW);
  trap(process, "hrtime", "process.hrtime", USE_NOW);
  trap(process, "uptime", "process.uptime", USE_NOW);
  const crypto = process.getBuiltinModule?.("node:crypto");
  for (const name of RANDOM_FUNCTIONS) trap(crypto, name, `${name} of node:crypto`, USE_SEED);
  const updateImports = process.getBuiltinModule?.("node:module")?.["syncBuiltinESMExports"];
  if (typeof updateImports === "function") updateImports();
}

function trap(owner: Properties | undefined, key: string, name: string, instead: string): void {
  const present = owner?.[key];
  if (owner === undefined || typeof present !== "function") return;
  const earlier = Reflect.get(present, INSTALLED) as Installed | undefined;
  const original = earlier?.trap === present ? earlier.original : present;
  const warning: object = new Proxy(original, {
    apply(target, self, args: unknown[]): unknown {
      warnOfUse(name, instead);
      return Reflect.apply(target as () => unknown, self, args);
    },
    get(target, property, receiver): unknown {
      return property === INSTALLED ? { trap: warning, original } : Reflect.get(target, property, receiver);
    },
  });
  Reflect.set(owner, key, warning);
}
