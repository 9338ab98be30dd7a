/** A test gets the session that its code asks for, and faults that suit it. */
import fs from "node:fs";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { check } from "../../support/run-details.ts";
import { connect as connectOverSockets } from "../../../net/index.ts";
import { faults, forAll } from "../../../testing/fast-check.ts";
import { eventually, simulate } from "../../../testing/index.ts";
import { failAndReplay, failureOf, muteConsole, ONCE, replayOf, savedFailureOf } from "../failure.ts";

muteConsole("warn", "log");

/** Adds the sessions that its process has worked with to `granted`. */
const asksFor =
  (sessionTimeout, granted = new Set()) =>
  (world) =>
    world.process(
      "ann",
      async ({ connect }) => {
        const zk = await connect({ sessionTimeout });
        granted.add(zk.sessionTimeout);
        await zk.setData("/", "x");
        await zk.close();
      },
      { restartAfter: 100 },
    ) && undefined;

const PAUSE = { when: { at: 1 }, fault: { kind: "pause", host: "ann", lasts: 50 } };

test.each([
  ["generated faults", { runs: 10 }],
  ["a faultPeriod", { runs: 10, faultPeriod: 20_000 }],
  ["a schedule", { runs: 2, faults: [PAUSE] }],
  ["no faults", { runs: 2, faults: [] }],
  ["an exhaustive search", { exhaustive: true, faults: ["cut"] }],
  ["a long maxSessionTimeout", { runs: 10, config: { maxSessionTimeout: 60_000 } }],
])("with %s, a test makes the same runs as if it had set sessionTimeout", async (_, options) => {
  const granted = new Set();
  const summary = await simulate(options, asksFor(8000, granted));
  expect([...granted]).toEqual([8000]);
  expect(summary).toEqual(await simulate({ ...options, sessionTimeout: 8000 }, asksFor(8000)));
});

test("a client on sockets gets its session too", async () => {
  const granted = [];
  await simulate(ONCE, (world) => {
    world.process("ann", async () => {
      const zk = await connectOverSockets(world.connectString, { sessionTimeout: 30_000 });
      granted.push(zk.sessionTimeout);
      await zk.close();
    });
  });
  expect(granted).toEqual([30_000]);
});

test("a session that only a later value asks for is granted", async () => {
  await forAll({ runs: 12, faults: [] }, fc.integer({ min: 1000, max: 20_000 }), async (world, sessionTimeout) => {
    expect((await world.connect({ sessionTimeout })).sessionTimeout).toBe(sessionTimeout);
  });
});

test.each([
  [{ sessionTimeout: 3000 }, 8000, 3000],
  [{}, 600_000, 120_000],
])("with %j, a request for %i ms gets %i ms and a note", async (options, asked, expected) => {
  const granted = new Set();
  const { warnings } = await simulate({ ...ONCE, ...options }, asksFor(asked, granted));
  expect([...granted]).toEqual([expected]);
  expect(warnings).toEqual([expect.stringContaining(`pass sessionTimeout: ${asked}`)]);
});

test("a client that names no timeout keeps the short session", async () => {
  const granted = new Set();
  expect((await simulate(ONCE, asksFor(undefined, granted))).warnings).toEqual([]);
  expect([...granted]).toEqual([2000]);
});

test("the faults of the fast-check arbitrary can expire a long session", async () => {
  const keepsSession = (world) => {
    const main = async ({ connect, sleep }) => {
      const zk = await connect({ sessionTimeout: 10_000 });
      await sleep(14_000);
      if (zk.over) world.reportViolation("the session lives", "it has expired");
      await zk.close();
    };
    world.process("ann", main, { restartAfter: 100 });
  };
  const run = (faults) => failureOf(simulate({ ...ONCE, faults }, keepsSession)).then(Boolean, () => false);
  const property = fc.asyncProperty(
    faults({ clients: ["ann"], only: ["partition"] }),
    async (one) => !(await run(one)),
  );
  expect((await check(property, { seed: 1, endOnFailure: true })).failed).toBe(true);
});

/** After a restart, it waits only so many seconds for its old node to go. */
const registers = (attempts) => (world) => {
  eventually(world, "the service is registered", () => world.tree().has("/service"));
  const main = async ({ connect, sleep }) => {
    const zk = await connect({ sessionTimeout: 12_000 });
    for (let tried = 0; tried < attempts; tried++) {
      await zk.create("/service", null, { mode: "ephemeral" }).catch(() => {});
      if ((await zk.exists("/service"))?.ephemeralOwner === zk.session.id) break;
      await sleep(1000);
    }
    if (!zk.over) await new Promise((resolve) => zk.onState(() => zk.over && resolve()));
    await zk.exists("/");
  };
  world.process("ann", main, { daemon: true, restartAfter: 100 });
};

test("a bug that needs the long session is found, and its saved run records that session", async () => {
  const options = { runs: 20, faults: ["crash"] };
  const { file, violation } = await failAndReplay(() => simulate(options, registers(5)));
  expect(violation.property).toBe("the service is registered");
  expect(JSON.parse(fs.readFileSync(file, "utf8"))).toMatchObject({ version: 10, sessionTimeout: 12_000 });
  await expect(simulate({ ...ONCE, regressions: [file] }, registers(5))).rejects.toMatchObject({ violation });
  const fixed = await simulate({ ...options, regressions: [file], nearRegressions: 3 }, registers(Infinity));
  expect(fixed.warnings.join()).not.toContain("asked for a session");
});

test("a run that was saved with a shortened session replays with it", async () => {
  const body = async (world) => (await world.connect({ sessionTimeout: 30_000 })).sessionTimeout > 2000;
  const failure = await savedFailureOf(simulate({ ...ONCE, sessionTimeout: 2000 }, body));
  const { sessionTimeout: _, ...rest } = JSON.parse(fs.readFileSync(failure.file, "utf8"));
  fs.writeFileSync(failure.file, JSON.stringify({ ...rest, version: 8 }));
  const { message } = await replayOf(failure, () => simulate(ONCE, body));
  expect(message).toContain("The run is identical to the recorded one.");
  expect(message).toContain("suit only its own session");
  expect(message).not.toContain("pass sessionTimeout");
});

test("a regression keeps its session, so that its faults still expire it, if the test gets a longer one", async () => {
  const body = (sessionTimeout) => (world) => {
    const main = async ({ connect, sleep }) => {
      const zk = await connect({ sessionTimeout });
      await zk.exists("/");
      await sleep(2 * sessionTimeout);
      if (zk.over) world.reportViolation("the session lives", "it has expired");
    };
    world.process("ann", main, { restartAfter: 100 });
  };
  for (const session of [2000, 4000]) {
    const { file } = await savedFailureOf(simulate({ faults: ["pause"] }, body(session)));
    const longer = simulate({ ...ONCE, sessionTimeout: 14_000, regressions: [file] }, body(14_000));
    await expect(longer).rejects.toThrow(/^the session lives/);
  }
});

/** One process for each session, in this order. The run fails, so that it is saved. */
const withSessions = (sessions) => async (world) => {
  for (const [i, sessionTimeout] of sessions.entries()) {
    const { done } = world.process(
      `client${i}`,
      async ({ connect }) => (await connect({ sessionTimeout })).sessionTimeout,
    );
    expect(await done).toBe(sessionTimeout);
  }
  return false;
};

test.each([
  [[30_000], {}, 1500],
  [[30_000, 10_000], {}, 500],
  [[10_000, 30_000], {}, 500],
  [[30_000, 1000], {}, undefined],
  [[100_000], {}, 2000],
  [[10_000], { sessionTimeout: 30_000 }, 500],
  [[30_000], { config: { tickTime: 200 } }, undefined],
  [[30_000], { ensemble: { syncLimit: 7 } }, undefined],
])("for the sessions %j and %j, the saved run records the tick %s", async (sessions, options, tickTime) => {
  const { file, violation } = await failAndReplay(() => simulate({ ...ONCE, ...options }, withSessions(sessions)));
  expect(violation.what).toContain("returned false");
  expect(JSON.parse(fs.readFileSync(file, "utf8")).tickTime).toBe(tickTime);
});
