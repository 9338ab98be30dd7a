/** Tracks the watches that a client must set again after a reconnect (Java: ZKWatchManager). */
import { Code } from "../../core/protocol/codes.ts";
import { EventType } from "../../core/protocol/headers.ts";
import type { Call, Rearmed } from "./history.ts";
import type { Act, Watch, WATCHER_TYPES } from "./steps.ts";
import type { Mention } from "../base/finding.ts";

/** The kinds of watch that each type of removeWatches removes. */
export const REMOVES: Readonly<Record<(typeof WATCHER_TYPES)[number], readonly Watch["kind"][]>> = {
  children: ["child"],
  data: ["data", "exists"],
  persistent: ["persistent"],
  persistentRecursive: ["persistent recursive"],
  any: ["data", "exists", "child", "persistent", "persistent recursive"],
};

const WATCH_KINDS = { getData: "data", exists: "data", getChildren: "child", getChildren2: "child" } as const;

export function watchOf({ request, err, answered }: Call): Watch | undefined {
  if (answered === Infinity || !("path" in request)) return undefined;
  const { op, path } = request;
  if (op === "addWatch" && err === Code.OK)
    return { kind: request.recursive ? "persistent recursive" : "persistent", path };
  if (!("watch" in request) || request.watch !== true) return undefined;
  if (op === "exists" && err === Code.NONODE) return { kind: "exists", path };
  return err === Code.OK ? { kind: WATCH_KINDS[request.op], path } : undefined;
}

export function isPersistent({ kind }: Watch): boolean {
  return kind.startsWith("persistent");
}

export function formatWatch({ kind, path }: Watch): string {
  return `${kind} watch on ${path}`;
}

export function mentionWatch(watch: Watch): Mention {
  return { watch: watch.path, as: formatWatch(watch) };
}

export function covers(watch: Watch, path: string): boolean {
  return (
    watch.path === path ||
    (watch.kind === "persistent recursive" && (watch.path === "/" || path.startsWith(`${watch.path}/`)))
  );
}

export function asksToWatch(step: Act, path: string): boolean {
  if (step.op !== "addWatch") return "watch" in step && step.watch === true && step.path === path;
  return covers({ kind: step.recursive === true ? "persistent recursive" : "persistent", path: step.path }, path);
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
  readonly #paths: Readonly<Record<Watch["kind"], Set<string>>> = {
    data: new Set(),
    exists: new Set(),
    child: new Set(),
    persistent: new Set(),
    "persistent recursive": new Set(),
  };

  onReply(call: Call): void {
    const { request, err } = call;
    const watch = watchOf(call);
    if (watch !== undefined) this.#paths[watch.kind].add(watch.path);
    if (request.op === "removeWatches" && err === Code.OK) this.#forget(REMOVES[request.type], request.path);
  }

  /** An event consumes the one-shot watches that it matches. */
  onEvent(type: number, path: string): void {
    if (type !== EventType.nodeChildrenChanged) this.#forget(["data", "exists"], path);
    if (type === EventType.nodeChildrenChanged || type === EventType.nodeDeleted) this.#forget(["child"], path);
  }

  onRearmed({ data, exist, child, persistent, recursive }: Rearmed): void {
    const lists = { data, exists: exist, child, persistent, "persistent recursive": recursive };
    for (const kind of REMOVES.any) for (const path of lists[kind]) this.#paths[kind].add(path);
  }

  has(kind: Watch["kind"], path: string): boolean {
    return this.#paths[kind].has(path);
  }

  toRearm(seen: number): Rearmed | undefined {
    if (Object.values(this.#paths).every((paths) => paths.size === 0)) return undefined;
    const of = (kind: Watch["kind"]): string[] => [...this.#paths[kind]];
    const [data, exist, child] = [of("data"), of("exists"), of("child")];
    return { seen, data, exist, child, persistent: of("persistent"), recursive: of("persistent recursive") };
  }

  #forget(kinds: readonly Watch["kind"][], path: string): void {
    for (const kind of kinds) this.#paths[kind].delete(path);
  }
}
