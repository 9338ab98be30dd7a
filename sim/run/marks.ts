/**
 * Counts coverage marks: protocol branches that a set of runs must reach to have tested them. Servers report some of
 * them. The others are recognized from protocol events and the clients' history.
 */
import type { Zxid } from "../../core/base/zxid.ts";
import { counterOf } from "../../core/base/zxid.ts";
import { Reader } from "../../core/jute/reader.ts";
import { Code } from "../../core/protocol/codes.ts";
import { OpCode } from "../../core/protocol/op-codes.ts";
import type { TxnEntry } from "../../core/protocol/txns.ts";
import type { ClientHistory } from "../workload/history.ts";
import { isWrite } from "../workload/history.ts";
import type { Observer } from "../faults/fact-listener.ts";
import type { RoleName, SyncMode, ServerMark } from "../../core/actor.ts";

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

/** The marks that servers report, by their keys here. */
const SERVER_MARKS: Readonly<Partial<Record<ServerMark, Mark>>> = {
  partialEntryIgnored: "torn tail recovered",
  tornTailCut: "torn sectors cut",
  repairFinished: "repaired from a leader",
  historySetAside: "history set aside",
  restored: "restored",
  emptyLogRemoved: "log without a txn removed",
  snapshotFailed: "snapshot given up",
  snapshotSkipped: "broken snapshot passed over",
  rewriteResumed: "interrupted change of history finished",
  diffFromDisk: "history from the log on disk",
  snapshotRequested: "tree asked for",
  quorumLost: "leader without a quorum",
  laterEpochAccepted: "leader gave way to a promise",
  zxidsExhausted: "epoch ran out of zxids",
  newerClientRefused: "client of a newer state refused",
  sessionExpired: "session expired",
  localSessionExpired: "session expired",
};

type Sync = "begun" | "acknowledged";

export class Marks implements Observer {
  readonly seen: Map<Mark, number> = new Map();
  readonly #syncs: Map<string, Sync> = new Map();
  #epochs = 0;

  mark(name: Mark, times = 1): void {
    if (times > 0) this.seen.set(name, (this.seen.get(name) ?? 0) + times);
  }

  onSynced(host: string, how: SyncMode): void {
    this.mark(how.toUpperCase() as Uppercase<SyncMode>);
    this.#syncs.set(host, "begun");
  }
  onAcknowledged(host: string, zxid: number): void {
    if (counterOf(zxid as Zxid) === 0 && this.#syncs.has(host)) this.#syncs.set(host, "acknowledged");
  }
  onCommitted(host: string): void {
    if (this.#syncs.get(host) === "acknowledged") this.mark("commit between NEWLEADER and UPTODATE");
  }
  onEstablished(): void {
    if (++this.#epochs > 1) this.mark("epoch changed");
  }
  onActivated(): void {
    this.mark("configuration activated");
  }
  onMark(_host: string, mark: ServerMark): void {
    if (mark in SERVER_MARKS) this.mark(SERVER_MARKS[mark]!);
  }

  onExit(host: string): void {
    if (this.#syncs.delete(host)) this.mark("synchronisation broken off");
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

  onRole(host: string, role: RoleName, epoch: number): void {
    if (role === "readonly") this.mark("read-only server");
    if (role === "observing" && epoch > 0) this.mark("observer");
    if (epoch > 0) this.#syncs.delete(host);
    else this.onExit(host);
  }
}
