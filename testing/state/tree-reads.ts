/** Records which nodes a test reads with `world.tree`, so that a report can list the writes behind them. */
import type { Millis } from "../../core/actor.ts";
import { pathsOf } from "../../sim/workload/history.ts";
import type { Operation } from "../../sim/timeline/operations.ts";
import type { NodeSeen } from "../base/tree.ts";
import { isBelow } from "../base/tree.ts";
import type { Micros } from "../../sim/base/time.ts";

const WRITES_MAX = 8;
type Nodes = ReadonlyMap<string, NodeSeen>;

/** Whole subtrees, and single nodes. */
export class PathSet {
  readonly roots: Set<string> = new Set();
  readonly nodes: Set<string> = new Set();

  covers(path: string): boolean {
    return this.nodes.has(path) || [...this.roots].some((root) => isBelow(path, root));
  }
  addAll({ roots, nodes }: PathSet): this {
    for (const root of roots) this.roots.add(root);
    for (const node of nodes) this.nodes.add(node);
    return this;
  }

  /** The writes to these nodes, and the ends of the sessions that had ephemeral nodes there. Both lists are in order of time. */
  writesAmong(operations: readonly Operation[]): Operation[] {
    const owners = new Set<bigint>();
    return operations.filter(({ call, writes, error, closes }) => {
      if (closes !== undefined) return owners.has(closes);
      if (call === undefined || !writes || error !== undefined || !pathsOf(call).some((path) => this.covers(path)))
        return false;
      const parts = call.request.op === "multi" ? call.request.ops : [call.request];
      if (parts.some((part) => part.op === "create" && part.mode?.startsWith("ephemeral"))) owners.add(call.session);
      return true;
    });
  }
}

export class TreeReads {
  /** Tells a lookup of one node from a look at its whole subtree. That is slow, so only a recorded run does it. */
  isDetailed = false;
  /** The subtrees that were read in the millisecond `#at`. */
  readonly #latest = new PathSet();
  #at: Millis = -1;
  #current: PathSet | undefined;

  /** Starts over for the next check of a property, or the next step of a process. */
  begin(): void {
    this.#current = undefined;
  }
  /** What was read since `begin`. */
  get current(): PathSet {
    return (this.#current ??= new PathSet());
  }

  /** Returns `nodes`, the subtree at `root`. */
  read(root: string, at: Millis, nodes: Nodes): Nodes {
    if (at !== this.#at) this.#latest.roots.clear();
    this.#at = at;
    this.#latest.roots.add(root);
    if (!this.isDetailed) return (this.current.roots.add(root), nodes);
    for (const name of ["get", "has", "size", "keys", "values", "entries", "forEach", Symbol.iterator] as const) {
      const lookUp = (path: string): unknown => {
        this.current.nodes.add(path);
        return name === "get" ? Map.prototype.get.call(nodes, path) : Map.prototype.has.call(nodes, path);
      };
      const get = (): unknown => {
        if (name === "get" || name === "has") return lookUp;
        this.current.roots.add(root);
        return Reflect.get(Map.prototype, name, nodes);
      };
      Object.defineProperty(nodes, name, { get });
    }
    return nodes;
  }

  /** The newest writes to the subtrees that were read last. The last write of each node comes first, so that a busy node does not hide a quiet one. */
  readonly writesAmong = (operations: readonly Operation[]): Operation[] => {
    const all = this.#latest.writesAmong(operations);
    const lastOfNode = new Map<string, Operation>();
    for (const operation of all)
      for (const path of operation.call ? pathsOf(operation.call) : [])
        if (this.covers(path)) lastOfNode.set(path, operation);
    const last = new Set(lastOfNode.values());
    const newest = all.toReversed();
    return [...new Set([...newest.filter((one) => last.has(one)), ...newest])].slice(0, WRITES_MAX);
  };

  covers(path: string): boolean {
    return this.#latest.covers(path);
  }
}

/** The state of a run at the moment when a check failed. */
export interface Evidence {
  readonly at: Micros;
  /** What the check read of the tree. */
  readonly reads: PathSet;
  /** The newest committed transaction. Infinity on real servers. */
  readonly zxid: number;
  /** The check failed after that transaction, and not after a step of a process. */
  readonly followsCommit: boolean;
  /** The processes whose step the check followed. */
  readonly ran: readonly string[];
}
