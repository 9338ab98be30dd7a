/**
 * Checks what a scenario expects of the leader and of watch events, in a simulated or a real run. Once the clients have
 * finished, a run goes on until {@link expectationsEndOf}. It then calls {@link checkExpectations}, before the checks
 * of liveness add their own faults and watches.
 */
import type { Millis } from "../../core/actor.ts";
import type { Finding, ReportViolation } from "../base/finding.ts";
import { finding } from "../base/finding.ts";
import type { Micros } from "../base/time.ts";
import { MICROS_PER_MILLI } from "../base/time.ts";
import { aftereffectsOf } from "../scenario/bounds.ts";
import type { EventExpectation, LeaderExpectation } from "../scenario/expectations.ts";
import type { Scenario } from "../scenario/scenario.ts";
import { clientsOf } from "../scenario/scenario.ts";
import { EXPECTED_RESULT } from "../workload/expect.ts";
import type { ClientHistory } from "../workload/history.ts";
import { asksToWatch, eventName } from "../workload/watches.ts";
import type { LeaderChange } from "./leader-log.ts";
import { showsChange } from "./shown-changes.ts";

type History = Pick<ClientHistory, "calls" | "connections" | "now">;

interface Unmet {
  readonly at: Micros;
  readonly found: Finding;
}

/** When all expectations can be decided, if the clients have finished at `finishedAt`. Undefined if there are none. */
export function expectationsEndOf(scenario: Scenario, finishedAt: Millis): Millis | undefined {
  const ofEvents = scenario.clients.flatMap(({ expect = [] }) => expect);
  const ends = [
    ...(scenario.expect ?? []).map(({ at, until = at }) => until),
    // The event of the last write may still be on its way.
    ...ofEvents.map(({ at = 0, until }) => until ?? Math.max(at, finishedAt) + aftereffectsOf(scenario)),
  ];
  return ends.length === 0 ? undefined : Math.ceil(ends.reduce((a, b) => Math.max(a, b), finishedAt));
}

/** Reports the expectation that fails first. An expectation whose time the run has not reached fails too. */
export function checkExpectations(
  scenario: Scenario,
  history: History,
  leaders: readonly LeaderChange[],
  report: ReportViolation,
): void {
  const { now } = history;
  const decide = (place: string, { at = 0, until = at }: EventExpectation, unmet: Unmet | undefined): Unmet[] => {
    if (unmet !== undefined && unmet.at <= now) return [{ ...unmet, found: finding`${unmet.found} (${place})` }];
    if (until * MICROS_PER_MILLI <= now) return [];
    return [{ at: now, found: finding`the run ends before ${until} ms, so ${place} cannot be checked` }];
  };
  const names = clientsOf(scenario);
  const [first] = [
    ...(scenario.expect ?? []).flatMap((one, i) => decide(`expect.${i}`, one, unmetLeader(one, leaders))),
    ...scenario.clients.flatMap(({ expect = [] }, i) =>
      expect.flatMap((one, k) =>
        decide(
          `clients.${i}.expect.${k}`,
          one,
          unmetEvents(one, names[i]!, history) ?? unshownChange(one, names[i]!, history),
        ),
      ),
    ),
  ].sort((a, b) => a.at - b.at);
  if (first !== undefined) report(EXPECTED_RESULT, first.found, first.at);
}

const LEADERS = { exists: "a leader", none: "no leader", same: "the same leader" } as const;

function unmetLeader(
  { at, until = at, leader: expected }: LeaderExpectation,
  changes: readonly LeaderChange[],
): Unmet | undefined {
  const [from, to] = [at * MICROS_PER_MILLI, until * MICROS_PER_MILLI];
  const first: LeaderChange = { at: from, leader: changes.findLast((one) => one.at <= from)?.leader };
  const isWrong = ({ leader }: LeaderChange): boolean =>
    (expected === "none") !== (leader === undefined) || (expected === "same" && leader !== first.leader);
  const wrong = [first, ...changes.filter((one) => one.at > from && one.at <= to)].find(isWrong);
  if (wrong === undefined) return undefined;
  const who = wrong.leader === undefined ? "no server" : { host: wrong.leader };
  const time = until === at ? `at ${at} ms` : `from ${at} to ${until} ms`;
  return { at: wrong.at, found: finding`${who} leads a quorum, but the scenario expects ${LEADERS[expected]} ${time}` };
}

/** A client can miss only a change that took place. Without `at`, the writes that precede its watch do not count. */
function unshownChange(
  { at, until, misses = [] }: EventExpectation,
  host: string,
  { calls, now }: History,
): Unmet | undefined {
  const to = until === undefined ? now : until * MICROS_PER_MILLI;
  for (const event of misses) {
    const { type, path } = event;
    const watch = calls.find(({ client, request }) => client === host && asksToWatch(request, path));
    const from = at === undefined ? (watch?.asked ?? 0) : at * MICROS_PER_MILLI;
    const inPeriod = calls.filter(({ asked, answered }) => answered >= from && answered <= now && asked <= to);
    if (showsChange(inPeriod, event)) continue;
    const period = `from ${Math.floor(from / MICROS_PER_MILLI)} to ${Math.floor(to / MICROS_PER_MILLI)} ms`;
    return {
      at: to,
      found: finding`the scenario expects ${{ host }} to miss ${type} for ${{ paths: [path], as: path }}, but no reply ${period} shows such a change; that takes a successful write, or a read before and after the change`,
    };
  }
  return undefined;
}

function unmetEvents(
  { at = 0, until, gets, misses = [] }: EventExpectation,
  host: string,
  { connections, now }: History,
): Unmet | undefined {
  const [from, to] = [at * MICROS_PER_MILLI, until === undefined ? now : until * MICROS_PER_MILLI];
  const received = connections
    .flatMap(({ client, heard }) => (client === host ? heard : []))
    .flatMap((one) =>
      one.kind === "event" && one.at >= from && one.at <= to ? { ...one, type: eventName(one.type) } : [],
    );
  const format = ({ type, path }: { readonly type: string; readonly path: string }): Finding =>
    finding`${type} for ${{ watch: path }}`;
  const unmet = (when: Micros, got: Finding | string, expected: Finding | string): Unmet => ({
    at: when,
    found: finding`${{ host }} gets ${got}, but the scenario expects ${expected}`,
  });
  for (const [i, event] of received.entries()) {
    if (misses.some(({ type, path }) => type === event.type && path === event.path))
      return unmet(event.at, format(event), "it to miss that event");
    const next = gets?.[i];
    if (gets !== undefined && (next?.type !== event.type || next.path !== event.path))
      return unmet(event.at, format(event), next === undefined ? "no further event" : format(next));
  }
  const lacking = gets?.[received.length];
  return lacking && unmet(to, received.length === 0 ? "no event" : "no further event", format(lacking));
}
