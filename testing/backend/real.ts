/**
 * The real backend: servers are child processes behind a fault proxy, and time is real. Processes under test stay in
 * this Node process, each on its own host; a crash or pause drops or delays their events.
 */
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import path from "node:path";
import type { Actor, Address, Context, Millis } from "../../core/actor.ts";
import { Prng } from "../../core/base/prng.ts";
import { apacheClassPath, apacheLines, ApacheProcess } from "../../real/servers/apache.ts";
import { RealEnsemble } from "../../real/ensemble.ts";
import { LocalHost } from "../../real/local-host.ts";
import { slowed, withDefaults } from "../../real/adapt-scenario.ts";
import { monotonicMicros } from "../../real/servers/messages.ts";
import { TreeView } from "../../real/observe/tree-view.ts";
import { whyNotReal } from "../../real/world.ts";
import type { Tappable } from "../../sim/wire/tap.ts";
import type { Micros } from "../../sim/base/time.ts";
import { MICROS_PER_MILLI } from "../../sim/base/time.ts";
import type { Fault } from "../../sim/faults/table.ts";
import { formatFault } from "../../sim/faults/table.ts";
import { namesRole, resolveRoles } from "../../sim/faults/roles.ts";
import type { When } from "../../sim/faults/when.ts";
import { scenario } from "../../sim/scenario/scenario.ts";
import { ClientHistory } from "../../sim/workload/history.ts";
import type { Boot, Backend } from "./backend.ts";
import { Runtime } from "../runtime/runtime.ts";
import { running } from "../runtime/process-actor.ts";
import { Addresses } from "../runtime/addresses.ts";
import type { ProcessActor, ProcessHost } from "../runtime/process-actor.ts";
import type { ServerFiles } from "./backup.ts";
import { RealServices } from "./real-services.ts";
import { makeRunDirectory } from "../../real/servers/run-directory.ts";
import type { RealKind } from "../base/settings.ts";
import type { BackendOptions } from "./simulated.ts";
import type { NodeSeen } from "../base/tree.ts";
import { TreeUnavailable } from "../base/violation.ts";
import { TrafficLog } from "../../sim/timeline/traffic-log.ts";
import { FaultLog } from "../../sim/faults/fault-log.ts";
import { outOfSimulation } from "../platform/context.ts";

/** Processes start slowly on a busy machine. */
const START_MS = 60_000;
const POLL_MS = 10;
/** Reading the tree blocks the proxy. Properties are polled again, so they do not wait for a paused server. */
const POLL_TIMEOUT_MS = 30;
const READ_TIMEOUT_MS = 500;
/** The delay before a server that exited is restarted. */
const SERVER_DELAY: Micros = 100_000;
/** Superuser credentials, to read the tree regardless of ACLs. */
const READER = "super:glass";
const READER_DIGEST = "super:0QX7AfnQfYl5fWWko8wtNxoZp9w=";
const CLIENT_PORT = "2181";
const CLOSED_PORT = "127.0.0.1:1" as Address;

export interface RealOptions {
  readonly kind: RealKind;
  /** Factor for all server timeouts. */
  readonly slower: number;
}

export class RealBackend implements Backend {
  readonly runtime: Runtime<ProcessActor>;
  onChange: () => void = () => {};
  readonly history: ClientHistory = new ClientHistory(
    () => this.now,
    () => 0,
  );
  readonly ensemble: RealEnsemble;
  /** Descriptions of the faults that real servers do not support. */
  readonly leftOut: Set<string> = new Set();
  /** The worst event loop lag, which can cause spurious server timeouts. */
  lateness: Millis = 0;
  readonly #traffic: TrafficLog = new TrafficLog(this.history);
  onFault: Backend["onFault"] = () => {};
  readonly faultLog: FaultLog = new FaultLog(() => this.now);
  readonly expiries = 0;
  readonly #services: RealServices;
  readonly #actors = new Map<string, ProcessActor>();
  readonly #kind: RealKind;
  readonly #seed: number;
  readonly #directory: string;
  /** Extra lines for each zoo.cfg. */
  readonly #lines: string[] = [`DigestAuthenticationProvider.superDigest=${READER_DIGEST}`];
  /** The error of a server that exited before the first election ended. */
  #failure: string | undefined;
  #view: TreeView | undefined;
  #wake: () => void = () => {};
  readonly #exited: () => void = () => {
    this.ensemble.abandon();
    rmSync(this.#directory, { recursive: true, force: true });
  };

  constructor({ seed, servers = 3, config = {}, ensemble = {}, names }: BackendOptions, { kind, slower }: RealOptions) {
    const plain = scenario({ name: "test", seed, voters: servers, config, ensemble });
    const slowedScenario = slowed(withDefaults(plain), slower);
    const onServerExit = (what: string, server: string): void => {
      if (!this.ensemble.serves) this.#failure ??= what;
      this.ensemble.world.host(server).startLater(SERVER_DELAY);
    };
    if (kind === "apache") {
      const classPath = apacheClassPath(process.env["VIVARIUM_APACHE"]);
      this.#lines.push(...apacheLines(slowedScenario.config));
      this.ensemble = new RealEnsemble(
        slowedScenario,
        onServerExit,
        (...args) => new ApacheProcess(classPath, ...args),
      );
    } else this.ensemble = new RealEnsemble(slowedScenario, onServerExit);
    this.#services = new RealServices(this.ensemble.network);
    // Wrap `strike`, the method that injects a fault, so that the faults which the ensemble triggers itself are seen
    // too.
    const { world } = this.ensemble;
    const strike = world.strike.bind(world);
    world.strike = (scheduled) => {
      const resolved = resolveRoles(scheduled, (name) =>
        this.#actors.has(name) ? [name] : this.ensemble.hostsOf(name),
      );
      if (resolved.length === 0) world.after(POLL_MS, () => world.strike(scheduled));
      for (const fault of namesRole(scheduled) ? resolved : [scheduled]) {
        this.faultLog.struck(fault, scheduled);
        this.onFault(fault, scheduled);
        strike(fault);
      }
      for (const actor of this.#actors.values()) if (!actor.host.runs(actor)) actor.dispose();
    };
    this.#kind = kind;
    this.#seed = seed;
    this.#directory = makeRunDirectory();
    this.runtime = new Runtime<ProcessActor>(new Addresses(this.servers, names));
    this.runtime.traffic = this.#traffic;
    this.runtime.onBusy = () => this.#wake();
    process.on("exit", this.#exited);
  }

  /** Resolves when the servers have agreed on a leader. */
  async start(files: ServerFiles = new Map()): Promise<void> {
    const { ensemble } = this;
    const locals = await ensemble.layOut(this.#directory, this.#lines);
    for (const [name, bytes] of files) {
      for (const file of locals.map(({ directory }) => path.join(directory, name))) {
        mkdirSync(path.dirname(file), { recursive: true });
        writeFileSync(file, bytes);
      }
    }
    await ensemble.start(async (otherwise, condition) => {
      const until = monotonicMicros() + START_MS * MICROS_PER_MILLI;
      while (!condition()) {
        if (this.#failure !== undefined) throw new Error(this.#failure);
        if (monotonicMicros() > until) throw new Error(`${otherwise} (within ${START_MS} ms)`);
        await this.#idle(POLL_MS);
      }
    });
    this.#view = new TreeView(
      locals.map(({ clientPort }) => `127.0.0.1:${clientPort}`),
      READER,
    );
    await this.#view.ready;
    ensemble.began = monotonicMicros();
  }
  /** Resolves when all of its processes are gone. */
  async end(): Promise<void> {
    this.#services.close();
    await this.#view?.close();
    await this.ensemble.world.end(true);
    process.off("exit", this.#exited);
    rmSync(this.#directory, { recursive: true, force: true });
  }

  get network(): Tappable {
    return this.ensemble.network;
  }
  get servers(): readonly string[] {
    return this.ensemble.names;
  }
  get now(): Micros {
    return outOfSimulation(monotonicMicros) - this.ensemble.began;
  }
  get leader(): string | undefined {
    return this.ensemble.events.leader;
  }
  get united(): boolean {
    return this.ensemble.events.allFollowLeader;
  }

  // The caller may be a process under test, so these methods first switch from its timers and network to Node's own.

  addProcess(name: string, boot: Boot): void {
    const { ensemble, runtime } = this;
    outOfSimulation(() => {
      let run = 0;
      const ready = ensemble.portsFor(name).then((ports) => void (onHost.ports = ports));
      const start = (): ProcessActor => {
        const actor = boot(onHost, this.fork(`${name} ${++run}`), run);
        this.#actors.set(name, actor);
        return actor;
      };
      const host = new LocalHost(name, start, ready);
      const onHost = new RealProcessHost(host, ensemble, runtime.names, this.#services);
      ensemble.world.addHost(host);
      host.start();
    });
  }
  fork(purpose: string): Prng {
    return new Prng(this.#seed).fork(purpose);
  }

  strike(fault: Fault): void {
    if (this.#isReal({ at: 0 }, fault)) outOfSimulation(() => this.ensemble.world.strike(fault));
  }
  strikeAfter(delay: Millis, fault: Fault): void {
    outOfSimulation(() => this.ensemble.world.after(delay, () => this.strike(fault)));
  }
  arm(when: When, fault: Fault): void {
    // A commit is not visible from outside the server, so trigger the fault when the server sends the reply.
    const seen: When = "client" in when ? { ...when, write: "answered" } : when;
    if (!this.#isReal(seen, fault)) return;
    const due = "at" in seen ? { at: Math.max(0, seen.at - this.now / MICROS_PER_MILLI) } : seen;
    outOfSimulation(() => this.ensemble.world.arm({ when: due, fault }));
  }
  heal(): void {
    outOfSimulation(() => {
      const { world } = this.ensemble;
      world.strike({ kind: "heal" });
      for (const server of world.servers) server.start();
      for (const { name } of world.servers) this.faultLog.started(name);
    });
  }

  tree(below: string): ReadonlyMap<string, NodeSeen> {
    const timeout = running() === undefined || this.runtime.isObserving ? POLL_TIMEOUT_MS : READ_TIMEOUT_MS;
    const nodes = outOfSimulation(() => this.#view!.read(below, this.#traffic.newest, timeout));
    if (nodes === undefined)
      throw new TreeUnavailable(`cannot read ${below}: no server is available; world.until retries`);
    return nodes as ReadonlyMap<string, NodeSeen>;
  }

  hasSession(): never {
    throw new TypeError("world.sessions() needs simulated servers; skip this check when VIVARIUM_REAL is set");
  }
  mayHaveSession(): boolean {
    return true;
  }
  watches(): never {
    throw new TypeError("world.watches() needs simulated servers; skip this check when VIVARIUM_REAL is set");
  }

  async pass(until: Millis, isOver: () => boolean): Promise<"over" | "late"> {
    for (;;) {
      await this.runtime.proceed();
      if (isOver()) return "over";
      const left = until - this.now / MICROS_PER_MILLI;
      if (left <= 0) return "late";
      if (!this.runtime.busy) await this.#idle(Math.min(left, POLL_MS));
    }
  }

  /** Waits for the next task, at most `lasts` milliseconds. */
  #idle(lasts: Millis): Promise<void> {
    return new Promise((resolve) => {
      const due = performance.now() + lasts;
      const timer = setTimeout(() => {
        this.lateness = Math.max(this.lateness, Math.floor(performance.now() - due));
        resolve();
      }, lasts);
      this.#wake = () => {
        clearTimeout(timer);
        resolve();
      };
    });
  }
  #isReal(when: When, fault: Fault): boolean {
    const needsInternalEvents = this.#kind === "apache" && "fact" in when;
    const why = needsInternalEvents ? "Apache's servers do not report internal events" : whyNotReal({ when, fault });
    if (why !== undefined) this.leftOut.add(`${formatFault({ when, fault })} (${why})`);
    return why === undefined;
  }
}

class RealProcessHost implements ProcessHost {
  readonly listen: ProcessHost["listen"];
  readonly dial: ProcessHost["dial"];
  readonly #host: LocalHost;
  readonly #ensemble: RealEnsemble;
  readonly #names: Addresses;
  /** The proxy port for each server. */
  ports: ReadonlyMap<string, number> = new Map();

  constructor(host: LocalHost, ensemble: RealEnsemble, names: Addresses, services: RealServices) {
    this.listen = services.listen.bind(services);
    this.dial = services.dial.bind(services);
    this.#host = host;
    this.#ensemble = ensemble;
    this.#names = names;
  }

  get name(): string {
    return this.#host.name;
  }
  get now(): Millis {
    return outOfSimulation(() => Math.floor(performance.now()));
  }
  get wall(): Millis {
    return outOfSimulation(() => Date.now());
  }
  get paused(): boolean {
    return this.#host.paused;
  }
  get stopped(): boolean {
    return this.#host.paused;
  }
  get resumedAt(): Micros {
    return this.#host.resumedAt - this.#ensemble.began;
  }
  addressOf(address: Address): Address {
    const [, name, port] = /^(.*):(\d+)$/.exec(address)!;
    const found = port === CLIENT_PORT ? this.ports.get(this.#names.hostOf(name!) ?? "") : undefined;
    return found === undefined ? CLOSED_PORT : (`127.0.0.1:${found}` as Address);
  }
  /** A real connection is closed on both sides by the time its close is reported. */
  answers(): boolean {
    return true;
  }
  runs(actor: Actor): boolean {
    return this.#host.runs(actor);
  }
  run(event: (cx: Context) => void): void {
    outOfSimulation(() => this.#host.run(event));
  }
}
