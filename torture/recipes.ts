import type { Millis } from "../core/actor.ts";
import type { Environment } from "../testing/index.ts";
import type { SessionOptions } from "./session.ts";

/** Starts a recipe inside a simulated process, with its own connection. By default `path` exists and is empty. */
export type Recipe<Part, More extends readonly unknown[] = []> = (
  env: Environment,
  path: string,
  options: SessionOptions,
  ...more: More
) => Promise<Part & Closable>;

/** What every recipe must offer. */
export interface Closable {
  /** Stops the recipe and closes its session. */
  close(): Promise<void>;
}

/** The recipes that a client offers. Omit those that it lacks. */
export interface Recipes {
  /** An exclusive lock. */
  readonly lock?: Recipe<Lock> | undefined;
  /** A lock with up to `permits` holders. */
  readonly semaphore?: Recipe<Lock, [permits: number]> | undefined;
  /** A leader election that continues across sessions. */
  readonly latch?: Recipe<Latch> | undefined;
  /** A barrier for `count` processes. */
  readonly barrier?: Recipe<Barrier, [count: number]> | undefined;
  /** A shared counter. `path` does not exist. */
  readonly counter?: Recipe<Counter> | undefined;
  /** A FIFO queue. */
  readonly queue?: Recipe<Queue> | undefined;
  /** Keeps a node with `data` while its process lives. `path` does not exist, and its parent does. */
  readonly registration?: Recipe<object, [data: string]> | undefined;
  /** A local copy of the subtree at `path`, which may be missing. */
  readonly cache?: Recipe<Cache> | undefined;
}

/** A lock or semaphore. */
export interface Lock {
  /** Waits until it is acquired. */
  acquire(): Promise<Held>;
  /** Gives up after `timeout` milliseconds, and resolves with undefined. */
  acquireWithin(timeout: Millis): Promise<Held | undefined>;
}
/** An acquired lock or permit. */
export interface Held {
  /** Whether the process still considers itself the holder. Polled often. */
  readonly held: boolean;
  /** Releases it. */
  release(): Promise<void>;
  /** A fenced write to another node: it must be rejected if the lock has passed to another holder. */
  write(path: string, data: string): Promise<void>;
}
/** A candidate in a leader election. */
export interface Latch {
  /** Whether the process considers itself the leader. Polled often. */
  readonly leads: boolean;
}
/** A barrier. */
export interface Barrier {
  /** Resolves when `count` processes have entered. */
  enter(): Promise<void>;
}
/** A shared counter. */
export interface Counter {
  /** Adds `delta` exactly once, and resolves with the new value. */
  add(delta: number): Promise<number>;
}
/** A FIFO queue. */
export interface Queue {
  /** Appends an element exactly once. */
  offer(text: string): Promise<void>;
  /** Removes the oldest element; undefined if the queue is empty. */
  take(): Promise<string | undefined>;
}
/** A cache of a subtree. */
export interface Cache {
  /** Data by path. */
  contents(): ReadonlyMap<string, string | null>;
}
