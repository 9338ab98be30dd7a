/** Formats the end of a timeline: the violation, and the history of each transaction that it names. */
import { formatZxid } from "../base/names.ts";
import type { Micros } from "../base/time.ts";
import { MICROS_PER_MILLI } from "../base/time.ts";
import { invariantOf, labelOf } from "../base/invariants.ts";
import type { Violation } from "../run/report.ts";
import type { EventLog, RunEvent } from "./event-log.ts";
import type { Call } from "../workload/history.ts";
import type { Operation, Operations } from "./operations.ts";
import { list, seconds, sentence } from "../base/text.ts";
import { sessionText } from "../base/finding.ts";
import { DefaultMap } from "../base/default-map.ts";

const TXNS_MAX = 4;
const EXPIRIES_MAX = 4;

/** The transactions, requests and clients that a violation names. */
export class NamedOperations {
  readonly operations: readonly Operation[];
  readonly #clients: ReadonlySet<string>;
  readonly #calls: ReadonlySet<Call | undefined>;
  readonly #at: number;
  readonly #expiries = new DefaultMap<string, Set<Operation>>(() => new Set());

  constructor({ subjects = {}, at }: Violation, operations: Operations, calls: readonly Call[]) {
    const { zxids = [], hosts = [], sessions = [], watches = [], requests = [] } = subjects;
    this.#at = at;
    this.operations = zxids.flatMap((zxid) => operations.ofZxid(zxid) ?? []);
    const owners = sessions.flatMap((session) => operations.ownerOf(session) ?? []);
    const clients = [...hosts.filter((host) => operations.clients.has(host)), ...owners];
    this.#clients = new Set(clients);
    const sent = calls.filter(({ asked }) => asked < (at + 1) * MICROS_PER_MILLI);
    const lastWatching = (path: string, client?: string): Call | undefined =>
      sent.findLast((call) => call.client === (client ?? call.client) && setsWatch(call, path));
    this.#calls = new Set([
      ...requests.map(({ session, xid }) =>
        sent.findLast((one) => one.xid === xid && sessionText(one.session) === session),
      ),
      ...watches.flatMap((path) =>
        clients.length > 0 ? clients.map((one) => lastWatching(path, one)) : lastWatching(path),
      ),
    ]);
  }

  /** Always listed: these transactions and requests, the reply at the time of the violation, and the clients' first session expiries. */
  readonly isKey = (operation: Operation): boolean => {
    if (this.operations.includes(operation) || (operation.call && this.#calls.has(operation.call))) return true;
    if (operation.ends !== "") {
      if (!this.#clients.has(operation.ends)) return false;
      // A client in a crash loop has an expiry for every start, so the number is limited.
      const expiries = this.#expiries.of(operation.ends);
      if (expiries.size < EXPIRIES_MAX) expiries.add(operation);
      return expiries.has(operation);
    }
    const { call, zxid } = operation;
    // A client that got no reply may have repeated the write.
    if (call?.answered === Infinity && zxid > 0) return true;
    return call !== undefined && this.#clients.has(call.client) && isAt(call.answered, this.#at);
  };
}

function isAt(instant: Micros, at: number): boolean {
  return Math.floor(instant / MICROS_PER_MILLI) === at;
}

function setsWatch({ request }: Call, path: string): boolean {
  return (request.op === "addWatch" || ("watch" in request && request.watch === true)) && request.path === path;
}

/** The violation and the history of its txns, as paragraphs. */
export function formatVerdict(
  { invariant, what, subjects = {} }: Violation,
  named: NamedOperations,
  events: readonly RunEvent[],
  { truth }: EventLog,
  servers: readonly string[],
): string[] {
  const holds = invariantOf(invariant)?.holds;
  // A user's own property has no entry in the table of invariants.
  const lines =
    holds === undefined
      ? [sentence(`${invariant}: ${what}`, [invariant])]
      : [`${labelOf(invariant)} is violated: ${sentence(what)}`, `Invariant: ${holds}`];
  if (subjects.copiedAfter !== undefined)
    lines.push(`The run has no such crash: recovery was tried on a crashed copy of ${subjects.server}'s disk.`);
  for (const operation of named.operations.slice(0, TXNS_MAX)) {
    const holders = servers.filter((server) => truth.holds(server, operation.zxid));
    const disks =
      holders.length === 0
        ? "At the end of the run, no server has it on disk."
        : `It is now durable on ${list(holders)}.`;
    lines.push(`${formatZxid(operation.zxid)}: ${operation.what}. ${historyOf(operation, events)}${disks}`);
  }
  return lines;
}

function historyOf({ zxid, call }: Operation, events: readonly RunEvent[]): string {
  const steps = events.flatMap((event) => (event.kind === "txn" && event.zxid === zxid ? event : []));
  const clauses: string[] = [];
  const proposed = steps.find(({ step }) => step === "proposed");
  // Followers only repeat the leader's commit.
  const committed = steps.find(({ step, host }) => step === "committed" && host === (proposed?.host ?? host));
  if (proposed !== undefined) clauses.push(`${proposed.host} proposed it at ${seconds(proposed.at)} s`);
  if (committed !== undefined) {
    const who = committed.host === proposed?.host ? "" : `${committed.host} `;
    clauses.push(`${who}committed it at ${seconds(committed.at)} s`);
  }
  if (call !== undefined && call.answered !== Infinity) {
    clauses.push(`${call.client} got the reply at ${seconds(call.answered)} s`);
  }
  return clauses.length === 0 ? "" : `${sentence(list(clauses))} `;
}
