/** How the recipes report to the testing kit, which neither imports them nor is imported by them. */

/** What the recipes of one process tell the kit. */
export interface RecipeListener {
  /** An `onError` receives `error`. `isNotice`: the recipe deals with it, as with an outage. */
  onError(error: unknown, isNotice: boolean): void;
  /** The process creates a recipe that works in the background, such as a cache. */
  onBackground(): void;
  /** The process asks for a lock. */
  onContend(chroot: string, queue: NamedQueue): LockListener;
}

export interface NamedQueue {
  readonly parent: string;
  readonly prefixes: readonly string[];
  /** What its holder has. A `turn` is the right to ask a semaphore for a permit. Default: `lock`. */
  readonly grants?: "lock" | "read lock" | "write lock" | "term" | "permit" | "turn" | undefined;
}

/** `detail`: the node that is acquired, or why it is lost. */
export type LockListener = (step: "acquires" | "withdraws" | "releases" | "loses", detail?: string) => void;
