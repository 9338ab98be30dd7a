/** What an item stands for. Causes are chosen by these facts, because a label may hold any text of the user. */
import type { RunEvent } from "../../sim/timeline/event-log.ts";
import type { Item } from "../recording.ts";

export interface Fact {
  readonly type:
    /** A server recovers, receives or establishes a history that is not empty, or finds its own damaged. */
    | "history"
    /** A leader's packet that synchronizes a learner. */
    | "sync"
    | "reconnect"
    | "expiry"
    | "cleanClose"
    | "watch"
    | "notification"
    /** A change that came after its one-shot watch had fired. */
    | "changeAfterFiring"
    | "changeWithoutEvent"
    /** The band of an injected fault. */
    | "injected"
    /** A process throws, or exits with a code other than 0. */
    | "errorExit"
    /** A recipe passes an error to `onError`, or takes a step with a lock. */
    | "recipe";
  /** Of a recipe. */
  readonly event?: RunEvent;
  /** Of a watch, a watch event or a change. */
  readonly path?: string;
  /** The owner of an expired session. */
  readonly client?: string;
  /** The hosts, and the links as `from>to`, on which an injected fault had an effect. */
  readonly affected?: readonly string[];
  /** Of a crash that stands for the exit of a process: the error that the process has thrown. */
  readonly error?: Item | undefined;
}

/** Beside the items, because a run page stores those. */
const facts = new WeakMap<Item, Fact>();

export function withFact(item: Item, fact: Fact | undefined): Item {
  if (fact !== undefined) facts.set(item, fact);
  return item;
}

/** Undefined unless the item has a fact of this type. */
export function factOf(item: Item, type: Fact["type"]): Fact | undefined {
  const fact = facts.get(item);
  return fact?.type === type ? fact : undefined;
}

/** The node of a watch, a watch event or a change. */
export function pathOf(item: Item): string | undefined {
  return facts.get(item)?.path;
}

export function hasFact(item: Item, type: Fact["type"]): boolean {
  return factOf(item, type) !== undefined;
}
