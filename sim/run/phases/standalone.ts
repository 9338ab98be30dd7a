/**
 * The phases of a standalone server. After the faults heal (`calmAt`) clients must be served, and the server must stop
 * gracefully and recover once more (invariant L1). The final checks are those of an ensemble.
 *
 * A standalone server's tree and empty containers are checked before its last restart, which would rebuild the tree.
 * The time limit for removing a container starts again after each start, after each fault that slows the server, and a
 * second after a failed disk operation. No read may be stale, and each start or restore gives every session its whole
 * timeout again. After its first fault of a full or failing disk, it may refuse writes and open local sessions.
 */
import type { Millis } from "../../../core/actor.ts";
import { DISK_RETRY_INTERVAL } from "../../../core/limits.ts";
import type { ServerState } from "../../../core/pipeline/state.ts";
import { Code } from "../../../core/protocol/codes.ts";
import type { StandaloneServer } from "../../../core/server/standalone.ts";
import { finding } from "../../base/finding.ts";
import { NOTICED_WITHIN } from "../../checkers/removed-files.ts";
import { mustHold } from "../../checkers/waivers/exceptions.ts";
import { aftereffectsOf, expiryLimitOf, serviceLimitOf, workLimitOf } from "../../scenario/bounds.ts";
import { clientsOf } from "../../scenario/scenario.ts";
import { livenessSteps } from "../../workload/liveness-steps.ts";
import { Script } from "../../workload/program.ts";
import { checkExpectations, expectationsEndOf } from "../expectations.ts";
import { checkState } from "../results/check-state.ts";
import { UNCHECKED_RESULTS } from "../results/unchecked.ts";
import type { Run } from "../run.ts";
import { checkOpenSteps, openStepsOf } from "../unanswered-steps.ts";
import { checkAftermath } from "./aftermath.ts";

const SERVER = "server1";
/** How long clients keep trying if the server need not serve them. */
const AFTER_LOSS: Millis = 3000;
const WAIT_LIMIT: Millis = 10_000;

export function runStandalone(run: Run): void {
  const { results, served, truth } = run.checkers;
  run.runTo(run.scenario.calmAt);
  if (run.isOver) return awaitExpectations(run);
  const serves = checkService(run);
  const wasOver = run.isOver;
  checkLiveState(run);
  // The restart would look like a cause of a wrong state.
  if (serves && run.isOver === wasOver) restart(run);
  if (results.mustHold) run.verdict.checkHistory(() => results.checkAll(served.committed()));
  results.conclude();
  if (serves && !run.isOver && run.operator.refusing.size === 0) run.probes.runConformance(run.ensemble, truth);
}

/** Returns whether the server serves its clients again. */
function checkService(run: Run): boolean {
  const { scenario, ensemble, world, history } = run;
  const fails = (what: string): false => (run.report("L1", finding`${what}`), false);
  const refusedSince = (time: number): boolean =>
    history.calls.some(({ asked, err }) => asked >= time && err === Code.NOTREADONLY);
  // The server then refuses to start, or refuses the clients that have seen the lost txns.
  const hasLostData = (): boolean =>
    run.now > scenario.calmAt + AFTER_LOSS && (run.operator.refusing.size > 0 || !mustHold(run.waivers, "L1"));
  const healedAt = world.now;
  ensemble.heal();
  ensemble.start(SERVER, ...clientsOf(scenario));
  const isChecked = (): boolean => run.checkers.truth.removals.open.size === 0;
  if (!isChecked() && run.runUntil(run.afterDelays(NOTICED_WITHIN), isChecked) !== "when")
    run.report("F8", finding`removed files are not written again`);
  const isFinished = (): boolean => run.isServed() || (hasLostData() && openStepsOf(scenario, history).length === 0);
  expect(run, "clients do not finish", isFinished, workLimitOf(scenario) + WAIT_LIMIT);
  awaitExpectations(run);
  if (hasLostData() && !run.isServed()) return fails("clients do not finish");
  if (run.isOver) return false;
  history.beginClosingChecks();
  // The first attempt may only discover a half-open connection.
  const [isDelayed, serve] = [world.delayLeft > 0, (): boolean => serveAll(run) || serveAll(run)];
  const serveAfterDelays = (): boolean => isDelayed && (run.runTo(run.now + world.delayLeft), serve());
  if (!serve() && !serveAfterDelays()) return fails("a request gets no reply after all faults healed");
  if (refusedSince(healedAt)) {
    // The server notices free space at its next retry.
    run.runTo(run.now + 2 * DISK_RETRY_INTERVAL);
    const retriedAt = world.now;
    if (!serveAll(run) || refusedSince(retriedAt)) return fails("writes are refused although the disk has room");
  }
  if (!run.isOver && scenario.phases?.includes("aftermath") === true) stayHealthy(run);
  if (!run.isOver) run.probes.runClients(ensemble, ensemble.names);
  run.checkIdle(healedAt);
  return true;
}

function stayHealthy(run: Run): void {
  const { scenario, clients } = run;
  run.runTo(run.now + run.afterDelays(aftereffectsOf(scenario)));
  checkAftermath(run, () => {
    if (!serveAll(run)) run.report("L9", finding`a request gets no reply from a healthy server`);
  });
  clients[0]!.setProgram(new Script([{ at: 0, op: "abandon" }]));
  run.world.host("client1").run((cx) => clients[0]!.wake(cx));
  const isKept = ([session]: readonly [bigint, unknown]): boolean => clients.some((one) => one.session === session);
  const hasExpired = (): boolean => run.isServed() && [...(stateOf(run)?.sessions.committed() ?? [])].every(isKept);
  if (run.runUntil(Math.max(...clients.map((_, i) => expiryLimitOf(scenario, i))), hasExpired) !== "when")
    run.report("E2", finding`a session that no client keeps alive does not expire in time`);
}

function serveAll(run: Run): boolean {
  const served = run.clients.map((client, i) => {
    const steps = livenessSteps(i, {});
    const expected = client.answered + steps.length;
    client.setProgram(new Script(steps));
    run.world.host(`client${i + 1}`).run((cx) => client.wake(cx));
    return expect(run, "clients are not served", () => run.isServed()) && client.answered >= expected;
  });
  return served.every(Boolean);
}

function awaitExpectations(run: Run): void {
  const { scenario, history, verdict, report } = run;
  verdict.checkUnlessFailed(() => checkOpenSteps(scenario, history, report));
  const end = expectationsEndOf(scenario, run.now);
  if (end === undefined) return;
  run.runTo(end);
  verdict.checkUnlessFailed(() => checkExpectations(scenario, history, [], report));
}

function checkLiveState(run: Run): void {
  const { scenario, ensemble, report } = run;
  const { results, log, served } = run.checkers;
  const state = stateOf(run);
  if (run.isOver || !results.mustHold) return;
  if (state === undefined) return void results.unchecked.push(UNCHECKED_RESULTS.ofRefusingServer);
  const model = log.modelAt(state.tree.lastProcessedZxid);
  const [committed, reapingSince] = [served.committed(), served.reapingSince()];
  checkState(
    { scenario, ensemble, servers: ensemble.names, committed, model, databaseOf: () => state, reapingSince },
    report,
  );
}

function restart(run: Run): void {
  // The restart discards what the faults have left behind.
  run.checkers.derived.auditAll();
  run.ensemble.stop(SERVER);
  expect(run, "the server does not stop when asked to", () => !run.world.host(SERVER).running);
  expect(run, "the server does not restart", () => stateOf(run) !== undefined);
  run.stopStepChecks();
}

function expect(run: Run, otherwise: string, done: () => boolean, within?: Millis): boolean {
  const limit = run.afterDelays(within ?? serviceLimitOf(run.scenario, WAIT_LIMIT));
  if (run.runUntil(limit, done) !== "when") run.report("L1", finding`${otherwise}`);
  return !run.isOver;
}

function stateOf({ world }: Run): ServerState | undefined {
  return (world.host(SERVER).actor as StandaloneServer | undefined)?.state;
}
