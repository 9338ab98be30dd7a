/** `retry` completes an unapplied write after a crash, and repeats none that Apache's servers may still apply. */
import { expect, test } from "vitest";
import { simulate } from "../../../testing/index.ts";

const refuse = (world, host, lasts) => world.strike({ kind: "refuse", host, port: "client", how: "refused", lasts });
const serverOf = (zk) => zk.server.split(":")[0];

/** Ann creates a job through a follower that cannot forward it. Resolves with the distinct outcomes of the runs. */
async function outcomesOf(fault, { target = "apache", prepare = async () => {} } = {}) {
  const outcomes = new Set();
  await simulate({ runs: 8, faults: [], faultPeriod: 20_000, ...(target === "apache" && { target }) }, (world) => {
    world.process("ann", async ({ connect, sleep }) => {
      refuse(world, world.leader, 100);
      const zk = await connect({ retry: true });
      await zk.create("/jobs");
      await sleep(1500);
      await prepare(world, zk, sleep);
      const follower = serverOf(zk);
      if (follower === world.leader) return zk.close();
      await zk.exists("/jobs");
      await sleep(100);
      world.strike({ kind: "block", from: follower, to: world.leader, lasts: 1400 });
      const created = zk.create("/jobs/job-", "", { mode: "persistent_sequential" }).then(
        () => "created",
        (error) => (error.outcomeUnknown ? "unknown" : error.code),
      );
      await sleep(5);
      fault(world, follower);
      const result = await created;
      await sleep(2000);
      outcomes.add(`${result}, ${(await zk.getChildren("/jobs")).length} in the tree`);
      await zk.close();
    });
  });
  return [...outcomes];
}

const others = (world, server) => world.servers.filter((one) => one !== server);

function returnTo(world, follower) {
  for (const server of others(world, follower)) refuse(world, server, 500);
  world.cut("ann", follower);
}

test.each(["apache", "vivarium"])("an unapplied write is completed after the leader's crash, on %s", async (target) => {
  const crash = (world, follower) => {
    // The election lasts while the follower closes some handshakes.
    for (const server of others(world, follower)) refuse(world, server, 300);
    world.partition([[follower], others(world, follower).filter((one) => one !== world.leader)], 300);
    world.crash(world.leader, 10_000);
  };
  expect(await outcomesOf(crash, { target })).toEqual(["created, 1 in the tree"]);
});

test.each(["apache", "vivarium"])(
  "an unapplied write is completed after its follower's crash, on %s",
  async (target) => {
    const crash = (world, follower) => world.crash(follower, 10_000);
    expect(await outcomesOf(crash, { target })).toEqual(["created, 1 in the tree"]);
  },
);

test("an unapplied write is completed if the client leaves a stalled follower for good", async () => {
  expect(await outcomesOf((world, follower) => world.cut("ann", follower))).toEqual(["created, 1 in the tree"]);
});

test("a write is not repeated after an unanswered handshake at its stalled follower", async () => {
  expect(await outcomesOf(returnTo)).toEqual(["unknown, 1 in the tree"]);
});

test("a handshake whose connection is reset may have arrived too", async () => {
  const fault = (world, follower) => {
    returnTo(world, follower);
    world.arm({ at: world.now + 520 }, { kind: "cut", from: "ann", to: follower, how: "reset" });
  };
  expect(await outcomesOf(fault)).toEqual(["unknown, 1 in the tree"]);
});

test("a later epoch than the client has seen proves nothing if its follower was in that epoch already", async () => {
  const prepare = async (world, zk, sleep) => {
    world.crash(world.leader, 100);
    await sleep(2500);
  };
  expect(await outcomesOf(returnTo, { prepare })).toEqual(["unknown, 1 in the tree"]);
});
