import { expect, test } from "vitest";
import type { Actor, FileName } from "../../../core/actor.ts";
import type { ScheduledFault } from "../../../sim/index.ts";
import { findDivergence, formatDivergence, formatFault, Simulator } from "../../../sim/index.ts";
import { STEADY_CLOCK } from "../../../sim/world/host/clock.ts";
import { idle } from "../../../core/own-actor.ts";
import { after, during, pair, timesOf } from "../../support/pair.ts";
import { ascii } from "../../support/bytes.ts";
import { ticking } from "../../support/simulated.ts";

const FILE = "log/version-2/a" as FileName;

test("crash: a killed process closes its connections, and accepts new ones after its restart", () => {
  const log = during({ kind: "crash", host: "server", seed: 1, down: 15 }, 80);
  expect(after(log, 34)).toEqual([
    "client closed 1 peer",
    "client closed 2 refused",
    "server run 2",
    "server accepted 1",
    "client connected 3",
    "client got 1",
    "client got 1",
  ]);
});

test("power loss: the peer is not notified until the restarted host resets the connection", () => {
  const log = during({ kind: "crash", host: "server", power: "nothing", seed: 1, down: 300 }, 1500);
  const seen = after(log, 36);
  expect(seen.slice(0, 2)).toEqual(["server run 2", "client closed 1 reset"]);
  expect(seen).toContain("client connected 2");
});

test("a blocked link delivers bytes only after the fault ends, and connection attempts fail meanwhile", () => {
  const block = { kind: "block", from: "server", to: "client", lasts: 40 } as const;
  const log = during(block, 100);
  expect(timesOf(log, "got").filter((at) => at > 35 && at < 75)).toEqual([]);
  expect(log.find((line) => line.startsWith("75") && line.includes("got"))).toMatch(/got [345]/);
  const start = pair([{ when: { at: 0 }, fault: { ...block, lasts: 5 } }]);
  start.world.run({ until: 5000 });
  expect(start.log).toContainEqual(expect.stringMatching(/client closed 1 unreachable/));
});

test("a cut resets both sides of a connection; after a half-open cut, one side notices only when it sends", () => {
  const reset = during({ kind: "cut", from: "client", to: "server", how: "reset" }, 38);
  expect(after(reset, 35)).toEqual(["client closed 1 reset", "server closed 1 reset"]);
  const half = pair([{ when: { at: 35 }, fault: { kind: "cut", from: "server", to: "client", how: "half" } }]);
  half.world.run({ until: 39 });
  expect(after(half.log, 35)).toEqual(["server closed 1 reset"]);
  half.world.run({ until: 45 });
  expect(after(half.log, 40)).toEqual(["client closed 1 reset"]);
});

test("a partition separates its groups, one way if so set, and a host in no group reaches all", () => {
  const apart = { kind: "partition", groups: [["client"], ["server"]], oneWay: false, lasts: 40 } as const;
  const both = during(apart, 90);
  expect(after(both, 37).map((line) => line.split(" ")[1])).not.toContain("closed");
  expect(both.filter((line) => /^(3[6-9]|[456]\d) /.test(line))).toEqual([]);
  expect(both.at(-1)).toMatch(/^8\d client got/);
  const asked = { client: 0, server: 0 };
  const oneWay = pair([{ when: { at: 35 }, fault: { ...apart, groups: [["server"], ["client"]], oneWay: true } }]);
  oneWay.world.network.overhear((side) => void asked[side.host.name as "client" | "server"]++);
  oneWay.world.run({ until: 74 });
  // What the client sends still arrives and is answered; the answers do not come through.
  expect(asked.server).toBe(asked.client);
  expect(oneWay.log.filter((line) => /^(3[6-9]|[456]\d) client got/.test(line))).toEqual([]);
  const bridge = during({ ...apart, groups: [["client"], ["absent"]] }, 75);
  expect(bridge.at(-1)).toMatch(/^7\d client got/);
});

test("a slow link delays bytes without reordering them, and healing ends all faults", () => {
  const slow = { kind: "slow", from: "client", to: "server", by: 25, lasts: Infinity } as const;
  const { world, log } = pair([{ when: { at: 15 }, fault: slow }]);
  world.run({ until: 50 });
  expect(timesOf(log, "got")).toEqual([10, 45]);
  const block = { kind: "block", from: "server", to: "client", lasts: Infinity } as const;
  const healed = pair([
    { when: { at: 15 }, fault: slow },
    { when: { at: 15 }, fault: block },
    { when: { at: 100 }, fault: { kind: "heal" } },
  ]);
  healed.world.run({ until: 140 });
  expect(healed.log.at(-1)).toMatch(/^1[34]\d client got 1/);
});

test("pause: the process handles all its input and deadlines after it resumes", () => {
  const log = during({ kind: "pause", host: "client", lasts: 100 }, 160);
  expect(timesOf(log).filter((at) => at > 35 && at < 134)).toEqual([]);
  expect(after(log, 135).length).toBeGreaterThan(2);
});

test("a step of the wall clock moves no timer's deadline", () => {
  const walls: number[] = [];
  const nows: number[] = [];
  const world = new Simulator({
    seed: 1,
    faults: [{ when: { at: 25 }, fault: { kind: "stepWall", host: "one", by: -60_000 } }],
  });
  const actor = ticking(10, (cx) => {
    walls.push(cx.wall);
    nows.push(cx.now);
  });
  world.addHost({ name: "one", boot: () => actor }).start();
  world.run({ until: 45 });
  expect(nows.map((now) => now - nows[0]!)).toEqual([0, 10, 20, 30, 40]);
  expect(walls[3]! - walls[2]!).toBe(10 - 60_000);
});

test("a crash that is triggered by a protocol step happens exactly at that step", () => {
  const points: ScheduledFault["when"][] = [
    { host: "one", nth: 2, disk: "append" },
    { host: "one", nth: 1, disk: "sync", name: "version-2/a" },
    { host: "one", nth: 1, fact: "durable", value: 7 },
    { host: "one", nth: 1, event: "disk done" },
  ];
  const lastLines = points.map((when) => {
    const crash = { kind: "crash", host: "one", power: "everything", seed: 1, down: Infinity } as const;
    const world = new Simulator({ seed: 1, faults: [{ when, fault: crash }] });
    const { lines } = world.trace.record();
    const actor: Actor = {
      ...idle,
      onStarted(cx) {
        cx.append(FILE, ascii("1"));
        cx.sync(FILE);
        cx.append(FILE, ascii("2"));
      },
      onDiskDone(cx) {
        cx.facts.durable(7);
        cx.append(FILE, ascii("3"));
      },
    };
    world.addHost({ name: "one", boot: () => actor }).start();
    world.run();
    const at = lines.findIndex((line) => line.includes("crashed"));
    const file = [...world.host("one").disk.files()].map(([, content]) => String.fromCharCode(...content)).join();
    return `${lines[at - 2]!.slice(35).trim()} -> ${file}`;
  });
  expect(lastLines).toEqual([
    "disk did      append log/version-2/a 1 bytes -> 12",
    "disk did      sync log/version-2/a op 1 -> 1",
    // The event's effects are dropped with it.
    "disk done     op 1 synced -> 12",
    "disk done     op 1 synced                                  | append log/version-2/a 1 bytes '3' -> 12",
  ]);
});

test("a crash triggered by another host's event does not drop the output of that event", () => {
  const crash = { kind: "crash", host: "two", seed: 1, down: Infinity } as const;
  const world = new Simulator({ seed: 1, faults: [{ when: { host: "one", nth: 1, fact: "durable" }, fault: crash }] });
  const actor: Actor = {
    ...idle,
    onStarted(cx) {
      cx.facts.durable(7);
      cx.append(FILE, ascii("1"));
    },
  };
  world.addHost({ name: "two", boot: () => idle }).start();
  world.addHost({ name: "one", boot: () => actor }).start();
  world.run();
  expect(world.host("two").running).toBe(false);
  expect([...world.host("one").disk.files()].map(([, content]) => String.fromCharCode(...content))).toEqual(["1"]);
});

test("faults are formatted as readable text", () => {
  const faults: ScheduledFault[] = [
    { when: { at: 35 }, fault: { kind: "pause", host: "a", lasts: 5 } },
    { when: { host: "a", nth: 3, disk: "sync", name: "log." }, fault: { kind: "stepWall", host: "a", by: -5 } },
  ];
  expect((JSON.parse(JSON.stringify(faults)) as ScheduledFault[]).map(formatFault)).toEqual([
    "at 35 ms, a is paused for 5 ms",
    "after the 3rd sync of log on a's disk, a's wall clock is set back by 5 ms",
  ]);
});

test("findDivergence: reports the first differing event of a nondeterministic run", () => {
  let hidden = 0;
  const run = (stray: boolean): string | undefined => {
    const found = findDivergence((attach) => {
      const { world } = pair([]);
      attach(world.trace);
      world.run({ until: 50 });
      if (stray) world.note("stranger", `draw ${++hidden}`);
      world.run({ until: 80 });
    });
    return found === undefined ? undefined : formatDivergence(found);
  };
  expect(run(false)).toBeUndefined();
  const report = run(true)!;
  expect(report).toContain("the same seed gave two runs; they diverge at event");
  expect(report).toMatch(/1 .*stranger +noted +draw 1\n +2 .*stranger +noted +draw 2$/);
});

test("recording a transcript of the packets does not change the run", () => {
  const hashes = [false, true].map((wordy) => {
    const crash = { kind: "crash", host: "server", power: "mixed", seed: 1, down: 15 } as const;
    const { world } = pair([{ when: { at: 35 }, fault: crash }]);
    if (wordy) world.trace.record();
    world.run({ until: 300 });
    return world.hash;
  });
  expect(hashes[0]).toBe(hashes[1]);
});

test("clock drift makes a process's timers fire early or late in virtual time", () => {
  const fired = [0, 100_000, -100_000].map((drift) => {
    const world = new Simulator({ seed: 1 });
    let at = 0;
    let wakeAt = Infinity;
    const actor: Actor = {
      ...idle,
      onStarted: (cx) => void (wakeAt = cx.now + 1000),
      onDeadline() {
        at = world.now;
        wakeAt = Infinity;
      },
      deadline: () => wakeAt,
    };
    world.addHost({ name: "one", boot: () => actor, clock: { ...STEADY_CLOCK, drift } }).start();
    world.run();
    return Math.round(at / 1000);
  });
  expect(fired).toEqual([1000, 909, 1111]);
});
