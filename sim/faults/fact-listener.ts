/** Protocol events as a name and numbers: the form that the triggers of scenario files and `FactListener` use. */
import type { HostObserver } from "../world/host/observer.ts";
import type { Fault } from "./table.ts";
import type { FactName } from "./when.ts";
import { FACT_NAMES } from "./when.ts";
import { OBSERVER_METHODS } from "../world/host/observer.ts";

/** The numbers of the roles: the election's states, and one for a read-only server. */
export const ROLE_CODES = { looking: 0, following: 1, leading: 2, observing: 3, readonly: 4 } as const;
/** The numbers of the ways to synchronize: the packet types. */
export const SYNC_CODES = { diff: 13, trunc: 14, snap: 15 } as const;

/**
 * Observes a simulation: what its hosts report, and its faults.
 *
 * This type is unrelated to the servers that ZooKeeper calls observers. Your object has only the methods that it needs.
 * A method runs inside a server's handler, so an exception from it ends that server, and the run reports a violation of
 * L2. Collect what you need, and make your assertions after the run.
 */
export interface Observer extends HostObserver {
  /** A fault is about to be injected. `scheduled` is its record before roles such as `leader` were resolved. */
  onFault?(fault: Fault, scheduled: Fault): void;
}

/** The earlier form of an {@link Observer}, with one method for all protocol events. */
export interface FactListener {
  /** The events that it needs; all if absent. */
  readonly hears?: readonly FactName[];
  /** `a` and `b` are the event's arguments in order; 0 where there is none. */
  fact(host: string, name: FactName, a: number | bigint, b: number): void;
  /** See {@link Observer.onLog}. */
  log?(host: string, level: string, message: string, fields: Readonly<Record<string, unknown>> | undefined): void;
  /** See {@link Observer.onDiskOp}. */
  did?(...operation: Parameters<Required<Observer>["onDiskOp"]>): void;
  /** See {@link Observer.onExit}. */
  ended?(...exit: Parameters<Required<Observer>["onExit"]>): void;
  /** See {@link Observer.onFault}. */
  struck?(fault: Fault, scheduled?: Fault): void;
}

export function methodOf<Name extends FactName>(name: Name): `on${Capitalize<Name>}` {
  return `on${name[0]!.toUpperCase()}${name.slice(1)}` as `on${Capitalize<Name>}`;
}

/** Adapts a `FactListener`, and returns an observer as it is. Throws a TypeError for anything else. */
export function observerOf(given: Observer | FactListener): Observer {
  const has = (names: readonly string[]): boolean => names.some((name) => name in given);
  if (!has(["fact", "hears"]) && has(["onFault", ...OBSERVER_METHODS])) return given as Observer;
  if (!has(["fact", "hears", "log", "did", "ended", "struck"]))
    throw new TypeError(`a listener needs one of the methods onFault, ${OBSERVER_METHODS.join(", ")}`);
  const listener = given as FactListener;
  const observer: Observer = {
    ...(listener.log && { onLog: (host, level, message, fields) => listener.log!(host, level, message, fields) }),
    ...(listener.did && { onDiskOp: (host, request, outcome) => listener.did!(host, request, outcome) }),
    onExit: (host, power, exit) => listener.ended?.(host, power, exit),
    onFault: (fault, scheduled) => listener.struck?.(fault, scheduled),
  };
  for (const name of "fact" in given ? (listener.hears ?? FACT_NAMES) : []) {
    if (name === "role") observer.onRole = (host, role, epoch) => listener.fact(host, name, ROLE_CODES[role], epoch);
    else if (name === "synced") observer.onSynced = (host, how, at) => listener.fact(host, name, SYNC_CODES[how], at);
    else
      observer[methodOf(name)] = (host: string, a: number | bigint, b: number = 0) => listener.fact(host, name, a, b);
  }
  return observer;
}
