/** Shrunk runs in which a campaign found a bug of the server, and which depend on the exact order of their faults. */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import type { Scenario, Step } from "../../../sim/index.ts";
import { readScenario, runScenario, scenario } from "../../../sim/index.ts";
import type { Mark } from "../../../sim/run/marks.ts";
import { drawDense } from "../../../sim/explore/draw-dense.ts";
import { crashAt } from "../../../sim/faults/records.ts";

const read = (name: string) => readScenario(readFileSync(new URL(`${name}.json`, import.meta.url), "utf8"));
const run = (name: string) => runScenario(read(name));

function expectPass(given: Scenario, reaching: Mark): void {
  const { violation, marks } = runScenario(given);
  expect([violation, marks.has(reaching)]).toEqual([undefined, true]);
}

test("H5: a voter of only the proposed configuration sends the operator to a voter that the others know", () => {
  expectPass(read("accept-loss-on-a-proposed-voter"), "loss accepted");
});

test("H6: the initial counter in a snapshot is no committed txn, for which files would be set aside", () => {
  expectPass(read("initial-counter-in-a-snapshot"), "SNAP");
});

test("H5: a member with a copied directory and its first zoo.cfg joins an ensemble that began empty", () => {
  expectPass(read("configuration-of-a-history-set-aside"), "history set aside");
});

test("Z1: a learner whose role ends during quorum SASL does not send its FOLLOWERINFO afterwards", () => {
  expect(run("role-ends-during-quorum-sasl").violation).toBeUndefined();
});

test("R4: a follower without an election link to its leader still learns which voters have joined", () => {
  expect(run("report-is-sent-on-a-half-open-link").violation).toBeUndefined();
});

test("H3: a clone's leader that restarts before it serves does not send the source's configuration in a SNAP", () => {
  const given = read("seeded-leader-of-a-clone-restarts");
  for (const seed of [given.seed, 1, 2, 3]) expect(runScenario({ ...given, seed }).violation).toBeUndefined();
});

test("H5: a seeded member whose files list the members of its committed reconfig does not go back to those before", () => {
  expect(run("seed-has-a-committed-reconfig").violation).toBeUndefined();
});

test("H5: an emptied member that learns of its loss while it writes its first epoch as a leader still rejoins", () => {
  expect(run("loss-found-while-leading").violation).toBeUndefined();
});

test.each([
  ["the note of a SNAP", "rename", "rewriting"],
  ["the removal of a log", "remove", "/log."],
] as const)("F5: a start after a kill makes %s durable before it removes more files", (_what, disk, name) => {
  const given = scenario({
    oneVolume: false,
    config: { snapCount: 4, purgeInterval: 400 },
    ensemble: { forceSnapshotSync: true },
    clients: [{ steps: Array.from({ length: 24 }, (_, i) => ({ at: 50 + 10 * i, op: "create", path: `/n${i}` })) }],
    faults: [500, { host: "server1", disk, name, nth: 2 }].map((when) => crashAt(when, "server1", { down: 50 })),
    phases: [],
    calmAt: 1000,
    failFast: true,
  });
  expect(runScenario(given).violation).toBeUndefined();
});

test.each([905, 921, 937])(
  "H6: a power loss at %d ms, in a SNAP that keeps the old files, sets nothing aside",
  (at) => {
    const given = read("power-loss-before-the-lineage-of-a-snap");
    const faults = given.faults.map((one) => (one.when.at === 921 ? { ...one, when: { at } } : one));
    expect(runScenario({ ...given, faults, calmAt: at + 1 }).violation).toBeUndefined();
  },
);

test("D4: a member notices the loss of a log although an empty one follows it", () => {
  const { violation, premises } = run("lost-log-before-an-empty-one");
  expect(violation).toBeUndefined();
  expect(premises.get("recovery of copies")).toBeGreaterThan(0);
});

test.each(["local-close-at-the-initial-counter", "refusal-by-a-server-behind-a-restore"])(
  "C6 and B1: the zxid of a reply without a txn is no write: %s",
  (name) => expect(run(name).violation).toBeUndefined(),
);

test("L1: where large requests are limited, the clients of a dense run set their watches again in small requests", () => {
  const limited = Array.from({ length: 60 }, (_, seed) => drawDense(seed, 0).scenario).filter(
    ({ config }) => config.largeRequestMaxBytes !== undefined,
  );
  expect(limited.length).toBeGreaterThan(0);
  for (const { watchBatch, dialect } of limited.flatMap(({ clients }) => clients))
    expect(watchBatch ?? dialect?.watchesPerPacket).toBeDefined();
});

test("R2: members keep a restored history although older reports say that a quorum serves the replaced one", () => {
  expectPass(read("old-reports-after-a-restore"), "history set aside");
});

test("L1: a lagging member follows a leader that lost its identity in a crash while it received an empty backup", () => {
  const when = { host: "server2", disk: "rename", name: "rewriting", nth: 1 } as const;
  const steps: Step[] = [
    { at: 0, op: "reconnect", to: "server1" },
    { at: 200, op: "backup" },
    { at: 300, op: "create", path: "/a" },
    { at: 900, op: "restore" },
  ];
  const faults = [
    crashAt(400, "server3", { seed: 0, down: 1000 }),
    ...["server1", "server2"].map((host) => crashAt(when, host, { seed: 0, power: "everything", down: 50 })),
  ];
  for (const seed of [1, 2, 3, 4]) {
    const given = scenario({ seed, calmAt: 1500, phases: [], clients: [{ steps }], faults });
    expectPass(given, "interrupted change of history finished");
  }
});

test("L1: a member whose first snapshot is damaged before it adopts any epoch has no data to wait with", () => {
  expectPass(read("first-snapshot-is-damaged-before-any-epoch"), "repaired from a leader");
});

test("L2: a member that changes its vote for the best copy takes no role while it stores the next epoch", () => {
  expectPass(read("best-copy-restarts-after-an-accepted-loss"), "loss accepted");
});

test("F6: an observer without a log that becomes a voter in the middle of a SNAP stores its tree as fuzzy", () => {
  expectPass(read("fuzzy-observer-without-log-becomes-a-voter"), "SNAP");
});

test("Q2: a member whose record of the members lags behind its files keeps the configuration in a SNAP", () => {
  expectPass(read("record-of-members-lags-behind-a-first-snapshot"), "SNAP");
});

test("H5: a member that loses power while it sets its history aside keeps the identity of its leader's ensemble", () => {
  expectPass(read("power-loss-while-a-history-is-set-aside"), "interrupted change of history finished");
});
