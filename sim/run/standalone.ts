/**
 * Runs a scenario on a standalone server. Every reply and every recovery is checked against the log. After the faults
 * heal (`calmAt`) clients must be served, and the server must stop gracefully and recover once more (invariant L1). The
 * final checks are those of an ensemble.
 */
import type { Millis } from "../../core/actor.ts";
import { epochOf } from "../../core/base/zxid.ts";
import type { Zxid } from "../../core/base/zxid.ts";
import { DISK_RETRY_INTERVAL } from "../../core/limits.ts";
import type { ServerState } from "../../core/pipeline/state.ts";
import { Code } from "../../core/protocol/codes.ts";
import { OpCode } from "../../core/protocol/op-codes.ts";
import { StandaloneServer } from "../../core/server/standalone.ts";
import { DeadSessions } from "../checkers/dead-sessions.ts";
import type { DiskTruth } from "../checkers/disk-truth.ts";
import { StandaloneLog } from "../checkers/standalone-log.ts";
import { Ensemble } from "../ensemble/ensemble.ts";
import { MICROS_PER_MILLI } from "../base/time.ts";
import { aftereffectsOf, expiryLimitOf, serviceLimitOf, workLimitOf } from "../scenario/bounds.ts";
import { Crossings } from "./crossings.ts";
import { checkAftermath } from "./phases/aftermath.ts";
import { Marks } from "./marks.ts";
import { Operator } from "./operator.ts";
import type { Report, RunOptions } from "./report.ts";
import { varyPasswords } from "../scenario/passwords.ts";
import type { Scenario } from "../scenario/scenario.ts";
import { clientsOf } from "../scenario/scenario.ts";
import { Admin } from "../workload/admin.ts";
import { ClientHistory } from "../workload/history.ts";
import { livenessSteps } from "../workload/liveness-steps.ts";
import { Script } from "../workload/program.ts";
import { startClients } from "./start-clients.ts";
import { FileContents } from "../checkers/disk/file-contents.ts";
import { writeOrder } from "../checkers/disk/write-order.ts";
import { Fallbacks } from "../checkers/fallbacks.ts";
import { Files } from "../checkers/files.ts";
import { PeriodicSnapshots } from "../checkers/periodic-snapshots.ts";
import { WaiverTracker } from "../checkers/waivers/tracker.ts";
import { checkBusyWaiting } from "../checkers/busy-waiting.ts";
import type { CreateProbes, ProbeRunner } from "./probe-runner.ts";
import { RECOVERY_PREMISE, RecoveryCheck } from "../checkers/recovery-check/recovery-check.ts";
import { listen, STEP_PREMISE } from "../checkers/steps/step-checker.ts";
import { SessionSteps } from "../checkers/steps/session-steps.ts";
import { standaloneRecovery } from "../checkers/recovery-check/subjects.ts";
import { Verdict } from "./verdict.ts";
import { finding } from "../base/finding.ts";
import { afterDelays, diskRecordOf, runUntil, serverOptionsOf } from "./shared.ts";
import { DerivedState } from "../checkers/derived-state.ts";
import { checkExpectations, expectationsEndOf } from "./expectations.ts";
import { mustHold } from "../checkers/waivers/exceptions.ts";
import { checkOpenSteps, openStepsOf } from "./unanswered-steps.ts";
import { accountOf } from "./account.ts";
import { NOTICED_WITHIN, RemovedFiles } from "../checkers/removed-files.ts";
import { checkState } from "./results/check-state.ts";
import { ResultChecks } from "./results/result-checks.ts";
import { StandaloneHistory } from "./results/standalone-history.ts";
import { UNCHECKED_RESULTS } from "./results/unchecked.ts";
import { watchLogTiming } from "../checkers/log-timing.ts";

const SERVER = "server1";
/** How long clients keep trying if the server need not serve them. */
const AFTER_LOSS: Millis = 3000;
const WAIT_LIMIT: Millis = 10_000;

export function runStandalone(scenario: Scenario, options: RunOptions, createProbes: CreateProbes): Report {
  const { mutants, listeners = [] } = options;
  const waivers: WaiverTracker = new WaiverTracker(scenario, (host) => world.host(host).disk, options.budget);

  const now = (): Millis => Math.floor(world.now / MICROS_PER_MILLI);
  const stopChecks = (): void => void (handshakes.isOff = recoveries.isOff = true);
  const verdict: Verdict = new Verdict({
    ...scenario,
    now: () => world.now,
    isRunning: () => world.isRunning,
    stopChecks,
    circumstancesAt: (invariant, subjects) => ({
      ...waivers.circumstancesAt(invariant, subjects),
      provoked: probes.provoked,
      refusesFiles: operator.refusing.size > 0,
    }),
  });
  const { report, reportStep, reportWrongStep } = verdict;
  const probes: ProbeRunner = createProbes(scenario, report);
  const log = new StandaloneLog(SERVER, report);
  const disks: DiskTruth = diskRecordOf(scenario, () => world);
  const files: Files = new Files(scenario.config, () => world, disks, report);
  const periodic = new PeriodicSnapshots(report, disks);
  const removedFiles: RemovedFiles = new RemovedFiles(disks, () => world, report);
  const admin = new Admin(() => world);
  admin.onBackup = (zxid) => log.onBackup(zxid);
  admin.onStored = (zxid, backup) => log.onStored(zxid, backup);
  const marks = new Marks();
  const crossings: Crossings = new Crossings(scenario, () => world.now);
  const operator: Operator = new Operator(waivers, disks, marks, report);
  const deadSessions: DeadSessions = new DeadSessions(scenario, () => world, report);
  const subject = standaloneRecovery(log, mutants, reportWrongStep);
  const recoveries = new RecoveryCheck(subject, (): Ensemble => ensemble, disks, reportWrongStep);
  const serverOf = (): ServerState | undefined => (server.actor as StandaloneServer | undefined)?.state;
  const hasClosed = (_host: string, session: bigint): boolean =>
    log.entries.some(({ header }) => header.type === OpCode.closeSession && header.clientId === session);
  const handshakes = new SessionSteps(
    { now: (): number => world.now, isStandalone: () => true, serverOf, hasClosed },
    reportStep,
  );
  const served = new StandaloneHistory({ scenario, world: () => world, log, admin });
  const results: ResultChecks = new ResultChecks({
    workload: () => ({ scenario, history, admin }),
    waivers,
    hasBudget: options.budget !== undefined,
    verdict,
    now: () => world.now,
    committed: () => served.committed(),
  });
  waivers.onChange = () => results.noteWaivers();
  const ensemble: Ensemble = new Ensemble({
    ...serverOptionsOf(scenario, probes.audit),
    servers: 1,
    listeners: [
      ...waivers.observers,
      files,
      log,
      ...served.observers,
      disks,
      periodic,
      new Fallbacks(disks, report, recoveries.explainDigest),
      removedFiles,
      marks,
      crossings,
      operator,
      admin,
      deadSessions,
      handshakes,
      recoveries,
      writeOrder(() => ensemble, disks, reportWrongStep),
      new FileContents({ ensemble: () => ensemble, disks, states: log, recoveries, report: reportWrongStep }),
      ...listeners,
    ],
    onExit: (host, exit) => operator.restart(host, exit, probes.provoked !== undefined),
    boot: (given, seed) => {
      const varied = varyPasswords(scenario, given, seed, now(), server.disk);
      const config = crossings.watch(SERVER, varied);
      return admin.register(new StandaloneServer({ ...config, ensemble: undefined }, seed, mutants && { mutants }));
    },
  });
  const { world } = ensemble;
  waivers.watch(world.network.agenda.interference);
  const timing = watchLogTiming({
    world,
    disks,
    configOf: () => serverOf()?.config,
    report: verdict.reportLatent,
  });
  const derived = new DerivedState(world, verdict.reportLatent, timing);
  const server = world.host(SERVER);
  const history: ClientHistory = new ClientHistory(
    () => world.now,
    // Each restore begins an epoch.
    () => epochOf(Math.max(0, ...log.restored) as Zxid),
  );
  history.onAnswer = (call) => log.acknowledge(call);
  deadSessions.watch(history);
  listen(world.network, handshakes);
  options.attach?.(world, history, disks);
  const clients = startClients(scenario, ensemble, history, report, admin);

  let checkedRun = 0;
  let checked: ServerState | undefined;
  const run = (lasts: Millis, done: () => boolean): string => {
    const when = (): boolean => {
      const state = serverOf();
      if (state !== undefined && state !== checked) {
        [checked, checkedRun] = [state, server.runs];
        log.checkRecovery(state);
      }
      return verdict.isOver || done();
    };
    return runUntil(world, { scenario, verdict }, now() + lasts, when);
  };
  const expect = (otherwise: string, done: () => boolean, within = serviceLimitOf(scenario, WAIT_LIMIT)): boolean => {
    if (run(afterDelays(world, within), done) !== "when") report("L1", finding`${otherwise}`);
    return !verdict.isOver;
  };
  const settled = (): boolean => admin.isIdle && clients.every((client) => client.settled);
  const serveAll = (): boolean =>
    clients
      .map((client, i) => {
        const steps = livenessSteps(i, {});
        const expected = client.answered + steps.length;
        client.setProgram(new Script(steps));
        world.host(`client${i + 1}`).run((cx) => client.wake(cx));
        return expect("clients are not served", settled) && client.answered >= expected;
      })
      .every(Boolean);
  const refusedSince = (time: number): boolean =>
    history.calls.some(({ asked, err }) => asked >= time && err === Code.NOTREADONLY);
  const hasAftermath = scenario.phases?.includes("aftermath") === true;
  const skippedPhases: string[] = [];
  const stayHealthy = (): void => {
    run(afterDelays(world, aftereffectsOf(scenario)), () => false);
    checkAftermath({ scenario, ensemble, clients, history, crossings, report, skippedPhases, runUntil: run }, () => {
      if (!serveAll()) report("L9", finding`a request gets no reply from a healthy server`);
    });
    clients[0]!.setProgram(new Script([{ at: 0, op: "abandon" }]));
    world.host("client1").run((cx) => clients[0]!.wake(cx));
    const isKept = ([session]: readonly [bigint, unknown]): boolean => clients.some((one) => one.session === session);
    const hasExpired = (): boolean => settled() && [...(serverOf()?.sessions.committed() ?? [])].every(isKept);
    if (run(Math.max(...clients.map((_, i) => expiryLimitOf(scenario, i))), hasExpired) !== "when")
      report("E2", finding`a session that no client keeps alive does not expire in time`);
  };
  const awaitExpectations = (): void => {
    verdict.checkUnlessFailed(() => checkOpenSteps(scenario, history, report));
    const end = expectationsEndOf(scenario, now());
    if (end === undefined) return;
    run(end - now(), () => false);
    verdict.checkUnlessFailed(() => checkExpectations(scenario, history, [], report));
  };
  // The server then refuses to start, or refuses the clients that have seen the lost txns.
  const hasLostData = (): boolean =>
    now() > scenario.calmAt + AFTER_LOSS && (operator.refusing.size > 0 || !mustHold(waivers, "L1"));
  const fails = (what: string): false => {
    report("L1", finding`${what}`);
    return false;
  };
  /** Returns whether the server serves its clients again. */
  const checkService = (): boolean => {
    const healedAt = world.now;
    ensemble.heal();
    ensemble.start(SERVER, ...clientsOf(scenario));
    const isChecked = (): boolean => disks.removals.open.size === 0;
    if (!isChecked() && run(afterDelays(world, NOTICED_WITHIN), isChecked) !== "when")
      report("F8", finding`removed files are not written again`);
    const isFinished = (): boolean => settled() || (hasLostData() && openStepsOf(scenario, history).length === 0);
    expect("clients do not finish", isFinished, workLimitOf(scenario) + WAIT_LIMIT);
    awaitExpectations();
    if (hasLostData() && !settled()) return fails("clients do not finish");
    if (verdict.isOver) return false;
    history.beginClosingChecks();
    // The first attempt may only discover a half-open connection.
    const [isDelayed, serve] = [world.delayLeft > 0, (): boolean => serveAll() || serveAll()];
    const serveAfterDelays = (): boolean => isDelayed && (run(world.delayLeft, () => false), serve());
    if (!serve() && !serveAfterDelays()) return fails("a request gets no reply after all faults healed");
    if (refusedSince(healedAt)) {
      // The server notices free space at its next retry.
      run(2 * DISK_RETRY_INTERVAL, () => false);
      const retriedAt = world.now;
      if (!serveAll() || refusedSince(retriedAt)) return fails("writes are refused although the disk has room");
    }
    if (!verdict.isOver && hasAftermath) stayHealthy();
    if (!verdict.isOver) probes.runClients(ensemble);
    return true;
  };
  const checkLiveState = (): void => {
    const state = serverOf();
    if (verdict.isOver || !results.mustHold) return;
    if (state === undefined) return void results.unchecked.push(UNCHECKED_RESULTS.ofRefusingServer);
    const model = log.modelAt(state.tree.lastProcessedZxid);
    const [committed, reapingSince] = [served.committed(), served.reapingSince()];
    checkState({ scenario, ensemble, committed, model, databaseOf: () => state, reapingSince }, report);
  };
  const restart = (): void => {
    // The restart discards what the faults have left behind.
    derived.auditAll();
    ensemble.stop(SERVER);
    expect("the server does not stop when asked to", () => !server.running);
    expect("the server does not restart", () => server.running && checkedRun === server.runs);
    stopChecks();
  };
  const runPhases = (): void => {
    run(scenario.calmAt, () => false);
    if (verdict.isOver) return awaitExpectations();
    const serves = checkService();
    const wasOver = verdict.isOver;
    checkLiveState();
    // The restart would look like a cause of a wrong state.
    if (serves && verdict.isOver === wasOver) restart();
    if (results.mustHold) verdict.checkHistory(() => results.checkAll(served.committed()));
    results.conclude();
    if (!serves) return;
    if (!verdict.isOver && operator.refusing.size === 0) probes.runConformance(ensemble, disks);
    checkBusyWaiting(ensemble, report);
  };

  ensemble.initialize();
  ensemble.start();
  runPhases();
  marks.countClientMarks(history);
  const { acknowledgements, lost, kept } = log;
  const premises = new Map(Object.entries({ recoveries: log.recoveries, acknowledgements, lost, kept }));
  for (const [name, times] of results.premises) premises.set(name, times);
  premises
    .set(STEP_PREMISE, handshakes.premises)
    .set(RECOVERY_PREMISE, recoveries.premises)
    .set(periodic.name, periodic.premises)
    .set("F8", removedFiles.premises)
    .set("V1", derived.auditAll());
  timing.addPremises(premises);
  const uncheckedSteps = [
    handshakes.unchecked,
    ...results.unchecked,
    probes.conformance.length > 0 && "the steps during conformance probes",
  ].filter((part) => typeof part === "string");
  return {
    hash: world.hash,
    ...verdict.result(),
    account: accountOf(scenario, world.faultLog, history),
    events: world.events,
    lasted: now(),
    premises,
    marks: marks.seen,
    crossed: crossings.list(history),
    waived: verdict.withExcused(waivers),
    ...(uncheckedSteps.length > 0 && { uncheckedSteps }),
    ...(skippedPhases.length > 0 && { skippedPhases }),
    conformance: probes.conformance,
  };
}
