/**
 * The examples of docs/testing/chaos.md, with Debian's kazoo and Curator. A correct recipe passes the schedule that its naive version
 * failed, and CHAOS_RUNS seeds with all faults.
 */
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { COMMAND, ROOT } from "../support/project.ts";
import { JAVAC_FLAGS } from "./support/java.ts";
import { removeDirectory, run, temporaryDirectory } from "./support/processes.ts";
import { apacheRelease } from "./support/servers.ts";
import { fullOnly, fullTest, sample, sized } from "../support/size.ts";

/** Also the repeats of a failure. Five seeds have most long faults once. */
const RUNS = Number(process.env["CHAOS_RUNS"] ?? sized(3, 5));
const timeout = 600_000;
const JARS = ["zookeeper", "curator-client", "curator-framework", "curator-recipes", "guava", "slf4j-nop"];
const directory = temporaryDirectory("chaos");
const env = {
  CLASSPATH: [directory, ...JARS.map((jar) => `/usr/share/java/${jar}.jar`)].join(":"),
  PYTHONDONTWRITEBYTECODE: "1",
  PYTEST_DISABLE_PLUGIN_AUTOLOAD: "1",
  PYTEST_ADDOPTS: "-q --tb=short -p no:cacheprovider",
};

beforeAll(async () => {
  const cwd = path.join(ROOT, "examples/chaos-curator");
  const sources = readdirSync(cwd).filter((name) => name.endsWith(".java"));
  const { code, output } = await run("javac", [...JAVAC_FLAGS, "-d", directory, ...sources], { cwd, env });
  expect(code, output).toBe(0);
});
afterAll(() => removeDirectory(directory));

const pytest = (file: string) => [
  "/usr/bin/python3",
  "-m",
  "pytest",
  path.join(ROOT, "examples/chaos-kazoo", file),
  "-k",
];
const java = (name: string) => [
  "java",
  "-Xmx128m",
  "-XX:+UseSerialGC",
  "-XX:TieredStopAtLevel=1",
  "-XX:-UsePerfData",
  name,
];
const QUEUE = { clients: "1", fault: "lost-reply", symptom: "a job is duplicated", cause: /commits[^]*are reset/ };
const LOCK = {
  clients: "2",
  fault: "expire",
  symptom: 'are both in "report"',
  cause: /enters report[^]*expires[^]*enters report/,
};

// Concurrent, because the runs mostly wait for timeouts. It also shows that invocations do not collide.
test.concurrent.each([
  { name: "kazoo queue", command: pytest("test_queue.py"), ...QUEUE },
  ...fullOnly(
    { name: "kazoo lock", command: pytest("test_lock.py"), ...LOCK },
    { name: "Curator queue", command: java("QueueExample"), ...QUEUE },
    { name: "Curator lock", command: java("LockExample"), ...LOCK },
  ),
])(
  "chaos on $name: a naive program fails reproducibly, and a correct one passes",
  { timeout },
  async ({ name, command, clients, fault, symptom, cause }) => {
    const out = path.join(directory, name);
    const chaos = (runs: number, version: string, ...options: string[]) =>
      run(
        process.execPath,
        [
          COMMAND,
          "chaos",
          "--out",
          out,
          "--runs",
          `${runs}`,
          "--clients",
          clients,
          ...options,
          "--",
          ...command,
          version,
        ],
        { env, timeout },
      );

    // Other faults find these bugs too, with another timeline.
    const naive = await chaos(20, "naive", "--faults", fault, "--shrink-seconds", "200", "--repeat", `${RUNS}`);
    expect(naive.code, naive.output).toBe(1);
    expect(naive.output).toContain(symptom);
    const reproduced = Number(/reproduced the failure in (\d+) of/.exec(naive.output)?.[1]);
    expect(reproduced, naive.output).toBeGreaterThanOrEqual(Math.floor(0.9 * RUNS));
    const [failure] = JSON.parse(readFileSync(path.join(out, "report.json"), "utf8")).failures;
    const saved = (file: string) => readFileSync(path.join(failure.directory, file), "utf8");
    const { seed, faults } = JSON.parse(saved("schedule.json"));
    expect(faults, naive.output).toHaveLength(1);
    expect(saved("timeline.txt")).toMatch(cause);
    // kazoo reuses xids after a reconnect: the commit whose reply was lost must not be attributed to a later request.
    if (clients === "1") expect(saved("timeline.txt").split("are reset")[0]).not.toMatch(/closes\s+its/);

    const replayed = await chaos(1, "correct", "--schedule", path.join(failure.directory, "schedule.json"));
    expect(replayed.code, replayed.output).toBe(0);
    const correct = await chaos(RUNS, "correct", "--shrink-seconds", "0", "--repeat", "0");
    expect(correct.code, correct.output).toBe(0);
    expect(correct.output).toMatch(/Faults struck: (?=.*lost-reply)(?=.*expire)/);
    console.log(
      `${name}: found by seed ${seed}, reproduced ${reproduced} of ${RUNS}; the correct one passed ${RUNS} seeds`,
    );
  },
);

fullTest.concurrent(
  "by default, chaos finds a stale read of kazoo, and its twin with a write passes",
  { timeout },
  async () => {
    const options = ["--shrink-seconds", "0", "--repeat", "0", "--out", path.join(directory, "stale")];
    const chaos = (version: string) =>
      run(process.execPath, [COMMAND, "chaos", ...options, "--", ...pytest("test_stale_read.py"), version], {
        env,
        timeout,
      });
    expect(await chaos("naive")).toMatchObject({
      code: 1,
      output: expect.stringContaining("the worker has missed a job"),
    });
    expect(await chaos("correct")).toMatchObject({
      code: 0,
      output: expect.stringMatching(/Faults struck: .*\d+ lagging-reader/),
    });
  },
);

fullTest.concurrent(
  "by default, chaos finds two holders of a lock that stops only on a disconnect",
  { timeout },
  async () => {
    const options = [
      "--clients",
      "2",
      "--shrink-seconds",
      "0",
      "--repeat",
      "0",
      "--out",
      path.join(directory, "lease"),
    ];
    const words = [COMMAND, "chaos", ...options, "--", ...pytest("test_lock.py"), "until_disconnected"];
    expect(await run(process.execPath, words, { env, timeout })).toEqual({
      code: 1,
      output: expect.stringMatching(/FAILED .*struck: 1 stranded-follower[^]*are both in "report"/),
    });
  },
);

fullTest.concurrent(
  "chaos finds two Curator LeaderLatch leaders after an outage (CURATOR-696)",
  { timeout },
  async () => {
    const options = [
      "--servers",
      "1",
      "--clients",
      "2",
      "--faults",
      "outage",
      "--shrink-seconds",
      "0",
      "--repeat",
      "0",
    ];
    const words = [COMMAND, "chaos", ...options, "--", ...java("LatchExample")];
    const { code, output } = await run(process.execPath, words, { env, cwd: directory, timeout });
    expect(code, output).toBe(1);
    expect(output).toMatch(/FAILED .*struck: 1 outage[^]*are both in "leader"/);
  },
);

test.concurrent.each(sample(["QueueExample", "LockExample"]))(
  "%s passes chaos that drops a create and its retry",
  async (name) => {
    const fault = { kind: "cut", from: "client1", to: "servers", how: "reset" };
    const says = `create2 ${name === "LockExample" ? "/report" : "/jobs-client1"}/`;
    const file = path.join(directory, `${name}.json`);
    writeFileSync(file, JSON.stringify([1, 2].map((nth) => ({ when: { says, from: "client1", nth }, fault }))));
    const words = [COMMAND, "chaos", "--schedule", file, "--", ...java(name), "correct"];
    const { code, output } = await run(process.execPath, words, { env, cwd: directory, timeout });
    expect(code, output).toBe(0);
    expect(output).toContain("struck: 2 cut");
  },
);

function onApache(name: string, words: readonly string[], more = {}) {
  const options = ["--out", path.join(directory, name), "--shrink-seconds", "0", "--repeat", "0"];
  return run(process.execPath, [COMMAND, "chaos", ...options, ...words], {
    env: { ...env, VIVARIUM_APACHE: apacheRelease(), ...more },
    timeout,
  });
}

// Not concurrent, because three JVMs fill two cores as they start.
test.each(sample([1, 3]))(
  "from seed %i, chaos --apache finds two holders of a kazoo lock that stops only on a disconnect",
  { timeout },
  async (seed) => {
    const name = `stranded-${seed}`;
    const lock = ["--", ...pytest("test_lock.py")];
    const found = await onApache(name, [
      "--apache",
      "--seed",
      `${seed}`,
      "--clients",
      "2",
      ...lock,
      "until_disconnected",
    ]);
    expect(found.code, found.output).toBe(1);
    expect(found.output).toMatch(
      /FAILED .*struck: 1 stranded-follower[^]*are both in "report"[^]*Replay: .* --apache /,
    );
    const [failure] = JSON.parse(readFileSync(path.join(directory, name, "report.json"), "utf8")).failures;
    expect(readFileSync(path.join(failure.directory, "timeline.txt"), "utf8")).toMatch(LOCK.cause);

    const schedule = ["--schedule", path.join(failure.directory, "schedule.json")];
    for (const [version, code] of [["until_disconnected", 1], ...fullOnly(["correct", 0])] as const)
      expect(await onApache(name, [...schedule, ...lock, version])).toEqual({
        code,
        output: expect.stringMatching(/3 Apache servers[^]*struck: 1 stranded-follower/),
      });
  },
);

fullTest.each([
  { name: "kazoo queue", command: pytest("test_queue.py"), ...QUEUE },
  { name: "kazoo lock", command: pytest("test_lock.py"), ...LOCK },
  { name: "Curator queue", command: java("QueueExample"), ...QUEUE },
  { name: "Curator lock", command: java("LockExample"), ...LOCK },
])("the correct $name passes on Apache's servers", { timeout }, async ({ name, command, clients }) => {
  const words = ["--apache", "--runs", `${RUNS}`, "--clients", clients, "--", ...command, "correct"];
  expect(await onApache(`${name} on Apache`, words)).toEqual({
    code: 0,
    output: expect.stringMatching(/Faults struck: (?=.*stranded-follower)(?=.*expire)/),
  });
});

fullTest("chaos --apache passes --set and SERVER_JVMFLAGS on, and its control API expires a session", async () => {
  const script = `
from chaos import NAME, control, session
from kazoo.exceptions import ConnectionLoss
from urllib.error import HTTPError
import pytest
with session() as zk:
    assert "syncLimit=7" in zk.command(b"conf")
    assert "user.name=example" in zk.command(b"envi")
    with pytest.raises(HTTPError, match="400"):
        control("/arm", when={"host": "server1", "fact": "proposed", "nth": 1}, fault={"kind": "heal"})
    zk.create("/mine", ephemeral=True)
    control("/expire", client=NAME)
with session() as zk:
    assert not zk.exists("/mine")
    with pytest.raises(ConnectionLoss):
        zk.create("/large", bytes(20000))`;
  const set = ["--set", "syncLimit=7", "--set", "jute.maxbuffer=10000"];
  const words = ["--apache", "--servers", "1", "--runs", "1", "--faults", "none", ...set];
  const { code, output } = await onApache("settings", [...words, "--", "/usr/bin/python3", "-c", script], {
    PYTHONPATH: path.join(ROOT, "examples/chaos-kazoo"),
    SERVER_JVMFLAGS: "-Duser.name=example",
  });
  expect(code, output).toBe(0);
});
