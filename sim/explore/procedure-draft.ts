/** Builds the steps of a generated operator's procedure. Its methods are sequences that procedures share. */
import type { Millis } from "../../core/actor.ts";
import type { Prng } from "../../core/base/prng.ts";
import type { EnsembleConfig, ServerConfig } from "../../core/config.ts";
import { pick, shuffled } from "../base/random.ts";
import type { ProcedureStep } from "../scenario/procedure.ts";

type Servers = readonly string[];
export type Outcome = Pick<ProcedureStep & { op: "awaitLeader" }, "keeps" | "acceptLoss">;

/** Faults come after this time, and after the setup steps, which give the servers their first history. */
export const PROCEDURE_FROM: Millis = 400;
/** Delays between two starts: from none to more than an election takes. */
const START_GAPS: readonly Millis[] = [0, 0, 0, 3, 30, 150, 700];
/** Enough for the slowest generated disk to write a small file twice. */
const RECORD_TIME: Millis = 100;

/** The settings that decide what an operator has to do: no wait of empty voters and no check of callers, a real server's, and the production guide's. */
export const SAMPLES = {
  none: { config: {}, ensemble: {} },
  defaults: { config: {}, ensemble: { emptyStartNeedsAllVoters: true, verifyMembers: true } },
  production: { config: { dbAutocreate: false }, ensemble: { emptyStartNeedsAllVoters: true, verifyMembers: true } },
} as const;

export class ProcedureDraft {
  readonly prng: Prng;
  /** A procedure that needs another one sets it before its first step. */
  sample: keyof typeof SAMPLES;
  readonly steps: ProcedureStep[] = [];
  config: Partial<ServerConfig> = {};
  ensemble: Partial<EnsembleConfig> = {};
  /** Undefined: the procedure works either way. */
  oneVolume: boolean | undefined;
  /** Undefined: the procedure works either way. */
  reconfigEnabled: boolean | undefined;
  /** The servers that a zoo.cfg lists as observers. */
  observers: Servers = [];
  #at: Millis | undefined;

  constructor(prng: Prng) {
    this.prng = prng;
    this.sample = pick(prng.fork("sample"), ["none", "defaults", "defaults", "defaults", "production"] as const);
  }

  rarely(of: number): boolean {
    return this.prng.chance(1, of);
  }
  shuffled(servers: Servers): string[] {
    return shuffled(this.prng, servers);
  }

  add(step: ProcedureStep): void {
    if (step.servers.length === 0) return;
    this.steps.push(this.#at === undefined ? step : { ...step, at: this.#at });
    this.#at = undefined;
  }
  /** Ends the setup: the next step is the first of the procedure itself. */
  begin(): void {
    this.#at = PROCEDURE_FROM;
  }

  /** Returns the time within which a member then has a commit in its file `lastCommitted`. */
  recordCommitsOften(): Millis {
    const interval = pick(this.prng, [5, 20]);
    this.ensemble = { ...this.ensemble, commitRecordInterval: interval };
    return 2 * interval + RECORD_TIME;
  }

  configure(servers: Servers, all: Servers = servers): void {
    const members = all.filter((server) => !this.observers.includes(server));
    const observers = all.filter((server) => this.observers.includes(server));
    this.add({ op: "configure", servers, members, ...(observers.length > 0 && { observers }) });
  }
  initialize(servers: Servers): void {
    if (this.sample === "production") this.add({ op: "initialize", servers });
  }
  stop(servers: Servers): void {
    this.add({ op: this.rarely(3) ? "kill" : "stop", servers });
  }
  empty(servers: Servers): void {
    this.stop(servers);
    this.add({ op: "empty", servers });
  }
  awaitLeader(servers: Servers, outcome: Outcome = {}): void {
    this.add({ op: "awaitLeader", servers, ...outcome });
  }
  /** Starts `servers` together, and waits until `all` serve. */
  start(servers: Servers, all: Servers = servers, outcome: Outcome = {}): void {
    this.add({ op: "start", servers });
    this.awaitLeader(all, outcome);
  }
  startInAnyOrder(servers: Servers, delay: Millis = 0): void {
    for (const [i, server] of this.shuffled(servers).entries()) {
      const after = i === 0 ? delay : pick(this.prng, START_GAPS);
      this.add({ op: "start", servers: [server], ...(after > 0 && { after }) });
    }
  }
  /** Starts `first` and just enough others for a quorum, so every quorum includes one of `first`; then the rest. */
  startQuorumFirst(first: Servers, all: Servers, outcome: Outcome): void {
    const order = [...first, ...this.shuffled(all.filter((server) => !first.includes(server)))];
    const quorum = order.splice(0, Math.max(first.length, (all.length >> 1) + 1));
    this.startInAnyOrder(quorum);
    this.awaitLeader(quorum, outcome);
    if (order.length === 0) return;
    this.startInAnyOrder(order);
    this.awaitLeader(all, outcome);
  }

  /** Ends when all of `servers` have the writes. */
  write(servers: Servers, count: number = 1 + this.prng.below(8)): void {
    this.add({ op: "write", servers, count });
    this.awaitLeader(servers);
  }
  /** In half of the procedures, a client writes during the next steps. */
  keepWriting(servers: Servers): void {
    if (this.rarely(2)) this.add({ op: "write", servers, count: 20, every: pick(this.prng, [3, 10, 40]) });
  }
  /** Creates an ensemble, and writes to it in each of `epochs` epochs. */
  create(
    servers: Servers,
    epochs: number = pick(this.prng, [1, 1, 2]),
    writes?: number,
    members: Servers = servers,
  ): void {
    const isFirstStart = this.steps.length === 0;
    this.configure(servers, members);
    if (isFirstStart) this.initialize(servers);
    for (let epoch = 1; epoch <= epochs; epoch++) {
      if (epoch > 1) this.stop(servers);
      this.start(servers);
      this.write(servers, writes);
    }
  }
  reconfig(servers: Servers): void {
    this.reconfigEnabled = true;
    this.add({ op: "reconfig", servers });
    this.awaitLeader(servers, { keeps: "all" });
  }
  /** Each new server's zoo.cfg lists the current members and itself. With `verifyMembers`, it joins only with the reconfig. */
  growByReconfig(members: Servers, added: Servers): void {
    for (const server of added) this.configure([server], [...members, server]);
    this.startInAnyOrder(added);
    if (this.sample === "none") this.awaitLeader([...members, ...added]);
    this.reconfig([...members, ...added]);
  }

  /** The resulting ensemble must accept writes, and half of the time survive a restart of all servers. */
  finish(servers: Servers): void {
    this.write(servers, 2);
    if (this.rarely(2)) return;
    this.stop(servers);
    this.start(servers, servers, { keeps: "best" });
  }
}
