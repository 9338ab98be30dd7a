/**
 * Formats the end of a timeline: the violation, and the history of each transaction that it names. `truth` knows what
 * each disk holds.
 */
import { formatZxid } from "../base/names.ts";
import type { Micros } from "../base/time.ts";
import { MICROS_PER_MILLI } from "../base/time.ts";
import { invariantOf, labelOf } from "../checkers/invariants.ts";
import { copyIn } from "../checkers/recovery-check/copy-in.ts";
import type { Violation } from "../run/report.ts";
import type { EventLog, RunEvent } from "./event-log.ts";
import type { Call } from "../workload/history.ts";
import { namedCalls } from "./named-calls.ts";
import type { Operation, Operations } from "./operations.ts";
import { list, seconds, sentence } from "../base/text.ts";

/** A zxid as violations write it. The lookbehind excludes a session with its timeout. */
const ZXID = /(?<![.\w])([0-9a-f]+):([0-9a-f]+)\b/g;
const WORD = /\w+/g;
const SESSION = /\b\d+\.\d+\b/g;
const TXNS_MAX = 4;
const EXPIRIES_MAX = 4;

/** The transactions, requests and clients that a violation names. */
export class Subjects {
  readonly operations: readonly Operation[];
  readonly #clients: ReadonlySet<string>;
  readonly #calls: ReadonlySet<Call>;
  readonly #at: number;
  readonly #expiries = new Map<string, Set<Operation>>();

  constructor({ what, at }: Violation, operations: Operations, calls: readonly Call[]) {
    this.#at = at;
    const zxids = Array.from(what.matchAll(ZXID), ([, epoch, counter]) => zxidOf(epoch!, counter!));
    this.operations = [...new Set(zxids)].flatMap((zxid) => operations.ofZxid(zxid) ?? []);
    const clients = new Set(what.match(WORD)?.filter((word) => operations.clients.has(word)));
    for (const session of what.match(SESSION) ?? []) {
      const owner = operations.ownerOf(session);
      if (owner !== undefined) clients.add(owner);
    }
    this.#clients = clients;
    const sent = calls.filter(({ asked }) => asked < (at + 1) * MICROS_PER_MILLI);
    this.#calls = namedCalls(what, clients, sent);
  }

  /** Always listed: these transactions and requests, the reply at the time of the violation, and the clients' first session expiries. */
  readonly isKey = (operation: Operation): boolean => {
    if (this.operations.includes(operation) || (operation.call && this.#calls.has(operation.call))) return true;
    if (operation.ends !== "") {
      if (!this.#clients.has(operation.ends)) return false;
      // A client in a crash loop has an expiry for every start, so the number is limited.
      const expiries = this.#expiries.get(operation.ends) ?? new Set();
      if (expiries.size < EXPIRIES_MAX) this.#expiries.set(operation.ends, expiries.add(operation));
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

function zxidOf(epoch: string, counter: string): number {
  return Number.parseInt(epoch, 16) * 0x1_0000_0000 + Number.parseInt(counter, 16);
}

/** The violation and the history of its txns, as paragraphs. */
export function formatVerdict(
  { invariant, what }: Violation,
  subjects: Subjects,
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
  const copy = copyIn(what);
  if (copy !== undefined)
    lines.push(`The run has no such crash: recovery was tried on a crashed copy of ${copy.host}'s disk.`);
  for (const operation of subjects.operations.slice(0, TXNS_MAX)) {
    const holders = servers.filter((server) => truth.holds(server, operation.zxid));
    const disks = holders.length === 0 ? "It is not durable on any server." : `It is now durable on ${list(holders)}.`;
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
