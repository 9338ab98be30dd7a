/**
 * Ensembles of real processes on loopback. Each member can be ours or Apache ZooKeeper 3.9, and can switch at a restart
 * on the same data directory. All traffic goes through a {@link FaultProxy}. Unlike real/ensemble.ts, it runs the
 * released command on a plain zoo.cfg, so that other releases can take part.
 */
import { mkdirSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { modeOf } from "../../../real/servers/four-letter-word.ts";
import { FaultProxy } from "../../../real/proxy/fault-proxy.ts";
import { until } from "../../support/until.ts";
import { fourLetterWord, freePort, type Process, temporaryDirectory } from "./processes.ts";
import { DEFAULTS, type LaunchOptions, launchServer, linesOf, type ServerKind, type Settings } from "./servers.ts";

/** The proxy's name for all clients. */
export const CLIENTS = "clients";

export interface EnsembleOptions extends Pick<LaunchOptions, "javaFlags" | "apache38"> {
  /** One for each member, whose ids count from 1. */
  readonly kinds: readonly ServerKind[];
  /** Ids of members that do not vote. */
  readonly observers?: readonly number[];
  /** Members that are neither started nor in the others' configuration, for reconfig to add. */
  readonly joiners?: readonly number[];
  /** Members that are in the others' configuration, but are not started. */
  readonly absent?: readonly number[];
  /** A member that is started before the others. If it has the highest id, it becomes the leader. */
  readonly first?: number;
  /** Lines of zoo.cfg over the defaults below. Both kinds read the same file. */
  readonly config?: Settings;
  /** Without a proxy all members have one configuration, as reconfig needs it. */
  readonly proxied?: boolean;
}

/** How soon a member that is alive answers `srvr`. */
const WORD_TIMEOUT = 1000;
/** An Apache leader listens only once it knows that it leads, and its followers may know sooner. */
const QUORUM_RETRY_MS = 500;
const LOG_TAIL_CHARACTERS = 6000;

/** Short ticks: an election takes a second, and a silent peer times out after two. */
export const QUICK: Settings = { tickTime: 500, initLimit: 20, syncLimit: 4, maxSessionTimeout: 60_000 };

/** A quorum of empty voters starts an ensemble without the rest, as Apache's do. */
export const NO_WAIT: Settings = { emptyStartNeedsAllVoters: false };

/** Log lines that indicate a bug, whatever faults were injected. */
const ALARM = /invariant|\bcrashed\b|uncaught/i;
const DIGEST_ALARM = /digests? (mismatch|(are|is) not matching|differs?)/i;
/**
 * Outside a serving role, Apache logs false digest mismatches: when it applies txns to a fuzzy snapshot while loading
 * or syncing (with an Apache leader too), and when it leaves a role, where ZooKeeperServer.shutdown and the
 * CommitProcessor apply txns concurrently. Tests compare the trees by reading them instead.
 */
const JAVA_LEAVES = /\[main:|ZooKeeperServer@\d+\] - shutting down|Peer state changed: .* synchronization - snap/;
const JAVA_BEGINS = /QuorumPeer@\d+\] - ((FOLLOWING|LEADING|OBSERVING)\b|Peer state changed: \w+ - broadcast)/;
const JAVA_LOGGING = `log4j.rootLogger=${process.env["INTEROP_LOG"] ?? "WARN"}, OUT
log4j.logger.org.apache.zookeeper.server.ZooKeeperServer=INFO
log4j.logger.org.apache.zookeeper.server.quorum.QuorumPeer=INFO
`;

export class Member {
  readonly id: number;
  kind: ServerKind;
  readonly directory: string;
  readonly dataDir: string;
  readonly clientPort: number;
  readonly quorumPort: number;
  readonly electionPort: number;
  /** The port for clients: the proxy's, if there is one. */
  publicPort: number;
  readonly #options: EnsembleOptions;
  #process: Process | undefined;
  #paused = false;

  constructor(id: number, kind: ServerKind, ports: readonly number[], parent: string, options: EnsembleOptions) {
    this.id = id;
    this.kind = kind;
    [this.clientPort, this.quorumPort, this.electionPort] = ports as [number, number, number];
    this.publicPort = this.clientPort;
    this.directory = join(parent, String(id));
    this.dataDir = join(this.directory, "data");
    this.#options = options;
    mkdirSync(this.dataDir, { recursive: true });
    writeFileSync(join(this.dataDir, "myid"), `${id}\n`);
  }

  /** Its host name in the proxy. */
  get name(): string {
    return `server${this.id}`;
  }

  get configFile(): string {
    return join(this.directory, "zoo.cfg");
  }

  get running(): boolean {
    return this.#process !== undefined && this.#process.code === undefined;
  }

  get paused(): boolean {
    return this.#paused;
  }

  get pid(): number | undefined {
    return this.running ? this.#process!.child.pid : undefined;
  }

  get exitCode(): number | undefined {
    return this.#process?.code;
  }

  /** Starts the process, as `kind` from now on; does not wait for it to serve. */
  launch(kind: ServerKind = this.kind, program?: string): void {
    if (this.running) throw new Error(`member ${this.id} runs already`);
    this.kind = kind;
    this.#paused = false;
    this.#process = launchServer(kind, this.directory, { ...this.#options, log4j: JAVA_LOGGING, program });
  }

  async kill(): Promise<void> {
    await this.#process?.stop("SIGKILL");
  }

  /** SIGTERM, and the exit code. */
  async stop(): Promise<number | undefined> {
    if (this.#paused) this.resume();
    return this.#process?.stop();
  }

  /** SIGSTOP. */
  pause(): void {
    this.#process?.child.kill("SIGSTOP");
    this.#paused = true;
  }

  /** SIGCONT. */
  resume(): void {
    this.#process?.child.kill("SIGCONT");
    this.#paused = false;
  }

  async word(word: string): Promise<string | undefined> {
    if (!this.running || this.#paused) return undefined;
    return fourLetterWord(this.clientPort, word, WORD_TIMEOUT);
  }

  /** Whether its election port is open. */
  listens(): Promise<boolean> {
    return listens(this.electionPort);
  }

  /** leader, follower, observer or read-only; undefined while it does not serve. */
  async mode(): Promise<string | undefined> {
    return modeOf(await this.word("srvr"));
  }

  /** The end of its output, over all restarts. */
  log(characters = Infinity): string {
    return this.#process?.output.slice(-characters) ?? "";
  }

  /** The log lines that indicate a bug. */
  alarms(): string[] {
    let inRole = true;
    const alarming = this.log()
      .split("\n")
      .filter((line) => {
        if (JAVA_LEAVES.test(line)) inRole = false;
        else if (JAVA_BEGINS.test(line)) inRole = true;
        return ALARM.test(line) || (inRole && DIGEST_ALARM.test(line));
      });
    return alarming.map((line) => `member ${this.id}: ${line}`);
  }
}

function listens(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ port, host: "127.0.0.1" });
    socket.once("connect", () => {
      socket.destroy();
      resolve(true);
    });
    socket.once("error", () => resolve(false));
  });
}

export class Ensemble {
  readonly members: readonly Member[];
  readonly proxy: FaultProxy | undefined;
  readonly directory: string;

  private constructor(members: readonly Member[], proxy: FaultProxy | undefined, directory: string) {
    this.members = members;
    this.proxy = proxy;
    this.directory = directory;
  }

  /** Makes directories and configurations; nothing is started. */
  static async prepare(options: EnsembleOptions): Promise<Ensemble> {
    const directory = temporaryDirectory("ensemble");
    const members: Member[] = [];
    for (const [index, kind] of options.kinds.entries()) {
      const ports = [await freePort(), await freePort(), await freePort()];
      members.push(new Member(index + 1, kind, ports, directory, options));
    }
    const proxy = options.proxied === false ? undefined : new FaultProxy();
    const ensemble = new Ensemble(members, proxy, directory);
    for (const member of members) await ensemble.#configure(member, options);
    return ensemble;
  }

  /** The same, started and serving. */
  static async start(options: EnsembleOptions, timeout = 60_000): Promise<Ensemble> {
    const config = { ...(options.absent !== undefined && NO_WAIT), ...options.config };
    const ensemble = await Ensemble.prepare({ ...options, config });
    const absent = [...(options.absent ?? []), ...(options.joiners ?? [])];
    const present = ensemble.members.filter(({ id }) => !absent.includes(id));
    try {
      const first = present.find(({ id }) => id === options.first);
      if (first !== undefined) {
        first.launch();
        await until("the first member listens", () => first.listens(), timeout);
      }
      for (const member of present) if (member !== first) member.launch();
      await ensemble.awaitServing(timeout, present);
    } catch (error) {
      await ensemble.close();
      throw error;
    }
    return ensemble;
  }

  async #configure(member: Member, options: EnsembleOptions): Promise<void> {
    const observers = options.observers ?? [];
    const settings: Record<string, string | number | boolean> = {
      ...DEFAULTS,
      initLimit: 10,
      syncLimit: 5,
      preAllocSize: 1024,
      ...options.config,
      dataDir: member.dataDir,
      clientPort: member.clientPort,
    };
    if (observers.includes(member.id)) settings["peerType"] = "observer";
    for (const other of this.members) {
      if (other !== member && options.joiners?.includes(other.id) === true) continue;
      const [quorum, election] = await this.#portsFor(member, other);
      const role = observers.includes(other.id) ? ":observer" : "";
      // Without the proxy the line has the role and client address too, as reconfig needs.
      const client = this.proxy === undefined ? `${role || ":participant"};127.0.0.1:${other.clientPort}` : role;
      settings[`server.${other.id}`] = `127.0.0.1:${quorum}:${election}${client}`;
    }
    writeFileSync(member.configFile, [...linesOf(settings), ""].join("\n"));
  }

  /** The quorum and election ports at which `member` reaches `other`. */
  async #portsFor(member: Member, other: Member): Promise<readonly [number, number]> {
    const { proxy } = this;
    const { name: to, quorumPort, electionPort } = other;
    if (proxy === undefined) return [quorumPort, electionPort];
    if (member === other) {
      member.publicPort = await proxy.open({ from: CLIENTS, to, port: "client", target: member.clientPort });
      return [quorumPort, electionPort];
    }
    const from = member.name;
    const retryFor = QUORUM_RETRY_MS;
    const quorum = await proxy.open({ from, to, port: "quorum", target: quorumPort, retryFor });
    return [quorum, await proxy.open({ from, to, port: "election", target: electionPort })];
  }

  member(id: number): Member {
    const member = this.members[id - 1];
    if (member === undefined) throw new Error(`there is no member ${id}`);
    return member;
  }

  get connectString(): string {
    return this.members.map(({ publicPort }) => `127.0.0.1:${publicPort}`).join(",");
  }

  async modes(): Promise<readonly (string | undefined)[]> {
    return Promise.all(this.members.map((member) => member.mode()));
  }

  /** A member's `server.N` line, without a proxy. */
  static lineOf({ id, quorumPort, electionPort, clientPort }: Member, role = "participant"): string {
    return `server.${id}=127.0.0.1:${quorumPort}:${electionPort}:${role};127.0.0.1:${clientPort}`;
  }

  /** The member that reports leading: the last, if several do, and undefined if none does. */
  async leader(): Promise<Member | undefined> {
    const modes = await this.modes();
    return this.members.findLast((_, index) => modes[index] === "leader" || modes[index] === "standalone");
  }

  /** Waits for a leader and returns it. */
  async awaitLeader(timeout: number, not?: Member): Promise<Member> {
    let leader: Member | undefined;
    try {
      await until(
        "there is a leader",
        async () => {
          leader = await this.leader();
          return leader !== undefined && leader !== not;
        },
        timeout,
      );
    } catch (error) {
      throw new Error(`${String(error)}\n${this.tails()}`, { cause: error });
    }
    return leader!;
  }

  /** Waits until `members` (all by default) serve under one leader. */
  async awaitServing(timeout: number, members: readonly Member[] = this.members): Promise<void> {
    let modes: readonly (string | undefined)[] = [];
    try {
      await until(
        "",
        async () => {
          const dead = members.find(({ running }) => !running);
          if (dead !== undefined) throw new Error(`member ${dead.id} ended with ${dead.exitCode}`);
          modes = await Promise.all(members.map((member) => member.mode()));
          return !modes.includes(undefined) && modes.filter((mode) => mode === "leader").length <= 1;
        },
        timeout,
      );
    } catch (error) {
      const seen = members.map(({ id, kind }, index) => `${id} (${kind}) ${modes[index] ?? "silent"}`).join(", ");
      throw new Error(`not all serve within ${timeout} ms: ${seen}; ${String(error)}\n${this.tails()}`, {
        cause: error,
      });
    }
  }

  /** Starts a member that does not run, as `kind` if given, and waits until it serves. */
  async restart(member: Member, kind: ServerKind = member.kind, timeout = 60_000): Promise<void> {
    await member.stop();
    member.launch(kind);
    await this.awaitServing(timeout, [member]);
  }

  /** The ends of all logs, for a failure's message. */
  tails(): string {
    return this.members
      .map((member) => {
        const { id, kind } = member;
        return `--- member ${id} (${kind})\n${member.log(LOG_TAIL_CHARACTERS)}`;
      })
      .join("\n");
  }

  alarms(): string[] {
    return this.members.flatMap((member) => member.alarms());
  }

  /** Ends everything at once; data and logs stay until this process ends. */
  async close(): Promise<void> {
    await Promise.all(this.members.map((member) => member.kill()));
    this.proxy?.close();
  }
}
