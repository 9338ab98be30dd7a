/** Finds the requests that the text of a violation names, other than by a zxid. */
import type { Call } from "../workload/history.ts";
import { formatAct } from "../workload/steps.ts";

const XID = /\bxid (-?\d+)/g;
const PATH = /(?<![\w/])\/[^\s,;:()"]*/g;

/** The paths that a request reads or writes. */
export function pathsOf({ request }: Call): readonly string[] {
  if (request.op === "multiRead") return request.paths;
  return (request.op === "multi" ? request.ops : [request]).flatMap((one) => ("path" in one ? [one.path] : []));
}

/**
 * `calls`: those sent until the violation, in order. Of several that fit one mention, the last counts. `clients`: those
 * that the text names; any client fits if there is none.
 */
export function namedCalls(what: string, clients: ReadonlySet<string>, calls: readonly Call[]): Set<Call> {
  const named = new Set<Call>();
  const add = (call: Call | undefined): void => void (call !== undefined && named.add(call));
  const paths = new Set(what.match(PATH));
  for (const client of clients.size > 0 ? clients : [undefined]) {
    const own = calls.filter((call) => call.client === (client ?? call.client));
    for (const [, xid] of what.matchAll(XID)) add(own.findLast((call) => call.xid === Number(xid)));
    if (client !== undefined) add(own.findLast((call) => what.includes(formatAct(call.request))));
    for (const path of paths) {
      const onPath = own.filter((call) => pathsOf(call).includes(path));
      add(onPath.findLast(({ request }) => what.includes(`${request.op} ${path}`)));
      // A violation about a watch names it by its path.
      if (/\bwatch/.test(what))
        add(onPath.findLast(({ request }) => request.op === "addWatch" || ("watch" in request && request.watch)));
    }
  }
  return named;
}
