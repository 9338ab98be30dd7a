/** Decides from replies whether a node has changed. Replies are all that a run on Apache's servers records of the tree. */
import { Reader } from "../../core/jute/reader.ts";
import { Code } from "../../core/protocol/codes.ts";
import { readMultiResponse } from "../../core/protocol/multi.ts";
import type { ExpectedEvent } from "../scenario/expectations.ts";
import { replyOf } from "../workload/expect.ts";
import type { Call } from "../workload/history.ts";
import { errorOf, pathsOf } from "../workload/history.ts";

/** What the replies so far have shown of a node. */
interface NodeState {
  readonly exists: boolean;
  readonly version?: number | undefined;
  readonly children?: string | undefined;
}

const SHOWS_NODE: ReadonlySet<string> = new Set([
  "create",
  "setData",
  "exists",
  "getData",
  "getChildren",
  "getChildren2",
]);

/**
 * Whether these answered calls prove the change behind an event. The proof is a successful write, or
 * two replies that differ, as after an expiry or a write whose reply was lost.
 */
export function showsChange(calls: readonly Call[], event: ExpectedEvent): boolean {
  const shown = new Set<string>();
  const add = (type: ExpectedEvent["type"], path: string): void => {
    shown.add(`${type} ${path}`);
    if (type === "NodeCreated" || type === "NodeDeleted")
      add("NodeChildrenChanged", path.slice(0, path.lastIndexOf("/")) || "/");
  };
  const states = new Map<string, NodeState>();
  // A request may name a child of the node, or a sequential node without its number.
  const isRelated = (path: string): boolean => path.startsWith(event.path) || event.path.startsWith(path);
  const related = calls.filter((call) => pathsOf(call).some(isRelated));
  // In order of time, a stale read would look like a change back.
  for (const call of related.toSorted((a, b) => a.zxid - b.zxid)) {
    for (const { type, path } of writtenBy(call)) add(type, path);
    const { request, err } = call;
    if (!SHOWS_NODE.has(request.op) || !("path" in request) || (err !== Code.OK && err !== Code.NONODE)) continue;
    const exists = err === Code.OK;
    const { path = request.path, ...reply } = exists ? replyOf(call) : {};
    const before = states.get(path);
    const version = reply.version ?? before?.version;
    const children = reply.children?.join("/") ?? before?.children;
    states.set(path, exists ? { exists, version, children } : { exists });
    if (before === undefined) continue;
    if (before.exists !== exists) add(exists ? "NodeCreated" : "NodeDeleted", path);
    if (before.version !== undefined && ((version! - before.version) | 0) > 0) add("NodeDataChanged", path);
    if (before.children !== undefined && children !== before.children) add("NodeChildrenChanged", path);
  }
  return shown.has(`${event.type} ${event.path}`);
}

function writtenBy(call: Call): ExpectedEvent[] {
  if (errorOf(call) !== undefined) return [];
  const { request, body } = call;
  const results = request.op === "multi" ? readMultiResponse(new Reader(body)) : undefined;
  return (request.op === "multi" ? request.ops : [request]).flatMap((one, i): ExpectedEvent[] => {
    if (one.op === "delete") return [{ type: "NodeDeleted", path: one.path }];
    if (one.op === "setData") return [{ type: "NodeDataChanged", path: one.path }];
    if (one.op !== "create") return [];
    // Only the reply has the name of a sequential node.
    const result = results?.[i] ?? replyOf(call);
    return [{ type: "NodeCreated", path: ("path" in result && result.path) || one.path }];
  });
}
