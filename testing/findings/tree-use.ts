/**
 * Notices a condition that cannot see the tree change: it uses a Map that `world.tree` returned earlier, or it never
 * looks into the Map, as with `Object.values(world.tree())`.
 */
import type { RunFindings } from "../warnings/findings.ts";

const MEMBERS = ["get", "has", "size", "keys", "values", "entries", "forEach"];

/** Of the condition that is running. */
let current: TreeUse | undefined;

export class TreeUse {
  readonly #findings: RunFindings;
  readonly #property: string;
  #hasRead = false;
  #hasLooked = false;

  constructor(findings: RunFindings, property: string) {
    this.#findings = findings;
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
      this.#findings.refute(`outdated tree ${this.#property}`);
      const text = `The condition of "${this.#property}" calls world.tree, and never reads the Map that it returns. Object.keys and Object.values see nothing of a Map: use its keys() or values().`;
      this.#findings.suspect(key, text);
    }
    onLook(nodes, [...MEMBERS, Symbol.iterator], () => {
      this.#hasLooked = true;
      this.#findings.refute(key);
    });
  }

  #usesOutdated(): void {
    const text = `The condition of "${this.#property}" reads a result of world.tree from an earlier time, which never changes. To see the current nodes, call world.tree inside the condition.`;
    this.#findings.suspect(`outdated tree ${this.#property}`, text);
  }
}

function onLook(nodes: object, members: readonly PropertyKey[], listener: () => unknown): void {
  for (const member of members)
    Object.defineProperty(nodes, member, { get: () => (listener(), Reflect.get(Map.prototype, member, nodes)) });
}
