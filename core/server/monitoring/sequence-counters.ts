/** Warns long before a parent's sequence counter, its number of creates, reaches the end of 32 bits. Not in Apache. */
import type { Facts, Millis } from "../../actor.ts";
import { printable } from "../../base/printable.ts";
import { CREATES_MAX } from "../../tree/counters.ts";
import type { DataTree, NodeRef } from "../../tree/data-tree.ts";

/** Half of the range. At 1,000 creates a second, 12 days are left. */
const WARN_FROM = 2 ** 30;
const CHECK_INTERVAL: Millis = 1000;
const REPEAT_INTERVAL: Millis = 3_600_000;
const LINES_PER_INTERVAL = 10;

export const SEQUENCE_WARNING = "a sequence counter is running out";
const ADVICE =
  `At ${CREATES_MAX} the numbers of this node's sequential children stop increasing, which breaks locks and queues. ` +
  "Before then, move its application to a new parent with the same ACL, where numbers begin at 0. " +
  "First check that nothing compares new numbers with old ones, as fencing tokens do, and that no child is still needed. " +
  "Stop all of the application's clients before any uses the new parent, or two may hold one lock";

/** Unsigned, because a counter from an old release of Apache may have wrapped. */
function counterOf(tree: DataTree, node: NodeRef): number {
  return tree.cversion(node) >>> 0;
}

/** 0 while no counter has reached 2^20. */
export function highestCounter(tree: DataTree): number {
  let highest = 0;
  for (const node of tree.busyParents) highest = Math.max(highest, counterOf(tree, node));
  return highest;
}

export class SequenceWarnings {
  readonly #warned: Set<string> = new Set();
  #checkAt: Millis = -Infinity;
  #repeatAt: Millis = -Infinity;

  /** Called regularly. It reads the tree, so it does not matter how a counter got there. */
  tick(facts: Facts, now: Millis, tree: DataTree): void {
    if (now < this.#checkAt) return;
    this.#checkAt = now + CHECK_INTERVAL;
    if (now >= this.#repeatAt) this.#warned.clear();
    const high = [...tree.busyParents].filter((node) => counterOf(tree, node) >= WARN_FROM);
    for (const node of high.sort((a, b) => counterOf(tree, b) - counterOf(tree, a))) {
      if (this.#warned.size === LINES_PER_INTERVAL) return;
      const path = tree.path(node) || "/";
      if (this.#warned.has(path)) continue;
      if (this.#warned.size === 0) this.#repeatAt = now + REPEAT_INTERVAL;
      this.#warned.add(path);
      const counter = counterOf(tree, node);
      facts.log("warn", SEQUENCE_WARNING, {
        counter,
        left: Math.max(0, CREATES_MAX - counter),
        parents: high.length,
        advice: ADVICE,
        path: printable(path),
      });
    }
  }
}
