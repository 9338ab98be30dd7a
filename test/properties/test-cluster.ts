/** A simulated ensemble that a test drives step by step, with library clients and all checkers attached. */
import type { ServerConfig, EnsembleConfig } from "../../core/config.ts";
import { counterOf } from "../../core/base/zxid.ts";
import { Client } from "../../core/client/client.ts";
import { configOf } from "../../core/client/options.ts";
import type { Operation } from "../../core/client/operations.ts";
import type { WatchEvent } from "../../core/client/events.ts";
import { Peer } from "../../core/server/peer/peer.ts";
import { StepChecker } from "../../sim/checkers/steps/step-checker.ts";
import type { EnsembleCheckers } from "../../sim/checkers/all.ts";
import { ensembleCheckers } from "../../sim/checkers/all.ts";
import { majorityOf } from "../../sim/ensemble/electorate.ts";
import { PacketLog } from "../../sim/wire/packet-log.ts";
import type { Port } from "../../sim/wire/packet-log.ts";
import { Ensemble, clientAddressOf } from "../../sim/ensemble/ensemble.ts";
import type { ScheduledFault } from "../../sim/faults/table.ts";
import { FAST_NETWORK } from "../../sim/world/network/network.ts";

export interface TestClusterOptions {
  readonly servers?: number;
  readonly observers?: number;
  readonly seed?: number;
  readonly faults?: readonly ScheduledFault[];
  readonly config?: Partial<ServerConfig>;
  readonly ensemble?: Partial<EnsembleConfig>;
}

/** A client's call. `value` or `error` is set once it has settled. */
export class Pending<T> {
  settled = false;
  value: T | undefined;
  error: string | undefined;
}

/** The limit on any wait, in virtual milliseconds. */
const PATIENCE = 10_000;

export class TestCluster {
  readonly ensemble: Ensemble;
  readonly checkers: EnsembleCheckers;
  readonly violations: string[] = [];
  /** The servers' log lines, as `host: message`. */
  readonly logLines: string[] = [];
  /** The fields of those lines. */
  readonly logFields: [host: string, fields: Readonly<Record<string, unknown>>][] = [];
  #clients = 0;

  constructor(options: TestClusterOptions = {}) {
    const { servers = 3, observers = 0, seed = 1, faults = [] } = options;
    const names = Array.from({ length: servers + observers }, (_, i) => `server${i + 1}`);
    const voters = majorityOf(names.slice(0, servers));
    const report = (invariant, { text }) => void this.violations.push(`${invariant}: ${text}`);
    this.checkers = ensembleCheckers(
      report,
      (host) => this.ensemble.host(host).disk.files(),
      new Set(names),
      () => voters,
    );
    this.ensemble = new Ensemble({
      servers,
      observers,
      seed,
      faults,
      network: { ...FAST_NETWORK, segmentation: "whole", connectTimeout: [200_000, 300_000] },
      config: { preAllocSize: 0, ...options.config },
      ensemble: options.ensemble ?? {},
      listeners: [
        ...this.checkers.observers,
        { fact() {}, log: (host, _, text) => void this.logLines.push(`${host}: ${text}`) },
        { fact() {}, log: (host, _level, _text, fields = {}) => void this.logFields.push([host, fields]) },
      ],
      boot: (config, bootSeed) => new Peer(config, bootSeed),
    });
    StepChecker.attach(this.ensemble, this.checkers.truth, report);
  }

  /** Starts all servers, and waits until one leads and the others follow. */
  static started(options: TestClusterOptions = {}): TestCluster {
    const cluster = new TestCluster(options);
    cluster.ensemble.start();
    cluster.settle();
    return cluster;
  }

  get leader(): string {
    const leader = this.ensemble.leader();
    if (leader === undefined) throw new Error("there is no leader");
    return leader;
  }
  get followers(): string[] {
    const { leader } = this;
    return this.ensemble.voters.filter((name) => name !== leader);
  }

  /** Starts to record the packets on these ports. */
  listen(...ports: readonly Port[]): PacketLog {
    return new PacketLog(ports).listen(this.ensemble.world.network);
  }

  settle(names: readonly string[] = this.ensemble.names): void {
    if (!this.ensemble.settle(PATIENCE, names)) throw new Error("the servers do not settle");
  }
  until(condition: () => boolean, what = "it"): void {
    if (!this.ensemble.until(condition, PATIENCE)) throw new Error(`${what} does not happen`);
  }
  pass(millis: number): void {
    this.ensemble.until(() => false, millis);
  }

  /** A client of these servers, connected. */
  client(...servers: readonly string[]): TestClient {
    const testClient = new TestClient(
      this,
      `client${++this.#clients}`,
      servers.length === 0 ? this.ensemble.names : servers,
    );
    this.until(() => testClient.client.state === "connected", "a connection");
    return testClient;
  }

  /** Waits for a call's result. */
  wait<T>(pending: Pending<T>): T {
    this.until(() => pending.settled, "an answer");
    if (pending.error !== undefined) throw new Error(pending.error);
    return pending.value as T;
  }
  do<T>(testClient: TestClient, operation: Operation<T>): T {
    return this.wait(testClient.ask(operation));
  }

  /** A node's data on one server; undefined if the node does not exist. */
  dataOn(server: string, path: string): string | undefined {
    const tree = (this.ensemble.host(server).actor as Peer).database!.tree;
    const node = tree.find(path);
    return node < 0 ? undefined : String.fromCharCode(...(tree.data(node) ?? []));
  }
  /** Whether all running servers have the same tree and sessions. */
  hasConverged(): boolean {
    const states = this.ensemble.names
      .filter((name) => this.ensemble.host(name).running)
      .map((name) => {
        const { tree, sessions } = (this.ensemble.host(name).actor as Peer).database!;
        const ids = [...sessions.committed()].map(([id]) => id).join();
        return { zxid: tree.lastProcessedZxid, what: `${tree.treeDigest.to53()} ${ids}` };
      });
    // Only the leader has the epoch's first zxid, so that is not compared.
    const zxids = states.filter(({ zxid }) => counterOf(zxid) > 0).map(({ zxid }) => zxid);
    return new Set(zxids).size <= 1 && new Set(states.map(({ what }) => what)).size === 1;
  }
}

export class TestClient {
  readonly name: string;
  readonly client: Client;
  readonly events: WatchEvent[] = [];
  readonly #cluster: TestCluster;

  constructor(cluster: TestCluster, name: string, servers: readonly string[]) {
    this.#cluster = cluster;
    this.name = name;
    const addresses = servers.map(clientAddressOf).join(",");
    const config = configOf(addresses, { sessionTimeout: 1000, reconnectDelayMax: 20, expireLocally: false });
    const sink = { stateChanged() {}, watchFired: (_: unknown, event: WatchEvent) => void this.events.push(event) };
    this.client = new Client(config, cluster.ensemble.world.fork(name).next(), sink);
    cluster.ensemble.world.addHost({ name, boot: () => this.client }).start();
  }

  /** The host that it is connected to. */
  get server(): string {
    return this.client.server!.split(":")[0]!;
  }

  ask<T>(operation: Operation<T>): Pending<T> {
    const pending = new Pending<T>();
    this.#cluster.ensemble.world.host(this.name).run((cx) =>
      this.client.submit(cx, operation, {
        resolve(value) {
          pending.settled = true;
          pending.value = value;
        },
        reject(error) {
          pending.settled = true;
          pending.error = error.code;
        },
      }),
    );
    return pending;
  }
}
