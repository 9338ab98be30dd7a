/** What a server measures. Java: ServerStats, ServerMetrics. */
import type { Millis } from "../actor.ts";
import type { Zxid } from "../base/zxid.ts";
import type { Txn, TxnHeader } from "../protocol/txns.ts";
import { OpCounts } from "./op-counts.ts";
import { SlowLog } from "./slow-log.ts";
import { NAMESPACE_LENGTH_MAX, NAMESPACES_MAX, NamespaceSummaries, Summary, detached } from "./summary.ts";

/** Counters on the path of every request: fields, to save a lookup by name. */
export class Totals {
  bytesReceived = 0;
  responseBytes = 0;
  watchBytes = 0;
  prepared = 0;
  changesQueued = 0;
  changesRemoved = 0;
  proposals = 0;
  proposalsReceived = 0;
  commitsReceived = 0;
}

export interface SnapshotInfo {
  readonly zxid: Zxid;
  readonly size: number;
  readonly startedAt: Millis;
  /** When it was finished. */
  readonly wall: Millis;
}

/** The metric names, indexed by event type minus 1. */
const WATCH_SUMMARIES = ["created", "deleted", "changed", "children"].map((kind) => `node_${kind}_watch_count`);

export class ServerStats {
  // Reset with each new role

  startedAt: Millis = 0;
  authFailed = 0;
  packetsReceived = 0;
  packetsSent = 0;
  latencies: Summary = new Summary();
  responseSizeLast = -1;
  responseSizeMin = -1;
  responseSizeMax = -1;
  /** Bytes of txns as a leader proposes them. */
  proposalSizeLast = -1;
  proposalSizeMin = -1;
  proposalSizeMax = -1;

  // Kept for the life of the process

  /** Requests in the pipeline: received, not yet answered. */
  inProcess = 0;
  readonly counters: Map<string, number> = new Map();
  /** The namespaces that have counters. */
  readonly #namespaces = new Set<string>();
  readonly summaries: Map<string, Summary> = new Map();
  readonly totals: Totals = new Totals();
  /** @internal */
  readonly ops: OpCounts = new OpCounts();
  readonly reads: NamespaceSummaries = new NamespaceSummaries();
  readonly writes: NamespaceSummaries = new NamespaceSummaries();
  readonly batchSize: Summary = this.summary("sync_processor_batch_size");
  readonly quorumAckLatency: Summary = this.summary("quorum_ack_latency");
  readonly proposalLatency: Summary = this.summary("proposal_latency");
  readonly durableLatency: Summary = this.summary("proposal_ack_creation_latency");
  readonly commitLatency: Summary = this.summary("commit_propagation_latency");
  readonly applyLatency: Summary = this.summary("propagation_latency");
  readonly readLatency: Summary = this.summary("readlatency");
  readonly updateLatency: Summary = this.summary("updatelatency");
  /** Watch events sent since the last {@link watchesFired}, by event type. */
  readonly watchEvents: number[] = [0, 0, 0, 0, 0];
  lastSnapshot: SnapshotInfo | undefined;
  /** Set while a backup is taken. The txn's data is valid only during the call. */
  onApplied: ((header: TxnHeader, txn: Txn) => void) | undefined;

  readonly slow: SlowLog;

  constructor(slowRequestThreshold: Millis = 0) {
    this.slow = new SlowLog(slowRequestThreshold);
  }

  /** One change of the tree has fired its watches. */
  watchesFired(): void {
    const events = this.watchEvents;
    for (let type = 1; type < events.length; type++) {
      if (events[type]! > 0) this.observe(WATCH_SUMMARIES[type - 1]!, events[type]!);
      events[type] = 0;
    }
  }

  /** A request was answered. `updates`: it became a txn, even an error txn. */
  latency(value: Millis, updates: boolean): void {
    this.latencies.add(value);
    (updates ? this.updateLatency : this.readLatency).add(value);
  }

  responseSize(bytes: number): void {
    this.responseSizeLast = bytes;
    this.totals.responseBytes += bytes;
    if (this.responseSizeMin < 0 || bytes < this.responseSizeMin) this.responseSizeMin = bytes;
    if (bytes > this.responseSizeMax) this.responseSizeMax = bytes;
  }

  proposalSize(bytes: number): void {
    this.proposalSizeLast = bytes;
    this.totals.prepared++;
    if (this.proposalSizeMin < 0 || bytes < this.proposalSizeMin) this.proposalSizeMin = bytes;
    if (bytes > this.proposalSizeMax) this.proposalSizeMax = bytes;
  }

  count(name: string, by = 1): void {
    this.counters.set(name, (this.counters.get(name) ?? 0) + by);
  }

  /** Counts `NAMESPACE_name`, unless the namespace is beyond the limits on their number and length. */
  countIn(namespace: string, name: string): void {
    if (namespace.length > NAMESPACE_LENGTH_MAX) return;
    if (this.#namespaces.size < NAMESPACES_MAX) this.#namespaces.add(detached(namespace));
    if (this.#namespaces.has(namespace)) this.count(`${detached(namespace)}_${name}`);
  }

  /** One more value of `name`, for `zk_avg_…`, `zk_max_…` and so on. */
  observe(name: string, value: number): void {
    this.summary(name).add(value);
  }

  summary(name: string): Summary {
    let summary = this.summaries.get(name);
    if (summary === undefined) this.summaries.set(name, (summary = new Summary()));
    return summary;
  }

  /** The server starts, or takes another role (Java: each ZooKeeperServer has a ServerStats of its own). */
  begin(now: Millis): void {
    this.startedAt = now;
    this.authFailed = 0;
    this.#forget();
  }

  recovered(txnsReplayed: number, snapshotLoadTime: Millis | undefined): void {
    this.observe("startup_txns_loaded", txnsReplayed);
    if (snapshotLoadTime !== undefined) this.observe("startup_snap_load_time", snapshotLoadTime);
  }

  /** For the four-letter word `srst`. */
  reset(): void {
    this.#forget();
    this.counters.clear();
    this.#namespaces.clear();
    this.slow.count = 0;
    Object.assign(this.totals, new Totals());
    for (const each of [...this.summaries.values(), this.reads, this.writes, this.ops]) each.reset();
  }

  #forget(): void {
    this.packetsReceived = 0;
    this.packetsSent = 0;
    this.latencies = new Summary();
    this.responseSizeLast = this.responseSizeMin = this.responseSizeMax = -1;
    this.proposalSizeLast = this.proposalSizeMin = this.proposalSizeMax = -1;
  }
}
