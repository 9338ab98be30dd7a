/**
 * Lives through a scenario with every checker listening. First what the scenario says; then nothing goes wrong any more,
 * and within stated bounds one leads and all follow, clients are served, a dead client's session ends and nobody else's
 * does, and all servers have one tree; then what clients were told is judged.
 */
import type { Actor, Millis } from "../../core/actor.ts";
import { Reader } from "../../core/jute/reader.ts";
import type { MutantName } from "../../core/pipeline/state.ts";
import { Code } from "../../core/protocol/codes.ts";
import type { TxnEntry } from "../../core/protocol/txns.ts";
import { readTxnEntry } from "../../core/protocol/txns.ts";
import { Peer } from "../../core/server/peer.ts";
import { expiryOf, lateBy, patienceOf, silenceOf, staleFor } from "../scenario/bounds.ts";
import type { EnsembleCheckers } from "../checkers/all.ts";
import { ensembleCheckers } from "../checkers/all.ts";
import type { Blame } from "../checkers/checker.ts";
import { majorityOf, showZxid } from "../checkers/checker.ts";
import { Voters, votersIn } from "../checkers/voters.ts";
import type { DiskTruth } from "../checkers/disk-truth.ts";
import { STEADY_CLOCK } from "../host/clock.ts";
import { Ensemble } from "./ensemble.ts";
import type { Micros } from "../kernel/events.ts";
import { MICROS_PER_MILLI } from "../kernel/events.ts";
import type { FactListener, FactName } from "../kernel/facts.ts";
import type { Budget } from "../faults/budget.ts";
import { hasGivenUp, isOwed } from "../faults/budget.ts";
import { checkExpiry, Terms } from "../checkers/history/expiry.ts";
import { checkHistory, rulesOf } from "../checkers/history/check-history.ts";
import { checkReaping } from "../checkers/history/reaping.ts";
import { CommitTimes, checkTimeliness } from "../checkers/history/timeliness.ts";
import { Operator, canRepair } from "./operator.ts";
import type { Mark } from "./marks.ts";
import { Marks } from "./marks.ts";
import type { Scenario } from "../scenario/scenario.ts";
import { clientsOf, DEFAULT_CLIENT, DONE_WITHIN, serversOf } from "../scenario/scenario.ts";
import { nameOf } from "../checkers/session-name.ts";
import type { Simulator } from "../kernel/simulator.ts";
import { runStandalone } from "./standalone.ts";
import { Health } from "../checkers/health.ts";
import { checkProgress } from "../checkers/history/progress.ts";
import type { ServerDatabase } from "../checkers/whole-state.ts";
import { WholeState } from "../checkers/whole-state.ts";
import { checkRestores } from "../checkers/history/restores.ts";
import { Admin } from "../workload/admin.ts";
import type { SimClient } from "../workload/client.ts";
import { ClientHistory } from "../workload/history.ts";
import { Script } from "../workload/program.ts";
import { startClients } from "../workload/start-clients.ts";
import { faultsOf, TROUBLE_TAKES, whoIsUnwell } from "../scenario/troubles.ts";
import type { Step } from "../workload/steps.ts";
import { lastSteps } from "../workload/last-steps.ts";
import { Fallbacks } from "../checkers/fallbacks.ts";
import { Files } from "../checkers/files.ts";
import { Waivers } from "../faults/waivers.ts";
import { joinedOn } from "../faults/wipes.ts";
import { Probes } from "../probes/run-probes.ts";
import { epochQuorums } from "../checkers/epoch-quorums.ts";
import { featureSettings, withQuorumAuth } from "../scenario/features.ts";
import { SnapshotPace } from "../checkers/snapshot-pace.ts";
import { withTripwires } from "../kernel/tripwires.ts";
import { checkSpins } from "../checkers/spins.ts";
import { checkMoves } from "../checkers/history/moves.ts";
import type { ProbeStart } from "../probes/run-probes.ts";

export interface Violation {
  /** Of invariants.ts. */
  readonly invariant: string;
  readonly what: string;
  /** When it happened, which may have come out later: milliseconds after the world began. */
  readonly at: Millis;
}

export interface RunOptions {
  readonly mutants?: ReadonlySet<MutantName>;
  /** Gets the run before anything happens. `truth`: what is on the servers' disks. */
  readonly attach?: (world: Simulator, history: ClientHistory, truth: DiskTruth) => void;
  readonly listeners?: readonly FactListener[];
  /** Ends when everybody has come round, without looking whether it stays so. */
  readonly brief?: boolean;
  /** What need not hold, instead of what the faults may cost at worst. */
  readonly budget?: Budget;
}

export interface Report {
  /** Over every event of the run. */
  readonly hash: number;
  /** The first thing that went wrong. */
  readonly violation: Violation | undefined;
  readonly events: number;
  /** Milliseconds of virtual time. */
  readonly lasted: Millis;
  /** How often each invariant's premise occurred. */
  readonly premises: ReadonlyMap<string, number>;
  /** Branches of the protocol that were seen, and how often. */
  readonly marks: ReadonlyMap<Mark, number>;
  /** What the faults that took effect have waived. */
  readonly waived?: Budget;
  /** The conformance probes that ran. */
  readonly conformance?: readonly ProbeStart[];
}

/** However soon everybody has come round, a run goes on for so long. */
const LASTS_MIN: Millis = 30_000;
const EVENTS_MAX = 2_000_000;
/** A learner that stands still, and how long others may take meanwhile over what they are asked. */
const HELD_UP: Millis = 600;
const PROMPTLY: Millis = 300;
/** For an event to leave once the change is answered: less than a client waits before it says anything by itself. */
const TOLD_WITHIN: Millis = 100;
const CONFIG_NODE = "/zookeeper/config";
/** Conditions are looked at so often; most events change none of them. */
const LOOK_MICROS = 5000;

/** What a run looks into servers for. */
interface Inside extends Actor {
  readonly database: ServerDatabase | undefined;
}

export function runScenario(given: Scenario, options: RunOptions = {}): Report {
  // The liveness checks need a client.
  const scenario = given.clients.length > 0 ? given : { ...given, clients: [DEFAULT_CLIENT] };
  // Once for the whole run, not for each of its many waits.
  return withTripwires(() => {
    if (scenario.standalone === true) return runStandalone(scenario, options);
    const run = new ScenarioRun(scenario, options);
    run.live();
    return run.report();
  });
}

class ScenarioRun {
  readonly #scenario: Scenario;
  readonly #ensemble: Ensemble;
  readonly #checkers: EnsembleCheckers;
  readonly #history: ClientHistory;
  readonly #clients: SimClient[];
  readonly #marks: Marks = new Marks();
  readonly #epochs: Epochs = new Epochs();
  readonly #commits: CommitTimes = new CommitTimes(() => this.#ensemble.world.now);
  readonly #terms: Terms = new Terms(() => this.#ensemble.world.now);
  readonly #admin: Admin = new Admin(() => this.#ensemble.world);
  readonly #premises: Map<string, number> = new Map();
  readonly #waivers: Waivers;
  readonly #files: Files;
  readonly #states: WholeState;
  readonly #health: Health;
  readonly #snapshots: SnapshotPace;
  readonly #probes: Probes;
  readonly #operator: Operator;
  readonly #voters: Voters;
  readonly #brief: boolean;
  #violation: Violation | undefined;
  /** The ensemble stalled, as it must: too many servers are damaged. It ends the run, and the history is still checked. */
  #excused: Violation | undefined;
  /** Servers that stay faulty in the last phase. */
  #faulty: readonly string[] = [];

  constructor(scenario: Scenario, options: RunOptions) {
    this.#scenario = scenario;
    const { mutants, brief = false } = options;
    this.#brief = brief;
    const names = serversOf(scenario);
    this.#waivers = new Waivers(scenario, (host) => this.#ensemble.host(host).disk, options.budget);
    const voters = (this.#voters = new Voters(
      names.slice(0, scenario.voters),
      (zxid) => this.#checkers.truth.payloads.get(zxid),
      scenario.weights,
    ));
    const blame: Blame = (invariant, what, when) => this.#blame(invariant, what, when);
    this.#checkers = ensembleCheckers(
      blame,
      (host) => this.#ensemble.host(host).disk.files(),
      new Set(names),
      () => voters.current,
      scenario.ensemble.initialCounter,
      scenario.oneVolume,
    );
    this.#operator = new Operator(this.#waivers, this.#checkers.truth, this.#marks, blame, canRepair(scenario));
    const { truth } = this.#checkers;
    this.#probes = new Probes(scenario, blame);
    this.#snapshots = new SnapshotPace(scenario.config, blame);
    this.#files = new Files(scenario.config, () => this.#ensemble.world, truth, blame);
    this.#states = new WholeState(this.#checkers, (host) => this.#databaseOf(host), blame);
    this.#health = new Health(() => this.#ensemble.world.now, lateBy(scenario));
    this.#ensemble = new Ensemble({
      ...scenario,
      ...featureSettings(scenario, this.#probes.audit),
      servers: scenario.voters,
      listeners: [
        this.#waivers,
        this.#files,
        this.#snapshots,
        this.#checkers.listener,
        this.#states,
        this.#health,
        new Fallbacks(truth, blame),
        ...(scenario.config.reconfigEnabled === true ? [] : [epochQuorums(voters.current, truth, blame)]),
        voters,
        this.#marks,
        this.#epochs,
        this.#commits,
        this.#terms,
        this.#operator,
        this.#admin,
        ...(options.listeners ?? []),
      ],
      onExit: (host, exit) => this.#operator.onExit(host, exit, this.#probes.provoked !== undefined),
      boot: (config, seed) => {
        const peer = new Peer(config, seed, mutants === undefined ? {} : { mutants });
        return this.#admin.register(peer, withQuorumAuth(scenario, peer, seed));
      },
      clockOf: (id) => scenario.clocks[id - 1] ?? STEADY_CLOCK,
    });
    const { world } = this.#ensemble;
    this.#history = new ClientHistory(
      () => world.now,
      (server) => this.#epochs.of(server),
    );
    this.#checkers.repairs.network = world.network;
    options.attach?.(world, this.#history, this.#checkers.truth);
    this.#clients = startClients(scenario, this.#ensemble, this.#history, blame, this.#admin);
    this.#ensemble.start();
  }

  live(): void {
    this.#runTo(this.#scenario.calmAt);
    if (this.#over) return;
    this.#ensemble.heal();
    this.#ensemble.start(...serversOf(this.#scenario), ...clientsOf(this.#scenario));
    const patience = patienceOf(this.#scenario);
    this.#expect("L1", "no leader that all servers follow", patience, () => this.#ensemble.united());
    // Clients that have seen what is gone are never served again, and histories need not meet.
    if (!isOwed(this.#waivers, "L1")) return;
    const longest = Math.max(0, ...this.#scenario.clients.map(({ sessionTimeout }) => sessionTimeout));
    this.#expect("L1", "clients do not finish", patience + 4 * longest + DONE_WITHIN, () => this.#served());
    this.#runTo(this.#now + lateBy(this.#scenario));
    this.#expect("L1", "a server with a half-open connection does not rejoin", patience, () => this.#ensemble.united());
    const everybody = this.#clients.map((_, i) => i);
    // A connection may be found broken only now, or a session moved to where its client asked for it before: once.
    const missed = this.#ask(everybody, patience) && this.#ask(everybody, patience);
    this.#expect("L1", "clients are not served", patience, () => this.#served());
    if (missed !== undefined) this.#blame("L1", `a request of ${missed} gets no reply after all faults healed`);
    this.#tellWatchers(patience);
    this.#holdUpOne(patience);
    this.#stayHealthy();
    this.#doWithoutLeader(patience);
    this.#expect("L1", "servers do not converge", patience, () => this.#converged());
    // The last restarts may have exposed a corrupt file.
    if (isOwed(this.#waivers, "L1")) this.#judge();
    this.#states.isOff = true;
    if (!this.#over && !hasGivenUp(this.#waivers, "memory"))
      this.#probes.runConformance(this.#ensemble, this.#checkers.truth);
    checkSpins(this.#ensemble, (invariant, what) => this.#blame(invariant, what));
  }

  report(): Report {
    const { world } = this.#ensemble;
    for (const checker of this.#checkers.all) this.#premises.set(checker.name, checker.premises);
    this.#premises.set("whole state", this.#states.premises);
    this.#premises.set("P1", this.#probes.count);
    this.#marks.heard(this.#history);
    return {
      hash: world.hash,
      violation: this.#violation === this.#excused ? this.#waivers.deferredViolation(this.#now) : this.#violation,
      events: world.events,
      lasted: this.#now,
      premises: this.#premises,
      marks: this.#marks.seen,
      waived: { givesUp: this.#waivers.givesUp },
      conformance: this.#probes.conformance,
    };
  }

  get #now(): Millis {
    return Math.floor(this.#ensemble.world.now / MICROS_PER_MILLI);
  }
  get #over(): boolean {
    return this.#violation !== undefined;
  }

  /** No server or link fails in this phase, so no server may leave its role, unless an epoch runs out of zxids. */
  #stayHealthy(): void {
    const { names, roles } = this.#ensemble;
    const before = names.map((name) => roles.of(name));
    const healthySince = this.#ensemble.world.now;
    if (!this.#over) this.#probes.runClients(this.#ensemble);
    this.#endSession();
    this.#files.checkPurged(healthySince);
    this.#snapshots.check();
    this.#checkJoined();
    const moved = names.find((name, i) => roles.of(name) !== before[i]);
    if (moved !== undefined && !this.#scenario.ensemble.initialCounter)
      this.#blame("L5", `${moved} left its role although nothing failed`);
  }

  #checkJoined(): void {
    const { voters } = this.#ensemble;
    if (this.#scenario.config.reconfigEnabled === true) return;
    for (const name of voters) {
      const joined = joinedOn(this.#ensemble.host(name).disk);
      const missing = voters.find((voter) => !joined.includes(voter));
      if (missing !== undefined) this.#blame("R4", `${name} has not recorded that ${missing} has joined`);
    }
  }

  /** Some clients ask for something. Returns who got no answer in time although the same server led all the while. */
  #ask(asking: readonly number[], within: Millis, given?: readonly Step[]): string | undefined {
    if (this.#over) return undefined;
    const term = this.#term;
    const owed = asking.map((i) => {
      const client = this.#clients[i]!;
      const steps = given ?? lastSteps(i, this.#scenario.ensemble);
      client.play(new Script(steps));
      this.#ensemble.host(`client${i + 1}`).run((cx) => client.look(cx));
      return client.answered + steps.length;
    });
    this.#runUntil(within, () => asking.every((i) => this.#clients[i]!.settled));
    const missed = asking.find((i, k) => this.#clients[i]!.answered < owed[k]!);
    return missed === undefined || this.#term !== term ? undefined : `client${missed + 1}`;
  }

  /** Another one when an epoch begins, and when one runs out of zxids: what was asked meanwhile may get no answer. */
  get #term(): number {
    return this.#epochs.newest + (this.#marks.seen.get("epoch ran out of zxids") ?? 0);
  }

  /** All watch something that the first client then does, and ask for nothing: they hear of it. */
  #tellWatchers(patience: Millis): void {
    const everybody = this.#clients.map((_, i) => i);
    const path = "/calm0";
    this.#ask(everybody, patience, [{ at: 0, op: "exists", path, watch: true }]);
    const term = this.#term;
    const before = this.#clients.map(({ told }) => told);
    this.#ask([0], patience, [{ at: 0, op: "create", path }]);
    // Who may not create anything there has changed nothing.
    if (this.#history.calls.at(-1)?.err !== Code.OK) return;
    const isTold = (i: number): boolean => this.#clients[i]!.told > before[i]!;
    this.#runUntil(TOLD_WITHIN, () => everybody.every(isTold));
    const late = everybody.find((i) => !isTold(i));
    if (late === undefined || this.#term !== term) return;
    this.#blame(
      "W11",
      `client${late + 1} watches ${path} (exists watch) and gets no NodeCreated within ${TOLD_WITHIN} ms`,
    );
  }

  /**
   * A learner that is being brought up to date stands still: others are served as if it were not
   * there (ZOOKEEPER-2201).
   */
  #holdUpOne(patience: Millis): void {
    const { world, names } = this.#ensemble;
    const leader = this.#ensemble.leader();
    if (this.#over || leader === undefined) return;
    const guestsOf = (server: string): number => this.#clients.filter((client) => client.server === server).length;
    const [late] = names.filter((name) => name !== leader).sort((a, b) => guestsOf(a) - guestsOf(b));
    const electorate = this.#voters.current;
    const others = new Set(electorate.voters.filter((name) => name !== late));
    if (late === undefined || !electorate.isQuorum(others)) return;
    const asking = this.#clients.flatMap((client, i) => (client.server === late ? [] : [i]));
    world.arm({ when: { says: "NEWLEADER", to: late, nth: 1 }, fault: { kind: "pause", host: late, lasts: HELD_UP } });
    this.#ensemble.strike({ kind: "cut", from: late, to: leader, how: "reset" });
    this.#runUntil(patience, () => this.#ensemble.host(late).paused);
    const missed = this.#ask(asking, PROMPTLY);
    if (missed !== undefined) this.#blame("L1", `${missed} is blocked by ${late}, which the quorum does not need`);
    this.#expect("L1", `${late} does not rejoin`, patience, () => this.#ensemble.united() && this.#served());
  }

  /**
   * The first client dies, and the others stand still for a good half of their time. Its session ends in time, on every
   * server; nobody else's does.
   */
  #endSession(): void {
    const [dying, ...others] = this.#clients;
    if (this.#over || dying === undefined) return;
    const { session } = dying;
    const expired = this.#clients.map((client) => client.expired);
    this.#ensemble.crash("client1");
    // Who thinks on waking that its server was silent leaves it, and a session that only that one knew.
    const isKept = this.#scenario.ensemble.localSessionsEnabled !== true;
    others.forEach((client, i) => {
      if (!isKept) return;
      const lasts = silenceOf(this.#scenario, client.timeout);
      this.#ensemble.strike({ kind: "pause", host: `client${i + 2}`, lasts });
    });
    this.#expectEnd((one) => one === session, expiryOf(this.#scenario, 0));
    // Nobody loses a session, or changes its mind about the leader, for as long as nothing happens.
    if (!this.#brief) this.#runTo(LASTS_MIN);
    // What clients have left behind before ends as well.
    const longest = Math.max(...this.#clients.map((_, i) => expiryOf(this.#scenario, i)));
    this.#expectEnd((one) => others.every((client) => client.session !== one), longest);
    this.#clients.forEach((client, i) => {
      if (client.expired > expired[i]!) this.#blame("E2", `client${i + 1} lost a session that it kept alive`);
    });
  }

  /** Sessions that no client keeps alive end within `bound`. */
  #expectEnd(isDead: (session: bigint) => boolean, bound: Millis): void {
    // The leader decides; that the others come to the same is for the end.
    let left = "a session";
    const isOver = (): boolean => {
      const leader = this.#ensemble.leader();
      const database = leader === undefined ? undefined : this.#databaseOf(leader);
      if (database === undefined) return false;
      const found = Array.from(database.sessions.committed(), ([session]) => session).find(isDead);
      if (found !== undefined) left = `session ${nameOf(found)}`;
      return found === undefined;
    };
    // Whoever begins to lead gives every session its whole time again.
    for (let epoch = -1; epoch < this.#epochs.newest && !isOver();) {
      epoch = this.#epochs.newest;
      this.#runUntil(bound, isOver);
    }
    this.#expect("E2", `${left} of a dead client does not expire in time`, 0, isOver);
  }

  /**
   * Something is wrong with the leader and stays so, and with as many more as a quorum can do without. The others begin anew:
   * they find a leader whom all of them follow, and keep it. With bad lines it may be anybody's, the leader's or not, and it is
   * enough that somebody leads a quorum: who misses only that leader is left out.
   */
  #doWithoutLeader(patience: Millis): void {
    const { trouble, seed } = this.#scenario;
    const electorate = this.#voters.current;
    const { names } = this.#ensemble;
    const leader = this.#ensemble.leader();
    if (trouble === undefined || this.#over || leader === undefined) return;
    const dice = this.#ensemble.world.fork("trouble");
    const isPartial = trouble === "bad lines";
    const sick = whoIsUnwell(trouble, names, electorate, leader, dice);
    if (sick.length === 0) return;
    this.#faulty = sick;
    const well = names.filter((name) => !sick.includes(name));
    for (const host of sick) {
      const others = names.filter((name) => name !== host);
      for (const fault of faultsOf(trouble, host, others, dice)) this.#ensemble.strike(fault);
    }
    // Who is unwell leads on, or stands again with all the others.
    const anew = isPartial ? names.filter(() => dice.chance(1, 2)) : seed % 2 === 0 ? well : names;
    for (const host of anew) this.#ensemble.strike({ kind: "crash", host, seed: 0, down: 50 });
    this.#runTo(this.#now + 100);
    const isLed = (): boolean => {
      return isPartial ? electorate.isQuorum(new Set(this.#ensemble.led())) : this.#ensemble.united(well);
    };
    const who = `${well.join(", ")} are healthy, ${sick.join(", ")} faulty (${trouble})`;
    // Each of them may be elected before; and may have promised an epoch meanwhile that is later than the one that others found
    // without it. To that their leader gives way, once.
    for (let ends = 0; ends <= sick.length; ends++) {
      this.#expect("L3", `${who}, and there is no leader`, sick.length * patience, isLed);
      if (this.#runUntil(patience / 2, () => !isLed()) !== "when") break;
      if (ends === sick.length) this.#blame("L3", `${who}, and they do not keep their leader`);
    }
    this.#faulty = [];
    this.#ensemble.heal();
    this.#ensemble.start();
    // What a disk was asked for before takes as long as it did, one after the other.
    const within = sick.length * patience + 3 * TROUBLE_TAKES;
    const all = `${sick.join(", ")} healed, but the servers do not all follow one leader`;
    this.#expect("L1", all, within, () => this.#ensemble.united());
  }

  #served(): boolean {
    return this.#admin.isIdle && this.#clients.every((client) => client.settled);
  }

  #converged(): boolean {
    const databases = this.#databases();
    const zxid = databases[0]?.tree.shownZxid;
    return (
      databases.length === this.#ensemble.names.length &&
      databases.every(({ tree }) => tree.shownZxid === zxid) &&
      this.#clients.every((client, i) => i === 0 || client.settled)
    );
  }

  /**
   * Every server has the state that the history gives, and the history explains what clients were told. Where the ensemble
   * did not come round, what it had committed last is judged all the same: it may say why.
   */
  #judge(): void {
    const stalled = this.#violation;
    if (stalled !== undefined && stalled.invariant !== "L1" && stalled !== this.#excused) return;
    this.#violation = undefined;
    const databases = this.#databases();
    const tip = stalled === undefined ? databases[0]!.tree.lastProcessedZxid : this.#checkers.commits.newest;
    const chain = this.#checkers.agreement.historyUpTo(tip, this.#checkers.truth.payloads);
    if (chain !== undefined) this.#hold(chain, stalled === undefined);
    else if (stalled === undefined) this.#blame("I6", `the history up to ${showZxid(tip)} cannot be reconstructed`);
    this.#violation ??= stalled;
  }

  #hold(chain: readonly number[], compare: boolean): void {
    const { payloads } = this.#checkers.truth;
    const txns = chain
      .filter((zxid) => payloads.has(zxid))
      .map((zxid): TxnEntry => readTxnEntry(new Reader(payloads.get(zxid)!))!);
    this.#marks.happened(txns);
    const blame: Blame = (invariant, what, when) => this.#blame(invariant, what, when);
    const rules = rulesOf(this.#scenario);
    const { calls } = this.#history;
    const restored = checkRestores(this.#admin.restores, calls, (zxid) => chain.includes(zxid), blame);
    this.#premises.set("B1", this.#admin.restores.length);
    const { model, premises } = checkHistory(this.#history, txns, { ...rules, restored, blame });
    for (const [name, times] of premises) this.#premises.set(name, times);
    const late = checkTimeliness(calls, chain, this.#commits.of, staleFor(this.#scenario), blame);
    this.#premises.set("C8", late);
    this.#premises.set(
      "end of a silent session",
      checkExpiry(txns, this.#history, this.#terms, this.#health, this.#scenario, blame),
    );
    checkMoves(txns, this.#history, this.#terms, blame);
    const configs = [...payloads.values()].flatMap((txn) => votersIn(txn) ?? []);
    const electorates = [majorityOf(this.#ensemble.voters, this.#scenario.weights), ...configs];
    this.#premises.set("L7", checkProgress(this.#terms, this.#commits.of, this.#health, electorates, blame));
    if (!compare) return;
    const since = this.#terms.leaders.get(this.#epochs.newest)?.since ?? Infinity;
    const { now } = this.#ensemble.world;
    const removed = premises.get("removal by servers")!;
    const walls = this.#ensemble.names.map((name) => this.#ensemble.host(name).clock.wall(now));
    const wall = rules.clocksJump ? -Infinity : Math.min(...walls);
    checkReaping(model, { removed, committed: this.#commits.of, since, now, wall }, this.#scenario.config, blame);
    for (const name of this.#ensemble.names) {
      const { tree, sessions } = this.#databaseOf(name)!;
      const difference = model.difference(tree, CONFIG_NODE) ?? model.sessionDifference(sessions.committed());
      if (difference !== undefined) this.#blame("D6", `at the end, on ${name}, ${difference}`);
      for (const owner of tree.sessionsWithEphemerals()) {
        if (!model.sessions.has(owner)) this.#blame("E1", `at the end ${name} has ephemeral nodes of a closed session`);
      }
    }
  }

  #databases(): NonNullable<Inside["database"]>[] {
    return this.#ensemble.names.flatMap((name) => this.#databaseOf(name) ?? []);
  }
  #databaseOf(name: string): Inside["database"] {
    return (this.#ensemble.host(name).actor as Inside | undefined)?.database;
  }

  #runTo(until: Millis): void {
    const end = this.#ensemble.world.run({ until, events: EVENTS_MAX, when: () => this.#over });
    if (end === "events") this.#blame("L1", "the run exceeds its event limit");
  }

  #expect(invariant: string, otherwise: string, within: Millis, condition: () => boolean): void {
    const end = this.#runUntil(within, condition);
    if (end !== "when" && !condition()) this.#blame(invariant, `${otherwise} (${end}, ${within} ms)`);
  }

  #runUntil(within: Millis, condition: () => boolean): string {
    if (this.#over) return "when";
    const { world } = this.#ensemble;
    let look = 0;
    const when = (): boolean => {
      if (this.#over) return true;
      if (world.now < look) return false;
      look = world.now + LOOK_MICROS;
      return condition();
    };
    return world.run({ until: this.#now + within, events: EVENTS_MAX, when });
  }

  #blame(invariant: string, what: string, when: Micros = this.#ensemble.world.now): void {
    if (this.#over || this.#probes.provoked?.includes(invariant) || this.#waivers.excuses(invariant, what)) return;
    this.#violation = { invariant, what, at: Math.floor(when / MICROS_PER_MILLI) };
    if ((invariant !== "L1" && invariant !== "L3") || !this.#isBeyondRepair()) return;
    if (this.#scenario.strict === true) return;
    this.#excused = this.#violation;
    this.#marks.mark("too many damaged to repair");
  }

  /** No quorum is left without the servers that wait for a repair. A power loss alone excuses nothing. */
  #isBeyondRepair(): boolean {
    const { repairs, truth, commits } = this.#checkers;
    if (this.#operator.refusing.size > 0) return true;
    if (![...repairs.waiting].some((host) => truth.mayBeDamaged(host))) return false;
    const usable = this.#ensemble.names.filter((host) => !repairs.waiting.has(host) && !this.#faulty.includes(host));
    // A reconfiguration that is logged and not committed needs a quorum of its voters too.
    const pending = [...truth.payloads].flatMap(([zxid, txn]) => (zxid > commits.newest && votersIn(txn)) || []);
    return [this.#voters.current, ...pending].some((voters) => !voters.isQuorum(new Set(usable)));
  }
}

/** The epoch that each server has adopted. */
class Epochs implements FactListener {
  readonly hears: readonly FactName[] = ["adopted"];
  readonly #epochs: Map<string, number> = new Map();
  newest = 0;
  of(server: string): number {
    return this.#epochs.get(server) ?? 0;
  }
  fact(host: string, name: FactName, a: number | bigint): void {
    if (name !== "adopted") return;
    this.#epochs.set(host, Number(a));
    this.newest = Math.max(this.newest, Number(a));
  }
}
