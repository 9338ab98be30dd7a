/**
 * Finds the nodes that came and went unseen by a process that watched for them: while its watch waited to be restored
 * on a new connection, or before the process set that watch again.
 */
import { EventType } from "../../core/protocol/headers.ts";
import { DefaultMap } from "../../sim/base/default-map.ts";
import type { Micros } from "../../sim/base/time.ts";
import { parentOf } from "../../sim/model/tree-model.ts";
import type { Call, Connection, ReceivedPacket } from "../../sim/workload/history.ts";
import { pathsOf } from "../../sim/workload/history.ts";
import type { Watch } from "../../sim/workload/steps.ts";
import { formatWatch, triggers, watchOf } from "../../sim/workload/watches.ts";
import type { Change } from "../../viewer/record/watches.ts";
import { firstIndex } from "../../viewer/recording.ts";

interface Lifetime {
  readonly created: Change;
  readonly deleted: Change;
}

/** A time in which the servers may not have had a watch. */
interface Gap {
  readonly watch: Watch;
  /** The request that had set the watch. */
  readonly request: Call;
  /** The last zxid that its process had seen. */
  readonly seen: number;
  /** The client library restores a watch after a reconnection; the process renews it with another request. */
  readonly end: "restored" | "renewed";
  readonly endsAt: Micros;
  /** The state that the renewing request read. Infinity for a restored watch. */
  readonly read: number;
}

export interface MissedNode extends Gap, Lifetime {}

/** The last missed node of each gap that had ended by the time `at`, in the order of their creation. */
export function missedNodesIn(
  connections: readonly Connection[],
  changes: readonly Change[],
  at: Micros,
): MissedNode[] {
  const lifetimes = lifetimesIn(changes);
  const byProcess = new DefaultMap<string, Connection[]>(() => []);
  for (const connection of connections) byProcess.of(connection.client).push(connection);
  const missed = [...byProcess.values()].flatMap((own) => {
    const received = own.flatMap(({ heard }) => heard).sort((a, b) => a.at - b.at);
    const gaps = [...gapsOf(own)].filter(({ endsAt }) => endsAt <= at);
    return gaps.flatMap((gap) => lastMissedIn(gap, lifetimes, received) ?? []);
  });
  return missed.sort((a, b) => a.created.zxid - b.created.zxid);
}

/** Of the nodes that were deleted, in the order of their creation. */
function lifetimesIn(changes: readonly Change[]): Lifetime[] {
  const creations = new Map<string, Change>();
  const lifetimes: Lifetime[] = [];
  for (const change of changes) {
    if (change.type === EventType.nodeCreated) creations.set(change.path, change);
    const created = change.type === EventType.nodeDeleted ? creations.get(change.path) : undefined;
    if (created !== undefined) lifetimes.push({ created, deleted: change });
  }
  return lifetimes.sort((a, b) => a.created.zxid - b.created.zxid);
}

/** `connections` are those of one process. */
function* gapsOf(connections: readonly Connection[]): Generator<Gap> {
  const requests = new Map<string, Call>();
  for (const { began, heard, restored = [] } of connections) {
    for (const { watch, seen } of restored) {
      const request = requests.get(keyOf(watch));
      if (request === undefined) continue;
      yield { watch, request, seen: Math.max(seen, request.zxid), end: "restored", endsAt: began, read: Infinity };
    }
    for (const packet of heard) {
      if (packet.kind !== "reply") continue;
      const next = watchOf(packet.call);
      if (next === undefined) continue;
      const request = requests.get(keyOf(next));
      requests.set(keyOf(next), packet.call);
      if (request === undefined) continue;
      yield {
        watch: watchOf(request)!,
        request,
        seen: request.zxid,
        end: "renewed",
        endsAt: packet.at,
        read: packet.zxid,
      };
    }
  }
}

/** The same call of `exists` sets a data watch or an exists watch, as the node is there or not. */
function keyOf({ kind, path }: Watch): string {
  return formatWatch({ kind: kind === "exists" ? "data" : kind, path });
}

function lastMissedIn(
  gap: Gap,
  lifetimes: readonly Lifetime[],
  received: readonly ReceivedPacket[],
): MissedNode | undefined {
  const first = firstIndex(lifetimes, ({ created }) => created.zxid > gap.seen);
  const end = firstIndex(lifetimes, ({ created }) => created.at > gap.endsAt);
  const lifetime = lifetimes.slice(first, end).findLast((one) => {
    const isWithin = one.deleted.at <= gap.endsAt && one.deleted.zxid <= gap.read;
    return isWithin && watchesFor(gap.watch, one.created) && !hasLearned(received, one, gap);
  });
  return lifetime && { ...gap, ...lifetime };
}

function watchesFor(watch: Watch, created: Change): boolean {
  const inParent = { type: EventType.nodeChildrenChanged, path: parentOf(created.path) };
  return triggers(watch, created) || (watch.kind !== "persistent recursive" && triggers(watch, inParent));
}

/** Whether the process got an event for the node, or a reply that showed it. */
function hasLearned(received: readonly ReceivedPacket[], { created, deleted }: Lifetime, gap: Gap): boolean {
  const parent = parentOf(created.path);
  const first = firstIndex(received, ({ at }) => at >= created.at);
  // A server that lags still sends the events of a watch that is restored there.
  const end = gap.end === "restored" ? received.length : firstIndex(received, ({ at }) => at > gap.endsAt);
  return received.slice(first, end).some((packet) => {
    const isInLifetime = packet.zxid >= created.zxid && packet.zxid <= deleted.zxid;
    // An event that a server sends on a reconnection has no zxid.
    const mayBeInLifetime = isInLifetime || (packet.zxid <= 0 && packet.at <= gap.endsAt);
    if (packet.kind === "event") return packet.path === created.path && mayBeInLifetime;
    if (packet.kind !== "reply" || !isInLifetime || packet.zxid === deleted.zxid) return false;
    const { request } = packet.call;
    const isListing = request.op.startsWith("getChildren") || (request.op === "multiRead" && request.children === true);
    return pathsOf(packet.call).includes(isListing ? parent : created.path);
  });
}
