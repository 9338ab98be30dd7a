/**
 * Counts coverage marks: protocol branches that a set of runs must reach to have tested them. Servers report some of
 * them. The others are recognized from protocol events and the clients' history.
 */
import type { Zxid } from "../../core/base/zxid.ts";
import { counterOf } from "../../core/base/zxid.ts";
import { Reader } from "../../core/jute/reader.ts";
import { MOVE_XID } from "../../core/pipeline/moves.ts";
import { Code } from "../../core/protocol/codes.ts";
import { OpCode } from "../../core/protocol/op-codes.ts";
import type { TxnEntry } from "../../core/protocol/txns.ts";
import type { ClientHistory } from "../workload/history.ts";
import { isWrite } from "../workload/history.ts";
import type { Observer } from "../faults/fact-listener.ts";
import type { RoleName, SyncMode, ServerMark } from "../../core/actor.ts";

interface Row {
  /** What people read, if the key does not explain itself. */
  readonly label?: string;
  /** The marks of a server that show it. */
  readonly reportedAs?: readonly ServerMark[];
  /** A campaign on a standalone server should cover it. */
  readonly standalone?: true;
  /** A check that runs often, and decides only in a rare state. It is marked only where it changes the outcome. */
  readonly safeguard?: true;
}

/** All marks, in the order of printing. The keys are in stored reports. */
const TABLE = {
  "epoch changed": {},
  DIFF: {},
  TRUNC: {},
  SNAP: {},
  "history from the log on disk": { label: "DIFF from the log on disk", reportedAs: ["diffFromDisk"] },
  "tree asked for": { label: "learner requested a SNAP", reportedAs: ["snapshotRequested"] },
  "synchronisation broken off": { label: "synchronization interrupted" },
  "commit between NEWLEADER and UPTODATE": {},
  "leader without a quorum": { reportedAs: ["quorumLost"] },
  "leader gave way to a promise": {
    label: "leader stepped down for a later accepted epoch",
    reportedAs: ["laterEpochAccepted"],
  },
  "epoch ran out of zxids": { reportedAs: ["zxidsExhausted"] },
  "configuration activated": {},
  observer: {},
  "read-only server": {},
  "client of a read-only server": {},
  "torn tail recovered": { reportedAs: ["partialEntryIgnored"], standalone: true },
  "log without a txn removed": { reportedAs: ["emptyLogRemoved"], standalone: true },
  "torn sectors cut": { label: "torn sectors truncated", reportedAs: ["tornTailCut"], standalone: true },
  "repaired from a leader": { reportedAs: ["repairFinished"] },
  restored: { reportedAs: ["restored"] },
  "too many damaged to repair": {},
  "history set aside": { reportedAs: ["historySetAside"] },
  "loss accepted": { reportedAs: ["lossAccepted"] },
  "interrupted change of history finished": {
    label: "interrupted TRUNC, SNAP or restore completed",
    reportedAs: ["rewriteResumed"],
  },
  "snapshot given up": { label: "snapshot write failed", reportedAs: ["snapshotFailed"], standalone: true },
  "broken snapshot passed over": { label: "corrupt snapshot skipped", reportedAs: ["snapshotSkipped"] },
  "removed files rewritten": { reportedAs: ["filesRewritten"], standalone: true },
  "public passwords": { reportedAs: ["publicPasswords"], standalone: true },
  "election for the passwords": {
    label: "leader stepped down to change the passwords",
    reportedAs: ["passwordsOutdated"],
  },
  "connections kept": { label: "connections kept through an election", reportedAs: ["connectionsKept"] },
  "reconfig held": { label: "reconfig held for the servers that it adds", reportedAs: ["reconfigHeld"] },
  "submitted again": { label: "request submitted again after an election", reportedAs: ["submittedAgain"] },
  "session moved": {},
  "session expired": { reportedAs: ["sessionExpired", "localSessionExpired"], standalone: true },
  "request of a moved session refused": {},
  "client of a newer state refused": { label: "client with a newer zxid refused", reportedAs: ["newerClientRefused"] },
  "write without an answer": { standalone: true },
  multi: { standalone: true },
  "multi refused": { standalone: true },
  "watch fired": {},
  setWatches2: {},
  "missed event told on return": { label: "missed watch event delivered after a reconnect" },
  "container reaped": {},
  "TTL node reaped": {},
  "lost key taken from a learner": { safeguard: true, reportedAs: ["lostKeyTaken"] },
  "leader's foreign key replaced": { safeguard: true, reportedAs: ["foreignKeyReplaced"] },
  "old password refused": { safeguard: true, standalone: true },
  "login behind a waiting read": { safeguard: true, reportedAs: ["loginBehindRead"], standalone: true },
  "fork at the recorded commit": { safeguard: true, reportedAs: ["forkedAtRecord"] },
  "foreign volume waits after a wrong clock": { safeguard: true },
  "log behind the recorded commit": { safeguard: true, reportedAs: ["logBehindRecord"] },
} as const;
export type Safeguard = {
  [Key in keyof typeof TABLE]: (typeof TABLE)[Key] extends { readonly safeguard: true } ? Key : never;
}[keyof typeof TABLE];
/** Runs are not expected to need an operator, so that mark is counted but never reported as missing. */
export type Mark = keyof typeof TABLE | "log cut by its operator";

const ROWS: Readonly<Partial<Record<Mark, Row>>> = TABLE;
export const MARKS: readonly Mark[] = Object.keys(TABLE) as Mark[];
export const STANDALONE_MARKS: readonly Mark[] = MARKS.filter((mark) => ROWS[mark]!.standalone);
const SERVER_MARKS = new Map(MARKS.flatMap((mark) => ROWS[mark]!.reportedAs?.map((one) => [one, mark]) ?? []));

export function isSafeguard(mark: Mark): mark is Safeguard {
  return ROWS[mark]?.safeguard === true;
}

export function formatMark(mark: Mark): string {
  return ROWS[mark]?.label ?? mark;
}

type Sync = "begun" | "acknowledged";

export class Marks implements Observer {
  readonly seen: Map<Mark, number> = new Map();
  readonly #syncs: Map<string, Sync> = new Map();
  #epochs = 0;
  /** A leader whose clock was far behind has left the ensemble's start as it was. */
  #isStartKept = false;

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
    if (SERVER_MARKS.has(mark)) this.mark(SERVER_MARKS.get(mark)!);
    this.#isStartKept ||= mark === "startKept";
  }
  /** A member that was given data without a lineage waits, because it takes the others for another ensemble. */
  onForeignVolumeWaits(): void {
    if (this.#isStartKept) this.mark("foreign volume waits after a wrong clock");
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
    for (const { header, txn } of txns) {
      if (txn.type === OpCode.error && txn.err === Code.SESSIONMOVED && header.cxid !== MOVE_XID)
        this.mark("request of a moved session refused");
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
