/**
 * One running server: its state machine (the actor), and the `NetHost` that gives it sockets, files and timers. The
 * actor reports log lines and protocol events through the callbacks in `facts`.
 */
import type { Facts } from "../../core/actor.ts";
import { NO_FACTS } from "../../core/actor.ts";
import type { CertificateExpiry } from "../../core/config.ts";
import { EXIT_DATA_DIRECTORY } from "../../core/exit-codes.ts";
import type { Monitor } from "../../core/server/monitoring/monitor.ts";
import type { Peer } from "../../core/server/peer/peer.ts";
import { AuthenticatedPeer } from "../../core/server/quorum-auth/authenticated-peer.ts";
import type { StandaloneServer } from "../../core/server/standalone.ts";
import type { Image } from "../../core/storage/rewrite/restore-files.ts";
import type { RestoreOutcome, RestoreRequest } from "../../core/zab/restore.ts";
import { drawHashKey } from "../host/hash-key.ts";
import { BOOT_FILE, BootMarker } from "../data/power-loss.ts";
import { hostsOf } from "../config/ensemble.ts";
import type { ServeConfig } from "../config/file.ts";
import { unusableDirectory } from "../system/directories.ts";
import { drawSeed } from "../host/entropy.ts";
import { refusedForDescriptors } from "../host/file-descriptors.ts";
import { BareSockets } from "../host/bare-socket.ts";
import { diskOn } from "../host/disk.ts";
import { NetHost } from "../host/host.ts";
import type { HostFile } from "../host/inventory.ts";
import { Inventory } from "../host/inventory.ts";
import type { TlsListener } from "../host/tcp.ts";
import { droppedLines } from "../logging/log-output.ts";
import { MovingPorts } from "./moving-ports.ts";
import { limitingRefusals } from "../logging/refusal-log.ts";
import { bindAndStart } from "./listeners.ts";
import type { Ports } from "./listeners.ts";
import { startsWithSharedPort } from "./shared-quorum-port.ts";
import { StartError } from "../system/start-error.ts";
import { useNativeChecksums } from "../host/checksums.ts";
import { observeContacts } from "./contact-observer.ts";

const LAG_SAMPLE_MS = 100;

/** Makes the actor of an ensemble's member. */
export type NewPeer = (options: ConstructorParameters<typeof Peer>[0], seed: number) => Peer;

export class Instance {
  readonly config: ServeConfig;
  readonly facts: Facts;
  host!: NetHost;
  /** Of the AdminServer and the metrics port, once they have loaded their stores. */
  readonly httpTls: Pick<TlsListener, "expiries">[] = [];
  readonly #ports: Ports;
  #actor!: Peer | StandaloneServer;
  /** Resolves a pending restore when the server stops. */
  #onHalted: (() => void) | undefined;

  constructor(config: ServeConfig, ports: Ports, facts: Facts) {
    this.config = config;
    this.facts = facts;
    this.#ports = ports;
  }

  get monitor(): Monitor {
    return this.#actor.monitor;
  }

  /** Call this only while the server is serving. */
  takeSnapshot(): void {
    this.host.run((cx) => this.#actor.takeSnapshot(cx));
  }

  /** Only one restore may be in progress at a time. */
  restore(image: Image, veto: RestoreRequest["veto"]): Promise<RestoreOutcome> {
    return new Promise<RestoreOutcome>((done) => {
      if (this.host.stopped) return done({ kind: "refused", reason: "the server has stopped" });
      this.#onHalted = () => done({ kind: "unknown", reason: "the server has stopped" });
      this.host.run(() => this.#actor.requestRestore({ image, veto, done }));
    });
  }

  /** Several ports, and both directions, may use one store. */
  #certificates(): CertificateExpiry[] {
    const users = new Set([...this.host.listeners.map(({ tls }) => tls), ...this.httpTls]);
    const all = [...users].flatMap((tls) => tls?.expiries?.() ?? []).filter(({ isObsolete }) => !isObsolete);
    const distinct = new Map(all.map((one) => [[one.key, one.subject, one.validTo].join(), one]));
    return [...distinct.values()].sort((a, b) => a.left - b.left);
  }

  /** Resolves when the data is recovered. Rejects with {@link StartError}, with everything closed. */
  async start(hostFiles: readonly HostFile[], newPeer?: NewPeer): Promise<void> {
    const { config, facts } = this;
    const { server } = config;
    const { listeners, addresses } = this.#ports;
    // A failed write does not hold up the repair of other files: `retry` repeats it.
    const bootFile: HostFile = { volume: "log", name: () => BOOT_FILE, write: () => boot.set() };
    const { hasTwo, inventory } = readDirectories(config, [...hostFiles, bootFile]);
    const { directories } = inventory;
    // The marker is read once the directories are known, so that it is that of the logs which recovery reads.
    const boot: BootMarker = new BootMarker(config.dataLogDir, config.forceSync, facts, () =>
      directories.refusesLogDirectory(),
    );
    const description = {
      ...server.description,
      hasTwoDirectories: () => hasTwo,
      canInspect: () => true,
      lostPower: () => boot.lostPower,
      failedHandshakes: () => host.failedHandshakes,
      pendingHandshakes: () => host.pendingHandshakes,
      certificates: () => this.#certificates(),
      droppedLines,
      refusedForDescriptors,
      descriptorShortage: () => host.descriptorShortage,
      unboundPorts: () => moving.problems,
    };
    // Each kind of server loads only its own code.
    const Server =
      server.ensemble === undefined
        ? (await import("../../core/server/standalone.ts")).StandaloneServer
        : (await import("../../core/server/peer/peer.ts")).Peer;
    drawHashKey();
    useNativeChecksums();
    const [options, seed] = [{ ...server, description }, drawSeed()];
    const actor = (this.#actor = (server.ensemble && newPeer?.(options, seed)) ?? new Server(options, seed));
    const authenticated = config.quorumAuth && new AuthenticatedPeer(actor as Peer, config.quorumAuth);
    // A start goes on without many files, and after many failed writes. So it never sees a refusal, but ends there.
    let isRefused = false;
    directories.onRefusal = (message) => {
      isRefused = true;
      host.run((cx) => cx.halt(EXIT_DATA_DIRECTORY, message));
    };
    let onRecovered = (): void => {};
    const recovered = new Promise<void>((resolve) => {
      onRecovered = () => {
        boot.set();
        if (isRefused) return;
        directories.onRefusal = undefined;
        inventory.onRecovered();
        if (server.ensemble === undefined) directories.endGuard();
        resolve();
      };
    });
    // A new configuration is reported in the middle of an event, before the member list is final, so read the list
    // later.
    const onActivated = (): void =>
      void setImmediate(() => {
        const { current, lastSeen } = actor.monitor.status().view!;
        const members = [...current.members.values(), ...lastSeen.members.values()];
        addresses?.setMembers(hostsOf(members));
        moving.follow(current.members.get(server.serverId), members);
      });
    const { configDirectory: conf, configMode: confMode } = config.ensemble ?? {};
    const host: NetHost = (this.host = new NetHost(authenticated ?? actor, {
      openDisk: diskOn({
        data: config.dataDir,
        log: config.dataLogDir,
        conf,
        confMode,
        forceSync: config.forceSync,
        directWrites: config.directWrites,
        inventory,
      }),
      dialling: {
        ...this.#ports.dialling,
        contacts: "contacts" in actor ? observeContacts(actor.contacts) : undefined,
      },
      bareSockets: config.bareSockets === false ? undefined : BareSockets,
      facts: withHooks(facts, {
        recovered: onRecovered,
        durable: () => boot.retry(),
        activated: onActivated,
        role(role, epoch) {
          moving.setLeading(role === "leading");
          // A role has an epoch once it serves.
          if (epoch > 0 && role !== "readonly") directories.endGuard();
        },
      }),
    }));
    const moving: MovingPorts = new MovingPorts(host, config, listeners, facts);
    addresses?.start();
    void host.halted.then(() => addresses?.stop());
    void host.halted.then(() => directories.endGuard());
    const isQuorumPortShared = await startsWithSharedPort(config);
    try {
      await bindAndStart(host, config, listeners, isQuorumPortShared, facts);
    } catch (error) {
      await host.kill();
      throw error;
    }
    if (config.ensemble !== undefined) {
      moving.start(isQuorumPortShared);
      void moving.followNames();
    }
    const ended = await Promise.race([recovered, host.halted]);
    if (ended !== undefined) throw new StartError(ended.reason, ended.code);
    const sampler = sampleLag(actor.monitor, this.facts);
    void host.halted.then((halt) => {
      clearInterval(sampler);
      if (halt.code === 0) boot.clear();
      this.#onHalted?.();
    });
  }
}

/** Called before recovery, where a failed system call would be an exception in the actor. */
function readDirectories(
  { server, dataDir, dataLogDir }: ServeConfig,
  hostFiles: readonly HostFile[],
): { hasTwo: boolean; inventory: Inventory } {
  try {
    const hasTwo = server.description.hasTwoDirectories?.() === true;
    return { hasTwo, inventory: new Inventory({ data: dataDir, log: dataLogDir }, hostFiles) };
  } catch (error) {
    throw unusableDirectory(`${dataDir} or ${dataLogDir}`, "dataDir, dataLogDir", error);
  }
}

function sampleLag(monitor: Monitor, facts: Facts): NodeJS.Timeout {
  let last = performance.now();
  return setInterval(() => {
    const now = performance.now();
    monitor.tick(facts, Math.floor(now), Math.max(0, Math.floor(now - last - LAG_SAMPLE_MS)));
    last = now;
  }, LAG_SAMPLE_MS).unref();
}

/** Wraps `facts`, to limit repeated refusals, and to call `hooks` too. */
function withHooks(facts: Facts, hooks: Pick<Facts, "recovered" | "durable" | "activated" | "role">): Facts {
  const names = Object.keys(NO_FACTS) as (keyof Facts)[];
  const watched = Object.fromEntries(names.map((name) => [name, facts[name]?.bind(facts)])) as unknown as Facts;
  return {
    ...watched,
    log: limitingRefusals(facts.log.bind(facts)),
    recovered(zxid, digest) {
      facts.recovered(zxid, digest);
      hooks.recovered(zxid, digest);
    },
    durable(zxid) {
      facts.durable(zxid);
      hooks.durable(zxid);
    },
    activated(version) {
      facts.activated(version);
      hooks.activated(version);
    },
    role(role, epoch) {
      facts.role(role, epoch);
      hooks.role(role, epoch);
    },
  };
}
