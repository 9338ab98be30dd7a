/** Tracks the watches that a client must set again after a reconnect (Java: ZKWatchManager). */
import { Code } from "../../core/protocol/codes.ts";
import { EventType } from "../../core/protocol/headers.ts";
import type { Call, Rearmed } from "./history.ts";

export interface Watch {
  readonly kind: "data" | "exists" | "child" | "persistent" | "persistent recursive";
  readonly path: string;
}

/** The watch that a request registered, if any. */
export function watchOf({ request, err, answered }: Call): Watch | undefined {
  if (answered === Infinity || !("path" in request)) return undefined;
  const { op, path } = request;
  if (op === "addWatch" && err === Code.OK)
    return { kind: request.recursive ? "persistent recursive" : "persistent", path };
  if (!("watch" in request) || request.watch !== true) return undefined;
  if (op === "exists" && err === Code.NONODE) return { kind: "exists", path };
  return err === Code.OK ? { kind: op.startsWith("getChildren") ? "child" : "data", path } : undefined;
}

export function isPersistent({ kind }: Watch): boolean {
  return kind.startsWith("persistent");
}

export function formatWatch({ kind, path }: Watch): string {
  return `${kind} watch on ${path}`;
}

export function covers(watch: Watch, path: string): boolean {
  return (
    watch.path === path ||
    (watch.kind === "persistent recursive" && (watch.path === "/" || path.startsWith(`${watch.path}/`)))
  );
}

export function triggers(watch: Watch, { type, path }: { readonly type: number; readonly path: string }): boolean {
  if (!covers(watch, path)) return false;
  if (watch.kind === "persistent" || type === EventType.nodeDeleted) return true;
  return (watch.kind === "child") === (type === EventType.nodeChildrenChanged);
}

export function eventName(type: number): string {
  return ["NodeCreated", "NodeDeleted", "NodeDataChanged", "NodeChildrenChanged"][type - 1] ?? `event ${type}`;
}

export class ClientWatches {
  readonly #data: Set<string> = new Set();
  readonly #exist: Set<string> = new Set();
  readonly #child: Set<string> = new Set();
  readonly #persistent: Set<string> = new Set();
  readonly #recursive: Set<string> = new Set();

  onReply({ request, err }: Call): void {
    switch (request.op) {
      case "getData":
      case "getChildren":
      case "getChildren2":
        if (request.watch !== true || err !== Code.OK) return;
        (request.op === "getData" ? this.#data : this.#child).add(request.path);
        return;
      case "exists":
        // On an existing node this sets a data watch, and on a missing node an exists watch.
        if (request.watch !== true) return;
        if (err === Code.OK) this.#data.add(request.path);
        else if (err === Code.NONODE) this.#exist.add(request.path);
        return;
      case "addWatch":
        if (err === Code.OK) (request.recursive === true ? this.#recursive : this.#persistent).add(request.path);
        return;
      case "removeWatches": {
        if (err !== Code.OK) return;
        const { type, path } = request;
        if (type === "data" || type === "any") this.#forget([this.#data, this.#exist], path);
        if (type === "children" || type === "any") this.#forget([this.#child], path);
        if (type === "persistent" || type === "any") this.#forget([this.#persistent], path);
        if (type === "persistentRecursive" || type === "any") this.#forget([this.#recursive], path);
        return;
      }
      default:
    }
  }

  /** One-shot watches are used up. */
  onEvent(type: number, path: string): void {
    if (type === EventType.nodeChildrenChanged) return this.#forget([this.#child], path);
    this.#forget([this.#data, this.#exist], path);
    if (type === EventType.nodeDeleted) this.#forget([this.#child], path);
  }

  /** Undefined when there is none. */
  toRearm(seen: number): Rearmed | undefined {
    const all = [this.#data, this.#exist, this.#child, this.#persistent, this.#recursive];
    if (all.every((set) => set.size === 0)) return undefined;
    const [data, exist, child, persistent, recursive] = all.map((set) => [...set]);
    return { seen, data: data!, exist: exist!, child: child!, persistent: persistent!, recursive: recursive! };
  }

  #forget(sets: readonly Set<string>[], path: string): void {
    for (const set of sets) set.delete(path);
  }
}
