/** A long outage that the test has not asked for judges recovery, not patience. */
import assert from "node:assert/strict";
import fs from "node:fs";
import { describe, expect, test } from "vitest";
import { always, eventually, exclusive, linearizable, never, simulate } from "../../../testing/index.ts";
import { sized } from "../../support/size.ts";
import { messageOf, muteConsole, savedFailureOf } from "../failure.ts";

const OPTIONS = { runs: sized(12, 100), servers: sized(1, 3), shrinkFor: 0 };
const sessionEnd = (zk) => new Promise((resolve) => (zk.over ? resolve() : zk.onState(() => zk.over && resolve())));
const warningsOf = async (body, options = {}) => (await simulate({ ...OPTIONS, ...options }, body)).warnings;
const failureWith = (body, options = {}) => messageOf(simulate({ ...OPTIONS, ...options }, body));

muteConsole("warn");

/** A service that keeps a session. `onTimeout` runs whenever it has had none for 30 s, and `onSession` in each new one. */
function service(world, onTimeout, onSession = () => {}) {
  const main = async ({ connect }) => {
    for (;;) {
      const zk = await connect().catch(async () => void (await onTimeout()));
      if (zk === undefined) continue;
      onSession();
      await zk.exists("/").catch(() => {});
      await sessionEnd(zk);
    }
  };
  world.process("app", main, { daemon: true, restartAfter: 100 });
}

/** `declare` gets a function that tells whether the service is late. */
const watching = (declare) => (world) => {
  let isLate = false;
  service(
    world,
    () => (isLate = true),
    () => (isLate = false),
  );
  declare(world, () => isLate);
};

describe.each([
  ["an assertion", (world) => service(world, () => assert.fail("too late")), "ended without"],
  ["a soft assertion", (world) => service(world, () => expect.soft("too late").toBe("")), "ended without"],
  ["reportViolation", (world) => service(world, () => world.reportViolation("time", "too late")), "ended without"],
  ["never", watching((world, isLate) => never(world, "too late", isLate)), "went on"],
  ["always", watching((world, isLate) => always(world, "too late", () => expect(isLate()).toBe(false))), "went on"],
])("%s that fails in the outage", (_, body, then) => {
  test("gives one warning, which passes strict and fails failOnWarning", async () => {
    const warnings = await warningsOf(body, { strict: true });
    expect(warnings).toEqual([expect.stringMatching(`too late.*That run ${then}`)]);
    expect(warnings[0]).not.toContain("restartAfter");
    expect(await failureWith(body, { failOnWarning: true })).toMatch(/^no warnings.*too late.*\[gave-up]/);
  });

  test("fails the test with the faultPeriod that the warning names", async () => {
    const faultPeriod = Number(/faultPeriod: (\d+)/.exec((await warningsOf(body))[0])[1]);
    expect(await failureWith(body, { faultPeriod, faults: ["partition"] })).toMatch(/^.*too late/);
  });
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
  expect(await warningsOf(body)).toContainEqual(expect.stringMatching(/too late.*With faultPeriod: 3000/));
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

test("a condition that stays false fails after the recovery, and the named faultPeriod leaves the outage out", async () => {
  const body = (world) => {
    let hasGivenUp = false;
    service(world, () => (hasGivenUp = true));
    never(world, "given up", () => hasGivenUp);
  };
  const [, period] = /^given up[^]*With faultPeriod: (\d+), the test leaves this outage out/.exec(
    await failureWith(body),
  );
  expect(await warningsOf(body, { faultPeriod: Number(period) })).toEqual([]);
});

test("a condition counts again although the last process has ended in the outage", async () => {
  const body = (world) => {
    let hasGivenUp = false;
    const main = async ({ connect }) => {
      const zk = await connect().catch(() => void (hasGivenUp = true));
      await zk?.exists("/").finally(() => zk.close());
    };
    world.process("job", main, { restartAfter: 100 });
    never(world, "given up", () => hasGivenUp);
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
  expect(message).toContain("An outage was generated to outlast");
  expect(message).not.toContain("restartAfter");
});
