/** Formats the clients' results and watch events, one per line, such as `client1 create /a: OK`. */
import { Reader } from "../core/jute/reader.ts";
import { Code, codeName } from "../core/protocol/codes.ts";
import { readGetChildrenResponse, readGetDataResponse, readPathResponse } from "../core/protocol/responses.ts";
import type { Call, ClientHistory } from "../sim/workload/history.ts";
import type { Request } from "../sim/workload/steps.ts";

const EVENTS: Readonly<Record<number, string>> = {
  1: "is created",
  2: "is deleted",
  3: "has new data",
  4: "has other children",
};

/** The result is a set without order, because the history checkers check the order. */
export function formatResults({
  calls,
  connections,
}: Pick<ClientHistory, "calls" | "connections">): ReadonlySet<string> {
  const lines = new Set(calls.map((call) => `${call.client} ${nameOf(call.request)}: ${outcomeOf(call)}`));
  for (const { client, heard } of connections) {
    for (const event of heard) {
      if (event.kind === "event") lines.add(`${client} hears that ${event.path} ${EVENTS[event.type]}`);
    }
  }
  return lines;
}

function nameOf(request: Request): string {
  return "path" in request ? `${request.op} ${request.path}` : request.op;
}

function outcomeOf({ request, answered, err, body }: Call): string {
  if (answered === Infinity) return "no answer";
  if (err !== Code.OK) return codeName(err);
  const r = new Reader(body);
  switch (request.op) {
    case "create": {
      const { path } = readPathResponse(r);
      return path === null || path === request.path ? "OK" : path;
    }
    case "getData":
      return JSON.stringify(textOf(readGetDataResponse(r).data));
    case "getChildren":
    case "getChildren2": {
      const names = readGetChildrenResponse(r).children ?? [];
      return [...names].sort((a, b) => (a! < b! ? -1 : 1)).join(", ") || "none";
    }
    default:
      return "OK";
  }
}

function textOf(data: Uint8Array | null): string | null {
  return data === null ? null : String.fromCharCode(...data);
}
