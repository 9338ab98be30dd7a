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
  const original = owner?.[key];
  if (owner === undefined || typeof original !== "function") return;
  const warning = new Proxy(original, {
    apply(target, self, args: unknown[]): unknown {
      warnOfUse(name, instead);
      return Reflect.apply(target, self, args);
    },
  });
  Reflect.set(owner, key, warning);
}
