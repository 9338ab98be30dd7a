/** A condition may use `expect` and return nothing. One that checks nothing does not pass. */
import { expect, test } from "vitest";
import type { World } from "../../testing/index.ts";
import { always, eventually, never, simulate } from "../../testing/index.ts";
import { failureOf, ONCE } from "./failure.ts";

/** Ann creates /jobs/0, /jobs/1 and so on, with these data. */
function run(declare: (world: World) => void, ...data: string[]) {
  return simulate({ ...ONCE, servers: 1 }, (world) => {
    declare(world);
    world.process("ann", async ({ connect }) => {
      const zk = await connect();
      for (const [i, one] of data.entries()) await zk.create(`/jobs/${i}`, one, { recursive: true });
    });
  });
}
const jobsOf = (world: World) => [...world.tree("/jobs").values()].slice(1).map(({ data }) => data);
const messageOf = async (running: Promise<unknown>) => (await failureOf(running)).message.split("\n")[0];

test("always: passes while expect does, and fails with its error", async () => {
  const declare = (world: World) => always(world, "few", () => expect(jobsOf(world).length).toBeLessThan(2));
  expect((await run(declare, "a")).warnings).toEqual([]);
  expect(await messageOf(run(declare, "a", "b"))).toBe("few: AssertionError: expected 2 to be less than 2");
});

test("always: a loop may be empty at first, but must assert at some time", async () => {
  const declare = (world: World) =>
    always(world, "valid", () => {
      for (const data of jobsOf(world)) expect(data).toBe("ok");
    });
  await run(declare, "ok");
  expect(await messageOf(run(declare, "ok", "bad"))).toContain("expected 'bad' to be 'ok'");
  expect(await messageOf(run(declare))).toContain('"valid" checked nothing');
});

test("always: expect counts in a helper, and from the test's context", async ({ expect: local }) => {
  const check = (world: World) => local(jobsOf(world)).not.toContain("bad");
  await run((world) => always(world, "valid", () => check(world)), "ok");
});

test.each([
  ["is empty", () => () => {}],
  ["forgets to return", (world: World) => () => void world.tree().has("/jobs")],
  ["finds no node", (world: World) => () => world.tree().get("/missing")?.data?.startsWith("a")],
])("a condition that %s fails, also beside one that uses expect", async (_, conditionOf) => {
  for (const property of [always, eventually]) {
    const declare = (world: World) => {
      always(world, "other", () => expect(world.now).toBeGreaterThan(0));
      property(world, "p", conditionOf(world), 100);
    };
    expect(await messageOf(run(declare, "a"))).toMatch(/^p: .*returned undefined, and did not call expect/);
  }
});

test("eventually: retries expect, also in an async condition, and reports its last error", async () => {
  const declare = (world: World) => {
    eventually(world, "late", () => expect(world.now).toBeGreaterThan(500));
    eventually(world, "two", async () => {
      await world.sleep(10);
      expect(jobsOf(world)).toEqual(["a", "b"]);
    });
  };
  await run(declare, "a", "b");
  expect(await messageOf(run(declare, "a"))).toMatch(/^two: AssertionError: expected \[ 'a' \] to deeply equal/);
});

test("eventually: an empty async condition does not pass on the assertions of other code", async () => {
  const declare = (world: World) => {
    const check = () => expect(world.now).toBeGreaterThan(0);
    world.process("bob", () => void setInterval(check, 5), { daemon: true });
    eventually(world, "p", () => world.sleep(20), 100);
  };
  expect(await messageOf(run(declare, "a"))).toContain("did not call expect");
});

test("a condition that calls expect and then returns a missing node fails", async () => {
  for (const property of [always, eventually]) {
    const declare = (world: World) =>
      property(
        world,
        "p",
        () => {
          expect(world.now).toBeGreaterThan(0);
          return world.tree().get("/missing")?.data?.startsWith("a");
        },
        100,
      );
    expect(await messageOf(run(declare, "a"))).toMatch(/^p: .*returned undefined\)/);
  }
});

test("never: a condition without a return is named, and one that finds no node is not", async () => {
  const failing = run((world) => {
    never(world, "forgotten", () => {
      world.tree().has("/jobs");
    });
    never(world, "missing", () => world.tree().get("/missing"));
  }, "a");
  const { message } = await failureOf(failing);
  expect(message).toContain('The condition of "forgotten" has no return');
  expect(message).not.toContain("missing");
});
