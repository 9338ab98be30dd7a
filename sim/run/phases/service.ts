/**
 * Phases in which a recovered ensemble must serve its clients (invariant L1) and deliver watch events (W11) promptly.
 */
import type { Millis } from "../../../core/actor.ts";
import { packZxid, ZXID_COUNTER_MAX } from "../../../core/base/zxid.ts";
import { Code } from "../../../core/protocol/codes.ts";
import { aftereffectsOf, serviceLimitOf, slownessOf } from "../../scenario/bounds.ts";
import { livenessSteps } from "../../workload/liveness-steps.ts";
import { Script } from "../../workload/program.ts";
import type { Step } from "../../workload/steps.ts";
import type { Run } from "../run.ts";
import { SKIPPED } from "./skipped.ts";
import type { Micros } from "../../base/time.ts";
import { finding } from "../../base/finding.ts";

/** How long other servers may take for a client's requests. A learner is paused for longer. */
const REPLY_WITHIN: Millis = 300;
/** From the reply to a change to its watch event: less than a client waits before it sends a ping. */
const EVENT_WITHIN: Millis = 100;

/** Waits until half-open connections have timed out. */
export function awaitAftereffects(run: Run): void {
  run.runTo(run.now + run.afterDelays(aftereffectsOf(run.scenario)));
}

/** Every client writes and reads. */
export function serveClients(run: Run): void {
  const recoveryLimit = run.limitAfterDelays;
  run.expect("L1", finding`a server with a half-open connection does not rejoin`, recoveryLimit, () => run.isUnited());
  const all = run.clients.map((_, i) => i);
  const within = serviceLimitOf(run.scenario, recoveryLimit);
  // The first attempt may only find a connection broken, or a session moved by an earlier connect request.
  const missed = sendRequests(run, all, within) && sendRequests(run, all, within);
  run.expect("L1", finding`clients are not served`, within, () => run.isServed());
  if (missed !== undefined)
    run.report("L1", finding`a request of ${{ host: missed }} gets no reply after all faults healed`);
}

/** Every client writes and reads, and is served at its first attempt. */
export function serveAgain(run: Run): void {
  const missed = sendRequests(run, [...run.clients.keys()], serviceLimitOf(run.scenario, run.recoveryLimit));
  if (missed !== undefined)
    run.report("L9", finding`a request of ${{ host: missed }} gets no reply from a healthy server`);
}

/** All clients watch a node that the first one creates. Each gets its event without sending a request. */
export function notifyWatchers(run: Run): void {
  const { recoveryLimit } = run;
  const all = run.clients.map((_, i) => i);
  const path = "/calm0";
  sendRequests(run, all, recoveryLimit, [{ at: 0, op: "exists", path, watch: true }]);
  const epoch = run.checkers.epochs.newest;
  const before = run.clients.map(({ eventsReceived }) => eventsReceived);
  sendRequests(run, [0], recoveryLimit, [{ at: 0, op: "create", path }]);
  if (run.isOver) return;
  // An ACL or a quota may have refused it.
  if (run.history.calls.at(-1)?.err !== Code.OK) return void run.skippedPhases.push(SKIPPED.watchedNodeRefused);
  const isNotified = (i: number): boolean => run.clients[i]!.eventsReceived > before[i]!;
  const within = EVENT_WITHIN + slownessOf(run.scenario);
  run.runUntil(within, () => all.every(isNotified));
  const late = all.find((i) => !isNotified(i));
  if (late === undefined || hasEnded(run, epoch)) return;
  run.report(
    "W11",
    finding`${{ host: `client${late + 1}` }} watches ${{ watch: path }} (exists watch) and gets no NodeCreated within ${within} ms`,
  );
}

/** A learner pauses during its synchronization. The clients of other servers are still served (ZOOKEEPER-2201). */
export function pauseLearner(run: Run): void {
  const { recoveryLimit } = run;
  const { world, listed: names } = run;
  const leader = run.ensemble.leader();
  if (run.isOver || leader === undefined) return;
  const clientsAt = (server: string): number => run.clients.filter((client) => client.server === server).length;
  const [late] = names.filter((name) => name !== leader).sort((a, b) => clientsAt(a) - clientsAt(b));
  const electorate = run.checkers.voters.current;
  const others = new Set(electorate.voters.filter((name) => name !== late));
  if (late === undefined || !electorate.isQuorum(others)) return void run.skippedPhases.push(SKIPPED.noSpareLearner);
  const asking = run.clients.flatMap((client, i) => (client.server === late ? [] : [i]));
  const slowness = slownessOf(run.scenario);
  // Without pipelining, a write, a sync and a read through a learner cross 14 links.
  const within = REPLY_WITHIN + 4 * slowness;
  const lasts = 2 * REPLY_WITHIN + 6 * slowness;
  world.arm({ when: { says: "NEWLEADER", to: late, nth: 1 }, fault: { kind: "pause", host: late, lasts } });
  run.ensemble.strike({ kind: "cut", from: late, to: leader, how: "reset" });
  run.runUntil(recoveryLimit, () => run.ensemble.host(late).paused);
  const missed = sendRequests(run, asking, within);
  if (missed !== undefined)
    run.report("L1", finding`${{ host: missed }} is blocked by ${{ host: late }}, which the quorum does not need`);
  const rejoin = (): void =>
    void run.expect(
      "L1",
      finding`${{ host: late }} does not rejoin`,
      serviceLimitOf(run.scenario, recoveryLimit),
      () => run.isUnited() && run.isServed(),
    );
  const sides = run.clients.flatMap((_, i) => world.network.between(`client${i + 1}`, late));
  rejoin();
  // The learner closes the connections that it has held when it rejoins, and its clients learn of that later.
  const isClosing = (): boolean => sides.some(({ open, peer }) => open && (peer?.asked ?? "closed") === "closed");
  if (run.isOver || !isClosing()) return;
  run.runUntil(within, () => !isClosing());
  rejoin();
}

/** These clients send requests. Returns one that got no reply in time although the leader did not change. */
function sendRequests(
  run: Run,
  asking: readonly number[],
  within: Millis,
  given?: readonly Step[],
): string | undefined {
  if (run.isOver) return undefined;
  const epoch = run.checkers.epochs.newest;
  const refusals = run.crossings.timesOf("largeRequestMaxBytes");
  const [throttled, began] = [run.crossings.timesOf("requestThrottleLimit"), run.history.now];
  const expected = asking.map((i) => {
    const client = run.clients[i]!;
    const steps = given ?? livenessSteps(i, run.scenario.ensemble);
    client.setProgram(new Script(steps));
    run.ensemble.host(`client${i + 1}`).run((cx) => client.wake(cx));
    return client.answered + steps.length;
  });
  run.runUntil(within, () => asking.every((i) => run.clients[i]!.settled));
  const missed = asking.find((i, k) => run.clients[i]!.answered < expected[k]!);
  if (missed === undefined || hasEnded(run, epoch)) return undefined;
  const client = `client${missed + 1}`;
  const wasRefused = run.crossings.timesOf("largeRequestMaxBytes") > refusals;
  const wasQueued = run.crossings.timesOf("requestThrottleLimit") > throttled && gaveUpBehindOthers(run, client, began);
  if (asking.length === 1 || !(wasRefused || wasQueued)) return client;
  // A server refuses or queues requests that arrive together, as configured (limit: refused-requests). It must serve each
  // client alone.
  return asking.map((i) => sendRequests(run, [i], within, given)).find((client) => client !== undefined);
}

/** Whether the client has timed out since `began`, and its server has spent most of that time answering other clients. */
function gaveUpBehindOthers({ history }: Run, client: string, began: Micros): boolean {
  const timeout = history.timeouts.find((one) => one.client === client && one.to >= began);
  if (timeout === undefined) return false;
  const halfway = (began + timeout.to) / 2;
  return history.calls.some(
    (call) =>
      call.client !== client && call.server === timeout.server && call.answered > halfway && call.answered < Infinity,
  );
}

/** A request may get no reply when an epoch ends (limit: elections). One that has run out of zxids must end soon. */
function hasEnded(run: Run, epoch: number): boolean {
  const { epochs, terms } = run.checkers;
  const isOver = (): boolean => epochs.newest !== epoch;
  if (terms.proposed.has(packZxid(epoch, ZXID_COUNTER_MAX - 1))) run.runUntil(run.recoveryLimit, isOver);
  return isOver();
}
