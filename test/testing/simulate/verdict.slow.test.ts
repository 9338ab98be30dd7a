/** By default, a test that checks less than it says fails, and a note fails nothing. */
import assert from "node:assert";
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { check } from "../../support/run-details.ts";
import { always, exclusive, never, simulate, sometimes } from "../../../testing/index.ts";
import { messageOf, muteConsole, ONCE } from "../failure.ts";

muteConsole("warn");

const write = async ({ connect }) => {
  const zk = await connect();
  await zk.setData("/", "x");
  await zk.close();
};
/** The test's statements, and then a process that does some work. */
const beside = (declare) => (world) => {
  declare(world);
  world.process("ann", write, { restartAfter: 100 });
};
const noReturn = beside((world) =>
  never(world, "p", () => {
    world.tree().has("/");
  }),
);
const neverEntered = beside((world) => exclusive(world, "the lock"));
const wrongHost = (world) => {
  world.process("ann", ({ connect }) => connect({ hosts: "zk:2181", connectTimeout: 100 }).catch(() => {}));
};
const enterTwice = (section) => [1, 2].forEach(() => section.enter()());
const caught = () => {
  try {
    assert.ok(false, "wrong");
  } catch {}
};

type Row = [id: string, body: (world) => unknown, options?: object];

const FAILURES: Row[] = [
  ["no-return", noReturn],
  ["unread-tree", beside((world) => never(world, "p", () => Object.keys(world.tree()).length > 1))],
  ["uncalled-function", () => beside(() => {})],
  ["never-exercised", neverEntered],
  ["misleading-result", beside((world) => always(world, "p", () => world.tree()))],
  ["dropped-assertion", beside((world) => world.process("bob", caught))],
  ["section-in-process", beside((world) => world.process("bob", () => enterTwice(exclusive(world, "the lock"))))],
  ["unknown-host", wrongHost],
];
/** The test has declared these itself. */
const GOALS: Row[] = [
  ["never-reached", beside((world) => sometimes(world, "p", () => false))],
  [
    "never-struck",
    beside((world) =>
      world.arm({ process: "ann", nth: 1, logs: "x" }, { kind: "crash", host: "ann", seed: 0, down: 1 }),
    ),
  ],
];
let calls = 0;
const NOTES: Row[] = [
  ["returned-false", beside((world) => world.process("bob", () => false))],
  ["dropped-assertion", beside(caught)],
  [
    "hidden-error",
    beside((world) =>
      world.process("bob", ({ run }) => run > 1 || Promise.reject(new Error("not yet")), { restartAfter: 10 }),
    ),
  ],
  ["no-fault", () => {}, { faults: ["crash"], runs: 2 }],
  [
    "not-repeatable",
    beside((world) => world.process("bob", ({ sleep }) => sleep(++calls))),
    { faults: ["cut"], runs: 10 },
  ],
  ["session-outlasts-period", beside(() => {}), { faults: ["pause"], runs: 10, faultPeriod: 500 }],
];

describe.each([...FAILURES, ...GOALS])("the failure %s", (id, body) => {
  test("fails a test, unless its id or its whole first line is intended", async () => {
    const [line] = (await messageOf(simulate(ONCE, body))).split("\n");
    expect(line).toContain(`[${id}]`);
    for (const entry of [id, line]) await simulate({ ...ONCE, intended: [entry] }, body);
  });
});

test.each(FAILURES)("with strict: false, %s is only printed", async (id, body) => {
  await simulate({ ...ONCE, name: id, strict: false }, body);
  expect(console.warn).toHaveBeenCalledWith(expect.stringContaining(`[${id}]`));
});

test.each(GOALS)("%s fails with strict: false too", async (id, body) => {
  expect(await messageOf(simulate({ ...ONCE, strict: false }, body))).toContain(`[${id}]`);
});

test.each(NOTES)("the note %s fails a test only with failOnWarning", async (id, body, options) => {
  const run = (more) => simulate({ ...ONCE, ...options, ...more }, body);
  expect((await run({})).warnings).toHaveLength(1);
  const [line] = (await messageOf(run({ failOnWarning: true }))).split("\n");
  expect(line).toMatch(new RegExp(`because of failOnWarning: .*\\[${id}]$`));
  await run({ failOnWarning: true, intended: [line] });
});

test("one example of a fast-check property may exercise nothing, but not have a mistake", async () => {
  const examples = (body, options) =>
    check(
      fc.asyncProperty(fc.nat(), () => simulate({ ...ONCE, ...options }, body)),
      { numRuns: 2, endOnFailure: true },
    );
  expect((await examples(neverEntered)).failed).toBe(false);
  expect((await examples(neverEntered, { failOnWarning: true })).failed).toBe(true);
  for (const body of [noReturn, wrongHost]) expect((await examples(body)).failed).toBe(true);
});

test("the failure for a trigger that never fires has no control character of that trigger", async () => {
  const faults = [
    { when: { process: "ann", nth: 1, passes: "a\u001b[2Jb" }, fault: { kind: "pause", host: "ann", lasts: 1 } },
  ];
  const message = await messageOf(
    simulate(
      { ...ONCE, faults },
      beside(() => {}),
    ),
  );
  expect(message).toContain("[never-struck]");
  expect(message).not.toContain("\u001b");
});
