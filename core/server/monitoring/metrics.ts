/**
 * The one table of metrics, under Apache's names. `mntr`, `/commands/monitor`, Prometheus and the manual are all
 * printed from it. A value that this server does not measure is absent. Java: ServerMetrics, registerMetrics.
 */
import type { Millis } from "../../actor.ts";
import { COUNTED_OPS } from "../../pipeline/op-counts.ts";
import type { OpCode } from "../../protocol/op-codes.ts";
import type { ServerState } from "../../pipeline/state.ts";
import type { ServerStats } from "../../pipeline/stats.ts";
import { quantile, Summary } from "../../pipeline/summary.ts";
import type { TreeBytes } from "../../pipeline/tree-bound.ts";
import { treeBoundsOf } from "../../pipeline/tree-bound.ts";
import type { LearnerDescription } from "../../zab/role.ts";
import type { ServerMode } from "../clients/port.ts";
import type { ServerStatus } from "./monitor.ts";
import { epochsLeft, isExpiring, treeCopyBytes } from "./resources.ts";
import { highestCounter } from "./sequence-counters.ts";

type Value = number | Summary;
/** A map holds one value per namespace. Undefined: not applicable now. */
type Reading = Value | ReadonlyMap<string, Value> | undefined;

export interface Metric {
  readonly name: string;
  readonly type: "gauge" | "counter" | "summary";
  readonly help: string;
  readonly read: (status: ServerStatus, now: Millis) => Reading;
}

type ReadServing = (state: ServerState, status: ServerStatus, now: Millis) => Reading;

/** A gauge that has a value only while the server serves. */
function gauge(name: string, help: string, read: ReadServing): Metric {
  return { name, type: "gauge", help, read: (status, now) => status.state && read(status.state, status, now) };
}
/** A gauge that has a value while the server does not serve, too. */
function steadyGauge(name: string, help: string, read: Metric["read"]): Metric {
  return { name, type: "gauge", help, read };
}
function volumeGauge(volume: "snapshot" | "log", amount: "free" | "size", help: string): Metric {
  return steadyGauge(
    `${volume}_volume_${amount}_bytes`,
    `${help} (not in Apache)`,
    ({ config }) => config.description.volumes?.()?.[volume][amount],
  );
}
function boundGauge(name: string, help: string, kind: keyof TreeBytes): Metric {
  return steadyGauge(name, `${help}; absent with maxTreeBytes=0 (not in Apache)`, ({ config }) => {
    const bound = treeBoundsOf(config)[kind];
    return bound === Infinity ? undefined : bound;
  });
}
function leaderGauge(name: string, help: string, read: ReadServing): Metric {
  return gauge(name, `${help} (leader only)`, (state, status, now) =>
    status.mode === "leader" ? read(state, status, now) : undefined,
  );
}
function learners(
  name: string,
  help: string,
  counts: (learner: LearnerDescription, status: ServerStatus) => boolean,
): Metric {
  return leaderGauge(
    name,
    help,
    (_, status) => status.role?.learners.filter((learner) => counts(learner, status)).length,
  );
}
function counter(
  name: string,
  help: string,
  read: Metric["read"] = ({ stats }) => stats.counters.get(name) ?? 0,
): Metric {
  return { name, type: "counter", help, read };
}
function opCounter(name: string, help: string, types: readonly OpCode[]): Metric {
  return counter(`op_count_${name}`, help, ({ stats }) => stats.ops.sumOf(types));
}
function summary(
  name: string,
  help: string,
  read: (stats: ServerStats) => Reading = (stats) => stats.summary(name),
): Metric {
  return { name, type: "summary", help, read: ({ stats }) => read(stats) };
}
function quota(name: string, help: string): Metric {
  return gauge(name, help, ({ tree }) => byNamespace(tree.quotaTotals(), name));
}
function quotaCounter(name: string, help: string): Metric {
  return counter(name, help, ({ stats }) => byNamespace(stats.counters, name));
}
/** The values with keys `NAMESPACE_name`. */
function byNamespace(values: ReadonlyMap<string, number>, name: string): Reading {
  return new Map(
    [...values]
      .filter(([key]) => key.endsWith(`_${name}`))
      .map(([key, value]) => [key.slice(0, -name.length - 1), value]),
  );
}

export const METRICS: readonly Metric[] = [
  gauge("avg_latency", "mean request latency, ms", ({ stats }) => stats.latencies.average),
  gauge("max_latency", "highest request latency, ms", ({ stats }) => stats.latencies.max),
  gauge("min_latency", "lowest request latency, ms", ({ stats }) => stats.latencies.min),
  gauge("packets_received", "packets from clients", ({ stats }) => stats.packetsReceived),
  gauge("packets_sent", "packets to clients", ({ stats }) => stats.packetsSent),
  gauge("num_alive_connections", "open client connections", (_, { port }) => port.connectionCount),
  gauge("outstanding_requests", "requests in process", ({ stats }) => stats.inProcess),
  gauge("uptime", "time in the current role, ms", ({ stats }, _, now) => now - stats.startedAt),
  gauge("znode_count", "nodes", reportedNodeCount),
  gauge("watch_count", "watches", ({ watches }) => watches.count),
  gauge("watch_memory_bytes", "memory of the watch tables (not in Apache)", ({ watches }) => watches.reservedBytes),
  gauge(
    "connection_memory_bytes",
    "bytes of watches, requests and output of all connections (not in Apache)",
    (_, { port }) => port.memoryByConnection().reduce((sum, bytes) => sum + bytes, 0),
  ),
  gauge(
    "max_connection_memory_bytes",
    "bytes of watches, requests and output of the largest connection (not in Apache)",
    (_, { port }) => port.memoryByConnection().reduce((most, bytes) => Math.max(most, bytes), 0),
  ),
  gauge(
    "waiting_writers",
    "connections whose next write waits for room among the writes in flight (not in Apache)",
    (_, { port }) => port.waitingWriters,
  ),
  gauge("ephemerals_count", "ephemeral nodes", ({ tree }) => tree.ephemeralCount),
  gauge("approximate_data_size", "bytes of paths and data", ({ tree }) => tree.approximateDataSize),
  gauge("sequence_counter_max", "highest sequence counter of a parent, or 0 below 2^20 (not in Apache)", ({ tree }) =>
    highestCounter(tree),
  ),
  gauge("open_file_descriptor_count", "open files", ({ config }) => config.description.fileDescriptors?.()?.[0]),
  gauge("max_file_descriptor_count", "open file limit", ({ config }) => config.description.fileDescriptors?.()?.[1]),
  gauge("global_sessions", "sessions of the ensemble", ({ sessions }) => sessions.size),
  gauge("local_sessions", "local sessions", ({ sessions }) => sessions.local.size),
  gauge("last_client_response_size", "last reply, bytes", ({ stats }) => stats.responseSizeLast),
  gauge("max_client_response_size", "largest reply, bytes", ({ stats }) => stats.responseSizeMax),
  gauge("min_client_response_size", "smallest reply, bytes", ({ stats }) => stats.responseSizeMin),
  gauge("auth_failed_count", "failed authentications", ({ stats }) => stats.authFailed),
  gauge("connection_drop_probability", "drop rate of the connection throttle", (_, { port }) => port.dropProbability),
  gauge("outstanding_tls_handshake", "TLS handshakes in progress", ({ config }) =>
    config.description.pendingHandshakes?.(),
  ),
  gauge("quorum_size", "voting members", (_, { view }) => view?.current.voters.length),
  learners("learners", "connected followers and observers", () => true),
  learners("followers", "connected followers", ({ observer }) => !observer),
  learners("synced_followers", "followers in sync", ({ observer, synced }) => synced && !observer),
  learners(
    "synced_non_voting_followers",
    "followers in sync that have no vote",
    ({ id, observer, synced }, { view }) => synced && !observer && !view!.current.isVoter(id),
  ),
  learners("synced_observers", "observers in sync", ({ observer, synced }) => synced && observer),
  learners(
    "lagging_learners",
    "learners whose send queue was full, and that are catching up (not in Apache)",
    ({ lags }) => lags,
  ),
  leaderGauge(
    "pending_syncs",
    "sync requests that wait for a commit or a quorum",
    (_, { role }) => role?.pendingSyncs ?? 0,
  ),
  leaderGauge(
    "leader_uptime",
    "time as leader, ms",
    ({ stats }, { servingSince }, now) => now - (servingSince ?? stats.startedAt),
  ),
  leaderGauge("last_proposal_size", "last proposal, bytes", ({ stats }) => stats.proposalSizeLast),
  leaderGauge("max_proposal_size", "largest proposal, bytes", ({ stats }) => stats.proposalSizeMax),
  leaderGauge("min_proposal_size", "smallest proposal, bytes", ({ stats }) => stats.proposalSizeMin),
  quota("quota_count_limit_per_namespace", "node quota"),
  quota("quota_bytes_limit_per_namespace", "byte quota"),
  quota("quota_count_usage_per_namespace", "nodes under a quota"),
  quota("quota_bytes_usage_per_namespace", "bytes under a quota"),

  steadyGauge(
    "waiting",
    "1 while a member does not serve, or serves only reads; its status says why (not in Apache)",
    (status) => Number(status.waiting !== undefined && (status.state === undefined || status.mode === "read-only")),
  ),
  steadyGauge("two_ensembles", "1 while members have the data of two ensembles (not in Apache)", ({ waiting }) =>
    Number(waiting?.kind === "ensemble"),
  ),
  steadyGauge(
    "loss_accepted_timestamp_seconds",
    "Unix time of the last accepted loss of data, or 0 (not in Apache)",
    ({ acceptedLoss }) => Math.floor((acceptedLoss?.time ?? 0) / 1000),
  ),
  steadyGauge("files_incomplete", "1 while lost files are not written again (not in Apache)", ({ lacksFiles }) =>
    Number(lacksFiles === true),
  ),
  steadyGauge(
    "public_session_passwords",
    "1 while session passwords are public, so that a client can take over another's session (not in Apache)",
    ({ hasPublicPasswords }) => Number(hasPublicPasswords === true),
  ),
  steadyGauge("kept_files_bytes", "size of the files that recoveries have kept (not in Apache)", ({ config }) =>
    config.description.keptBytes?.(),
  ),
  steadyGauge(
    "set_aside_files_bytes",
    "size of the kept files in set-aside directories (not in Apache)",
    ({ config }) => config.description.setAsideBytes?.(),
  ),
  volumeGauge("snapshot", "free", "free space on the volume of dataDir"),
  volumeGauge("snapshot", "size", "size of the volume of dataDir"),
  volumeGauge("log", "free", "free space on the volume of dataLogDir"),
  volumeGauge("log", "size", "size of the volume of dataLogDir"),
  steadyGauge(
    "memory_used_bytes",
    "memory of the process that counts against its limit (not in Apache)",
    ({ config }) => config.description.memory?.()?.used,
  ),
  steadyGauge(
    "memory_limit_bytes",
    "the limit on memory that the process would reach first (not in Apache)",
    ({ config }) => config.description.memory?.()?.limit,
  ),
  steadyGauge(
    "tree_copy_bytes",
    "estimated memory of the tree, and so of a backup's copy of it (not in Apache)",
    treeCopyBytes,
  ),
  boundGauge("tree_limit_bytes", "the size at which the tree stops growing while this server leads", "tree"),
  gauge("acl_bytes", "estimated JavaScript heap of the tree's ACLs (not in Apache)", ({ tree }) => tree.aclBytes),
  boundGauge("acl_limit_bytes", "the size at which the ACLs stop growing while this server leads", "acls"),
  steadyGauge(
    "heap_used_bytes",
    "JavaScript heap in use, without the young generation (not in Apache)",
    ({ config }) => config.description.heap?.().used,
  ),
  steadyGauge(
    "heap_limit_bytes",
    "limit of the JavaScript heap (not in Apache)",
    ({ config }) => config.description.heap?.().limit,
  ),
  steadyGauge(
    "certificates_expiring",
    "certificates that expire soon, or have expired (not in Apache)",
    ({ config }) => config.description.certificates?.().filter(isExpiring).length,
  ),
  steadyGauge(
    "certificate_expiry_seconds",
    "time until the first certificate expires (not in Apache)",
    ({ config }) => {
      const first = config.description.certificates?.()[0];
      return first && Math.floor(first.left / 1000);
    },
  ),
  steadyGauge("epochs_left", "epochs that later leaders can still use (not in Apache)", epochsLeft),

  quotaCounter("quota_exceeded_error_per_namespace", "writes rejected by a hard quota"),
  quotaCounter("quota_exceeded_warning_per_namespace", "writes above a soft or unenforced quota (not in Apache)"),
  counter("looking_count", "elections entered"),
  counter("quit_leading_due_to_disloyal_voter", "step-downs under leader.maxTimeToWaitForEpoch"),
  counter("proposal_count", "proposals made as leader", ({ stats }) => stats.totals.proposals),
  counter("commit_count", "commits made as leader", ({ stats }) => stats.quorumAckLatency.count),
  counter("learner_proposal_received_count", "proposals received", ({ stats }) => stats.totals.proposalsReceived),
  counter("learner_commit_received_count", "commits received", ({ stats }) => stats.totals.commitsReceived),
  counter("diff_count", "learners synced from the log"),
  counter("snap_count", "learners synced with a snapshot"),
  counter("learner_drop_count", "synchronized learners that this server has disconnected as leader (not in Apache)"),
  counter("write_waits_count", "writes that waited for room, here or as a learner's at this leader (not in Apache)"),
  counter("tree_growth_refused_count", "writes refused because the tree is full (not in Apache)"),
  counter("revalidate_count", "sessions revalidated for learners"),
  counter("connection_request_count", "connect requests"),
  counter("connection_revalidate_count", "connect requests that resume a session"),
  counter("election_connections_kept", "clients' connections that stayed open through an election (not in Apache)"),
  counter(
    "election_connections_closed",
    "clients' connections closed because this member's role ended (not in Apache)",
  ),
  counter("connection_rejected", "connections refused by a limit"),
  counter("connection_drop_count", "connections that a client dropped without closing its session"),
  counter("sessionless_connections_expired", "idle connections closed"),
  counter("stale_sessions_expired", "expired sessions"),
  counter("stale_requests_dropped", "stale requests dropped by the throttle"),
  counter("throttled_ops", "requests answered with THROTTLEDOP"),
  counter(
    "slow_requests_count",
    "requests that took at least slowRequestThresholdMs (not in Apache)",
    ({ stats }) => stats.slow.count,
  ),
  counter("large_requests_rejected", "requests above largeRequestMaxBytes"),
  counter("ensemble_auth_success", "clients that named this ensemble"),
  counter("ensemble_auth_fail", "clients that named another ensemble"),
  counter("ensemble_auth_skip", "ensemble checks without a name"),
  counter(
    "unsuccessful_handshake",
    "failed TLS handshakes",
    ({ config }) => config.description.failedHandshakes?.() ?? 0,
  ),
  counter(
    "descriptor_limit_rejected_count",
    "connections refused to keep file descriptors in reserve (not in Apache)",
    ({ config }) => config.description.refusedForDescriptors?.() ?? 0,
  ),
  ...(["log", "audit"] as const).map((kind) =>
    counter(
      `${kind}_lines_dropped_count`,
      `${kind} lines that standard output did not take (not in Apache)`,
      ({ config }) => config.description.droppedLines?.(kind) ?? 0,
    ),
  ),
  counter("bytes_received_count", "bytes from clients", ({ stats }) => stats.totals.bytesReceived),
  counter("response_bytes", "bytes of replies", ({ stats }) => stats.totals.responseBytes),
  counter("watch_bytes", "bytes of watch events", ({ stats }) => stats.totals.watchBytes),
  counter("prep_processor_request_queued", "writes validated", ({ stats }) => stats.totals.prepared),
  counter("outstanding_changes_queued", "node changes prepared", ({ stats }) => stats.totals.changesQueued),
  counter("outstanding_changes_removed", "prepared node changes applied", ({ stats }) => stats.totals.changesRemoved),
  counter("sync_processor_request_queued", "transactions logged", ({ stats }) => stats.batchSize.sum),
  opCounter("total", "all requests that op_count_* counts", Object.values(COUNTED_OPS).flat()),
  ...Object.entries(COUNTED_OPS).map(([name, types]) =>
    opCounter(name, `${name} requests of this server's clients`, types),
  ),
  counter("ttl_node_created_count", "TTL nodes created"),
  counter("ttl_node_deleted_count", "TTL nodes deleted or expired"),
  counter("digest_mismatches_count", "transactions after which the tree digest was wrong"),
  counter("unrecoverable_error_count", "always 0, because such an error ends the process"),
  counter("disk_full_count", "times the log's disk was full (not in Apache)"),
  counter("lost_files_count", "needed files that another process has removed, replaced or added (not in Apache)"),
  counter("repairs_started", "repairs of damaged data from the leader (not in Apache)"),
  counter("repairs_finished", "repairs from the leader that have finished (not in Apache)"),
  counter("histories_set_aside", "times this server set the files of another history aside (not in Apache)"),
  counter("snapshot_error_count", "failed snapshots"),
  counter("snapshot_rate_limited_count", "snapshot commands answered with 429"),
  counter("restore_error_count", "failed restores"),
  counter("restore_rate_limited_count", "restore commands answered with 429"),

  summary("readlatency", "read latency, ms"),
  summary("updatelatency", "write latency, ms"),
  summary("fsynctime", "fsync of the log, ms"),
  summary("sync_processor_batch_size", "transactions per fsync"),
  summary("sync_processor_queue_size", "transactions waiting when an fsync ends"),
  summary("quorum_ack_latency", "from the leader's receipt of a write to its quorum, ms"),
  summary("proposal_latency", "from proposal to receipt by this learner, ms"),
  summary("proposal_ack_creation_latency", "from proposal until durable here, ms"),
  summary("commit_propagation_latency", "from proposal until this learner has the commit, ms"),
  summary("propagation_latency", "from proposal until applied here, ms"),
  summary("snapshottime", "writing a snapshot, ms"),
  summary("restore_time", "a restore, ms"),
  summary("dbinittime", "recovery at start, ms"),
  summary("startup_snap_load_time", "loading the snapshot at start, ms"),
  summary("startup_txns_loaded", "transactions replayed at start"),
  summary("election_time", "an election, ms"),
  summary("follower_sync_time", "from election until serving as follower, ms"),
  summary("observer_sync_time", "from election until serving as observer, ms"),
  summary("unavailable_time", "time without serving, ms"),
  summary("leader_unavailable_time", "time without serving before leading, ms"),
  summary("connection_token_deficit", "tokens missing from the throttle's bucket at a connect"),
  summary("node_created_watch_count", "watches fired by a create"),
  summary("node_deleted_watch_count", "watches fired by a delete"),
  summary("node_changed_watch_count", "watches fired by a data change"),
  summary("node_children_watch_count", "watches fired by a change of children"),
  summary("read_per_namespace", "bytes read", (stats) => stats.reads.all),
  summary("write_per_namespace", "bytes written", (stats) => stats.writes.all),
  summary("event_loop_lag_ms", "lateness of a timer, sampled every 100 ms (not in Apache)"),
];

const PERCENTILES = { p50: 0.5, p95: 0.95, p99: 0.99, p999: 0.999 };
const HAS_PERCENTILES = /latency$|^fsynctime$|^event_loop/;
/** Java prints these as doubles. */
const IS_DECIMAL = /^avg_|^connection_drop_probability$/;
/** Java: QuorumPeer.getDetailedPeerState. */
const PEER_STATES: Readonly<Record<Exclude<ServerMode, "standalone">, string>> = {
  leader: "leading - broadcast",
  follower: "following - broadcast",
  observer: "observing - broadcast",
  "read-only": "looking",
};

/** The values of a metric, each with its namespace if it has one. */
export function samplesOf(
  metric: Metric,
  status: ServerStatus,
  now: Millis,
): [key: string | undefined, value: Value][] {
  const reading = metric.read(status, now);
  return typeof reading === "number" || reading instanceof Summary ? [[undefined, reading]] : [...(reading ?? [])];
}

/** All metrics as the flat keys of `mntr` and `/commands/monitor`. */
export function* monitorValues(status: ServerStatus, now: Millis): Iterable<[key: string, value: string | number]> {
  yield ["version", status.config.description.version];
  yield ["server_state", status.mode];
  if (status.mode !== "standalone") yield ["peer_state", PEER_STATES[status.mode]];
  for (const metric of METRICS) {
    for (const [key, value] of samplesOf(metric, status, now)) {
      // Parsers of mntr split lines at white space.
      const name = key === undefined ? metric.name : `${key.replace(/\s/g, "_")}_${metric.name}`;
      if (typeof value === "number") {
        yield [name, value];
        continue;
      }
      const { average: avg, min, max, count: cnt, sum, buckets } = value;
      for (const [prefix, part] of Object.entries({ avg, min, max, cnt, sum })) yield [`${prefix}_${name}`, part];
      if (!HAS_PERCENTILES.test(metric.name)) continue;
      for (const [prefix, q] of Object.entries(PERCENTILES))
        yield [`${prefix}_${name}`, Math.max(min, quantile(buckets, q) || 0)];
    }
  }
}

/** `mntr`. Java: MonitorCommand. */
export function metricLines(status: ServerStatus, now: Millis): string {
  return Array.from(
    monitorValues(status, now),
    ([key, value]) => `zk_${key}\t${IS_DECIMAL.test(key) ? formatAverage(Number(value)) : value}\n`,
  ).join("");
}

/** As Java prints a double: at least one decimal, and here at most four. */
export function formatAverage(value: number): string {
  const rounded = Math.round(value * 10_000) / 10_000;
  return Number.isInteger(rounded) ? `${rounded}.0` : String(rounded);
}

/** Apache stores the root under two names and counts both. */
export function reportedNodeCount(state: ServerState): number {
  return state.tree.nodeCount + 1;
}
