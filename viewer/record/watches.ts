/**
 * Makes the diagram items for watches: an interval from each registration to its event, and a mark for each change for
 * which the client got no event.
 */
import { Reader } from "../../core/jute/reader.ts";
import { Code } from "../../core/protocol/codes.ts";
import { EventType } from "../../core/protocol/headers.ts";
import { OpCode } from "../../core/protocol/op-codes.ts";
import { readTxnEntry } from "../../core/protocol/txns.ts";
import { formatZxid } from "../../sim/base/names.ts";
import { parentOf, TreeModel } from "../../sim/model/tree-model.ts";
import type { Connection } from "../../sim/workload/history.ts";
import type { Watch } from "../../sim/workload/steps.ts";
import { eventName, triggers, watchOf } from "../../sim/workload/watches.ts";
import type { Item } from "../recording.ts";
import { firstIndex } from "../recording.ts";
import type { Commit } from "./commits.ts";
import { withFact } from "./facts.ts";

export interface Change {
  readonly at: number;
  readonly zxid: number;
  readonly type: number;
  readonly path: string;
}
export interface Changes {
  /** In zxid order. */
  readonly changes: readonly Change[];
  readonly closed: ReadonlyMap<bigint, Pick<Change, "at" | "zxid">>;
}

interface Registration extends Watch {
  readonly item: Item;
  /** The zxids in which the client is interested: from its read to its next registration, removal or closeSession. */
  readonly from: number;
  until: number;
  armed: boolean;
  /** Zxids of its events. -1 is an event sent on reconnect, which stands for the first change. */
  readonly delivered: Set<number>;
}

const TYPES = { created: EventType.nodeCreated, changed: EventType.nodeDataChanged, deleted: EventType.nodeDeleted };
/** A watch's name in removeWatches. A session has one watch of each name on a path. */
const SLOTS = {
  data: "data",
  exists: "data",
  child: "children",
  persistent: "persistent",
  "persistent recursive": "persistentRecursive",
};

export function changesOf(commits: ReadonlyMap<number, Commit>, payloads: ReadonlyMap<number, Uint8Array>): Changes {
  const changes: Change[] = [];
  const closed = new Map<bigint, Pick<Change, "at" | "zxid">>();
  let now = { at: 0, zxid: 0 };
  const model = new TreeModel((path, change) => {
    changes.push({ ...now, type: TYPES[change], path });
    if (change !== "changed") changes.push({ ...now, type: EventType.nodeChildrenChanged, path: parentOf(path) });
  });
  for (const [zxid, { at }] of [...commits].sort(([a], [b]) => a - b)) {
    const payload = payloads.get(zxid);
    const entry = payload && readTxnEntry(new Reader(payload));
    if (entry === undefined) continue;
    now = { at, zxid };
    // The history of a failed run may have gaps.
    model.lastZxid = zxid - 1;
    model.apply(entry);
    if (entry.txn.type === OpCode.closeSession) closed.set(entry.header.clientId, now);
  }
  return { changes, closed };
}

export function watchItems(connections: readonly Connection[], { changes, closed }: Changes): Item[] {
  const items: Item[] = [];
  const all: Registration[] = [];
  const sessions = new Map<bigint, Map<string, Registration>>();
  for (const { client: lane, session, heard } of connections) {
    const watches = sessions.get(session) ?? new Map<string, Registration>();
    sessions.set(session, watches);
    for (const one of heard) {
      const { at, zxid } = one;
      if (one.kind === "event") {
        const label = `receives ${eventName(one.type)} ${one.path}`;
        const item: Item = { kind: "watch", lane, at, label, ...(zxid > 0 && { zxid: formatZxid(zxid) }) };
        items.push(withFact(item, { type: "notification", path: one.path }));
        for (const watch of watches.values()) {
          if (!watch.armed || !triggers(watch, one)) continue;
          watch.delivered.add(zxid);
          if (!watch.kind.startsWith("persistent")) disarm(watch, at, "fired");
        }
      }
      if (one.kind !== "reply") continue;
      const { request, err } = one.call;
      if (request.op === "removeWatches" && err === Code.OK) {
        for (const watch of watches.values()) {
          if (!watch.armed || watch.path !== request.path || !["any", SLOTS[watch.kind]].includes(request.type))
            continue;
          watch.until = zxid;
          disarm(watch, at, "removed");
        }
      }
      const watch = watchOf(one.call);
      if (watch === undefined) continue;
      const key = `${SLOTS[watch.kind]} ${watch.path}`;
      const previous = watches.get(key);
      if (previous?.armed) continue;
      if (previous !== undefined) previous.until = Math.min(previous.until, zxid);
      const end = closed.get(session) ?? { at: Infinity, zxid: Infinity };
      const item: Item = {
        kind: "watch",
        lane,
        at,
        end: Math.max(at, end.at),
        label: `${watch.kind} watch on ${watch.path}`,
      };
      items.push(withFact(item, { type: "watch", path: watch.path }));
      all.push({ ...watch, item, from: zxid, until: end.zxid - 1, armed: true, delivered: new Set() });
      watches.set(key, all.at(-1)!);
    }
  }
  return [...items, ...all.flatMap((watch) => unseenBy(watch, changes))];
}

function disarm(watch: Registration, at: number, why: string): void {
  watch.armed = false;
  watch.item.end = at;
  watch.item.label += `: ${why}`;
}

function unseenBy(watch: Registration, changes: readonly Change[]): Item[] {
  const after = (limit: number): number => firstIndex(changes, ({ zxid }) => zxid > limit);
  const matching = changes.slice(after(watch.from), after(watch.until)).filter((change) => triggers(watch, change));
  const fired = watch.kind.startsWith("persistent") ? Infinity : Math.min(...watch.delivered);
  return matching
    .slice(fired === -1 ? 1 : 0)
    .filter(({ zxid }) => !watch.delivered.has(zxid))
    .map(({ at, zxid, type, path }) => {
      const why = zxid > fired ? "the one-shot watch had fired" : "no event arrived";
      const label = `never saw ${eventName(type)} ${path} (${formatZxid(zxid)}): ${why}`;
      const item: Item = { kind: "watch", lane: watch.item.lane, at, label, tone: "bad", zxid: formatZxid(zxid) };
      return withFact(item, zxid > fired ? { type: "changeAfterFiring", path } : { type: "changeWithoutEvent", path });
    });
}
