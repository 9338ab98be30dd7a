import { expect, onTestFinished, test, vi } from "vitest";
import { connect } from "../../net/client.ts";
import { Mutex } from "../../recipes/index.ts";
import { childrenCount } from "../recipes/server.ts";
import { ServerFixture } from "./support/fixture.ts";
import { Process, run } from "./support/processes.ts";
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
lock = zk.Lock(sys.argv[2], extra_lock_patterns=sys.argv[3:])
for line in sys.stdin:
    word = line.strip()
    print("=", lock.release() if word == "release" else lock.acquire(blocking=word == "acquire"), flush=True)
`;

test.for([
  { name: "the option kazoo", path: "/by-option", kazoo: true, patterns: [] },
  { name: "extra_lock_patterns", path: "/by-pattern", kazoo: false, patterns: ["-lock-"] },
])("Mutex and kazoo's Lock wait for each other in both orders, with $name", async ({ path, kazoo, patterns }) => {
  await using zk = await connect(server.address);
  const mutex = new Mutex(zk, path, { kazoo });
  const python = new Process("/usr/bin/python3", ["-c", CONTENDER, server.address, path, ...patterns]);
  onTestFinished(async () => void (await python.stop()));
  const answers = (): string[] => python.output.match(/(?<=^= )\w+/gm) ?? [];
  const ask = (word: string): Promise<string> => {
    const { length } = answers();
    python.child.stdin!.write(`${word}\n`);
    return vi.waitUntil(() => answers()[length], { timeout: 60_000, interval: 10 });
  };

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
