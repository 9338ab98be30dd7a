/** Three simulated members that begin with old data. TestCluster's checkers need a history from its first txn. */
import { expect } from "vitest";
import { Peer } from "../../core/server/peer/peer.ts";
import { Ensemble } from "../../sim/ensemble/ensemble.ts";
import { FAST_NETWORK } from "../../sim/world/network/network.ts";
import { TestClient } from "./test-cluster.ts";

export class OldEnsemble {
  readonly ensemble: Ensemble;

  constructor(files: ReadonlyMap<string, Uint8Array>, seed = 1, config = {}) {
    this.ensemble = new Ensemble({
      servers: 3,
      seed,
      network: { ...FAST_NETWORK, connectTimeout: [20_000, 30_000] },
      config: { preAllocSize: 0, minSessionTimeout: 60_000, maxSessionTimeout: 60_000, ...config },
      boot: (settings, bootSeed) => new Peer(settings, bootSeed),
    });
    for (const { disk } of this.hosts) for (const [name, bytes] of files) disk.put(name, bytes.slice());
    this.start();
  }

  get hosts() {
    return this.ensemble.names.map((name) => this.ensemble.host(name));
  }

  /** Starts the members that are down, and waits until all serve. */
  start() {
    this.ensemble.start();
    expect(this.ensemble.settle(20_000), JSON.stringify(this.hosts.map(({ exit }) => exit))).toBe(true);
  }

  empty({ name, disk }) {
    this.ensemble.crash(name);
    for (const file of disk.names()) disk.put(file, undefined);
  }

  until(condition: () => boolean) {
    expect(this.ensemble.until(condition, 50_000), String(condition)).toBe(true);
  }

  client(name: string) {
    return new TestClient(this, name, this.ensemble.names);
  }

  /** Sends all operations before the first is answered. */
  pipeline(from: TestClient, operations) {
    this.until(() => from.client.state === "connected");
    const calls = operations.map((operation) => from.ask(operation));
    this.until(() => calls.every(({ settled }) => settled));
    return calls;
  }
}
