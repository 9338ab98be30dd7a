import { expect, test } from "vitest";
import { hangLimitsFor } from "../../../real/chaos/failure.ts";
import type { Outcome } from "../../../real/chaos/run.ts";
import { DEFAULTS } from "../../../real/chaos/schedule.ts";
import { shrink } from "../../../real/chaos/shrink.ts";
import { StepLog } from "../../../real/chaos/steps.ts";
import type { Planned } from "../../../real/control/records.ts";

const faults: Planned[] = [0, 1, 2, 3, 4].map((at) => ({ when: { at }, fault: { kind: "heal" } }));

function failedWith(all: readonly Planned[], struck = all, section?: string) {
  return {
    schedule: { ...DEFAULTS, faults: all },
    struck,
    failure: { section },
    recording: { steps: [] },
  } as unknown as Outcome;
}

async function shrunk(
  failed: Outcome,
  fails: (faults: readonly Planned[], run: number) => boolean,
  runsMax = Infinity,
) {
  let best = failed;
  let runs = 0;
  const isDone = await shrink(failed, {
    reproduce: async (schedule) => (fails(schedule.faults, runs++) ? { ...failed, schedule } : undefined),
    times: 2,
    found: (outcome) => void (best = outcome),
    isOver: () => runs >= runsMax,
  });
  return { faults: best.schedule.faults, isDone };
}

test("shrinking keeps the faults that a failure needs, even if one run misleads it by chance", async () => {
  const needed = [faults[1]!, faults[3]!];
  const failed = failedWith(faults, faults.slice(0, 4));
  const result = await shrunk(failed, (some, run) => run === 0 || needed.every((fault) => some.includes(fault)));
  expect(result).toEqual({ faults: needed, isDone: true });
});

test("shrinking a double lock holder failure retargets the fault from one client to the first holder", async () => {
  const failed = failedWith([{ when: { at: 300 }, fault: { kind: "expire", host: "client2" } }], undefined, "s");
  expect((await shrunk(failed, (some) => some.length > 0)).faults).toEqual([
    { when: { process: "any", nth: 1, logs: "enters s" }, fault: { kind: "expire", host: "holder" } },
  ]);
});

test("at the time limit, shrinking keeps the smallest schedule so far", async () => {
  const result = await shrunk(failedWith(faults, faults.slice(0, 4)), () => true, 0);
  expect(result).toEqual({ faults: faults.slice(0, 4), isDone: false });
});

test("with time for only one run, shrinking tries a schedule of just the last fault other than latency", async () => {
  const slow = (): Planned => ({
    when: { at: 0 },
    fault: { kind: "slow", from: "server1", to: "server2", by: 2, lasts: 9 },
  });
  const cut: Planned = { when: { at: 0 }, fault: { kind: "cut", from: "client1", to: "servers", how: "reset" } };
  const result = await shrunk(failedWith([faults[0]!, cut, slow(), slow()]), (some) => some.includes(cut), 1);
  expect(result.faults).toEqual([cut]);
});

test("when shrinking removes a fault, later nth-request triggers are lowered by the retry that it caused", async () => {
  const lost = (nth: number): Planned => ({
    when: { says: "create /t-", to: "client1", nth },
    fault: { kind: "cut", from: "client1", to: "servers", how: "reset" },
  });
  const log = new StepLog();
  for (const path of ["/t-a", "/t-a", "/t-a/job-"]) log.add("client1", `create ${path}: done, zxid 1:1`, 0, 0);
  const failed = { ...failedWith([lost(1), lost(3)]), recording: { steps: log.steps, end: 0 } };
  const result = await shrunk(failed, (some) => JSON.stringify(some) === JSON.stringify([lost(2)]));
  expect(result.faults).toEqual([lost(2)]);
});

test("a retry that was refused does not lower a trigger that counts only the writes that took effect", async () => {
  const lost = (nth: number): Planned => ({
    when: { says: "create /lock: done", to: "client1", nth },
    fault: { kind: "cut", from: "client1", to: "servers", how: "reset" },
  });
  const log = new StepLog();
  for (const result of ["done", "NODEEXISTS", "done", "done"])
    log.add("client1", `create /lock: ${result}, zxid 1:1`, 0, 0);
  const failed = { ...failedWith([lost(1), lost(3)]), recording: { steps: log.steps, end: 0 } };
  const result = await shrunk(failed, (some) => some.some(({ when }) => when.nth === 3));
  expect(result.faults).toEqual([lost(3)]);
});

test("while shrinking a hang, a run times out after twice the longest run so far plus a session timeout", () => {
  const hung = { schedule: { ...DEFAULTS, faults }, pace: { silence: 300, total: 60_000 } };
  expect(hangLimitsFor(hung, { silence: 500, total: 4000 })).toEqual({ silence: 3000, total: 10_000 });
  expect(hangLimitsFor(hung, undefined)).toEqual({ silence: 2600, total: Infinity });
});
