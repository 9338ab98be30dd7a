/** `navigator.locks`, as the Web Locks specification describes it. Each simulated process has locks of its own. */
import threads from "node:worker_threads";
import { wrap } from "./patch.ts";
import type { ProcessActor } from "./process-actor.ts";
import { bound } from "./runtime.ts";

type Mode = "exclusive" | "shared";
type Work = (lock: { readonly name: string; readonly mode: Mode } | null) => unknown;

interface Options {
  readonly mode?: Mode;
  readonly ifAvailable?: boolean;
  readonly steal?: boolean;
  readonly signal?: AbortSignal;
}

interface Claim {
  readonly name: string;
  readonly mode: Mode;
  readonly start: () => void;
  readonly reject: (reason: unknown) => void;
}

const managers = new WeakMap<ProcessActor, Locks>();

export function installWebLocks(): void {
  const real = Reflect.get(threads, "locks") as object | undefined;
  if (real === undefined) return;
  const locksOf = (process: ProcessActor): Locks =>
    managers.get(process) ?? managers.set(process, new Locks(process)).get(process)!;
  const prototype = Object.getPrototypeOf(real) as object;
  wrap(prototype, "query", async (process) => locksOf(process).query());
  wrap(prototype, "request", async (process, _real, [name, ...rest]) => {
    const [options, work] = rest[1] === undefined ? [{}, rest[0]] : rest;
    return locksOf(process).request(String(name), (options ?? {}) as Options, work as Work);
  });
}

class Locks {
  readonly #process: ProcessActor;
  readonly #held: Set<Claim> = new Set();
  #pending: Claim[] = [];

  constructor(process: ProcessActor) {
    this.#process = process;
  }

  query(): object {
    const clientId = `node-${this.#process.pid}-0`;
    const describe = ({ name, mode }: Claim): object => ({ name, mode, clientId });
    return { held: Array.from(this.#held, describe), pending: this.#pending.map(describe) };
  }

  request(name: string, options: Options, work: Work): Promise<unknown> {
    checkRequest(name, options, work);
    const { mode = "exclusive", ifAvailable, steal, signal } = options;
    return new Promise((resolve, reject) => {
      const run = async (lock: Parameters<Work>[0]): Promise<unknown> => work(lock);
      const release = (): void => {
        this.#held.delete(claim);
        this.#pending = this.#pending.filter((other) => other !== claim);
        this.#grant();
      };
      const abort = (): void => {
        reject(signal!.reason);
        release();
      };
      const start = bound(() => {
        signal?.removeEventListener("abort", abort);
        if (signal?.aborted !== true) void run({ name, mode }).finally(release).then(resolve, reject);
      });
      const claim: Claim = { name, mode, start, reject };
      if (ifAvailable && !this.#isGrantable(claim, this.#pending))
        return this.#process.later(bound(() => resolve(run(null))));
      signal?.addEventListener("abort", abort, { once: true });
      if (steal) this.#revoke(name);
      this.#pending = steal ? [claim, ...this.#pending] : [...this.#pending, claim];
      this.#grant();
    });
  }

  #revoke(name: string): void {
    for (const claim of this.#held) {
      if (claim.name !== name) continue;
      this.#held.delete(claim);
      claim.reject(new DOMException("The operation was aborted", "AbortError"));
    }
  }

  #isGrantable({ name, mode }: Claim, ahead: readonly Claim[]): boolean {
    if (ahead.some((other) => other.name === name)) return false;
    return [...this.#held].every((other) => other.name !== name || (mode === "shared" && other.mode === "shared"));
  }

  #grant(): void {
    const waiting: Claim[] = [];
    for (const claim of this.#pending) {
      if (this.#isGrantable(claim, waiting)) {
        this.#held.add(claim);
        // Takes virtual time after many grants in a row, so that a loop of requests cannot stall the run.
        this.#process.deliverIo(claim.start);
      } else waiting.push(claim);
    }
    this.#pending = waiting;
  }
}

function checkRequest(name: string, { mode = "exclusive", ifAvailable, steal, signal }: Options, work: Work): void {
  if (typeof work !== "function") throw new TypeError("The callback of locks.request must be a function");
  if (mode !== "exclusive" && mode !== "shared")
    throw new TypeError(`The mode of a lock must be "exclusive" or "shared", not "${String(mode)}"`);
  signal?.throwIfAborted();
  const unsupported = (message: string): Error => new DOMException(message, "NotSupportedError");
  if (name.startsWith("-")) throw unsupported(`The name of a lock must not begin with "-"`);
  if (steal && mode === "shared") throw unsupported("A request with steal must be exclusive");
  if ([ifAvailable, steal, signal].filter(Boolean).length > 1)
    throw unsupported("A request for a lock takes only one of ifAvailable, steal and signal");
}
