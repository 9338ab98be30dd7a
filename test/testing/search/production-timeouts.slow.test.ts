/** The default search finds its bugs with the sessions, polls and retries of production code too. */
import { expect, test } from "vitest";
import { simulate } from "../../../testing/index.ts";
import { fullOnly, fullTest, sized } from "../../support/size.ts";
import { failAndReplay, failureOf, messageOf, muteConsole } from "../failure.ts";
import {
  advancesOffset,
  ignoresExpiry,
  readsAfterPoll,
  storesResult,
  underLock,
  withStatus,
} from "./production-programs.ts";

muteConsole("warn", "log");

test.each([
  ["as its only write", undefined],
  ...fullOnly(["under a lock", underLock], ["before it reports its end", withStatus]),
])(
  "a job that drops its result %s after 30 s of retries fails, and one that keeps trying passes",
  async (_, around) => {
    const options = { sessionTimeout: 10_000, servers: sized(1, 3), shrinkFor: 0 };
    const message = (await failAndReplay(() => simulate(options, storesResult(10_000, 30_000, around)))).message;
    expect(message).toMatch(/^the result is stored/);
    await simulate(options, storesResult(10_000, Infinity, around));
  },
);

test.each([
  { sessionTimeout: 30_000, target: "apache" },
  ...fullOnly({ sessionTimeout: 10_000, target: "apache" }),
  { sessionTimeout: 10_000, config: { tickTime: 2000 } },
])("a stale read behind a poll of a second is found with %j, and the read after a write passes", async (options) => {
  const run = (syncs) => simulate({ ...options, shrinkFor: 0 }, readsAfterPoll(options.sessionTimeout, syncs));
  expect(await messageOf(run(false))).toContain("the table is missing");
  await run(true);
});

test.each(
  sized(
    [1001],
    Array.from({ length: 12 }, (_, i) => 1 + 500 * i),
  ),
)("a write without a fencing token is found from seed %i", async (seed) => {
  const { violation } = await failureOf(simulate({ seed, shrinkFor: 0 }, advancesOffset(false)));
  expect(violation.property).toBe("the offset never goes back");
});

fullTest("the same write with a token passes", () => simulate({}, advancesOffset(true)));

const connects = (sessionTimeout) => (world) =>
  void world.process("ann", async ({ connect }) => (await connect({ sessionTimeout })).close(), { restartAfter: 100 });
const noticesOf = async (options, body = connects(options.sessionTimeout)) => {
  const { warnings } = await simulate({ runs: 3, servers: 1, ...options }, body);
  return warnings.filter((text) => text.includes("too short for a session"));
};

test("a period in which no session can expire gives a notice, whose period finds the bug", async () => {
  const options = { sessionTimeout: 30_000, faultPeriod: 3000 };
  const [notice] = await noticesOf(options);
  const faultPeriod = Number(/Set faultPeriod: (\d+)/.exec(notice)[1]);
  expect(await noticesOf({ ...options, faultPeriod })).toEqual([]);
  const run = simulate({ ...options, faultPeriod, runs: 40, shrinkFor: 0 }, ignoresExpiry(30_000));
  expect(await messageOf(run)).toContain("mutual exclusion");
});

test("that note fails no test by default", async () => {
  const body = (world) => {
    const main = async ({ connect, sleep }) => {
      const zk = await connect({ sessionTimeout: 30_000 });
      for (let i = 0; i < 10; i++) await Promise.all([zk.exists("/"), sleep(50)]);
      await zk.close();
    };
    world.process("ann", main, { restartAfter: 100 });
  };
  const options = { sessionTimeout: 30_000, faultPeriod: 3000, runs: 12 };
  expect(await noticesOf(options, body)).toHaveLength(1);
});

test("with a long tick, the notice names a period that has room for it", async () => {
  const options = { sessionTimeout: 4000, config: { tickTime: 2000 }, faultPeriod: 3000 };
  expect(await noticesOf(options)).toEqual([expect.stringContaining("Set faultPeriod: 8000")]);
});

test("no part of a late write strikes after the fault period", async () => {
  const options = { target: "apache", faultPeriod: 3000, faults: ["late-write"], runs: 30, servers: 3 };
  await simulate(options, (world) => {
    const main = async ({ connect, sleep }) => {
      const zk = await connect();
      await sleep(2900);
      await zk.create("/late").catch(() => {});
      await sleep(400);
      await zk.exists("/", { retry: true });
      zk.onState((state) => state === "connecting" && world.reportViolation("stays connected", "it was cut"));
      await sleep(1000);
      await zk.close();
    };
    world.process("ann", main, { restartAfter: 1000 });
  });
});

test("a session that outlasts every period without the long outage is to be shortened", async () => {
  const notices = await noticesOf({ sessionTimeout: 60_000, faultPeriod: 3000 });
  expect(notices).toEqual([expect.stringMatching(/tests that\. Shorten the session/)]);
});

test.each([
  { sessionTimeout: 30_000 },
  { sessionTimeout: 2000, faultPeriod: 3000 },
  { sessionTimeout: 30_000, faultPeriod: 3000, faults: [] },
  { sessionTimeout: 30_000, faultPeriod: 3000, faults: ["lost-reply"] },
])("there is no such notice with %j", async (options) => expect(await noticesOf(options)).toEqual([]));

test.each([
  [10_000, "With faultPeriod: 15000, the test leaves this outage out."],
  [60_000, "With a shorter session and faultPeriod: 60000,"],
])("with a session of %i ms, a report advises no period in which it cannot expire", async (sessionTimeout, advice) => {
  const run = simulate({ sessionTimeout, servers: 1, shrinkFor: 0 }, storesResult(sessionTimeout, 2 * sessionTimeout));
  expect(await messageOf(run)).toContain(advice);
});
