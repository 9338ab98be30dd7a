import { expect, onTestFinished, test, vi } from "vitest";
import { connect } from "../../net/client/client.ts";
import { Mutex, ReadWriteLock } from "../../recipes/index.ts";
import { childrenCount } from "../recipes/server.ts";
import { ServerFixture } from "./support/fixture.ts";
import { Process, run } from "./support/processes.ts";
import { Site } from "../net/site.ts";
import { repositoryPath } from "./support/servers.ts";

const PARTS = [
  "nodes",
  "transactions",
  "access",
  "watches",
  "lock",
  "election",
  "barriers",
  "queues",
  "counter",
  "party",
  "states",
];

const server = new ServerFixture();

test("kazoo's API and recipes work against Vivarium's server", async () => {
  const script = repositoryPath("test/interop/clients/recipes.py");
  // Debian's Python, which has Debian's kazoo.
  const { code, output } = await run("/usr/bin/python3", [script, server.address], { timeout: 180_000 });
  expect(output.match(/^ok .*/gm), output).toEqual(PARTS.map((part) => `ok ${part}`));
  expect(code, output).toBe(0);
});

/** Answers each line of its input: `try`, `acquire` or `release`. One Lock object serves them all. */
const CONTENDER = `
import sys
from kazoo.client import KazooClient
zk = KazooClient(sys.argv[1])
zk.start()
lock = getattr(zk, sys.argv[2])(sys.argv[3], extra_lock_patterns=sys.argv[4:])
for line in sys.stdin:
    word = line.strip()
    print("=", lock.release() if word == "release" else lock.acquire(blocking=word == "acquire"), flush=True)
`;

function contender(kind: string, path: string, patterns: string[]) {
  const python = new Process("/usr/bin/python3", ["-c", CONTENDER, server.address, kind, path, ...patterns]);
  onTestFinished(async () => void (await python.stop()));
  const answers = (): string[] => python.output.match(/(?<=^= )\w+/gm) ?? [];
  const ask = (word: string): Promise<string> => {
    const { length } = answers();
    python.child.stdin!.write(`${word}\n`);
    return vi.waitUntil(() => answers()[length], { timeout: 60_000, interval: 10 });
  };
  return { ask, answers };
}

test.for([
  { name: "the option kazoo", path: "/by-option", kazoo: true, patterns: [] },
  { name: "extra_lock_patterns", path: "/by-pattern", kazoo: false, patterns: ["-lock-"] },
])("Mutex and kazoo's Lock wait for each other in both orders, with $name", async ({ path, kazoo, patterns }) => {
  await using zk = await connect(server.address);
  const mutex = new Mutex(zk, path, { kazoo });
  const { ask, answers } = contender("Lock", path, patterns);

  const first = await mutex.acquire();
  expect(await ask("try")).toBe("False");
  const granted = ask("acquire");
  await childrenCount(zk, path, 2);
  expect(answers()).toEqual(["False"]);
  await first.release();
  expect(await granted).toBe("True");

  expect(await mutex.tryAcquire()).toBeUndefined();
  const second = mutex.acquire();
  await childrenCount(zk, path, 2);
  expect(await ask("release")).toBe("True");
  await (await second).release();
});

const PATTERNS = { ReadLock: ["__WRIT__"], WriteLock: ["__WRIT__", "__READ__"] };

test.for([true, false].flatMap((kazoo) => Object.keys(PATTERNS).map((kind) => ({ kazoo, kind }))))(
  "ReadWriteLock and kazoo's $kind wait for each other unless both read, with kazoo: $kazoo",
  async ({ kazoo, kind }) => {
    await using zk = await connect(server.address);
    const path = `/${kind}-${kazoo}`;
    if (!kazoo) await zk.create(path);
    const { read, write } = new ReadWriteLock(zk, path, { kazoo });
    const { ask } = contender(kind, path, kazoo ? [] : PATTERNS[kind]);
    for (const side of kind === "ReadLock" ? [write] : [write, read]) {
      const first = await side.acquire();
      expect(await ask("try")).toBe("False");
      const granted = ask("acquire");
      await childrenCount(zk, path, 2);
      await first.release();
      expect(await granted).toBe("True");

      expect(await side.tryAcquire()).toBeUndefined();
      const second = side.acquire();
      await childrenCount(zk, path, 2);
      expect(await ask("release")).toBe("True");
      await (await second).release();
    }
    if (kind !== "ReadLock") return;
    expect(await read.run(() => ask("try"))).toBe("True");
    expect(await read.tryAcquire()).toMatchObject({ held: true });
  },
);

const FILLER = `
import sys
from kazoo.client import KazooClient
from kazoo.exceptions import SystemZookeeperError
zk = KazooClient(sys.argv[1])
zk.start()
zk.ensure_path("/lock")
try:
    while True: last = zk.create("/node", b"x" * 10000, sequence=True)
except SystemZookeeperError:
    with zk.Lock("/lock"): zk.delete(last)
    print(zk.create("/again"), zk.state)
`;

test("kazoo survives the refusal of a full tree, and can lock and delete", async () => {
  const { server: full } = await new Site("maxTreeBytes=100000").start();
  const { output } = await run("/usr/bin/python3", ["-c", FILLER, `127.0.0.1:${full.clientPort}`], { timeout: 60_000 });
  expect(output.trim()).toBe("/again CONNECTED");
});
