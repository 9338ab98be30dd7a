/**
 * Counts coverage marks: protocol branches that a set of runs must reach to have tested them. They are recognized from
 * log lines, the clients' history and facts, so the server needs no instrumentation for them. Facts are the protocol
 * events that servers report; `a` and `b` are their arguments.
 */
import type { Zxid } from "../../core/base/zxid.ts";
import { counterOf } from "../../core/base/zxid.ts";
import { Reader } from "../../core/jute/reader.ts";
import { Code } from "../../core/protocol/codes.ts";
import { OpCode } from "../../core/protocol/op-codes.ts";
import type { TxnEntry } from "../../core/protocol/txns.ts";
import { REPAIR_FINISHED } from "../../core/server/repair.ts";
import { HISTORY_SET_ASIDE } from "../../core/storage/set-aside.ts";
import { TORN_TAIL_CUT } from "../../core/storage/torn-tail.ts";
import { RESTORE_FINISHED } from "../../core/zab/restore.ts";
import type { FactListener } from "../faults/simulator.ts";
import type { FactName } from "../world/host/facts.ts";
import { ROLE_CODES, SYNC_CODES } from "../world/host/facts.ts";
import type { ClientHistory } from "../workload/history.ts";
import { isWrite } from "../workload/history.ts";

/** All marks, in the order of printing. These are keys in stored reports; {@link formatMark} gives the label. */
export const MARKS = [
  "epoch changed",
  "DIFF",
  "TRUNC",
  "SNAP",
  "history from the log on disk",
  "tree asked for",
  "synchronisation broken off",
  "commit between NEWLEADER and UPTODATE",
  "leader without a quorum",
  "leader gave way to a promise",
  "epoch ran out of zxids",
  "configuration activated",
  "observer",
  "read-only server",
  "client of a read-only server",
  "torn tail recovered",
  "log without a txn removed",
  "torn sectors cut",
  "repaired from a leader",
  "restored",
  "too many damaged to repair",
  "history set aside",
  "loss accepted",
  "interrupted change of history finished",
  "snapshot given up",
  "broken snapshot passed over",
  "session moved",
  "session expired",
  "request of a moved session refused",
  "client of a newer state refused",
  "write without an answer",
  "multi",
  "multi refused",
  "watch fired",
  "setWatches2",
  "missed event told on return",
  "container reaped",
  "TTL node reaped",
] as const;
/** Runs are not expected to need an operator, so that mark is counted but never reported as missing. */
export type Mark = (typeof MARKS)[number] | "log cut by its operator";

/** Labels for the keys that do not explain themselves. */
const LABELS: Readonly<Partial<Record<Mark, string>>> = {
  "history from the log on disk": "DIFF from the log on disk",
  "tree asked for": "learner requested a SNAP",
  "synchronisation broken off": "synchronization interrupted",
  "leader gave way to a promise": "leader stepped down for a later accepted epoch",
  "torn sectors cut": "torn sectors truncated",
  "interrupted change of history finished": "interrupted TRUNC, SNAP or restore completed",
  "snapshot given up": "snapshot write failed",
  "broken snapshot passed over": "corrupt snapshot skipped",
  "client of a newer state refused": "client with a newer zxid refused",
  "missed event told on return": "missed watch event delivered after a reconnect",
};

export function formatMark(mark: Mark): string {
  return LABELS[mark] ?? mark;
}

/** Those that a campaign on a standalone server should cover. */
export const STANDALONE_MARKS: readonly Mark[] = [
  "torn tail recovered",
  "log without a txn removed",
  "torn sectors cut",
  "snapshot given up",
  "session expired",
  "write without an answer",
  "multi",
  "multi refused",
];

/** Marks that are recognized by a part of a server's log message or of its reason. */
export const LOG_MARKS: readonly (readonly [part: string, mark: Mark])[] = [
  ["ends in a partial entry", "torn tail recovered"],
  [TORN_TAIL_CUT, "torn sectors cut"],
  [REPAIR_FINISHED, "repaired from a leader"],
  [HISTORY_SET_ASIDE, "history set aside"],
  [RESTORE_FINISHED, "restored"],
  ["without a complete entry", "log without a txn removed"],
  ["could not write a snapshot", "snapshot given up"],
  ["a snapshot cannot be loaded", "broken snapshot passed over"],
  ["finishing a change to the history", "interrupted change of history finished"],
  ["from the log on disk", "history from the log on disk"],
  ["requesting a snapshot from the leader", "tree asked for"],
  ["a quorum no longer supports this leader", "leader without a quorum"],
  ["has promised epoch", "leader gave way to a promise"],
  ["the epoch has run out of zxids", "epoch ran out of zxids"],
  ["has seen a newer state", "client of a newer state refused"],
  ["session expired", "session expired"],
];

type Sync = "begun" | "acknowledged";

export class Marks implements FactListener {
  readonly hears: readonly FactName[] = ["synced", "acknowledged", "committed", "established", "activated", "role"];
  readonly seen: Map<Mark, number> = new Map();
  readonly #syncs: Map<string, Sync> = new Map();
  #epochs = 0;

  mark(name: Mark, times = 1): void {
    if (times > 0) this.seen.set(name, (this.seen.get(name) ?? 0) + times);
  }

  fact(host: string, name: FactName, a: number | bigint, b: number): void {
    switch (name) {
      case "synced":
        this.mark(a === SYNC_CODES.diff ? "DIFF" : a === SYNC_CODES.trunc ? "TRUNC" : "SNAP");
        this.#syncs.set(host, "begun");
        return;
      case "acknowledged":
        if (this.#syncs.has(host) && counterOf(Number(a) as Zxid) === 0) this.#syncs.set(host, "acknowledged");
        return;
      case "committed":
        if (this.#syncs.get(host) === "acknowledged") this.mark("commit between NEWLEADER and UPTODATE");
        return;
      case "established":
        if (++this.#epochs > 1) this.mark("epoch changed");
        return;
      case "activated":
        return this.mark("configuration activated");
      case "role":
        return this.#onRole(host, Number(a), b);
      default:
    }
  }

  log(_host: string, level: string, message: string, fields: Readonly<Record<string, unknown>> | undefined): void {
    if (level === "debug") return;
    const reason = fields?.["why"] ?? fields?.["reason"];
    for (const [part, mark] of LOG_MARKS) {
      if (message.includes(part) || (typeof reason === "string" && reason.includes(part))) this.mark(mark);
    }
  }

  ended(host: string): void {
    this.#endSync(host);
  }

  countClientMarks({ calls, connections, visits }: Pick<ClientHistory, "calls" | "connections" | "visits">): void {
    this.mark("client of a read-only server", visits.length);
    const lastServers = new Map<bigint, string>();
    for (const { session, server, heard } of connections) {
      const previous = lastServers.get(session);
      if (previous !== undefined && previous !== server) this.mark("session moved");
      lastServers.set(session, server);
      for (const one of heard) {
        if (one.kind === "rearmed") this.mark("setWatches2");
        else if (one.kind === "event") this.mark(one.zxid === -1 ? "missed event told on return" : "watch fired");
      }
    }
    for (const { request, answered, err, body } of calls) {
      if (answered === Infinity && isWrite(request)) this.mark("write without an answer");
      if (request.op !== "multi" || err !== Code.OK || body.length === 0) continue;
      this.mark(new Reader(body).int() === OpCode.error ? "multi refused" : "multi");
    }
  }

  countTxnMarks(txns: readonly TxnEntry[]): void {
    const reapMarks = new Map<string, Mark>();
    for (const { txn } of txns) {
      if (txn.type === OpCode.error && txn.err === Code.SESSIONMOVED) this.mark("request of a moved session refused");
      for (const part of txn.type === OpCode.multi ? txn.txns : [txn]) {
        if (part.type === OpCode.createContainer) reapMarks.set(part.path, "container reaped");
        else if (part.type === OpCode.createTTL) reapMarks.set(part.path, "TTL node reaped");
        else if (part.type === OpCode.deleteContainer) this.mark(reapMarks.get(part.path)!);
      }
    }
  }

  /** The `role` fact carries an epoch once the server is serving. */
  #onRole(host: string, role: number, epoch: number): void {
    if (role === ROLE_CODES.readonly) this.mark("read-only server");
    if (role === ROLE_CODES.observing && epoch > 0) this.mark("observer");
    if (epoch > 0) this.#syncs.delete(host);
    else this.#endSync(host);
  }

  #endSync(host: string): void {
    if (this.#syncs.delete(host)) this.mark("synchronisation broken off");
  }
}
