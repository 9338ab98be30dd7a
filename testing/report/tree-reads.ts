/** Finds the writes behind what a test last read with `world.tree`, so that its timeline lists them. */
import type { Millis } from "../../core/actor.ts";
import { pathsOf } from "../../sim/timeline/named-calls.ts";
import type { Operation } from "../../sim/timeline/operations.ts";
import { isBelow } from "../tree.ts";

const WRITES_MAX = 8;

export class TreeReads {
  /** The roots of the subtrees that were read in the millisecond `#at`. */
  readonly #roots = new Set<string>();
  #at: Millis = -1;

  add(root: string, at: Millis): void {
    if (at !== this.#at) this.#roots.clear();
    this.#at = at;
    this.#roots.add(root);
  }

  /**
   * The newest writes to those subtrees, and the ends of the sessions that had ephemeral nodes there. The last write of
   * each node comes first, so that a busy node does not hide a quiet one. `operations` are in order of time.
   */
  readonly writesAmong = (operations: readonly Operation[]): Operation[] => {
    const all: Operation[] = [];
    const lastOfNode = new Map<string, Operation>();
    const owners = new Set<bigint>();
    for (const operation of operations) {
      const { call, writes, error, closes } = operation;
      if (closes !== undefined && owners.has(closes)) all.push(operation);
      if (call === undefined || !writes || error !== undefined) continue;
      const paths = pathsOf(call).filter((path) => this.covers(path));
      if (paths.length === 0) continue;
      all.push(operation);
      for (const path of paths) lastOfNode.set(path, operation);
      const parts = call.request.op === "multi" ? call.request.ops : [call.request];
      if (parts.some((part) => part.op === "create" && part.mode?.startsWith("ephemeral"))) owners.add(call.session);
    }
    const last = new Set(lastOfNode.values());
    const newest = all.toReversed();
    return [...new Set([...newest.filter((one) => last.has(one)), ...newest])].slice(0, WRITES_MAX);
  };

  covers(path: string): boolean {
    return [...this.#roots].some((root) => isBelow(path, root));
  }
}
