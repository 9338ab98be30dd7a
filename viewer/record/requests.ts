/** Makes the diagram items for the clients' requests: an interval from each call to its reply or its lost connection. */
import { EventType } from "../../core/protocol/headers.ts";
import { formatZxid } from "../../sim/base/names.ts";
import type { EventLog } from "../../sim/timeline/event-log.ts";
import type { Operations } from "../../sim/timeline/operations.ts";
import { answerOf, formatRequest } from "../../sim/timeline/operations.ts";
import type { Call } from "../../sim/workload/history.ts";
import { errorOf } from "../../sim/workload/history.ts";
import type { Item } from "../recording.ts";
import { withFact } from "./facts.ts";
import type { Change } from "./watches.ts";

export function requestLabel(call: Call, zxid: number, result: string): string {
  return `${formatRequest(call)}: ${result}${zxid > 0 ? ` (${formatZxid(zxid)})` : ""}`;
}

/** The end of a session matters because of the ephemeral nodes that it deletes. */
export function nameDeletedNodes(items: readonly Item[], changes: readonly Change[]): void {
  for (const item of items) {
    if (item.zxid === undefined) continue;
    const deleted = changes.filter(
      ({ at, type, zxid }) =>
        at <= (item.end ?? item.at) && type === EventType.nodeDeleted && formatZxid(zxid) === item.zxid,
    );
    if (deleted.length > 0)
      item.label += `, deleting ${deleted.length > 2 ? `${deleted.length} nodes` : deleted.map(({ path }) => path).join(", ")}`;
  }
}

export function operationItems({ history }: EventLog, operations: Operations): Item[] {
  return history.calls.map((call): Item => {
    const { client: lane, asked: at, answered } = call;
    const { zxid } = operations.ofCall(call);
    const base = { kind: "operation", lane, at, ...(zxid > 0 && { zxid: formatZxid(zxid) }) } as const;
    const label = (result: string): string => requestLabel(call, zxid, result);
    if (answered !== Infinity) {
      const item: Item = { ...base, end: answered, label: label(answerOf(call)) };
      if (errorOf(call)) return { ...item, tone: "idle" };
      return withFact(item, call.request.op === "closeSession" ? { type: "cleanClose" } : undefined);
    }
    const lost = history.disconnects?.find((one) => one.client === lane && one.at >= at);
    const next = history.connections.find(({ client, began }) => client === lane && began > at);
    const end = Math.min(lost?.at ?? Infinity, next?.began ?? Infinity);
    return { ...base, end, label: label("no reply"), tone: "warn", keywords: "failed" };
  });
}
