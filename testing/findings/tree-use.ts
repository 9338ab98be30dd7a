/**
 * Notices a condition that cannot see the tree change: it uses a Map that `world.tree` returned earlier, or it never
 * looks into the Map, as with `Object.values(world.tree())`.
 */
import type { RunWarnings } from "../warnings/collect.ts";

const MEMBERS = ["get", "has", "size", "keys", "values", "entries", "forEach"];

/** Of the condition that is running. */
let current: TreeUse | undefined;

export class TreeUse {
  readonly #warnings: RunWarnings;
  readonly #property: string;
  #hasRead = false;
  #hasLooked = false;

  constructor(warnings: RunWarnings, property: string) {
    this.#warnings = warnings;
    this.#property = property;
  }

  /** `condition`, with its use of the tree observed up to its first `await`. */
  around<T>(condition: () => T): T {
    const outer = current;
    // oxlint-disable-next-line typescript/no-this-alias -- `world.tree` finds the running condition here.
    current = this;
    try {
      return condition();
    } finally {
      current = outer;
    }
  }

  /** Called with each result of `world.tree`. `isOutdated`: the tree has changed since. */
  static observe(nodes: ReadonlyMap<string, unknown>, isOutdated: () => boolean): void {
    // A recorded run has observers of its own.
    if (Object.hasOwn(nodes, "size")) return;
    if (current !== undefined) return current.#read(nodes);
    onLook(nodes, MEMBERS, () => current !== undefined && isOutdated() && current.#usesOutdated());
  }

  #read(nodes: object): void {
    if (this.#hasLooked) return;
    const key = `unread tree ${this.#property}`;
    if (!this.#hasRead) {
      this.#hasRead = true;
      this.#warnings.refute(`outdated tree ${this.#property}`);
      this.#warnings.raise("unread-tree", { property: this.#property }, key);
    }
    onLook(nodes, [...MEMBERS, Symbol.iterator], () => {
      this.#hasLooked = true;
      this.#warnings.refute(key);
    });
  }

  #usesOutdated(): void {
    this.#warnings.raise("outdated-tree", { property: this.#property }, `outdated tree ${this.#property}`);
  }
}

function onLook(nodes: object, members: readonly PropertyKey[], listener: () => unknown): void {
  for (const member of members)
    Object.defineProperty(nodes, member, { get: () => (listener(), Reflect.get(Map.prototype, member, nodes)) });
}
