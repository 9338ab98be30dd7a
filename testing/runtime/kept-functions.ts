/**
 * Finds the calls of real clocks and real randomness in simulated processes. A module that was loaded before the kit can
 * keep such a function, as in `const { now } = Date`, and no patch reaches that reference. So each of these functions gets
 * a conditional breakpoint, whose condition reports the call and never pauses.
 */
import crypto from "node:crypto";
import { Session } from "node:inspector";
import { runInThisContext } from "node:vm";
import { withoutTripwire } from "../../sim/world/kernel/node-tripwires.ts";
import { mayHaveEarlierCode } from "../platform/load-order.ts";
import { callers, isOwnFile, isUserSite, realProcess } from "../platform/platform.ts";
import { userLine } from "./origin.ts";
import { running } from "./process-actor.ts";

type Functions = Readonly<Record<string, unknown>>;

const TIMERS = ["setTimeout", "setInterval"];
const OF_CRYPTO = ["randomBytes", "randomFill", "randomFillSync", "randomInt", "randomUUID", "randomUUIDv7"];
/** The kit's functions that pass a call on. Under jest, a module can keep those of an earlier test file. */
const WRAPPER = /[/\\](runtime[/\\](patch|globals)|(node-)?tripwires)\.[jt]s:/;
/** Under jest, Node's modules still have the patches of earlier test files. The first file saves the originals. */
const OF_NODE = Symbol.for("vivarium.realFunctions");
/** The global through which a condition reaches this copy of the kit. In Node's modules, even `Symbol` may be hidden. */
const BRIDGE = `__vivarium_${import.meta.url.replace(/\W/g, "_")}`;
const UNCHECKED =
  "Other modules were loaded before vivarium/testing, and without Node's inspector the kit cannot check that they use " +
  "virtual time. Load vivarium/testing/register first: in the runner's setupFiles, or with node --import.";

/** Read at the import, which precedes the patches. */
const REAL = realFunctions();
let isWatching = false;

function realFunctions(): [name: string, real: object][] {
  const pick = (prefix: string, owner: object, ...names: string[]): Functions =>
    Object.fromEntries(names.map((name) => [prefix + name, withoutTripwire(Reflect.get(owner, name))]));
  if (!(OF_NODE in realProcess)) {
    const value = {
      ...pick("process.", realProcess, "hrtime", "uptime"),
      ...pick("process.hrtime.", realProcess.hrtime, "bigint"),
      ...pick("crypto.", crypto, ...OF_CRYPTO),
      ...pick("crypto.", Object.getPrototypeOf(crypto.webcrypto), "getRandomValues"),
      ...pick("globalThis.crypto.", Object.getPrototypeOf(crypto.webcrypto), "randomUUID"),
      ...pick("performance.", Object.getPrototypeOf(performance), "now"),
    };
    Object.defineProperty(realProcess, OF_NODE, { value });
  }
  return Object.entries({
    ...(Reflect.get(realProcess, OF_NODE) as Functions),
    ...pick("", globalThis, "Date", ...TIMERS),
    ...pick("Date.", Date, "now"),
    ...pick("Math.", Math, "random"),
  }).filter((entry): entry is [string, () => unknown] => typeof entry[1] === "function" && hasOwnCode(...entry));
}

/**
 * A breakpoint belongs to a function's code. Node makes some functions, such as `os.uptime`, from a wrapper that its most
 * frequent calls share, and a breakpoint there would slow every run many times over.
 */
function hasOwnCode(name: string, real: unknown): boolean {
  const code = String(real).toLowerCase();
  return code.includes("[native code]") || code.split("(", 1)[0]!.includes(name.split(".").at(-1)!.toLowerCase());
}

/**
 * Idempotent. The watch outlasts the simulation, because a new breakpoint discards all optimized code. If this call has
 * begun the watch, it returns a function that ends it.
 */
export function watchKeptFunctions(): (() => void) | undefined {
  if (isWatching || !mayHaveEarlierCode) return undefined;
  const session = new Session();
  try {
    session.connect();
  } catch (cause) {
    throw new Error(UNCHECKED, { cause });
  }
  isWatching = true;
  // A session in the same thread answers at once.
  const post = (method: string, parameters: object = {}): { result?: { objectId?: string } } => {
    let answer = {};
    session.post(method, parameters, (_error, result) => void (answer = result ?? {}));
    return answer;
  };
  // Under jest, some of the functions belong to the sandbox, and the others to Node's own context.
  const contexts = [globalThis, runInThisContext("globalThis") as object];
  const value = { functions: REAL.map(([, real]) => real), onCall };
  for (const context of contexts) Object.defineProperty(context, BRIDGE, { value, configurable: true });
  post("Debugger.enable", { maxScriptsCacheSize: 0 });
  for (const [i, [name]] of REAL.entries()) {
    const { result } = post("Runtime.evaluate", { expression: `${BRIDGE}.functions[${i}]` });
    // With arguments, Date reads no clock.
    const condition = `${name === "Date" ? "arguments.length === 0 && " : ""}${BRIDGE}.onCall("${name}")`;
    post("Debugger.setBreakpointOnFunctionCall", { objectId: result?.objectId, condition });
  }
  return () => {
    session.disconnect();
    for (const context of contexts) Reflect.deleteProperty(context, BRIDGE);
  };
}

function onCall(called: string): false {
  const process = running();
  if (process?.alive !== true) return false;
  // The first frame is the condition. The real function follows, unless it is written in C++.
  const sites = callers(10).slice(1);
  if (sites[0]?.startsWith("node:")) sites.shift();
  // A frame without a file is built in, such as `map`.
  const caller = sites.find((site) => !site.startsWith("null:") && !(WRAPPER.test(site) && isOwnFile(site)));
  if (!isUserSite(caller)) return false;
  const facts = { name: process.name, place: userLine() ?? caller };
  if (TIMERS.includes(called)) process.warnings.raise("real-timer", { ...facts, resource: "a real timer" });
  else process.warnings.raise("real-function", { ...facts, called }, `real ${called} ${facts.place}`);
  return false;
}
