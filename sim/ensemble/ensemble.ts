import type { Actor, Address, Millis, RoleName } from "../../core/actor.ts";
import type { EnsembleConfig, ServerConfig } from "../../core/config.ts";
import { DEFAULT_ENSEMBLE_CONFIG, DEFAULT_SERVER_CONFIG } from "../../core/config.ts";
import { fileIn } from "../../core/storage/disk/files.ts";
import { INITIALIZE } from "../../core/storage/member/initialize-marker.ts";
import { DATA_ROOT } from "../../core/storage/disk/listing.ts";
import type { ClockProfile } from "../world/host/clock.ts";
import { configOnDisk } from "./config-files.ts";
import type { Survival } from "../world/disk/file-image.ts";
import type { Disk, DiskProfile } from "../world/disk/disk.ts";
import type { SimulatorOptions } from "../faults/simulator.ts";
import { serversInRole } from "../faults/roles.ts";
import type { FaultInput, WithFaultInputs } from "../faults/input.ts";
import type { SimHost } from "../world/host/host.ts";
import { address } from "../world/world.ts";
import { Simulator, SIMULATOR_OPTIONS } from "../faults/simulator.ts";
import { idOf, nameOf } from "../base/names.ts";
import type { Range } from "../base/random.ts";
import type { Hierarchy } from "./electorate.ts";
import { isHierarchical } from "./electorate.ts";
import { MOVED_PORTS, PORTS } from "../wire/tap.ts";
import { knownOptions, requireKnownOptions } from "../../core/base/options.ts";
import type { OptionNames } from "../../core/base/options.ts";
import { Peer } from "../../core/server/peer/peer.ts";
import { ENSEMBLE_NAMES, SERVER_NAMES } from "./setting-names.ts";
import type { PortName } from "./ports.ts";
import { listenersOf, PORT_NAMES } from "./ports.ts";
import type { Observer } from "../faults/fact-listener.ts";
import { ROLE_CODES } from "../faults/fact-listener.ts";

/** Options of an {@link Ensemble}. */
export interface EnsembleOptions extends SimulatorOptions {
  /** The number of voters. */
  readonly servers: number;
  /** The number of observers, whose ids follow the voters'. Default 0. */
  readonly observers?: number;
  /** The id of the first server. The others follow it. Default 1. */
  readonly firstId?: number;
  /** The voters' weights, by id from 1; 1 beyond the list. */
  readonly weights?: readonly number[];
  /** The voters' groups for a hierarchical quorum, by id from 1; 1 beyond the list. */
  readonly groups?: readonly number[];
  /** The delay before a server's overdue timer runs, in microseconds. Default: 1 to 40. */
  readonly turn?: Range;
  /** Creates a server's actor at each start. `config.serverId` says which server. */
  readonly boot: (config: ServerConfig, seed: number, run: number, host: string) => Actor;
  /** Overrides of the server settings. */
  readonly config?: Partial<ServerConfig>;
  /** Overrides of the ensemble settings. Unlike on a real server, `emptyStartNeedsAllVoters` and `verifyMembers` are false by default. */
  readonly ensemble?: Partial<EnsembleConfig>;
  /** Each server's disk. Default: a fast one that never fills up. */
  readonly disk?: DiskProfile;
  /** Each server's clock, by its position from 1. Default: no drift or timer slack. */
  readonly clockOf?: (id: number) => ClockProfile;
  /** Logs and snapshots share one directory, as when dataLogDir is not set. */
  readonly oneVolume?: boolean;
}

/**
 * A tick is short enough that a failover takes well under a second of virtual time, and long enough for the slowest
 * disk profiles. Logs are preallocated in small steps, because recovery reads the zeros after every crash.
 */
export const FAST_ENSEMBLE: Readonly<
  Pick<ServerConfig, "tickTime" | "minSessionTimeout" | "maxSessionTimeout" | "preAllocSize">
> = {
  tickTime: 100,
  minSessionTimeout: 200,
  maxSessionTimeout: 2000,
  preAllocSize: 4096,
};
export const FAST_ELECTION: Partial<EnsembleConfig> = Object.freeze({
  electionConnectTimeout: 300,
  finalizeWait: 20,
  minNotificationInterval: 50,
  maxNotificationInterval: 400,
  observerElectionDelay: 20,
  leaderConnectRetryDelay: 30,
});
/**
 * Where a scenario's `ensemble` differs from a real server's defaults. A stored scenario or run that does not name
 * `emptyStartNeedsAllVoters` or `verifyMembers` was made without them, and has to replay as it did.
 */
export const SIMULATED_ENSEMBLE: Partial<EnsembleConfig> = Object.freeze({
  ...FAST_ELECTION,
  emptyStartNeedsAllVoters: false,
  verifyMembers: false,
});

/** Configured servers on hosts of a {@link Simulator}, without clients or checkers. Call `start`, then `settle`. */
export class Ensemble {
  /** The simulator that the servers run in. */
  readonly world: Simulator;
  /** The servers' host names in order of id, observers last. */
  readonly names: readonly string[];
  /** The host names of the initial voters. */
  readonly voters: readonly string[];
  /** Each server's last reported role and epoch. */
  readonly roles: Roles = new Roles();
  /** The initial configuration. */
  readonly members: string;
  /** @internal */
  readonly oneVolume: boolean;
  #config!: ServerConfig;
  #ensemble!: EnsembleConfig;
  /** Servers that lost power and have not recovered since, which a real host learns from its boot id. */
  readonly #lostPower = new Set<string>();

  constructor(options: WithFaultInputs<EnsembleOptions>) {
    const { servers, observers = 0, firstId = 1 } = options;
    const ids = Array.from({ length: servers + observers }, (_, index) => index + firstId);
    this.names = ids.map(nameOf);
    this.voters = this.names.slice(0, servers);
    this.members = [
      ...ids.map((id) => memberLine(id, id < firstId + servers)),
      ...hierarchyLines(ids.slice(0, servers), options),
    ].join("\n");
    this.oneVolume = options.oneVolume ?? false;
    this.configure(options);
    const powerLosses: Observer = {
      onExit: (host, power) => void (power && this.#lostPower.add(host)),
      onRecovered: (host) => void this.#lostPower.delete(host),
    };
    const moves: Observer = { onActivated: (host) => this.#followPorts(host, this.host(host).actor) };
    requireKnownOptions("Ensemble", options, ENSEMBLE_OPTIONS);
    this.world = new Simulator({
      ...knownOptions(options, SIMULATOR_OPTIONS),
      listeners: [this.roles, powerLosses, moves, ...(options.listeners ?? [])],
      hostsInRole: (role) =>
        serversInRole(role, this.names, this.leader(), (name) => this.roles.of(name).code === ROLE_CODES.following),
    });
    this.world.faultCheck = undefined;
    this.world.network.model = "recorded";
    for (const id of ids) this.#addServer(options, id);
  }

  /** Replaces the settings for all later starts. */
  configure({ config, ensemble }: Pick<EnsembleOptions, "config" | "ensemble">): void {
    requireKnownOptions("config", config, SERVER_NAMES);
    requireKnownOptions("ensemble", ensemble, ENSEMBLE_NAMES);
    this.#config = { ...DEFAULT_SERVER_CONFIG, ...FAST_ENSEMBLE, ...config };
    this.#ensemble = { ...DEFAULT_ENSEMBLE_CONFIG, ...SIMULATED_ENSEMBLE, ...ensemble, members: this.members };
  }

  /** The servers' client addresses, in order of id. */
  get clientAddresses(): readonly Address[] {
    return this.names.map(clientAddressOf);
  }

  /** The host with this name. Throws a RangeError if there is none. */
  host(name: string): SimHost {
    return this.world.host(name);
  }
  /** @internal Creates the file that a first start needs with `db.autocreate=false`. */
  initialize(names: readonly string[] = this.names): void {
    if (this.#config.dbAutocreate) return;
    for (const name of names) this.host(name).disk.put(fileIn(DATA_ROOT, INITIALIZE), new Uint8Array(0));
  }
  /** Starts the named servers, by default all, unless they are running. */
  start(...names: readonly string[]): void {
    for (const name of names.length === 0 ? this.names : names) {
      if (!this.host(name).running) this.host(name).start();
    }
  }
  /** Asks a server to shut down gracefully, as SIGTERM does. */
  stop(name: string): void {
    this.strike({ kind: "stop", host: name });
  }
  /** Kills a server, which stays down. With `power`, unsynced writes may be lost too. */
  crash(name: string, power?: Survival): void {
    this.strike({ kind: "crash", host: name, seed: this.world.seed, down: Infinity, ...(power && { power }) });
  }
  /** Cuts the network between the groups, by default until `heal`. */
  partition(groups: readonly (readonly string[])[], lasts: Millis = Infinity, oneWay = false): void {
    this.strike({ kind: "partition", groups, oneWay, lasts });
  }
  /** Partitions a server from all other servers. Clients still reach it. */
  isolate(name: string, lasts: Millis = Infinity): void {
    this.partition([[name], this.names.filter((other) => other !== name)], lasts);
  }
  /** Ends all faults. */
  heal(): void {
    this.strike({ kind: "heal" });
  }
  /** Injects a fault now. */
  strike(fault: FaultInput): void {
    this.world.strike(fault);
  }

  /** The running leader of the latest epoch, if any. */
  leader(): string | undefined {
    const leading = this.names.filter(
      (name) => this.host(name).running && this.roles.of(name).code === ROLE_CODES.leading,
    );
    leading.sort((a, b) => this.roles.of(b).epoch - this.roles.of(a).epoch);
    return leading[0];
  }
  /** The leader and the servers that serve in its epoch; empty if there is no leader. */
  led(): readonly string[] {
    const leader = this.leader();
    if (leader === undefined) return [];
    const { epoch } = this.roles.of(leader);
    return this.names.filter((name) => {
      const role = this.roles.of(name);
      // A read-only server reports its last epoch, but follows no leader.
      return this.host(name).running && role.epoch === epoch && role.code !== ROLE_CODES.readonly;
    });
  }
  /** Whether there is a leader and `names` (default: all) serve in its epoch. */
  united(names: readonly string[] = this.names): boolean {
    const led = this.led();
    return led.length > 0 && names.every((name) => led.includes(name));
  }
  /** The running servers whose last reported role serves clients. */
  serving(): string[] {
    return this.names.filter((name) => this.host(name).running && this.roles.of(name).code !== ROLE_CODES.looking);
  }

  /** Runs until `condition` holds; false when it does not within `within` milliseconds. */
  until(condition: () => boolean, within: Millis): boolean {
    const now = Math.ceil(this.world.now / 1000);
    return this.world.run({ until: now + within, when: condition }) === "when";
  }
  /** Runs until there is a leader and `names` serve in its epoch; false if that takes over `within` ms. */
  settle(within: Millis, names: readonly string[] = this.names): boolean {
    return this.until(() => this.united(names), within);
  }

  /** @internal The settings with which the server `name` starts on `disk`. */
  configOf(name: string, disk: Disk, losesPower = false, myid: number = idOf(name)): ServerConfig {
    const ensemble: EnsembleConfig = {
      ...this.#ensemble,
      peerType: this.voters.includes(name) ? "participant" : "observer",
    };
    const lostPower = (): boolean => losesPower || this.#lostPower.has(name);
    return {
      ...this.#config,
      description: {
        lostPower,
        hasTwoDirectories: () => !this.oneVolume,
        canInspect: () => disk.isShared,
        ...this.#config.description,
      },
      serverId: myid,
      ensemble: this.#config.reconfigEnabled ? configOnDisk(disk, myid, ensemble) : ensemble,
    };
  }

  #followPorts(name: string, actor: Actor | undefined): void {
    const own = this.#config.reconfigEnabled && actor instanceof Peer && actor.view.current.members.get(actor.myId);
    if (own) this.host(name).listenAt(listenersOf(name, own));
  }

  #addServer(options: Omit<EnsembleOptions, "faults">, id: number): void {
    const name = nameOf(id);
    const { disk: serverDisk } = this.world.addHost({
      name,
      boot: (seed, run, myid) => {
        serverDisk.variesCommitFile = this.#ensemble.commitRecordInterval !== undefined;
        const actor = options.boot(this.configOf(name, this.host(name).disk, false, myid), seed, run, name);
        this.#followPorts(name, actor);
        return actor;
      },
      listens: listenersOf(name),
      ...(options.disk && { disk: options.disk }),
      ...(options.turn && { turn: options.turn }),
      ...(options.clockOf && { clock: options.clockOf(this.names.indexOf(name) + 1) }),
      oneVolume: this.oneVolume,
    });
    serverDisk.directorySyncCovers = "all changes";
  }
}

export interface RoleSeen {
  /** One of {@link ROLE_CODES}. */
  readonly code: number;
  /** The epoch it serves in; 0 while it looks for a leader. */
  readonly epoch: number;
}

const LOOKING: RoleSeen = { code: ROLE_CODES.looking, epoch: 0 };

/** Tracks the role that each server reported last. */
export class Roles implements Observer {
  readonly #roles: Map<string, RoleSeen> = new Map();

  of(host: string): RoleSeen {
    return this.#roles.get(host) ?? LOOKING;
  }
  /** A member counts as looking until it serves clients. */
  onRole(host: string, role: RoleName, epoch: number): void {
    this.#roles.set(host, epoch > 0 ? { code: ROLE_CODES[role], epoch } : LOOKING);
  }
  onExit(host: string): void {
    this.#roles.delete(host);
  }
}

/** A server's client address: `server1:2181`. */
export function clientAddressOf(name: string): Address {
  return address(`${name}:${PORTS.client}`);
}

function hierarchyLines(voters: readonly number[], hierarchy: Hierarchy): string[] {
  if (!isHierarchical(hierarchy)) return [];
  const groupOf = (id: number): number => hierarchy.groups?.[id - voters[0]!] ?? 1;
  return [
    ...Array.from(
      new Set(voters.map(groupOf)),
      (n) => `group.${n}=${voters.filter((id) => groupOf(id) === n).join(":")}`,
    ),
    ...voters.map((id) => `weight.${id}=${hierarchy.weights?.[id - voters[0]!] ?? 1}`),
  ];
}

/** A line of the dynamic configuration: `server.1=server1:2888:3888:participant;server1:2181`. */
export function memberLine(id: number, votes: boolean, moved: readonly PortName[] = []): string {
  const name = nameOf(id);
  const role = votes ? "participant" : "observer";
  const [client, quorum, election] = PORT_NAMES.map((port) => (moved.includes(port) ? MOVED_PORTS : PORTS)[port]);
  return `server.${id}=${name}:${quorum}:${election}:${role};${name}:${client}`;
}

const ENSEMBLE_OPTIONS: OptionNames<EnsembleOptions> = {
  ...SIMULATOR_OPTIONS,
  servers: true,
  observers: true,
  firstId: true,
  weights: true,
  groups: true,
  turn: true,
  boot: true,
  config: true,
  ensemble: true,
  disk: true,
  clockOf: true,
  oneVolume: true,
};

/** Those fields of a scenario that are options of its ensemble. */
export function ensembleOptionsIn<T extends object>(scenario: T): Pick<T, keyof EnsembleOptions & keyof T> {
  return knownOptions(scenario, ENSEMBLE_OPTIONS);
}
