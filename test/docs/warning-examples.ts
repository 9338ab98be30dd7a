/** Words each warning of the kit with example facts, for docs/reference/warnings.md. */
import type { Facts, WarningId } from "../../testing/warnings/warning.ts";
import { warning } from "../../testing/warnings/warning.ts";

/** Names and numbers that suit most warnings. A fact that is part of a sentence belongs in `OWN`. */
const COMMON = {
  name: "ann",
  role: "ann",
  host: "ann",
  place: "lock.js:12",
  file: "two-holders.json",
  test: "my lock",
  property: "one leader",
  subject: '"one leader"',
  error: "Error: queue is full",
  known: "/lease lost/",
  fault: "ann is paused for 80000 ms",
  faults: '"ann is paused for 2500 ms"',
  seed: 1,
  count: 3,
  runs: 100,
  period: 3000,
  time: 3000,
  delay: 80_000,
  needed: 81_000,
};
const MORE_RUNS = { needed: 250 };
const WITHOUT_FAULT = { when: "without any fault, and restartAfter hid it" };
const TIMER = { work: "a timer of 5000 ms from lock.js:12" };
const WATCH = "a data watch on /config";
const LATE_WORK = { point: "ann: create /job", time: 80_000, more: undefined };
const UNDECIDED = {
  failure: "AssertionError: expected 'grey' to be 'green'",
  subject: "ann",
  ended: "ended without its final checks",
};

const OWN: { readonly [Id in WarningId]?: Partial<Facts<Id>> } = {
  "session-shortened": { requested: 30_000, granted: 2000 },
  "outdated-session": { requested: 30_000, granted: 2000 },
  "real-function": { called: "Date.now" },
  "session-outlasts-faults": { granted: 30_000 },
  "session-outlasts-period": { granted: 30_000, needed: 45_000 },
  "session-outlasts-any-period": { granted: 60_000, role: undefined },
  "node-outlasts-period": { time: 6000, period: 15_000, granted: 10_000, needed: 21_000 },
  "node-outlasts-any-period": { time: 55_000, period: 15_000, granted: 10_000, needed: 70_000 },
  "section-in-process": { name: "the lock" },
  "handled-bug": { event: "uncaughtException", error: "TypeError: work is not a function" },
  "unreachable-process": { address: "proxy:4000" },
  "ignored-mock": { file: "store.js", parent: "service.js" },
  "shared-file": { file: "state.json" },
  "shared-promise": { state: "paused", how: "it awaits a promise that another process settles" },
  "real-timer": { resource: "a real timer" },
  "real-resource": { resource: "a file watcher" },
  "not-repeatable": { differed: "behaved differently" },
  "single-faults-need-runs": MORE_RUNS,
  "single-faults-need-time": MORE_RUNS,
  "outdated-run": { calls: undefined },
  "no-break": { reason: "did not stop: the run has no violation" },

  "unknown-host": { hosts: "zk.example.com", host: "zk.example.com" },
  "no-session": { attempts: "None tried to connect" },
  "no-request": { late: warning("late-work", { ...COMMON, ...LATE_WORK }).text },
  "never-struck": { name: COMMON.fault },
  "cut-missed": { name: "connections between ann and server1 are reset", misses: 60 },
  "never-reached": { name: "a second term" },
  "never-exercised": { name: "the lock", reason: "it was not entered twice in any run" },
  "never-asserted": { name: COMMON.property },
  "rejects-never-passed": { error: "CONNECTIONLOSS" },
  "no-return": { name: "two leaders" },

  "only-undefined": { name: "two leaders" },
  "not-awaited": { test: "test", caller: "simulate" },
  "late-work": LATE_WORK,
  "timeout-needs-runs": { more: "use more runs" },
  "fault-ended-by-crash": { crash: "ann is killed and restarts after 100 ms" },
  "pause-without-effect": { other: "ann is killed and restarts after 100 ms" },
  "exhaustive-needs-runs": MORE_RUNS,
  "exhaustive-needs-time": MORE_RUNS,
  "exhaustive-too-deep": { points: "ann: delete /lock" },
  "rejected-example": { example: 0 },
  "fast-check-setting": { name: "skipAllAfterTimeLimit", alternative: "use runFor" },

  "hidden-error": WITHOUT_FAULT,
  "unexplained-error": { when: "40 ms after its session expired, and was restarted" },
  "hidden-exit": { ...WITHOUT_FAULT, error: "process.exit(1)" },
  undecided: UNDECIDED,
  "gave-up-at-timeout": { timer: "module timer of 5000 ms in ann", error: "Error: timed out" },
  "dropped-assertion": { error: "AssertionError: expected 2 to be 1" },
  "no-matcher": { where: "of ann at lock.js:12" },
  "uncalled-matcher": { where: "of ann at lock.js:12", matcher: "toBeTruthy" },
  "pending-expect": { promise: "rejects", matcher: "toThrow" },
  "expect-of-promise": { matcher: "toBeTruthy" },
  "misleading-result": { value: "Map(0) {}" },
  "uncalled-function": { subject: "The body" },
  "unfinished-work": TIMER,
  "unfinished-main": { work: WATCH },
  "unfinished-body": TIMER,

  "never-false": { value: 2 },
  "alone-in-section": { first: "ann", name: "the lock" },
  "unfired-watch": { watch: WATCH, option: "daemon: true" },
  "unfired-interval": { work: "an interval of 5000 ms from lock.js:12" },
  "unfired-timer": TIMER,

  "gave-up": {
    error: "Error: timed out",
    ended: "ended without its final checks",
    restartAfter: "restartAfter",
    faultPeriod: "faultPeriod",
    report: "world.reportViolation(name, message)",
  },
  "replies-not-lost": {
    writes: '"create /claim"',
    more: undefined,
    remedy: "Let the test make 100 runs or more, which is the default",
  },
  "moved-server-fault": { time: 2000 },
  "writes-left-out": { writes: '"ann: create /claim"', more: undefined, needed: 200, runFor: undefined },
  "outdated-cut": {
    file: "two-jobs.json",
    cutAt: 1000,
    calledAt: 1520,
    trigger: '{"process":"ann","nth":1,"passes":"create /job-","after":1100}',
  },
  "intended-unused": { entry: "late-timer" },
  "more-warnings": { count: "3 more warnings" },
  "replay-of-other-test": { name: "my queue" },
  "vitest-version": { internal: "worker state", consequence: "a simulation that outlasts its test may get no warning" },
};

/** Throws if a fact of the warning has no example. */
export function exampleOf(id: WarningId): [message: string, remedy: string] {
  const examples: object = { ...COMMON, ...OWN[id] };
  const facts = new Proxy(examples, {
    get(_, name: string): unknown {
      if (!(name in examples)) throw new Error(`the warning ${id} needs an example of <${name}>`);
      return Reflect.get(examples, name);
    },
  });
  const { message, text } = warning(id, facts as Facts<WarningId>);
  const remedy = text.slice(message.length + 1);
  if (!message.endsWith(":")) return [message, remedy];
  // The console prints these two as one sentence, but the table has a cell for each.
  return [message.replace(/:$/, "."), remedy.charAt(0).toUpperCase() + remedy.slice(1)];
}
