/** Simulated servers with ZooKeeper's default election timeouts, roles that time out after a second, and instant disks. */
import type { Zxid } from "../../../core/base/zxid.ts";
import { DEFAULT_ENSEMBLE_CONFIG } from "../../../core/config.ts";
import type { QuorumConfig } from "../../../core/quorum/config.ts";
import { Peer } from "../../../core/server/peer/peer.ts";
import { Ensemble } from "../../../sim/ensemble/ensemble.ts";
import { nameOf } from "../../../sim/base/names.ts";

/** What a server's vote says of its history, until it has an epoch of its own. */
export type Disk = { zxid: Zxid; epoch: number };

const NOW = [0, 0] as const;

export class World {
  readonly ensemble: Ensemble;
  /** The servers that have ended an election. */
  readonly decided = new Set<string>();
  readonly #ids: number[];

  constructor(
    members: QuorumConfig,
    { seed = 1, disks = new Map<number, Disk>(), emptyStartNeedsAllVoters = true } = {},
  ) {
    const claiming = (peer: Peer): Peer => {
      const host = peer.electionHost;
      const [lastZxid, currentEpoch] = [host.lastZxid.bind(host), host.currentEpoch.bind(host)];
      host.lastZxid = () => (currentEpoch() === 0 && disks.get(peer.myId)?.zxid) || lastZxid();
      host.currentEpoch = () => currentEpoch() || (disks.get(peer.myId)?.epoch ?? 0);
      return peer;
    };
    const ensemble = {
      ...DEFAULT_ENSEMBLE_CONFIG,
      members: members.text(),
      electionConnectTimeout: 1000,
      initLimit: 5,
      emptyStartNeedsAllVoters,
    };
    this.#ids = [...members.members.keys()];
    this.ensemble = new Ensemble({
      seed,
      listeners: [{ fact: (host, name) => void (name === "elected" && this.decided.add(host)) }],
      servers: Math.max(...this.#ids),
      disk: { append: NOW, sync: NOW, read: NOW, names: NOW, notify: NOW, capacity: Infinity },
      boot: (config, bootSeed) => claiming(new Peer({ ...config, tickTime: 200, ensemble }, bootSeed)),
    });
  }

  start(ids = this.#ids): this {
    this.ensemble.start(...ids.map(nameOf));
    return this;
  }
  kill(id: number, power = false): void {
    this.ensemble.crash(nameOf(id), power ? "nothing" : undefined);
  }
  pass(ms: number): void {
    this.ensemble.until(() => false, ms);
  }

  get running(): number[] {
    return this.#ids.filter((id) => this.ensemble.host(nameOf(id)).running);
  }

  /** The leader that all of `among` serve under, if it is one of them. */
  leader(among = this.running): number | undefined {
    return this.ensemble.united(among.map(nameOf))
      ? among.find((id) => nameOf(id) === this.ensemble.leader())
      : undefined;
  }

  /** Milliseconds until the running servers, or those of `among`, agree; Infinity if they do not within `limit`. */
  agreement(limit: number, among?: number[]): number {
    const { world } = this.ensemble;
    const from = world.now;
    return this.ensemble.until(() => this.leader(among) !== undefined, limit) ? (world.now - from) / 1000 : Infinity;
  }
}
