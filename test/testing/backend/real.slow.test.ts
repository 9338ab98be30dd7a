/** `simulate` with real servers: the same test bodies work as with simulated ones. */
import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { once } from "node:events";
import http from "node:http";
import path from "node:path";
import { afterEach, expect, test, vi } from "vitest";
import { always, exclusive, noOrphans, simulate, SimulationError } from "../../../testing/index.ts";
import { makeRunDirectory } from "../../../real/servers/run-directory.ts";
import { lostReplyAndCrashes } from "../../support/lost-reply-and-crashes.ts";
import { fullTest, sample } from "../../support/size.ts";

afterEach(() => vi.unstubAllEnvs());

test("a user's test that injects a lost reply and crashes passes on simulated servers", async () => {
  await simulate({ runs: 5, faults: [] }, lostReplyAndCrashes);
});

test("a user's test that injects a lost reply and crashes passes on real servers", async () => {
  await simulate({ real: "vivarium", faults: [] }, lostReplyAndCrashes);
}, 60_000);

test("real servers: HTTP between processes works, and partitions and crashes affect it", () =>
  simulate({ real: "vivarium", servers: 1, faults: [] }, async (world) => {
    const listen = () => once(http.createServer((_, response) => response.end("up")).listen(80), "listening");
    const api = world.process("api", listen);
    await api.done;
    expect(await (await fetch("http://api/")).text()).toBe("up");
    world.partition([["api"], ["test"]], Infinity);
    await expect(fetch("http://api/", { signal: AbortSignal.timeout(200) })).rejects.toThrow("timeout");
    world.heal();
    api.crash();
    await expect(fetch("http://api/")).rejects.toThrow("fetch failed");
  }));

test("real servers: a warning names only the saved fault that does not strike", async () => {
  const faults = ["/job", "/gone"].map((node) => ({
    when: { process: "ann", passes: `reply to create ${node}`, nth: 1 },
    fault: { kind: "cut", from: "ann", to: "server1", how: "reset" },
  }));
  mkdirSync(".vivarium", { recursive: true });
  const file = path.join(".vivarium", "unstruck-on-real-servers.json");
  writeFileSync(file, JSON.stringify({ version: 4, test: "jobs", property: "p", seed: 1, drawn: true, faults }));
  vi.stubEnv("VIVARIUM_REPLAY", file);
  const { warnings } = await simulate({ name: "jobs", real: "vivarium", servers: 1 }, (world) => {
    world.process("ann", async ({ connect }) => {
      await expect((await connect()).create("/job")).rejects.toMatchObject({ code: "CONNECTIONLOSS" });
    });
  }).finally(() => rmSync(file));
  expect(warnings.join()).toMatch(/create \/gone.* did not strike on real servers/);
  expect(warnings.join()).not.toContain("/job");
});

test.each(sample(["server1", "leader"]))(
  "real servers: a cut to %s at a reply loses it, whichever server sends it",
  (to) => {
    const when = { process: "ann", passes: "reply to create /job", nth: 1 };
    const faults = [{ when, fault: { kind: "cut", from: "ann", to, how: "reset" } } as const];
    return simulate({ real: "vivarium", servers: 2, faults }, (world) => {
      world.process("ann", async ({ connect }) => {
        const zk = await connect({ hosts: to === "leader" ? world.leader! : "server2" });
        await expect(zk.create("/job")).rejects.toMatchObject({ code: "CONNECTIONLOSS" });
      });
    });
  },
);

test("real servers: a violation is reported with a timeline", async () => {
  const failed = simulate({ name: "naive", real: "vivarium", faults: [] }, (world) => {
    const lock = exclusive(world, "the lock");
    for (const name of ["ann", "bob"]) {
      world.process(name, async ({ connect, log, sleep }) => {
        const zk = await connect({ sessionTimeout: 1000 });
        const isMine = (): Promise<boolean> =>
          zk.create("/lock", null, { mode: "ephemeral" }).then(
            () => true,
            () => false,
          );
        while (!(await isMine())) await sleep(20);
        log("has it");
        world.partition([[name], world.servers], Infinity);
        await lock.run(() => sleep(60_000));
      });
    }
  });
  const error: unknown = await failed.catch((reason: unknown) => reason);
  expect(error).toBeInstanceOf(SimulationError);
  const { message, violation } = error as SimulationError;
  expect(violation.property).toBe("one at a time: the lock");
  expect(message).toMatch(/(ann|bob) creates \/lock \(ephemeral\)/);
  expect(message).toMatch(/(ann|bob): has it/);
  expect(message).toMatch(/partition \{(ann|bob)\}/i);
}, 60_000);

test("an invalid VIVARIUM_REAL or VIVARIUM_APACHE is refused, with the valid values", async () => {
  const nothing = (): void => {};
  vi.stubEnv("VIVARIUM_REAL", "yes");
  await expect(simulate({}, nothing)).rejects.toThrow(
    "VIVARIUM_REAL is yes: expected 1 for servers of this package, or apache",
  );
  vi.stubEnv("VIVARIUM_REAL", "apache");
  vi.stubEnv("VIVARIUM_APACHE", "/nowhere");
  await expect(simulate({}, nothing)).rejects.toThrow(
    "VIVARIUM_APACHE has to name the directory of an unpacked release",
  );
});

fullTest(
  "real servers: the tree stays readable while all are down, and a process can be killed before it starts",
  async () => {
    const failed = simulate({ real: "vivarium", faults: [] }, async (world) => {
      let isThere = false;
      always(world, "/left stays", () => !isThere || world.tree("/left").has("/left"));
      noOrphans(world, "/", 500);
      const ann = world.process("ann", async ({ connect, now }) => {
        const began = now();
        await (await connect()).create("/left");
        isThere = true;
        return began;
      });
      const began = performance.now();
      ann.crash(500);
      expect((await ann.done) - began).toBeGreaterThan(490);
      for (const server of world.servers) world.crash(server, 1000);
      await world.sleep(100);
    });
    await expect(failed).rejects.toThrow("no orphans below /: /left is still there");
  },
  60_000,
);

test("real servers: a fault for an unknown host fails the test", async () => {
  const fault = { kind: "pause", host: "an", lasts: 5 } as const;
  const failed = simulate({ real: "vivarium", servers: 1, faults: [{ when: { at: 5 }, fault }] }, (world) => {
    world.process("ann", ({ sleep }) => sleep(50));
  });
  await expect(failed).rejects.toThrow("there is no an; there are server1, ann");
}, 60_000);

test("creating a run directory removes those left by killed test processes, and no others", () => {
  const own = makeRunDirectory();
  const { pid: gone } = spawnSync(process.execPath, ["--version"]);
  const left = own.replace(`-${process.pid}-`, `-${gone}-`);
  mkdirSync(left);
  writeFileSync(path.join(left, "zoo.cfg"), "");
  const next = makeRunDirectory();
  expect([own, left, next].map((directory) => existsSync(directory))).toEqual([true, false, true]);
  for (const directory of [own, next]) rmSync(directory, { recursive: true });
});

test("a test shard skips the seeds that belong to other shards", async () => {
  vi.stubEnv("VIVARIUM_SHARD", "2/2");
  await simulate({ real: "vivarium" }, () => expect.unreachable());
});

test("real servers: a server that cannot start fails the test with its error output", async () => {
  vi.stubEnv("NODE_OPTIONS", "--nonsense");
  const failed = simulate({ real: "vivarium" }, () => {});
  await expect(failed).rejects.toThrow(/^server\d ended \(exit code 9\): .*--nonsense is not allowed/);
}, 60_000);
