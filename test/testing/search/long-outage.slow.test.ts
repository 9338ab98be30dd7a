/** A long outage that the test has not asked for judges recovery, not patience. */
import assert from "node:assert/strict";
import fs from "node:fs";
import { expect, test } from "vitest";
import { always, eventually, exclusive, linearizable, never, simulate } from "../../../testing/index.ts";
import { muteConsole, savedFailureOf } from "../failure.ts";
import { failureWith, job, OPTIONS, service, warningsOf, watching } from "./outage-programs.ts";

muteConsole("warn");

/** `check` runs after the job, in a healthy ensemble. */
const afterSettling = (check) => async (world) => {
  const result = await job(world);
  await world.settle();
  await check(world, result);
};

/** `then` runs when a server has answered a process that has waited for the whole outage. */
const afterReply = (then) => (world) => {
  const main = async ({ connect, now }) => {
    const began = now();
    const zk = await connect({ connectTimeout: Infinity });
    await zk.exists("/").catch(() => {});
    if (now() - began > 60_000) await then(zk);
    await zk.close();
  };
  world.process("app", main);
};

const lost = () => Object.assign(new Error("expired"), { code: "SESSIONEXPIRED" });
const throws = (error) => () => Promise.reject(error);

test.each([
  ["reportViolation", (world) => service(world, () => world.reportViolation("late", `at ${world.now}`)), /^late: at/],
  ["reportViolation with only a message", (world) => service(world, () => world.reportViolation("late")), /^late: /],
  ["world.fail", (world) => service(world, () => world.fail("app fails", new Error("late"))), /^app fails.*late/],
  ["return false", async (world) => (await job(world)) === "stored", /^test fails: the body returned false/],
  ["never", watching((world, isLate) => never(world, "late", isLate)), /^late/],
  [
    "always with expect",
    watching((world, isLate) => always(world, "late", () => expect(isLate()).toBe(false))),
    /^late/,
  ],
  ["world.watch", watching((world, isLate) => world.watch((report) => isLate() && report("late", "yes"))), /^late/],
  [
    "a condition beside another one that reads the clock",
    watching((world, isLate) => {
      always(world, "time passes", () => world.now >= 0);
      never(world, "late", isLate);
    }),
    /^late/,
  ],
  [
    "an assertion on the settled tree",
    afterSettling((world) => assert.ok(world.tree().has("/order"), "lost")),
    /^test fails.*lost/,
  ],
  [
    "an assertion after a read of the sessions",
    afterSettling((world, result) => assert.ok(world.sessions().length > 9 || result === "stored", "lost")),
    /^test fails.*lost/,
  ],
  [
    "an ordinary error of the body after a read with a client",
    afterSettling(async (world, result) => result === "stored" || (await world.connect()).getData("/order")),
    /^test fails.*NONODE/,
  ],
  [
    "a lost write with the lost session as its cause",
    afterSettling((world) => world.tree().has("/order") || Promise.reject(new Error("no order", { cause: lost() }))),
    /^test fails.*no order/,
  ],
  ["an error of ZooKeeper after the outage", afterReply((zk) => zk.getData("/none")), /^app fails.*NONODE/],
  ["an ordinary error after a reply", afterReply(throws(new Error("no setup"))), /^app fails.*no setup/],
  ["an exit after a reply", afterReply(() => process.exit(1)), /^app fails.*exit/],
  ["an error that only quotes a loss", afterReply(throws(new Error("had CONNECTIONLOSS"))), /^app fails/],
])("%s fails the test, and the report says how to leave the outage out", async (_, body, headline) => {
  const message = await failureWith(body);
  expect(message).toMatch(headline);
  expect(message).toContain("With faultPeriod: 3000, the test leaves this outage out");
  expect(await warningsOf(body, { faultPeriod: 3000 })).toEqual([]);
});

test("after a reply, a lost session is excused, and an error that has one as its cause is undecided", async () => {
  const direct = afterReply(throws(lost()));
  expect(await warningsOf(direct)).toEqual([expect.stringMatching(/^app gave up/)]);
  const wrapped = afterReply(throws(new Error("no order", { cause: lost() })));
  expect(await warningsOf(wrapped)).toEqual([expect.stringMatching(/^Undecided: Error: no order/)]);
});

test.each([
  ["an assertion of a process after a reply", afterReply(() => assert.fail("late"))],
  [
    "an assertion of a body that has settled without a read",
    afterSettling((_, result) => assert.equal(result, "stored")),
  ],
  [
    "an assertion of a body that has read without settling",
    async (world) => assert.ok((await job(world)) === "stored" || world.tree().has("/order")),
  ],
  [
    "an assertion of a body that has settled and read only before the outage",
    async (world) => {
      await world.settle();
      assert.equal(world.tree().size, 0);
      assert.equal(await job(world), "stored");
    },
  ],
  [
    "an assertion of a body whose condition reads the tree",
    (world) => {
      always(world, "one order", () => world.tree().size < 2);
      return afterSettling((_, result) => world.sleep(1).then(() => assert.equal(result, "stored")))(world);
    },
  ],
])("%s is undecided", async (_, body) => {
  expect(await warningsOf(body)).toEqual([expect.stringMatching(/^Undecided: AssertionError/)]);
});

test("a process that gives up does not hide the condition that it has just violated", async () => {
  const body = (world) => {
    let isDropped = false;
    const main = async ({ connect }) => {
      const zk = await connect().catch((error) => {
        isDropped = true;
        throw error;
      });
      await zk.close();
    };
    world.process("app", main);
    never(world, "dropped", () => isDropped);
  };
  expect(await failureWith(body)).toMatch(/^dropped/);
});

test("world.settle outlasts the generated faults of a long faultPeriod", async () => {
  const body = async (world) => {
    world.process("app", async ({ connect }) => (await connect()).close(), { restartAfter: 100 });
    world.schedule({ when: { at: 100 }, fault: { kind: "crash", host: "server1", seed: 0, down: 60_000 } }, true);
    await world.sleep(200);
    await world.settle();
    assert.ok(world.now > 60_000);
  };
  await simulate({ runs: 1, faults: ["slow"], faultPeriod: 70_000 }, body);
});

test("the outage of crashed servers has the same rule", async () => {
  const body = (world) => service(world, () => assert.fail("too late"));
  expect(await warningsOf(body, { faults: ["crash"] })).toEqual([expect.stringContaining("too late")]);
});

test("a long timer prolongs the fault period, but not the outage that the code has to wait for", async () => {
  const body = (world) => {
    service(world, () => assert.fail("too late"));
    world.process("cron", () => void setInterval(() => {}, 40_000), { daemon: true });
  };
  expect(await warningsOf(body)).toContainEqual(expect.stringMatching(/^Undecided.*too late/));
});

test("a timer that is set after the reconnection is no part of the recovery", async () => {
  const main = async ({ connect, sleep }) => {
    const began = performance.now();
    const zk = await connect({ connectTimeout: Infinity });
    await zk.exists("/");
    if (performance.now() - began > 60_000) await sleep(20_000).then(() => assert.fail("long afterwards"));
    await zk.close();
  };
  const body = (world) => void world.process("job", main, { restartAfter: 100 });
  expect(await failureWith(body, { runs: 60 })).toMatch(/^job fails.*long afterwards/);
});

test("a failure that an earlier build has saved is not excused as a regression", async () => {
  const body = (world) => service(world, () => assert.fail("too late"));
  const options = { ...OPTIONS, faults: ["partition"] };
  const { file } = await savedFailureOf(simulate({ ...options, faultPeriod: 70_000 }, body));
  const saved = JSON.parse(fs.readFileSync(file, "utf8"));
  const fault = { kind: "partition", groups: [["app"], ["servers"]], lasts: 66_000 };
  const failure = { ...saved.failure, at: 30_020, build: "earlier" };
  fs.writeFileSync(file, JSON.stringify({ ...saved, faults: [{ when: { at: 0 }, fault }], failure }));
  expect(await failureWith(body, { regressions: [file] })).toMatch(/too late\s+Found by the saved run/);
});

test("a deadline that stays missed fails after the recovery, and the named faultPeriod leaves the outage out", async () => {
  const body = (world) => {
    let hasGivenUp = false;
    service(world, () => (hasGivenUp = true));
    never(world, "given up", () => hasGivenUp && world.now > 0);
  };
  const [, period] = /^given up[^]*With faultPeriod: (\d+), the test leaves this outage out/.exec(
    await failureWith(body),
  );
  expect(await warningsOf(body, { faultPeriod: Number(period) })).toEqual([]);
});

test("a deadline counts again although the last process has ended in the outage", async () => {
  const body = (world) => {
    let hasGivenUp = false;
    const main = async ({ connect }) => {
      const zk = await connect().catch(() => void (hasGivenUp = true));
      await zk?.exists("/").finally(() => zk.close());
    };
    world.process("job", main, { restartAfter: 100 });
    never(world, "given up", () => hasGivenUp && world.now > 0);
  };
  expect(await failureWith(body)).toMatch(/^given up/);
});

test.each([{}, { fits: (kinds) => kinds.length < 2 }])(
  "an overlap in the outage fails the test: %o",
  async (options) => {
    const body = (world) => {
      const section = exclusive(world, "lock", options);
      service(world, () => section.run(() => section.run(() => {})));
    };
    expect(await failureWith(body)).toMatch(/^.*lock/);
  },
);

test("an excused assertion does not hide a history that is not linearizable", async () => {
  const body = (world) => {
    const call = linearizable(world, "constant", {
      init: () => 0,
      step: (state, _input, output) => (output === 0 ? state : undefined),
    });
    service(world, () => call("read", async () => 1).then(() => assert.fail("too late")));
  };
  expect(await failureWith(body)).toMatch(/^constant[^]*leaves this outage out/);
});

test.each([
  ["nothing", (zk) => zk.close(), false],
  ["a timer", (zk) => zk.close().then(() => void setTimeout(() => {}, 100_000)), true],
])("a job has left %s behind, and the outage outlasts it: %s", async (_, end, outlasts) => {
  let longest = 0;
  const body = (world) => {
    let endedAt;
    const main = async ({ connect, sleep }) => {
      const zk = await connect();
      await zk.exists("/");
      await sleep(1000);
      await end(zk);
      endedAt = world.now;
    };
    world.process("job", main, { restartAfter: 100 });
    eventually(world, "measured", () => (longest = Math.max(longest, world.now - endedAt)) >= 0);
  };
  await warningsOf(body);
  expect(longest > 30_000).toBe(outlasts);
});

test("a report does not advise a restart for a process that has one", async () => {
  const main = async ({ connect, sleep }) => {
    let zk;
    connect().then(
      (client) => (zk = client),
      () => {},
    );
    await sleep(15_000);
    assert.ok(zk, "not connected");
    await zk.close();
  };
  const message = await failureWith((world) => void world.process("app", main, { restartAfter: 100 }));
  expect(message).toMatch(/An outage of \d+ ms was generated to outlast/);
  expect(message).not.toContain("restartAfter");
});
