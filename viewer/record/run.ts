/**
 * Converts the event log of a simulated or real run to a recording, the data that the HTML page draws: items (events
 * and intervals) in one lane for each host.
 */
import { formatZxid } from "../../sim/base/names.ts";
import { labelOf } from "../../sim/base/invariants.ts";
import type { Violation } from "../../sim/run/report.ts";
import { violatingEventOf } from "../../sim/run/violating-event.ts";
import type { EventLog } from "../../sim/timeline/event-log.ts";
import { Operations } from "../../sim/timeline/operations.ts";
import type { Timeline } from "../../sim/timeline/timeline.ts";
import type { Item, Line, Recording, StateChange } from "../recording.ts";
import type { KnownCauses } from "./causes.ts";
import { markCauses } from "./causes.ts";
import { commitsOf } from "./commits.ts";
import { hasFact } from "./facts.ts";
import { HostItems } from "./hosts.ts";
import { insertInOrder } from "./insert.ts";
import { markLastCause } from "./last-cause.ts";
import { linesOf } from "./lines.ts";
import type { Probe } from "./probe.ts";
import { nameDeletedNodes, operationItems } from "./requests.ts";
import { markTestCauses } from "./test-causes.ts";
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
  readonly causes?: ((operations: Operations, changes: readonly Change[]) => KnownCauses) | undefined;
}

export function recordRun(run: Run): Recording {
  const { servers, clients, standalone = false, log, timeline, violation, probe } = run;
  const events = log.events();
  const { history, truth } = log;
  const operations = new Operations(history, truth.payloads, log.reusedZxids());
  const hosts = new HostItems(operations, standalone, probe);
  for (const event of events) hosts.on(event);
  const commits = commitsOf(events, truth.payloads, standalone);
  const changes = changesOf(commits, truth.payloads);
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
  const byCall = new Map(history.calls.map((call, i) => [call, requests[i]!]));
  const linesWith = (violationAt?: number): Line[] =>
    linesOf(timeline.lines, { items, byEvent: hosts.byEvent, byCall, violationAt });
  const recording = {
    title: timeline.opening[0]!,
    lanes,
    items,
    states,
    verdict: [...timeline.verdict.slice(violation ? 1 : 0), ...timeline.opening.slice(1)],
  };
  const addPlaces = (): void =>
    history.calls.forEach(({ place }, i) => {
      if (place !== undefined) requests[i]!.label += `, at ${place}`;
    });
  if (violation === undefined) return (addPlaces(), { ...recording, timeline: linesWith() });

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
    insertInOrder(items, { kind: "event", lane: subjects.server!, at, label });
  }
  const known = run.causes?.(operations, changes.changes);
  if (known === undefined) {
    const scope = violating && { subjects, named };
    markCauses(items, at, subjects, named.length > 0 ? named : clients.slice(0, 3), servers, scope);
    const suspects = subjects.server === undefined ? named : [subjects.server];
    if (violating !== undefined && probe !== undefined) markLastCause(items, violating, suspects, probe);
  } else {
    const recorded = { items, requests: byCall, open, operations, commits, changes: changes.changes, servers };
    markTestCauses({ ...recorded, at, subjects, named }, known);
  }
  addPlaces();
  return { ...recording, timeline: linesWith(at), violation: shown };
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
