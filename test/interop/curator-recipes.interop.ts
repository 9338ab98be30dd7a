/**
 * A Java process with Curator's recipes and this process with ours contend for the same nodes, while servers are
 * killed. Set ROUNDS=1000 for a long run.
 */
import { afterAll, beforeAll, expect, test } from "vitest";
import { connect } from "../../net/client/client.ts";
import type { ZooKeeper } from "../../core/client/index.ts";
import {
  Counter,
  DoubleBarrier,
  GroupMember,
  LeaderLatch,
  Mutex,
  Queue,
  ReadWriteLock,
  Semaphore,
  Sessions,
  SharedValue,
} from "../../recipes/index.ts";
import { CuratorPeer } from "./support/curator-peer.ts";
import { Ensemble, QUICK } from "./support/ensemble.ts";
import { until } from "../support/until.ts";
import { serverUnderTest } from "./support/servers.ts";
import { fullTest } from "../support/size.ts";

const ROUNDS = Number(process.env["ROUNDS"] ?? "30");
const KILL_EVERY = 15;
const TIMEOUT = 60_000 + ROUNDS * 2000;

let ensemble: Ensemble;
let curator: CuratorPeer;
let zk: ZooKeeper;
let kills = 0;

beforeAll(async () => {
  ensemble = await Ensemble.start({ kinds: [serverUnderTest(), serverUnderTest(), serverUnderTest()], config: QUICK });
  curator = await CuratorPeer.start(ensemble.connectString);
  zk = await connect(ensemble.connectString, { sessionTimeout: 10_000, retry: true });
});
afterAll(async () => {
  await zk.close();
  await curator.kill();
  await ensemble.close();
});

/**
 * Calls `round` repeatedly, and sometimes crashes and restarts a server during a round or just before it. `before` is
 * for recipes that Curator does not guarantee against a lost reply.
 */
async function rounds(round: (count: number) => Promise<void>, when: "amid" | "before" = "amid"): Promise<void> {
  for (let count = 0; count < ROUNDS; count++) {
    const dies = count % KILL_EVERY === KILL_EVERY - 1;
    const member = ensemble.member(1 + (kills % 3));
    const killed = dies ? member.kill() : undefined;
    if (dies) kills++;
    if (dies && when === "before") {
      await killed;
      await retry(() => curator.ask("count", "/awake", 1));
    }
    try {
      await round(count);
    } finally {
      await killed;
      if (dies) await ensemble.restart(member);
    }
  }
}

const LOST = /ConnectionLoss|SessionExpired/;

/** Retries, since Curator gives up after a while without a connection. It still deletes its nodes. */
async function retry(ask: () => Promise<string>): Promise<string> {
  for (;;) {
    try {
      return await ask();
    } catch (error) {
      if (!LOST.test(String(error))) throw error;
    }
  }
}

/** Both sides acquire at once, and each checks that the other is not inside. */
async function exclusive(theirs: () => Promise<string>, ours: () => Promise<() => Promise<void>>, path: string) {
  const inside: string[] = [];
  const alone = (who: string): void => {
    inside.push(who);
    expect(inside).toEqual([who]);
  };
  const java = async (): Promise<void> => {
    await retry(theirs);
    alone("Curator");
    await zk.exists("/");
    inside.pop();
    // Without a connection Curator throws, but still completes the release.
    await curator.ask("release", path).catch((error: unknown) => {
      if (!LOST.test(String(error))) throw error;
    });
  };
  const node = async (): Promise<void> => {
    const release = await ours();
    alone("we");
    await zk.exists("/");
    inside.pop();
    await release();
  };
  await Promise.all([java(), node()]);
}

test("our Mutex and Curator's exclude each other", { timeout: TIMEOUT }, () =>
  rounds(() =>
    exclusive(
      () => curator.ask("lock", "/mutex"),
      async () => {
        const lock = await new Mutex(zk, "/mutex").acquire();
        return () => lock.release();
      },
      "/mutex",
    ),
  ),
);

fullTest("our read-write lock and semaphore exclude Curator's", { timeout: TIMEOUT }, () =>
  rounds(async (count) => {
    const reads = new ReadWriteLock(zk, "/shelf").read;
    const seats = new Semaphore(zk, "/seats", 1);
    const [verb, path, own] =
      count % 2 === 0 ? (["write", "/shelf", reads] as const) : (["permit", "/seats", seats] as const);
    const ours = async (): Promise<() => Promise<void>> => {
      const lock = await own.acquire();
      return () => lock.release();
    };
    await exclusive(() => curator.ask(verb, path, 1), ours, path);
  }),
);

fullTest("our LeaderLatch and Curator's never lead at once", { timeout: TIMEOUT }, async () => {
  const sessions = new Sessions((carried) => connect(ensemble.connectString, { sessionTimeout: 10_000, ...carried }));
  await rounds(() =>
    exclusive(
      () => curator.ask("lead", "/latch", "java"),
      async () => {
        const latch = new LeaderLatch(sessions, "/latch", { id: "node" });
        await latch.elected();
        return () => latch.close();
      },
      "/latch",
    ),
  );
  await sessions.close();
});

fullTest("our queue and Curator's can take each other's elements", { timeout: TIMEOUT }, async () => {
  const queue = new Queue(zk, "/queue");
  const offered: string[] = [];
  const taken: string[] = [];
  await rounds(async (count) => {
    offered.push(`java-${count}`, `node-${count}`);
    const offers = [retry(() => curator.ask("offer", "/queue", `java-${count}`)), queue.offer(`node-${count}`)];
    const theirs = retry(() => curator.ask("take", "/queue"));
    const ours = queue.take().then((data) => new TextDecoder().decode(data));
    await Promise.all(offers);
    taken.push(...(await Promise.all([theirs, ours])));
  }, "before");
  expect(new Set(taken)).toEqual(new Set(offered));
  expect(taken).toHaveLength(offered.length);
});

fullTest("our members and Curator's pass one double barrier together", { timeout: TIMEOUT }, async () => {
  const barrier = new DoubleBarrier(zk, "/barrier", 2);
  await rounds(async () => {
    let [theyAskedFor, weAskedFor] = ["nothing", "nothing"];
    const java = async (): Promise<void> => {
      theyAskedFor = "in";
      await curator.ask("enter", "/barrier", 2);
      expect(weAskedFor).not.toBe("nothing");
      theyAskedFor = "out";
      await curator.ask("leave", "/barrier");
      expect(weAskedFor).toBe("out");
    };
    const node = async (): Promise<void> => {
      weAskedFor = "in";
      await barrier.enter();
      expect(theyAskedFor).not.toBe("nothing");
      weAskedFor = "out";
      await barrier.leave();
      expect(theyAskedFor).toBe("out");
    };
    await Promise.all([java(), node()]);
  }, "before");
});

fullTest("our counter and Curator's both add to one shared value", { timeout: TIMEOUT }, async () => {
  const counter = new Counter(zk, "/counter");
  const sums: number[] = [];
  await rounds(async () => {
    const theirs = retry(() => curator.ask("add", "/counter", 1));
    sums.push(...(await Promise.all([theirs.then(Number), counter.add()])));
  }, "before");
  expect(new Set(sums).size).toBe(2 * ROUNDS);
  expect(await counter.get()).toBe(2 * ROUNDS);
});

fullTest(
  "our group and shared value recipes see the members and values of Curator's",
  { timeout: TIMEOUT },
  async () => {
    const sessions = new Sessions((carried) => connect(ensemble.connectString, { sessionTimeout: 10_000, ...carried }));
    const number = new SharedValue(sessions, "/number", new Uint8Array(4));
    await rounds(async (count) => {
      const member = new GroupMember(sessions, "/group", "node", "here");
      await Promise.all([member.ready(), retry(() => curator.ask("join", "/group", "java"))]);
      const theirs = (): Promise<string> => curator.ask("members", "/group");
      await until(
        "both see both",
        async () => {
          return member.members.size === 2 && (await theirs()) === "{java=java, node=here}";
        },
        20_000,
      );
      await member.close();
      await until("Curator is alone", async () => (await theirs()) === "{java=java}", 20_000);
      await curator.ask("release", "/group");
      await retry(() => curator.ask("count", "/number", count));
      const seen = (): number => new DataView((number.value ?? new Uint8Array(4)).buffer).getInt32(0);
      await until("we see Curator's number", () => seen() === count, 20_000);
    }, "before");
    await sessions.close();
  },
);
