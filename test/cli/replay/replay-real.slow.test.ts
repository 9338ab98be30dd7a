/** The built `vivarium replay --real`: runs a scenario with server processes on loopback. */
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, expect, test } from "vitest";
import { differencesOf } from "../../../real/world.ts";
import { scenario } from "../../../sim/scenario/scenario.ts";
import { writeScenario } from "../../../sim/scenario/file.ts";
import { Process } from "../../interop/support/processes.ts";
import { testWith } from "../../support/features.ts";
import { until } from "../../support/until.ts";
import { COMMAND } from "../../support/project.ts";
import { crashAt, partitionAt } from "../../../sim/faults/records.ts";

const root = fs.mkdtempSync(path.join(os.tmpdir(), "vivarium-replay-real-"));
afterAll(() => fs.rmSync(root, { recursive: true, force: true }));

const KILLED_PAUSED_PARTED = scenario({
  name: "killed-paused-parted",
  about: "Each server has its misfortune while two clients write.",
  clients: [1, 2].map((client) => ({
    steps: Array.from({ length: 40 }, (_, i) => ({ at: 60 * i, op: "create", path: `/${client}-${i}`, data: i })),
  })),
  faults: [
    { when: { at: 200 }, fault: { kind: "pause", host: "server1", lasts: 300 } },
    crashAt({ host: "server3", fact: "proposed", nth: 30 }, "server3", { power: "nothing", seed: 1, down: 200 }),
    { when: { host: "server2", disk: "sync", nth: 5 }, fault: { kind: "stop", host: "server2" } },
    partitionAt({ says: "create /1-30", nth: 1 }, ["server2"], ["server1", "server3"], { lasts: 400 }),
    { when: { at: 1900 }, fault: { kind: "stepWall", host: "server1", by: 5000 } },
  ],
  calmAt: 2500,
});

/** Its temporary files are in a directory of its own, which shows what it leaves behind. */
function replay(temporary: string, ...args: readonly string[]): Process {
  fs.mkdirSync(temporary);
  return new Process(process.execPath, [COMMAND, "replay", ...args], { env: { TMPDIR: temporary } });
}

/** Processes that hold a data directory below `temporary`. */
function serversIn(temporary: string): number[] {
  const names = fs.readdirSync(temporary, { recursive: true, encoding: "utf8" }).join("\n");
  return [...new Set(Array.from(names.matchAll(/\.vivarium\.(\d+)\.\d+\.\d+-\d+\.lock/g), ([, pid]) => Number(pid)))];
}
function isAlive(pid: number): boolean {
  return fs.existsSync(`/proc/${pid}`);
}

// Slowed down, so that servers on a busy machine do not time each other out.
test("replay --real: invariants hold as servers are killed, paused and partitioned", { timeout: 90_000 }, async () => {
  const file = path.join(root, "scenario.json");
  fs.writeFileSync(file, writeScenario(KILLED_PAUSED_PARTED));
  const temporary = path.join(root, "played");
  const run = replay(temporary, file, "--real", "--slower", "2");
  expect(await run.ended, run.err + run.out).toBe(0);
  expect(run.out).toContain("left out: after the 5th sync on server2's disk, server2 is asked to stop");
  expect(run.out).toMatch(/\d  server1 is paused for 600 ms\./);
  expect(run.out).toMatch(/\d  server3 is killed and restarts after 400 ms\./);
  expect(run.out).toMatch(/\d  server3 restarts with last zxid 1:1?[0-9a-f]\./);
  expect(run.out).toMatch(/\d  Partition \{server2\} \| \{server1, server3\} for 800 ms\./);
  expect(run.out).toMatch(/\nAll invariants held: \d+ events from 3 processes in /);
  expect(fs.readdirSync(temporary)).toEqual([]);
});

/** Five servers, and clients that all move to one of them. */
function crowdOf(length: number): string {
  const file = path.join(root, `crowd-${length}.json`);
  const steps = [
    { at: 100, op: "reconnect", to: "server1" },
    { at: 500, op: "exists", path: "/" },
  ];
  const clients = Array.from({ length }, () => ({ sessionTimeout: 4000, steps }));
  const config = { tickTime: 1000, maxSessionTimeout: 4000 };
  fs.writeFileSync(file, JSON.stringify({ voters: 5, config, calmAt: 1000, clients }));
  return file;
}

test("replay --real: five servers serve 100 clients, more of them on one server than one address may have", async () => {
  const args = [COMMAND, "replay", crowdOf(100), "--real", "--packets", "--only", "server1"];
  const run = new Process(process.execPath, args, { outputFile: path.join(root, "packets.txt") });
  expect(await run.ended, run.output.slice(-2000)).toBe(0);
  const readers = new Set(run.output.match(/client\d+(?= .*exists \/(\s|$))/gm));
  expect(readers.size).toBeGreaterThan(60);
});

test("replay --real: too many clients are refused before a server starts", async () => {
  const temporary = path.join(root, "too-many");
  const run = replay(temporary, crowdOf(301), "--real", "--keep");
  expect(await run.ended).toBe(2);
  expect(run.err).toMatch(/301 clients and 5 servers need \d+ ports.* at most 300 clients/);
  expect(fs.readdirSync(temporary)).toEqual([]);
});

testWith("/proc")("replay --real: a limit of open files that is too low for the clients is named", async () => {
  const command = [process.execPath, COMMAND, "replay", crowdOf(100), "--real"];
  const run = new Process("sh", ["-c", 'ulimit -n 512 && exec "$@"', "sh", ...command]);
  expect(await run.ended).toBe(2);
  expect(run.err).toMatch(/100 clients .* the limit is 512; raise `ulimit -n`/);
});

test("replay --real: Ctrl-C ends every process and removes the temporary files", async () => {
  const temporary = path.join(root, "interrupted");
  const run = replay(temporary, "uncommitted-write-truncated", "--real");
  const pids = await until("three servers", () => {
    const found = serversIn(temporary);
    return found.length === 3 && found;
  });
  expect(pids.every(isAlive)).toBe(true);
  run.child.kill("SIGINT");
  expect(await run.ended).toBe(130);
  expect(run.out).toMatch(/\nInterrupted; the server processes were stopped\.\n$/);
  expect(pids.filter(isAlive)).toEqual([]);
  expect(fs.readdirSync(temporary)).toEqual([]);
});

test("a scenario that cannot run with real processes is refused with the reason", () => {
  expect(differencesOf({ ...KILLED_PAUSED_PARTED, faults: [], weights: [2], quorumSasl: true })).toEqual([
    "left out: weights, quorumSasl (simulator only)",
  ]);
  expect(differencesOf({ ...KILLED_PAUSED_PARTED, trouble: "inbound partition" })).toEqual([
    'left out: the final liveness check with a faulty leader, "inbound partition"',
    'milder: as server3 reports "proposed" for the 30th time, server3 loses power (unsynced writes are lost) and restarts after 200 ms (server3 is killed and restarts after 200 ms)',
    "left out: after the 5th sync on server2's disk, server2 is asked to stop (its trigger cannot be observed outside the process)",
    "left out: at 1900 ms, server1's wall clock is set forward by 5000 ms (there is no such fault for real processes)",
  ]);
});

test.each([
  [["--transcript"], "--transcript is for the simulator; with --real there are --packets and --keep"],
  [["--mutant", "diff-when-absent"], "--mutant is for the simulator: real servers have no planted bugs"],
])("replay refuses %j together with --real", async (args, reason) => {
  const run = replay(path.join(root, args[0]!), "1", "--real", ...args);
  expect(await run.ended).toBe(2);
  expect(run.err).toBe(`vivarium: ${reason}\n`);
});
