/** "Causes" has the step after which a condition failed, and no unrelated request. */
import { expect, test } from "vitest";
import type { Environment, World } from "../../../testing/index.ts";
import { always, eventually, never, simulate } from "../../../testing/index.ts";
import { failureOf, ONCE } from "../failure.ts";
import { sample } from "../../support/size.ts";

/** The causes of the failure, beside a process that makes unrelated requests all the time. */
async function causesOf(body: (world: World) => unknown, seed = 1) {
  const noise = async ({ connect }: Environment) => {
    const zk = await connect();
    await zk.create("/noise");
    for (let i = 0; i < 400; i++) await Promise.all([zk.setData("/noise", `${i}`), zk.exists("/noise")]);
  };
  const { message } = await failureOf(
    simulate({ ...ONCE, seed }, (world) => (world.process("noisy", noise), body(world))),
  );
  const list = /^Causes:\n([^]*?)\n\n/m.exec(message)?.[1] ?? "";
  return list.split(/^ +\d+\. +[\d.]+ +/m).flatMap((line) => line.replace(/\s+/g, " ").trim() || []);
}
const matching = (...patterns: RegExp[]) => patterns.map((pattern) => expect.stringMatching(pattern));

test("a lost update: the stale read, the write that it missed, and the write that broke the sum", async () => {
  const accounts = ["/a", "/b", "/c"];
  const transfers = async (world: World) => {
    const setup = await world.connect();
    for (const path of accounts) await setup.create(path, "100");
    always(world, "sum", () => accounts.reduce((sum, path) => sum + Number(world.tree().get(path)!.data), 0) === 300);
    const transfer =
      (from: string) =>
      async ({ connect, sleep }: Environment) => {
        const zk = await connect();
        const { data } = await zk.getData("/a", { encoding: "utf8" });
        await sleep(10);
        await zk
          .transaction()
          .setData(from, "99")
          .setData("/a", `${Number(data) + 1}`)
          .commit();
        await zk.close();
      };
    world.process("ann", transfer("/b"));
    world.process("bob", transfer("/c"));
  };
  for (let seed = 1; seed <= 8; seed++) {
    const [read, ...writes] = await causesOf(transfers, seed);
    expect(read).toMatch(/reads \/a: "100"/);
    expect(writes.sort()).toEqual(matching(/^ann runs multi .*\(1:\w+\)/, /^bob runs multi .*\(1:\w+\)/));
  }
});

test("a session's expiry that removes a node", async () => {
  const causes = await causesOf(async (world) => {
    const ann = world.process("ann", async ({ connect }) => {
      await (await connect({ sessionTimeout: 400 })).create("/ann", null, { mode: "ephemeral" });
    });
    await ann.done;
    always(world, "registered", () => world.tree().has("/ann"));
    ann.pause(1000);
    await world.sleep(1000);
  });
  expect(causes).toEqual(matching(/^ann creates \/ann/, /ann.*pause/i, /ann's session \S+ expires, deleting \/ann/));
});

test.each([
  ["a reply", /^ann creates \/job: OK/, (zk) => zk.create("/job")],
  ["a timer", /^ann runs after a timer/, (_, sleep) => sleep(20)],
  [
    "a watch event",
    /^ann: receives \w+ \/noise/,
    (zk) => new Promise((resolve) => void zk.exists("/noise", { watch: resolve })),
  ],
])("a condition on a process's own state, which changes after %s", async (_, step, waitFor) => {
  const causes = await causesOf((world) => {
    let isDone = false;
    world.process("ann", async ({ connect, sleep }) => {
      const zk = await connect();
      await zk.exists("/earlier");
      await waitFor(zk, sleep);
      isDone = true;
      await zk.exists("/later");
    });
    never(world, "ann is done", () => isDone);
  });
  expect(causes).toEqual(matching(step));
});

test("eventually: the last write to the node that it reads, or the write that was refused", async () => {
  const writing = (path: string) => (world: World) => {
    world.process("ann", async ({ connect }) => (await connect()).create(path, "old").catch(() => {}));
    eventually(world, "new", () => world.tree().get(path)?.data === "new", 100);
  };
  expect(await causesOf(writing("/a"))).toEqual(matching(/^ann creates \/a with "old": OK/));
  expect(await causesOf(writing("/missing/a"))).toEqual(matching(/^ann creates \/missing\/a with "old": NONODE/));
});

test("an assertion of the body: the write to the node that it read", async () => {
  const causes = await causesOf(async (world) => {
    await (await world.connect()).create("/setup");
    await world.process("ann", async ({ connect }) => (await connect()).create("/a", "old")).done;
    await world.sleep(20);
    expect(world.tree().get("/a")!.data).toBe("new");
  });
  expect(causes).toEqual(matching(/^ann creates \/a with "old": OK/, /^test throws AssertionError/));
});

test("an uncaught CONNECTIONLOSS suggests handling it, or restartAfter; another error does not", async () => {
  const reportOf = async (path: string) => {
    const run = simulate(ONCE, (world) => {
      world.loseReply("ann", 2);
      world.process("ann", async ({ connect }) => {
        const zk = await connect();
        for (const one of [path, "/b"]) await zk.create(one);
      });
    });
    return (await failureOf(run)).message;
  };
  expect(await reportOf("/a")).toMatch(/ann did not handle CONNECTIONLOSS\. .*Catch the error.*restartAfter: 100/);
  expect(await reportOf("/missing/a")).not.toContain("did not handle");
});

test("a process that reports what it has read: the read, and the last write to that node", async () => {
  const causes = await causesOf(async (world) => {
    await (await world.connect()).create("/a", "old");
    world.process("ann", async ({ connect }) => {
      await (await connect()).getData("/a");
      world.reportViolation("fresh", "it is old");
    });
  });
  expect(causes).toEqual(matching(/^test creates \/a with "old": OK/, /^ann reads \/a: "old"/));
});

test("a lost connection in the body: the request that lost it", async () => {
  const causes = await causesOf(async (world) => {
    const zk = await world.connect();
    world.loseReply("test");
    await zk.create("/a");
  });
  expect(causes.filter((cause) => !cause.endsWith("are reset."))).toEqual(
    matching(/^test creates \/a: .*reply/, /^test throws .*CONNECTIONLOSS/),
  );
});

test.each(
  sample([
    ["committed", (zk) => zk.setData("/owner", "cy")],
    ["refused with BADVERSION", (zk) => zk.setData("/owner", "ann", { version: 7 })],
    ["refused with NONODE in operation 2", (zk) => zk.transaction().setData("/owner", "ann").delete("/none").commit()],
  ]),
)("a write that lost its reply is listed as %s", async (outcome, write) => {
  const causes = await causesOf((world) => {
    world.process("ann", async ({ connect }) => {
      const zk = await connect();
      await zk.create("/owner", "bob");
      world.loseReply("ann");
      await write(zk).catch(() => zk.sync("/"));
      await zk.close();
    });
    eventually(world, "ann owns it", () => world.tree("/owner").get("/owner")!.data === "ann", 100);
  });
  expect(causes.filter((one) => one.includes("without a reply"))).toEqual([
    expect.stringContaining(`: ${outcome}, without`),
  ]);
});

test.each(["enters the loop", "learns: ann's session 1.0 expires", "reconnects", "receives a job"])(
  "a process that logs %j gets the same causes as with any other line",
  async (text) => {
    for (const throws of [true, false]) {
      const causesWith = (line) =>
        causesOf((world) => {
          never(world, "bad", () => world.tree().has("/bad"));
          world.process("ann", async ({ connect, log }) => {
            const zk = await connect();
            log(line);
            await zk.create(throws ? "/missing/child" : "/bad");
          });
        });
      expect(await causesWith(text)).toEqual(await causesWith("works"));
    }
  },
);

test("a stale read: the lag between two servers, although the reader has had many faults of its own", async () => {
  const causes = await causesOf((world) => {
    const { leader } = world;
    const follower = world.servers.find((name) => name !== leader);
    const main = async ({ connect, sleep, run }) => {
      const [reader, writer] = [
        await connect({ hosts: `${follower}:2181` }),
        await connect({ hosts: `${leader}:2181` }),
      ];
      if (run < 3) world.loseReply("ann");
      else world.strike({ kind: "slow", from: leader, to: follower, by: 350, lasts: 1000 });
      await sleep(10);
      await writer.create(`/node-${run}`);
      expect(await reader.exists(`/node-${run}`)).toBeTruthy();
    };
    world.process("ann", main, { restartAfter: 100 });
  });
  expect(causes).toEqual(expect.arrayContaining(matching(/^Latency from/, /exists on \/node-3: NONODE/)));
});
