/** Checks every value of `mntr` after a known workload. A value that the workload does not explain must be zero. */
import type { Zxid } from "../../../core/base/zxid.ts";
import { epochOf } from "../../../core/base/zxid.ts";
import { DEFAULT_SERVER_CONFIG } from "../../../core/config.ts";
import { Code } from "../../../core/protocol/codes.ts";
import { STAT_BYTES, readStat } from "../../../core/protocol/data.ts";
import { EventType } from "../../../core/protocol/headers.ts";
import type { Request } from "../../workload/steps.ts";
import type { ProbeConnection } from "../connection.ts";
import { DELIVERY } from "../connection.ts";
import { ProbeFailure, expectBetween, expectEqual } from "../expect.ts";
import { jute, sized } from "../jute.ts";
import type { Testbed } from "./testbed.ts";
import { SETTLING } from "./testbed.ts";
import { pick } from "../../base/random.ts";

type Expected = number | readonly [number, number];

export function probeMetrics(bed: Testbed): void {
  const began = bed.host.now;
  const description = {
    ...DEFAULT_SERVER_CONFIG.description,
    fileDescriptors: () => [3, 4] as const,
    failedHandshakes: () => 5,
    pendingHandshakes: () => 6,
    refusedForDescriptors: () => 7,
    droppedLines: (kind: string) => (kind === "log" ? 8 : 9),
  };
  // Above 64 ms the histograms are approximate.
  bed.restart({ description, flushDelay: pick(bed.prng, [0, 66]) });
  const { mode, ensemble } = bed;
  const [leads, learns] = [mode === "leader", mode === "follower" || mode === "observer"];
  const elapsed = (): Expected => [0, bed.host.now - began + DELIVERY];
  let found = bed.metrics();
  const unchecked = new Set<string>();
  const valueOf = (key: string): number => {
    unchecked.delete(key);
    return Number(found.get(key));
  };
  const expect = (values: Readonly<Record<string, Expected>>): void => {
    for (const [key, value] of Object.entries(values))
      expectBetween(`zk_${key}`, valueOf(key), ...(typeof value === "number" ? ([value, value] as const) : value));
  };
  const expectSummary = (name: string, count: Expected, each: Expected): void => {
    expect({ [`cnt_${name}`]: count });
    const [n = 0, min = 0, max = 0, sum = 0] = ["cnt", "min", "max", "sum"].map((part) =>
      Number(found.get(`${part}_${name}`)),
    );
    if (n === 0) return;
    expect({
      [`min_${name}`]: each,
      [`max_${name}`]: each,
      [`sum_${name}`]: [max + (n - 1) * min, min + (n - 1) * max],
      [`avg_${name}`]: [sum / n - 1e-4, sum / n + 1e-4],
    });
    if (!/latency|fsynctime/.test(name)) return;
    // With fewer than 20 values, the high percentiles equal the maximum, to the histogram's precision.
    expect({ [`p50_${name}`]: [min, Math.min(max, (2 * sum) / n)] });
    for (const part of ["p95", "p99", "p999"]) expect({ [`${part}_${name}`]: [max * 0.96, max] });
  };

  for (const name of ["dbinittime", "startup_snap_load_time", "snapshottime"]) expectSummary(name, 1, elapsed());
  expectSummary("startup_txns_loaded", 1, [4, Infinity]);
  expect({ looking_count: mode === "standalone" ? 0 : [1, 9] });
  expectSummary("election_time", valueOf("looking_count"), elapsed());
  expectSummary("unavailable_time", Number(leads || learns), elapsed());
  expectSummary("leader_unavailable_time", Number(leads), elapsed());
  for (const kind of ["follower", "observer"]) expectSummary(`${kind}_sync_time`, Number(mode === kind), elapsed());

  bed.session().closeSession();
  bed.host.wait(SETTLING);
  bed.word("srst");
  const data = 1 + bed.prng.below(200);
  const { client, events } = runWorkload(bed, data);
  const [txns, reads, changes] = [7, 6, 9];
  found = bed.metrics();
  for (const key of found.keys()) if (!/^(version|server_state|peer_state)$/.test(key)) unchecked.add(key);
  const state = { leader: "leading", follower: "following", observer: "observing" }[mode];
  expectEqual("zk_peer_state", found.get("peer_state"), state && `${state} - broadcast`);
  expectEqual("zk_version", found.get("version"), DEFAULT_SERVER_CONFIG.description.version);
  const replies = client.frameLengths.filter((_, i) => !events.includes(i));
  const watchBytes = 72 + "/m".length;
  const configBytes = readStat(client.call({ op: "exists", path: "/zookeeper/config" })).dataLength;
  expect({
    // The counts include the mntr request itself and the reply to srst.
    packets_received: replies.length + 1,
    packets_sent: replies.length + events.length + 1,
    bytes_received_count: client.bytesSent - sized(0, 0, "/zookeeper/config", false).length + 4,
    response_bytes: replies.reduce((sum, length) => sum + length),
    watch_bytes: events.length * jute(0, 0n, 0, 0, 0, "/m").length + "/e".length,
    last_client_response_size: replies.at(-1)!,
    min_client_response_size: Math.min(...replies),
    max_client_response_size: Math.max(...replies),
    num_alive_connections: 2,
    open_file_descriptor_count: 3,
    max_file_descriptor_count: 4,
    unsuccessful_handshake: 5,
    outstanding_tls_handshake: 6,
    descriptor_limit_rejected_count: 7,
    log_lines_dropped_count: 8,
    audit_lines_dropped_count: 9,
    connection_request_count: 1,
    global_sessions: 1,
    // The testbed has secretSessionPasswords=false.
    public_session_passwords: 1,
    znode_count: 7,
    ephemerals_count: 1,
    watch_count: 1,
    watch_memory_bytes: [watchBytes, 1024],
    max_connection_memory_bytes: watchBytes,
    connection_memory_bytes: watchBytes + "mntr".length,
    approximate_data_size: "//zookeeper/zookeeper/quota/zookeeper/config/m/m/f".length + configBytes + data,
    // The open ACL, and that of /zookeeper/config.
    acl_bytes: 2 * (256 + 128 + 3 * "worldanyone".length),
    tree_copy_bytes: valueOf("approximate_data_size") + 6 * 250 + valueOf("acl_bytes"),
    epochs_left: 2 ** 21 - 1 - epochOf(client.zxid as Zxid),
    uptime: [SETTLING, bed.host.now - began + DELIVERY],
    sync_processor_request_queued: txns,
    max_latency: Math.max(valueOf("max_updatelatency"), valueOf("max_readlatency")),
    avg_latency: [
      valueOf("sum_updatelatency") / (txns + reads) - 1e-4,
      (valueOf("sum_updatelatency") + valueOf("sum_readlatency")) / (txns + reads) + 1e-4,
    ],
  });
  expect({
    // The failed delete does not count.
    op_count_total: txns - 1 + reads,
    op_count_create_session: 1,
    op_count_create: 2,
    op_count_set_data: 1,
    op_count_delete: 1,
    op_count_multi: 1,
    op_count_exists: 2,
    op_count_get_data: 1,
    op_count_get_children: 2,
    op_count_sync: 1,
  });
  expectSummary("connection_token_deficit", 1, 0);
  expectSummary("updatelatency", txns, [0, 2 * SETTLING]);
  expectSummary("readlatency", reads, [0, DELIVERY]);
  expectSummary("fsynctime", txns, [0, 2 * SETTLING]);
  for (const name of ["batch", "queue"]) expectSummary(`sync_processor_${name}_size`, txns, 1);
  for (const kind of ["created", "deleted", "changed", "children"]) expectSummary(`node_${kind}_watch_count`, 1, 1);
  expectSummary("m_write_per_namespace", 5, [2, data + 4]);
  expectSummary("m_read_per_namespace", 4, [STAT_BYTES + 2, STAT_BYTES + data + 4]);
  expect({ sum_m_write_per_namespace: 16 + 2 * data, sum_m_read_per_namespace: 4 * STAT_BYTES + 11 + data });
  // These compare the leader's wall clock with this server's, and skip negative values.
  const wallOf = (name: string): number => ensemble.host(name).clock.wall(ensemble.world.now);
  const skew = wallOf(bed.server) - wallOf(bed.leader);
  for (const name of ["propagation", "proposal_ack_creation", ...(learns ? ["proposal", "commit_propagation"] : [])])
    expectSummary(
      `${name}_latency`,
      [skew > 2 || !learns ? txns : 0, txns],
      [Math.max(0, skew - 2), skew + 2 * SETTLING],
    );
  if (learns) expect({ learner_proposal_received_count: txns, learner_commit_received_count: txns });
  else
    expect({
      prep_processor_request_queued: txns,
      outstanding_changes_queued: changes,
      outstanding_changes_removed: changes,
    });
  const [servers, voters] = [ensemble.names.length, ensemble.voters.length];
  if (leads || learns) expect({ quorum_size: voters });
  expectEqual("whether zk_pending_syncs is there", found.has("pending_syncs"), leads);
  if (leads) {
    const sizes = Array.from({ length: txns }, (_, i) => bed.truth.payloads.get(client.zxid - i)!.length);
    expect({
      learners: servers - 1,
      followers: voters - 1,
      synced_followers: voters - 1,
      synced_observers: servers - voters,
      leader_uptime: [SETTLING, valueOf("uptime")],
      proposal_count: txns,
      commit_count: txns,
      last_proposal_size: sizes[0]!,
      min_proposal_size: Math.min(...sizes),
      max_proposal_size: Math.max(...sizes),
    });
    expectSummary("quorum_ack_latency", txns, [0, 2 * SETTLING]);
  }
  for (const key of unchecked) {
    if (!/^[a-z].*[^_]$/.test(key)) throw new ProbeFailure(`mntr has the key zk_${key}`);
    expect({ [key]: 0 });
  }
}

/** One request at a time, each with an fsync of its own. `events`: which of the client's frames were watch events. */
function runWorkload(bed: Testbed, data: number): { client: ProbeConnection; events: number[] } {
  const client = bed.session();
  const events: number[] = [];
  const write = (request: Request, event?: readonly [type: number, path: string], code?: number): void => {
    bed.host.wait(SETTLING);
    client.send(request);
    if (event !== undefined) {
      events.push(client.frameLengths.length);
      client.expectEvent(...event);
    }
    client.expectReply(request.op, code);
  };
  const [path, watch] = ["/m", true];
  client.call({ op: "exists", path, watch }, Code.NONODE);
  write({ op: "create", path, data }, [EventType.nodeCreated, path]);
  client.call({ op: "getData", path, watch });
  write({ op: "setData", path, data }, [EventType.nodeDataChanged, path]);
  client.call({ op: "getChildren", path, watch });
  write({ op: "create", path: "/m/e" }, [EventType.nodeChildrenChanged, path]);
  client.call({ op: "exists", path: "/m/e", watch });
  write({ op: "delete", path: "/m/e" }, [EventType.nodeDeleted, "/m/e"]);
  write({ op: "delete", path, version: 9 }, undefined, Code.BADVERSION);
  write({ op: "multi", ops: [{ op: "create", path: "/m/f", mode: "ephemeral" }] });
  client.call({ op: "sync", path });
  client.call({ op: "getChildren", path, watch });
  bed.host.wait(SETTLING);
  return { client, events };
}
