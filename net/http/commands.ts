/**
 * The AdminServer's monitoring commands, with the fields of Apache 3.9 (Java: Commands). The first argument lists a
 * command's name and aliases. A `serving` command needs a server that is serving; an `always` command does not.
 */
import fs from "node:fs/promises";
import path from "node:path";
import type { Address } from "../../core/actor.ts";
import { counterOf, epochOf, formatZxid, zxidHex } from "../../core/base/zxid.ts";
import type { ClientLink } from "../../core/server/clients/connection.ts";
import { lastOperation } from "../../core/server/monitoring/connection-line.ts";
import { isReadOnly, sessionOf } from "../../core/server/monitoring/four-letter-words.ts";
import { monitorValues, reportedNodeCount } from "../../core/server/monitoring/metrics.ts";
import { DIGEST_VERSION } from "../../core/tree/digest.ts";
import { isFileKey } from "../config/system-properties.ts";
import { monotonicNow } from "../host/host.ts";
import { inTurn } from "../host/in-turn.ts";
import { joinAddress, splitAddress } from "../host/tcp.ts";
import { always, privileged, serving } from "./command.ts";
import type { Call, Command, Fields, ServingCall } from "./command.ts";
import { Entries, mapLazily } from "./json.ts";
import { maySeePaths, namesNode, showingPaths } from "./paths.ts";

export const COMMANDS: readonly Command[] = [
  serving("configuration conf config", ({ config, instance }) => ({
    client_port: instance.host.portOf("client") ?? -1,
    data_dir: path.join(config.description.dataDir, "version-2"),
    data_log_dir: path.join(config.description.dataLogDir, "version-2"),
    tick_time: config.tickTime,
    max_client_cnxns: config.maxClientCnxns,
    min_session_timeout: config.minSessionTimeout,
    max_session_timeout: config.maxSessionTimeout,
    server_id: config.serverId,
    client_port_listen_backlog: config.description.clientPortListenBacklog,
  })),
  privileged(
    serving("connection_stat_reset crst", ({ port }) => {
      for (const link of port.links()) link.resetStats();
      return {};
    }),
  ),
  serving("connections cons", (call) => connections(call, (link) => ({ ...connection(link), ...session(link) }))),
  serving("dirs", async ({ config: { description } }) => ({
    datadir_size: await sizeOf(description.dataDir),
    logdir_size: await sizeOf(description.dataLogDir),
  })),
  showingPaths(
    serving("dump", ({ state: { sessions, tree } }) => ({
      expiry_time_to_session_ids: new Map(sessions.deadlines()),
      session_id_to_ephemeral_paths: new Entries(
        mapLazily([...tree.sessionsWithEphemerals()], (id) => [id, tree.listEphemerals(id)]),
      ),
    })),
  ),
  always("environment env envi", ({ config }) => Object.fromEntries(config.description.environment)),
  always("get_trace_mask gtmk", ({ trace }) => ({ tracemask: trace.mask })),
  serving("hash", ({ state }) => ({
    digests: state.tree.digestLog.entries.map(({ zxid, digest }) => ({
      zxid,
      digest: digest.toBigInt(),
      digest_version: DIGEST_VERSION,
    })),
  })),
  serving("initial_configuration icfg", ({ instance }) => ({
    initial_configuration: instance.config.properties
      .map(({ key, value, variable }) => (variable ? "" : `${key}=${value}\n`))
      .join(""),
  })),
  serving("is_read_only isro", (call) => ({ read_only: isReadOnly(call) })),
  serving("last_snapshot lsnp", ({ stats: { lastSnapshot: last } }) => ({
    zxid: last === undefined ? "ffffffffffffffff" : zxidHex(last.zxid),
    timestamp: last === undefined ? -1 : Math.floor(last.wall / 1000),
  })),
  serving("leader lead", ({ mode, role, view }) => {
    if (role?.leader === undefined) return { error: "server is not initialized" };
    const hosts = view!.quorumAddressesOf(role.leader).map((address) => splitAddress(address).host);
    return { is_leader: mode === "leader", leader_id: role.leader, leader_ip: hosts.join("|") };
  }),
  serving("monitor mntr", (call) => {
    const values = [...monitorValues(call, monotonicNow())];
    return Object.fromEntries(maySeePaths(call) ? values : values.filter(([key]) => !namesNode(key)));
  }),
  // No packet counts are kept per observer, so there is nothing to reset.
  privileged(serving("observer_connection_stat_reset orst", () => ({}))),
  serving("observers obsr", ({ role }) => {
    const synced = role?.learners.filter((learner) => learner.observer && learner.synced) ?? [];
    return { synced_observers: synced.length, observers: synced.map(({ id }) => ({ sid: id })) };
  }),
  serving("ruok", () => ({})),
  serving("server_stats srvr", serverStats),
  privileged(
    always("set_trace_mask stmk", ({ query, trace }) => {
      const given = query.get("traceMask");
      const mask = given !== null && /^[+-]?\d{1,19}$/.test(given) ? BigInt(given) : undefined;
      if (mask !== undefined && mask === BigInt.asIntN(64, mask)) return { tracemask: (trace.mask = mask) };
      return { error: `setTraceMask requires long traceMask argument${given === null ? "" : `, got ${given}`}` };
    }),
  ),
  privileged(
    serving("stat_reset srst", ({ stats }) => {
      stats.reset();
      return {};
    }),
  ),
  serving("stats stat", async (call) => ({ ...(await serverStats(call)), ...connections(call, connection) })),
  always("system_properties sysp", ({ instance }) => {
    const properties = instance.config.properties.filter(({ key }) => !isFileKey(key));
    return Object.fromEntries(
      properties.map(({ key, value, variable }) => [variable ? key : `zookeeper.${key}`, value]),
    );
  }),
  serving("voting_view", ({ view }) => {
    const voters = [...(view?.current.members.values() ?? [])].filter(({ role }) => role === "participant");
    const entries = voters.map((member): [number, Fields] => [
      member.id,
      {
        server_addresses: member.quorumAddresses,
        election_addresses: member.electionAddresses,
        client_address: member.clientAddress ?? "",
        learner_type: member.role,
      },
    ]);
    return { current_config: new Map(entries) };
  }),
  serving("watch_summary wchs", ({ state: { watches } }) => ({
    num_connections: watches.dataWatchers,
    num_paths: watches.dataPaths,
    num_total_watches: watches.dataWatches,
  })),
  showingPaths(
    serving("watches wchc", ({ state: { watches } }) => ({
      session_id_to_watched_paths: new Entries(
        mapLazily(watches.dataByWatcher(), ([watcher, paths]) => [sessionOf(watcher), paths]),
      ),
    })),
  ),
  showingPaths(
    serving("watches_by_path wchp", ({ state: { watches } }) => ({
      path_to_session_ids: new Entries(
        mapLazily(watches.dataByPath(), ([node, watchers]) => [node, watchers.map(sessionOf)]),
      ),
    })),
  ),
  always("zabstate", zabState),
];

async function serverStats({ config: { description }, mode, port, state, stats }: ServingCall): Promise<Fields> {
  const sizes = (of: "response" | "proposal"): Fields => ({
    last_buffer_size: stats[`${of}SizeLast`],
    min_buffer_size: stats[`${of}SizeMin`],
    max_buffer_size: stats[`${of}SizeMax`],
  });
  return {
    version: description.version,
    read_only: mode === "read-only",
    server_stats: {
      packets_sent: stats.packetsSent,
      packets_received: stats.packetsReceived,
      fsync_threshold_exceed_count: stats.counters.get("fsync_threshold_exceed_count") ?? 0,
      client_response_stats: sizes("response"),
      provider_null: false,
      uptime: monotonicNow() - stats.startedAt,
      server_state: mode,
      outstanding_requests: stats.inProcess,
      min_latency: stats.latencies.min,
      avg_latency: stats.latencies.average,
      max_latency: stats.latencies.max,
      last_processed_zxid: state.tree.lastProcessedZxid,
      num_alive_client_connections: port.connectionCount,
      auth_failed_count: stats.authFailed,
      non_mtlslocal_conn_count: stats.counters.get("non_mtls_local_conn_count") ?? 0,
      non_mtlsremote_conn_count: stats.counters.get("non_mtls_remote_conn_count") ?? 0,
      data_dir_size: await sizeOf(description.dataDir),
      log_dir_size: await sizeOf(description.dataLogDir),
    },
    client_response: sizes("response"),
    proposal_stats: mode === "leader" ? sizes("proposal") : undefined,
    node_count: reportedNodeCount(state),
  };
}

function zabState({ view, state, mode, role, instance }: Call): Fields {
  if (view === undefined || role === undefined || state === undefined) return { voting: false, zabstate: "" };
  const own = view.current.members.get(view.myId);
  const zxid = state.tree.shownZxid;
  const clientPort = instance.host.portOf("client");
  return {
    myid: view.myId,
    is_leader: mode === "leader",
    quorum_address: addresses(own?.quorumAddresses),
    election_address: addresses(own?.electionAddresses),
    client_address:
      clientPort === undefined ? null : joinAddress(instance.config.clientPortAddress ?? "0.0.0.0", clientPort),
    voting: view.current.isVoter(view.myId),
    last_zxid: formatZxid(zxid),
    zab_epoch: epochOf(zxid),
    zab_counter: counterOf(zxid),
    zabstate: "broadcast",
  };
}

/** Java: MultipleAddresses, without the fields that need an ICMP probe. */
function addresses(all: readonly Address[] = []): Fields {
  const split = all.map(splitAddress);
  return {
    empty: all.length === 0,
    one: all[0],
    all_addresses: all,
    wildcard_addresses: split.map(({ port }) => joinAddress("0.0.0.0", port)),
    all_host_strings: [...new Set(split.map(({ host }) => host))],
    all_ports: [...new Set(split.map(({ port }) => port))],
  };
}

function connections({ port }: Call, describe: (link: ClientLink) => Fields): Fields {
  const links = [...port.links()];
  return {
    connections: mapLazily(
      links.filter(({ secure }) => !secure),
      describe,
    ),
    secure_connections: mapLazily(
      links.filter(({ secure }) => secure),
      describe,
    ),
  };
}

function connection(link: ClientLink): Fields {
  return {
    remote_socket_address: link.remote,
    interest_ops: link.paused ? 4 : 1,
    outstanding_requests: link.outstanding,
    packets_received: link.packetsReceived,
    packets_sent: link.packetsSent,
  };
}

function session(link: ClientLink): Fields {
  return {
    session_id: link.session,
    last_operation: lastOperation(link),
    established: link.established,
    session_timeout: link.timeout,
    last_cxid: link.lastCxid,
    last_zxid: link.lastZxid,
    last_response_time: link.lastResponseAt,
    last_latency: link.lastLatency,
    min_latency: link.latencyMin === Infinity ? 0 : link.latencyMin,
    avg_latency: link.latencyAverage,
    max_latency: link.latencyMax,
  };
}

async function sizeOf(root: string): Promise<number> {
  const directory = path.join(root, "version-2");
  let total = 0;
  // A file may be purged meanwhile.
  for (const name of await inTurn(root, () => fs.readdir(directory)))
    total += (await inTurn(root, () => fs.stat(path.join(directory, name))).catch(() => undefined))?.size ?? 0;
  return total;
}
