/** Fault placement, tested on model commands. Each is a list of replies, and retries a request whose reply is lost. */
import { expect, test } from "vitest";
import { Prng } from "../../../core/base/prng.ts";
import type { Category } from "../../../real/chaos/faults.ts";
import { CATEGORIES, DEFAULT_CATEGORIES, EAGER_CONTAINER_CHECK } from "../../../real/chaos/faults.ts";
import { Placer } from "../../../real/chaos/placement.ts";
import { shareNodes } from "../../../real/chaos/points.ts";
import type { Schedule } from "../../../real/chaos/schedule.ts";
import { DEFAULTS } from "../../../real/chaos/schedule.ts";
import { StepLog } from "../../../real/chaos/steps.ts";
import type { Struck } from "../../../real/control/injector.ts";
import { plannedSchema } from "../../../real/control/records.ts";
import { read } from "../../../sim/base/schema.ts";

type Program = (prng: Prng) => readonly string[];
const SESSION = "session 1.0 for 2000 ms";
const reply = (request: string) => `${request}: done, zxid 1:1`;

/** The first attempt has already created or deleted /fixed. */
const retryOf = (line: string) =>
  line
    .replace("create /fixed: done", "create /fixed: NODEEXISTS")
    .replace("delete /fixed: done", "delete /fixed: NONODE");

/** `retried`: the indexes of the requests that the command had to repeat. */
function play(lines: readonly string[], schedule: Schedule) {
  const log = new StepLog();
  const struck: Struck[] = [];
  const retried = new Set<number>();
  const left = new Map(schedule.faults.map((planned) => [planned, "nth" in planned.when ? planned.when.nth : 0]));
  const isLost = (line: string): boolean => {
    log.add("client1", line, log.steps.length, struck.length);
    const due = schedule.faults.filter((planned) => {
      const { when } = planned;
      const begins = "says" in when ? when.says : "logs" in when ? when.logs : undefined;
      return (
        begins !== undefined && line.startsWith(begins) && left.set(planned, left.get(planned)! - 1).get(planned) === 0
      );
    });
    struck.push(...due.map((planned) => ({ ...planned, at: 0 })));
    return due.some(({ fault }) => fault.kind === "cut");
  };
  for (const [index, line] of lines.entries()) {
    for (let sent = line; isLost(sent) && !line.startsWith("closeSession"); sent = retryOf(line)) {
      retried.add(index);
      if (line !== SESSION) while (isLost(SESSION)) retried.add(index);
    }
  }
  return { schedule, struck, retried, recording: { steps: log.steps, end: log.steps.length } };
}

function search(
  program: Program,
  { seed = 1, runs = 20, span = Infinity, faults = DEFAULT_CATEGORIES as readonly Category[] } = {},
) {
  const prng = new Prng(seed);
  const placer = new Placer(play(program(prng), { ...DEFAULTS, seed, faults: [] }), 1, { runs, span, faults });
  const played = Array.from({ length: runs }, (_, i) => {
    const run = play(program(prng), placer.next(seed + i));
    placer.learn(run, run.struck);
    return run;
  });
  const retried = new Set(played.flatMap((run) => [...run.retried]));
  return { placer, retried, played, schedules: played.map(({ schedule }) => schedule) };
}

function suite(rootOf: (test: number, prng: Prng) => string): Program {
  return (prng) =>
    Array.from({ length: 11 }, (_, i) => {
      const root = rootOf(i, prng);
      const setUp = [`exists ${root}`, `create ${root}`, `create ${root}/jobs`, ...Array(3).fill(`setData ${root}`)];
      return [
        SESSION,
        ...[...setUp, `create ${root}/jobs/job-`, `getChildren ${root}/jobs`, "closeSession"].map(reply),
      ];
    }).flat();
}
const letters = (prng: Prng, from: string) => Array.from({ length: 12 }, () => from[prng.below(from.length)]).join("");

test.each([
  ["numbered", suite((i) => `/test${i}`)],
  ["shared", suite(() => "/app")],
  ["a second session and numbered", (prng) => [SESSION, ...suite((i) => `/test${i}`)(prng)]],
  ["hexadecimal", suite((_, prng) => `/t-${letters(prng, "0123456789abcdef")}`)],
  ["random", suite((_, prng) => `/${letters(prng, "ghijklmnopqrstuvwxyz")}`)],
])("within 20 runs, each of 11 tests loses the reply to its sequential create, with %s paths", (_name, program) => {
  const creates = program(new Prng(1)).flatMap((line, i) => (line.includes("/job-") ? [i] : []));
  expect(creates).toHaveLength(11);
  for (const seed of [1, 2]) {
    const { retried } = search(program, { seed });
    expect(
      creates.filter((index) => !retried.has(index)),
      `seed ${seed}`,
    ).toEqual([]);
  }
});

const LATE_BUG: Program = () => [
  SESSION,
  ...[...Array(20).fill("setData /jobs"), ...Array(20).fill("create /jobs/job-")].map(reply),
];

test("even the first run drops the reply to a kind of write that the command sends only late", () => {
  expect(Math.max(...search(LATE_BUG, { runs: 1, faults: ["lost-reply"] }).retried)).toBeGreaterThan(20);
});

const [REFUSED, CREATED] = ["create /jobs/job-: NONODE, zxid 1:1", reply("create /jobs/job-")];

test("a write that took effect loses its reply before a refused one of the same kind, and before the close", () => {
  const program = () => [
    SESSION,
    REFUSED,
    ...["exists /jobs", "exists /", "create /jobs", "create /jobs/job-", "getChildren /jobs", "closeSession"].map(
      reply,
    ),
  ];
  for (let seed = 1; seed <= 20; seed++)
    expect(search(program, { seed }).played.findIndex(({ retried }) => retried.has(5)) + 1, `seed ${seed}`).toBeOneOf([
      1, 2, 3, 4,
    ]);
});

/** The first run with faults of a command whose replies are `before` without them, and `now` with them. */
function firstLoss(before, now) {
  const baseline = play([SESSION, ...before], { ...DEFAULTS, faults: [] });
  const placer = new Placer(baseline, 1, { runs: 20, span: Infinity, faults: ["lost-reply"] });
  const run = play([SESSION, ...now], placer.next(1));
  placer.learn(run, run.struck);
  return { retried: [...run.retried], tried: placer.writes.tried };
}

test("a refused write that another fault has repeated does not move the trigger of the one that takes effect", () => {
  expect(firstLoss([REFUSED, CREATED], [REFUSED, SESSION, REFUSED, CREATED])).toEqual({ retried: [4], tried: 1 });
});

test("the lost reply of a refused write does not count for one that took effect", () => {
  expect(firstLoss([CREATED], [REFUSED, CREATED])).toEqual({ retried: [1], tried: 0 });
});

test("a refused retry does not move the later triggers of writes that take effect", () => {
  const round = ["create /fixed", "getData /a", "getData /a", "getData /a", "delete /fixed"].map(reply);
  const rounds = Array.from({ length: 30 }, () => round).flat();
  const program = () => [SESSION, "delete /fixed: NONODE, zxid 1:1", ...rounds, "create /fixed: NODEEXISTS, zxid 1:1"];
  for (const seed of [1, 2, 3]) {
    const { played } = search(program, { seed, runs: 5, faults: ["lost-reply"] });
    // The first run has not seen yet that the command retries.
    for (const { schedule, struck } of played.slice(1)) expect(struck).toHaveLength(schedule.faults.length);
  }
});

test("a path that continues after a colon gets a trigger that can fire", () => {
  const program = () => [SESSION, "create /host: NONODE, zxid 1:1", reply("create /host:9092")];
  expect(search(program, { faults: ["lost-reply"] }).retried).toContain(2);
});

test("--span N injects faults only among the first N writes, and counts the injection points it skips", () => {
  const { placer, retried } = search(LATE_BUG, { span: 8, faults: ["lost-reply"] });
  expect(Math.max(...retried)).toBe(8);
  expect(placer.points).toEqual({ within: 9, beyond: 32 });
});

const LOCK: Program = () => [
  SESSION,
  SESSION,
  reply("createContainer /lock"),
  reply("create2 /lock/_c_0f8fad5b-d9cb-469f-a165-70867728950e-lock-"),
  "enters work",
  reply("delete /lock/_c_0f8fad5b-d9cb-469f-a165-70867728950e-lock-0000000000"),
  reply("closeSession"),
];
const categoriesOf = ({ placer, schedules }: ReturnType<typeof search>) =>
  new Set(schedules.flatMap(({ faults }) => faults.flatMap(({ fault }) => placer.categoryOf(fault) ?? [])));

test("20 runs use every fault category, and their schedules are valid schedule files", () => {
  expect(categoriesOf(search(LOCK))).toEqual(new Set(DEFAULT_CATEGORIES));
  const result = search(LOCK, { faults: CATEGORIES });
  expect(categoriesOf(result)).toEqual(new Set(CATEGORIES));
  const schema = plannedSchema({
    servers: ["server1", "server2", "server3"],
    clients: ["client1"],
    processes: ["client1"],
  });
  for (const planned of result.schedules.flatMap(({ faults }) => faults))
    expect(read(schema, planned, (complaint) => new Error(complaint))).toEqual(planned);
  expect(search(LOCK, { faults: CATEGORIES }).schedules).toEqual(result.schedules);
});

test.each(CATEGORIES)("--faults %s injects that fault in every run, and no other", (category) => {
  const result = search(LOCK, { faults: [category], runs: 5 });
  expect(categoriesOf(result)).toEqual(new Set([category]));
  for (const { faults, containerCheck } of result.schedules) {
    expect(faults).not.toEqual([]);
    expect(containerCheck === EAGER_CONTAINER_CHECK).toBe(category === "container-removal");
  }
});

test.each([1, 2, 3])("a lag has its run to itself, at a write that another session may read (seed %i)", (seed) => {
  const unread = Array.from({ length: 30 }, (_, i) => reply(`create /other/${"x".repeat(i + 1)}`));
  const program = () => [
    SESSION,
    reply("create /jobs"),
    SESSION,
    ...unread,
    reply("create /jobs/a"),
    reply("getChildren /jobs"),
  ];
  const lagged = search(program, { seed }).schedules.filter(({ faults }) =>
    faults.some(({ fault }) => fault.to === "readers"),
  );
  expect(new Set(lagged.map((schedule) => schedule.seed % 2)).size).toBe(2);
  for (const { faults } of lagged) expect(faults).toMatchObject([{ when: { says: "create /jobs/a", nth: 1 } }]);
});

test("one command without a critical section loses replies in its first two runs, and is stranded later", () => {
  const kinds = search(
    suite(() => "/app"),
    { runs: 3 },
  ).schedules.map(({ faults }) => faults.map(({ fault }) => fault.kind));
  expect(kinds).toEqual([expect.arrayContaining(["cut"]), expect.arrayContaining(["cut"]), ["strand"]]);
});

test("no run is spent on a lag if the command never has two sessions at once", () => {
  const result = search(suite(() => "/app"));
  expect(categoriesOf(result)).not.toContain("lagging-reader");
  expect(result.schedules.filter(({ faults }) => faults.length === 0)).toEqual([]);
});

test("an outage starts while a lock is held, outlasts the session timeout, and delays clients' return", () => {
  const faults = search(LOCK).schedules[2]!.faults;
  expect(faults).toEqual([
    {
      when: { process: "any", nth: 1, logs: "enters work" },
      fault: { kind: "crash", host: "followers", seed: 0, down: 4000 },
    },
    {
      when: { says: "NEWLEADER", nth: 1 },
      fault: {
        kind: "partition",
        groups: [["client1"], ["servers"]],
        lasts: expect.toSatisfy((ms) => ms >= 1300 && ms <= 1600),
      },
    },
  ]);
});

test("fault coverage ignores the numbers in node paths, and counts requests made while recovering from a fault", () => {
  const { coverage } = search(LOCK).placer;
  expect(coverage["reply to delete /lock/_c_*-lock-*"]!["lost-reply"]).toBeGreaterThan(0);
  const recoveries = Object.entries(coverage).filter(([kind]) => kind.startsWith("after lost-reply, "));
  expect(recoveries.some(([, faults]) => faults["lost-reply"]! > 0)).toBe(true);
});

test("the only faults placed at a handshake are lost reply and latency, since a program may not retry", () => {
  expect(Object.keys(search(LOCK, { runs: 1 }).placer.coverage["reply to connect"]!)).toEqual([
    "lost-reply",
    "latency",
  ]);
});

test("no lost-reply fault is placed in a SASL exchange", () => {
  const { retried } = search(() => [SESSION, reply("sasl"), reply("create /a")], { runs: 5, faults: ["lost-reply"] });
  expect(retried).toEqual(new Set([0, 2]));
});

test("a fault that had no effect is not counted as tried in the fault coverage", () => {
  const placer = new Placer(play(LOCK(new Prng(1)), { ...DEFAULTS, faults: [] }), 1, {
    runs: 1,
    span: Infinity,
    faults: ["pause"],
  });
  placer.learn(play(LOCK(new Prng(1)), placer.next(1)), []);
  expect(new Set(Object.values(placer.coverage).map((faults) => faults["pause"]))).toEqual(new Set([0]));
});

test("a service that only keeps a session open still gets faults while it is idle", () => {
  const baseline = play([SESSION], { ...DEFAULTS, faults: [] });
  const placer = new Placer({ ...baseline, recording: { ...baseline.recording, end: 5000 } }, 1, {
    runs: 1,
    span: Infinity,
    faults: ["expire"],
  });
  expect(placer.next(1).faults).toEqual([{ when: { at: 1000 }, fault: { kind: "expire", host: "client1" } }]);
});

test("clients are counted as contending with each other only if they use the same znode", () => {
  const log = new StepLog();
  for (const client of ["client1", "client2"])
    for (const line of [SESSION, reply("getData /zookeeper/config"), reply(`create /${client}`)])
      log.add(client, line, 0, 0);
  expect(shareNodes({ steps: log.steps, end: 0 }, ["client1", "client2"])).toBe(false);
  log.add("client2", reply("exists /client1"), 0, 0);
  expect(shareNodes({ steps: log.steps, end: 0 }, ["client1", "client2"])).toBe(true);
  expect(shareNodes({ steps: log.steps, end: 0 }, ["client1"])).toBe(false);
});

/** Each row is a client, a request, the time of its reply, and whether the client then has a watch. */
function schedulesOfCopies(rows, faults: readonly Category[], seed = 1) {
  const log = new StepLog(["client1", "client2"]);
  for (const [client, request, at, isWatching] of rows) log.add(client, reply(request), at, 0, isWatching);
  const recording = { steps: log.steps, end: rows.at(-1)[2] };
  const baseline = { schedule: { ...DEFAULTS, seed, clients: 2, faults: [] }, struck: [], recording };
  const placer = new Placer(baseline, 2, { runs: 20, span: Infinity, faults });
  return Array.from({ length: 20 }, (_, i) => placer.next(seed + i));
}

test.each([1, 2, 3])("whichever copy waits on a watch loses its session there, among many points (seed %i)", (seed) => {
  const prng = new Prng(seed);
  const work = Array.from({ length: 150 }, (_, i) => ["client1", `create /${letters(prng, "ghijklm")}`, 1 + i]);
  const rows = [["client2", "exists /lock", 0, true], ...work, ["client2", "exists /lock", 160]];
  const all = schedulesOfCopies(rows, DEFAULT_CATEGORIES, seed).flatMap(({ faults }) => faults);
  const when = { says: "exists /lock:", to: "copy", nth: 1 };
  expect(all).toContainEqual({ when, delay: 80, fault: { kind: "expire", host: "copy" } });
  const clients = ["client1", "client2"];
  const schema = plannedSchema({ servers: ["server1", "server2", "server3"], clients, processes: clients });
  const parse = (planned) => read(schema, planned, (complaint) => new Error(complaint));
  expect(all.map(parse)).toEqual(all);
  expect(() => parse({ when: { at: 0 }, fault: { kind: "expire", host: "copy" } })).toThrow('not "copy"');
});

test("a trigger has a copy's name only if every copy gets such a reply", () => {
  const rows = [
    ["client1", "create /in/client1", 0],
    ["client2", "create /in/client2", 1],
    ["client1", "create /by/client1", 2],
  ];
  const texts = schedulesOfCopies(rows, ["lost-reply"]).flatMap(({ faults }) => faults.map(({ when }) => when.says));
  expect(new Set(texts)).toEqual(new Set(["create /in/client1:", "create /in/client2:", "create /by/"]));
});

test.each([1, 2, 5])(
  "from seed %i, chaos strands the first holder's follower in four runs, with no other fault",
  (seed) => {
    const lock = () => [SESSION, reply("create /lock"), "enters report", reply("setData /report"), "enters report"];
    const { schedules } = search(lock, { seed, runs: 4 });
    expect(schedules.map(({ faults }) => faults)).toContainEqual([
      {
        when: { process: "any", nth: 1, logs: "enters report" },
        fault: { kind: "strand", host: "holder", lasts: 4000 },
      },
    ]);
  },
);
