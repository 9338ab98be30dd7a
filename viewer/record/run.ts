/**
 * Converts the event log of a simulated or real run to a recording, the data that the HTML page draws: items (events
 * and intervals) in one lane for each host.
 */
import { EventType } from "../../core/protocol/headers.ts";
import { formatZxid } from "../../sim/base/names.ts";
import { labelOf } from "../../sim/base/invariants.ts";
import type { Violation } from "../../sim/run/report.ts";
import { violatingEventOf } from "../../sim/run/violating-event.ts";
import type { RunEvent } from "../../sim/timeline/event-log.ts";
import type { EventLog } from "../../sim/timeline/event-log.ts";
import { answerOf, formatRequest, Operations } from "../../sim/timeline/operations.ts";
import type { Call } from "../../sim/workload/history.ts";
import { errorOf } from "../../sim/workload/history.ts";
import type { Timeline } from "../../sim/timeline/timeline.ts";
import { clauseOf } from "../../sim/timeline/timeline.ts";
import type { Item, Recording, StateChange } from "../recording.ts";
import type { KnownCauses } from "./causes.ts";
import { markCandidates } from "./candidates.ts";
import { markCauses, markKnownCauses } from "./causes.ts";
import { hasFact, withFact } from "./facts.ts";
import { HostItems } from "./hosts.ts";
import { markLastCause } from "./last-cause.ts";
import type { Probe } from "./probe.ts";
import type { Change } from "./watches.ts";
import { changesOf, watchItems } from "./watches.ts";
import { hostsIn } from "../../sim/timeline/subjects-in-text.ts";

export interface Run {
  readonly servers: readonly string[];
  readonly clients: readonly string[];
  readonly standalone?: boolean;
  readonly log: EventLog;
  readonly timeline: Omit<Timeline, "report">;
  readonly violation: Violation | undefined;
  /** Observes a simulation. Without it the recording has no packets and no server state. */
  readonly probe?: Probe | undefined;
  /** For a violation whose text does not say what led to it. */
  readonly causes?: ((operations: Operations) => KnownCauses) | undefined;
}

export function recordRun(run: Run): Recording {
  const { servers, clients, standalone = false, log, timeline, violation, probe } = run;
  const events = log.events();
  const { history, truth } = log;
  const operations = new Operations(history, truth.payloads, log.reusedZxids());
  const hosts = new HostItems(operations, standalone, probe);
  for (const event of events) hosts.on(event);
  const committedAt = commitTimes(events, truth.payloads, standalone);
  const changes = changesOf(committedAt, truth.payloads);
  nameDeletedNodes(
    hosts.items.filter((item) => hasFact(item, "expiry")),
    changes.changes,
  );
  const requests = operationItems(log, operations);
  const items = [
    ...hosts.items,
    ...requests,
    ...watchItems(history.connections, changes),
    ...(probe?.items ?? []),
  ].sort((a, b) => a.at - b.at);
  const lanes = [...new Set([...servers, ...clients, ...items.map(({ lane }) => lane)])];
  const last = probe?.now ?? Math.max(events.at(-1)?.at ?? 0, (violation?.at ?? 0) * 1000);
  const states = statesOf(
    hosts.items.filter(({ lane }) => servers.includes(lane)),
    probe?.states ?? [],
    operations,
  );
  const open = new Set(items.filter(({ end = 0 }) => end > last));
  for (const item of open) item.end = last;
  const recording = {
    title: timeline.opening[0]!,
    lanes,
    items,
    states,
    timeline: timeline.lines.map((line) => ({ at: line.at, text: clauseOf(line) })),
    verdict: [...timeline.verdict.slice(violation ? 1 : 0), ...timeline.opening.slice(1)],
  };
  const addPlaces = (): void =>
    history.calls.forEach(({ place }, i) => {
      if (place !== undefined) requests[i]!.label += `, at ${place}`;
    });
  if (violation === undefined) return (addPlaces(), recording);

  const { invariant, what, subjects = {} } = violation;
  const owners = (subjects.sessions ?? []).map((session) => operations.ownerOf(session));
  // The name of a user's property may name a process too, as in "ann fails".
  const involved = [...(subjects.hosts ?? []), ...owners, ...hostsIn(invariant, clients)];
  const named = lanes.filter((lane) => involved.includes(lane));
  // A violation has a time in milliseconds. Within that one, take the end of the run or else the last reply or event.
  const isInViolationMs = (at: number): boolean => Math.floor(at / 1000) === violation.at;
  const estimate = isInViolationMs(last)
    ? last
    : (events.findLast((event) => isInViolationMs(event.at))?.at ?? violation.at * 1000);
  const violating = violatingEventOf(violation);
  const at = violating?.at ?? estimate;
  const shown = { at, title: labelOf(invariant), what, invariant, subjects };
  if (subjects.copiedAfter !== undefined) {
    const label = `completes the ${subjects.copiedAfter}, and its disk is copied`;
    items.splice(items.findLastIndex((item) => item.at <= at) + 1, 0, {
      kind: "event",
      lane: subjects.server!,
      at,
      label,
    });
  }
  const known = run.causes?.(operations);
  if (known === undefined) {
    const scope = violating && { subjects, named };
    markCauses(items, at, subjects, named.length > 0 ? named : clients.slice(0, 3), servers, scope);
    const suspects = subjects.server === undefined ? named : [subjects.server];
    if (violating !== undefined && probe !== undefined) markLastCause(items, violating, suspects, probe);
  } else {
    const blamed = requests.filter((_, i) => known.calls.has(history.calls[i]!));
    markKnownCauses(items, at, known, blamed, named, open, servers);
    const certain = new Set(items.filter(({ cause }) => cause === "step"));
    if (!known.isComplete) markCauses(items, at, subjects, [...new Set([...named, ...known.processes])], servers);
    markCandidates(items, known.candidates, new Map(history.calls.map((call, i) => [call, requests[i]!])), certain);
    for (const [i, call] of history.calls.entries()) {
      const item = requests[i]!;
      if (item.cause !== "step") continue;
      const { zxid, error, closes } = operations.ofCall(call);
      // The servers commit a refusal as a transaction too.
      const outcome = error === undefined ? "committed" : `refused with ${error}`;
      if (call.answered === Infinity && (committedAt.get(zxid) ?? Infinity) <= at)
        item.label = requestLabel(call, zxid, `${outcome}, without a reply`);
      if (closes !== undefined) nameDeletedNodes([item], changes.changes);
    }
  }
  addPlaces();
  return { ...recording, violation: shown };
}

/** Committing a zxid, or establishing an epoch on it, also commits its predecessors in the same epoch. */
function commitTimes(
  events: readonly RunEvent[],
  payloads: ReadonlyMap<number, unknown>,
  standalone: boolean,
): Map<number, number> {
  const times = new Map<number, number>();
  for (const event of events) {
    const commits = event.kind === "txn" && event.step === (standalone ? "durable" : "committed");
    const tip = commits || event.kind === "established" ? event.zxid : 0;
    for (let zxid = tip; payloads.has(zxid) && !times.has(zxid); zxid--) times.set(zxid, event.at);
  }
  return times;
}

function requestLabel(call: Call, zxid: number, result: string): string {
  return `${formatRequest(call)}: ${result}${zxid > 0 ? ` (${formatZxid(zxid)})` : ""}`;
}

/** The end of a session matters because of the ephemeral nodes that it deletes. */
function nameDeletedNodes(items: readonly Item[], changes: readonly Change[]): void {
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

function operationItems({ history }: EventLog, operations: Operations): Item[] {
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
    return { ...base, end, label: label("no reply"), tone: "warn" };
  });
}

/** Adds the servers' roles to the probe's changes, and names txns and sessions. */
function statesOf(items: readonly Item[], changes: readonly StateChange[], operations: Operations): StateChange[] {
  const roles = items.flatMap(({ kind, at, lane, label, tone }): StateChange[] =>
    kind === "role" || (kind === "fault" && tone === "bad")
      ? [[at, lane, "status", "role", kind === "role" ? label : "down"]]
      : [],
  );
  const named = changes.map(([at, lane, table, key, value]): StateChange => {
    if (table === "sessions") return [at, lane, table, operations.session(BigInt(key)), value];
    if (table !== "log") return [at, lane, table, key, value];
    return [
      at,
      lane,
      table,
      `${formatZxid(Number(key))} ${operations.ofZxid(Number(key), { host: lane, at })?.what ?? ""}`,
      value,
    ];
  });
  return [...roles, ...named].sort((a, b) => a[0] - b[0]);
}
