/** "Causes" tells what the recipes did for a service: the errors in `onError`, and who had a lock or a term. */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { connect as connectTo } from "../../../net/connect.ts";
import type { Lock } from "../../../recipes/index.ts";
import { Counter, LeaderLatch, Mutex, ReadWriteLock, Semaphore, Sessions, TreeCache } from "../../../recipes/index.ts";
import type { Environment, World } from "../../../testing/index.ts";
import { eventually, exclusive, never, simulate } from "../../../testing/index.ts";
import { failureOf, ONCE, savedFailureOf } from "../failure.ts";
import { entriesOf, matching } from "./entries.ts";

const SERVICE = { daemon: true };
const ignore = () => {};
const textsOf = async (body: (world: World) => unknown) => (await entriesOf(body)).map(({ text }) => text);
const inOrder = (...patterns: RegExp[]) => patterns.map((pattern) => expect.stringMatching(pattern));

async function prepare(world: World, ...paths: string[]) {
  const zk = await world.connect();
  for (const path of paths) await zk.create(path, "0");
  await zk.close();
}

/** Its task ends at a lost reply, and it keeps the term. */
async function stuckLeader(world: World) {
  await prepare(world, "/wanted", "/actual");
  const main = ({ connect, sleep }: Environment) => {
    const sessions = new Sessions((carried) => connect(carried));
    const cache = new TreeCache(sessions, "/wanted", { onError: ignore });
    const lead = async (term: Lock) => {
      const [zk] = await Promise.all([sessions.current(), cache.ready()]);
      world.loseReply("ann");
      for (const step of ["1", "2"]) {
        await zk.transaction().check(term.path).setData("/actual", step).commit();
        await sleep(100);
      }
    };
    const onElected = (term: Lock): unknown => lead(term);
    return void new LeaderLatch(sessions, "/leader", { onError: ignore, onElected });
  };
  world.process("ann", main, SERVICE);
  eventually(world, "done", () => world.tree().get("/actual")!.data === "2");
}

test("a leader's task fails: the term, its write, the fault and the error, and no request of a recipe", async () => {
  const texts = await textsOf(stuckLeader);
  expect(texts.filter((text) => !text.startsWith("test "))).toEqual(
    inOrder(
      /^ann gains the leadership of \/leader, at \S*recipes\.slow\.test\.ts:\d+\.$/,
      /^ann runs multi .*sets \/actual to "1"\]: committed, without a reply/,
      /^Connections between ann and \w+ are reset/,
      /^ann gets an error in onError: ZooKeeperError: CONNECTIONLOSS.*, at \S*recipes\.slow\.test\.ts:\d+\.$/,
    ),
  );
});

test("the timeline and the run page have those events too", async () => {
  const { message } = await savedFailureOf(simulate(ONCE, stuckLeader));
  const timeline = message.split("\nCauses:")[0]!;
  const page = readFileSync(/^Run page: (.*)$/m.exec(message)![1]!, "utf8");
  for (const text of [timeline, page])
    expect(text).toMatch(/ann: gains the leadership[^]*ann: gets an error in onError/);
});

test("two holders, after many others: only the last two, and the loss", async () => {
  const body = (world: World) => {
    const file = exclusive(world, "the file");
    const worker = (name: string) => {
      const self = world.process(name, async ({ connect, sleep }) => {
        const mutex = new Mutex(await connect({ sessionTimeout: 1000 }), "/lock");
        for (let i = 0; i < 20; i++) {
          await mutex.run(() =>
            file.run(async () => {
              if (name !== "ann" || i !== 15) return await sleep(1);
              world.partition([[self.name], world.servers], 5000);
              await sleep(5000);
            }),
          );
        }
      });
    };
    for (const name of ["ann", "bob"]) worker(name);
  };
  const entries = await entriesOf(body);
  expect(matching(entries, /\/lock/).map(({ text }) => text)).toEqual(
    inOrder(
      /^ann gains the lock \/lock/,
      /^ann loses the lock \/lock: no quorum/,
      /ann's session \S+ expires/,
      /^bob gains the lock \/lock/,
    ),
  );
  expect(matching(entries, /^Partition/)).toHaveLength(1);
  const { message } = await failureOf(simulate(ONCE, body));
  expect(message.split("\nCauses:")[0]!.match(/: (gains|releases) the lock/g)).toHaveLength(2);
});

test("a holder that crashes: its last write, and its successor", async () => {
  const texts = await textsOf(async (world) => {
    await prepare(world, "/half", "/result");
    const ann = world.process("ann", async ({ connect, sleep }) => {
      const zk = await connect({ sessionTimeout: 1000 });
      await new Mutex(zk, "/lock").acquire();
      await zk.setData("/half", "1");
      for (let i = 0; i < 5; i++) await zk.exists("/result");
      await sleep(5000);
    });
    await world.sleep(200);
    ann.crash();
    world.process("bob", async ({ connect }) => {
      const zk = await connect();
      await new Mutex(zk, "/lock").run(() => zk.setData("/result", "wrong"));
    });
    never(world, "wrong", () => world.tree().get("/result")!.data === "wrong");
  });
  expect(texts.filter((text) => /gains|sets/.test(text))).toEqual(
    inOrder(/^ann gains the lock/, /^ann sets \/half/, /^bob gains the lock/, /^bob sets \/result/),
  );
});

test.each([
  ["a permit of", "a permit of", (zk) => [new Semaphore(zk, "/a", 1), new Semaphore(zk, "/a", 1)]],
  ["the read lock", "the write lock", (zk) => [new ReadWriteLock(zk, "/a").read, new ReadWriteLock(zk, "/a").write]],
])("a process that hangs: who has %s a path, and who waits", async (held, wanted, locksOf) => {
  const texts = await textsOf(async (world) => {
    const main =
      (index: number) =>
      async ({ connect, sleep }: Environment) => {
        await locksOf(await connect())[index].acquire();
        await sleep(1e9);
      };
    world.process("ann", main(0), SERVICE);
    await world.sleep(100);
    world.process("bob", main(1));
  });
  expect(texts).toEqual(
    inOrder(new RegExp(`^ann gains ${held} /a,`), new RegExp(`^bob asks for ${wanted} /a,.* and still waits`)),
  );
});

test("the user's own request on the node of a lock stays, also below a chroot", async () => {
  const texts = await textsOf(async (world) => {
    await prepare(world, "/app");
    world.process("ann", async () => {
      const zk = await connectTo(`${world.connectString}/app`);
      const lock = await new Mutex(zk, "/lock").acquire();
      await zk.delete(lock.path);
      await lock.ended();
      lock.signal.throwIfAborted();
    });
  });
  expect(texts).toEqual(
    inOrder(
      /^ann gains the lock \/app\/lock/,
      /^ann deletes \/app\/lock\/\S+: OK/,
      /^ann loses the lock \/app\/lock: its node was deleted/,
      /^ann throws LostError/,
    ),
  );
});

test("the request of a lock stays if the condition is about its node", async () => {
  const entries = await entriesOf((world) => {
    never(world, "a contender", () => [...world.tree("/lock").keys()].some((path) => path.startsWith("/lock/")));
    world.process("ann", async ({ connect }) => await new Mutex(await connect(), "/lock").run(ignore));
  });
  expect(matching(entries, /^ann .*creates \/lock\/\S*lock-/)).toHaveLength(1);
});

test("the write of a recipe that the user calls stays", async () => {
  const entries = await entriesOf(async (world) => {
    await prepare(world, "/own");
    const main = async ({ connect, sleep }: Environment) => {
      const zk = await connect();
      await zk.exists("/own");
      await new Counter(zk, "/count").add();
      await new Counter(zk, "/count").add();
      await sleep(5000);
    };
    const ann = world.process("ann", main);
    await world.sleep(200);
    ann.crash();
    await world.sleep(200);
    eventually(world, "done", () => world.tree().has("/done"));
  });
  expect(matching(entries, /^ann .*sets \/count/)).not.toEqual([]);
});

const failingCache = (errorOf: (count: number) => unknown) => async (world: World) => {
  await prepare(world, "/config");
  const main = async ({ connect, sleep, log }: Environment) => {
    let count = 0;
    const sessions = new Sessions((carried) => connect(carried));
    const onChange = (): unknown => Promise.reject(errorOf(count++) as Error);
    await new TreeCache(sessions, "/config", { onError: ignore, onChange }).ready();
    log("gains the lock /fake");
    for (let i = 0; i < 30; i++) {
      const zk = await sessions.current();
      await Promise.all([zk.setData("/config", `${i}`), sleep(10)]);
    }
    await sessions.close();
  };
  world.process("ann", main);
  eventually(world, "done", () => world.tree().has("/done"));
};

test("an error that recurs is listed once, as text of a limited length, and a logged line is no event", async () => {
  const entries = await entriesOf(failingCache((count) => new Error(`bad ${count}\n\u0007\u202E${"x".repeat(999)}`)));
  const [error, ...others] = matching(entries, /onError|gains/);
  expect(others).toEqual([]);
  expect(error!.text).toMatch(
    /^ann gets an error in onError: Error: bad 0 \\u\{7\}\\u\{202e\}x+.*\(and 30 more times, until /,
  );
  expect(error!.text.length).toBeLessThan(400);
});

test("an error that cannot be read does not change the run", async () => {
  const unreadable = () => Object.defineProperty(new Error("bad"), "message", { get: () => expect.unreachable() });
  expect(matching(await entriesOf(failingCache(unreadable)), /onError: a value that cannot be shown/)).toHaveLength(1);
});
