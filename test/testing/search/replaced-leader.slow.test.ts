/** The default search finds a stale `sync`, and its report names the remedy. */
import { expect, test } from "vitest";
import { simulate } from "../../../testing/index.ts";
import { fullOnly, sample, sized } from "../../support/size.ts";
import { failAndReplay, failureOf, muteConsole } from "../failure.ts";

muteConsole("warn");

async function again(call) {
  for (;;) {
    try {
      return await call();
    } catch (error) {
      if (error.code === "NODEEXISTS") return undefined;
      if (error.code !== "CONNECTIONLOSS") throw error;
    }
  }
}

/** A writer tells a reader of each batch, outside ZooKeeper. The reader polls for that news. */
const handsOver =
  (catchUp, { sessionTimeout = 2000, poll = 20, batches = 3 } = {}) =>
  (world) => {
    let stored = 0;
    const writer = async ({ connect, sleep }) => {
      const zk = await connect({ sessionTimeout });
      for (; stored < batches; await sleep(100)) {
        await again(() => zk.create(`/batch-${stored + 1}`));
        stored++;
      }
      await zk.close();
    };
    const reader = async ({ connect, sleep }) => {
      const zk = await connect({ sessionTimeout });
      for (let next = 1; next <= batches; next++) {
        // oxlint-disable-next-line no-unmodified-loop-condition -- The writer changes it.
        while (stored < next) await sleep(poll);
        const found = await again(async () => (await catchUp(zk), zk.exists(`/batch-${next}`)));
        if (!found) world.reportViolation("a stored batch is found", `batch ${next} is missing`);
      }
      await zk.close();
    };
    world.process("writer", writer, { restartAfter: 100 });
    world.process("reader", reader, { restartAfter: 100 });
  };
const sync = (zk) => zk.sync("/");
const SEEDS = [1, 1001, 2001, 3001, 4001];

test.each([
  {},
  { batches: 1 },
  ...fullOnly({ sessionTimeout: 1000 }, { sessionTimeout: 10_000, poll: 1000 }, { sessionTimeout: 30_000 }),
])("a read after sync misses a write, with %j", async (settings) => {
  for (const seed of sample(SEEDS)) {
    const { message } = await failureOf(simulate({ seed, shrinkFor: 0 }, handsOver(sync, settings)));
    expect(message).toMatch(/^a stored batch is found[^]*\n {2}stale sync: .*Write first/);
  }
});

/** Neither waits for the other, so both have finished within a second. */
const inRounds = (sessionTimeout, gap) => (world) => {
  let acknowledged = 0;
  const repeats =
    (work) =>
    async ({ connect, sleep }) => {
      const zk = await connect({ sessionTimeout });
      await again(() => zk.create("/value"));
      for (let round = 0; round < 5; round++, await sleep(gap)) await work(zk);
      await zk.close();
    };
  const write = async (zk) => void (acknowledged = (await zk.setData("/value", "x")).version);
  const read = async (zk) => {
    const known = acknowledged;
    await zk.sync("/value");
    if ((await zk.exists("/value")).version < known) world.reportViolation("a read is current", "it is older");
  };
  world.process("writer", repeats(write), { restartAfter: 100 });
  world.process("reader", repeats(read), { restartAfter: 100 });
};

test.each([[4000, 200], [1000, 0], ...fullOnly([4000, 0], [2000, 200], [30_000, 200])])(
  "so does a reader that does not wait, with a session of %i ms and pauses of %i ms",
  async (sessionTimeout, gap) => {
    for (const seed of sample(SEEDS))
      expect((await failureOf(simulate({ seed, shrinkFor: 0 }, inRounds(sessionTimeout, gap)))).message).toContain(
        "stale sync",
      );
  },
);

test("its run replays, and Vivarium's servers do not have the fault", async () => {
  await failAndReplay(() => simulate({}, handsOver(sync)));
  await simulate({ target: "vivarium", runs: sized(30, 100) }, handsOver(sync));
});

test.each([
  ["a write", (zk) => zk.setData("/", "")],
  ["a multi with a check", (zk) => zk.multi([{ type: "check", path: "/", version: -1 }])],
])("%s in place of sync passes", async (_, catchUp) => {
  for (const seed of sample(SEEDS)) await simulate({ seed }, handsOver(catchUp));
});
