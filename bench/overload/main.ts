/**
 * `npm run bench:overload`: three servers under writers that send all they can, ours and then the tuned Apache's. Each
 * cell has new servers. docs/internals/benchmarks.md has the method.
 */
import type { ChildProcess } from "node:child_process";
import { execFileSync, fork } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { Option } from "commander";
import { whole } from "../../cli/options/integer.ts";
import { connect } from "../../net/client/client.ts";
import { script } from "../../test/support/script.ts";
import type { Latencies } from "./bystander.ts";
import { BYSTANDER_PATH, NODES, pathOf, SESSION_TIMEOUT } from "./setup.ts";
import type { Counts } from "./writers.ts";

const SIDES = {
  vivarium: { script: "vivarium-ensemble.sh", env: { BENCH_MEMORY_MB: "512" } },
  apache: { script: "apache-tuned.sh", env: { BENCH_HEAP_MB: "3072" } },
} as const;
type Side = keyof typeof SIDES;

const VALUES: readonly number[] = [100, 200 * 1024, 900_000];
const WRITERS: readonly number[] = [3, 30, 1000];

function adding(defaults: readonly number[]): (text: string, given: readonly number[]) => readonly number[] {
  return (text, given) => [...(given === defaults ? [] : given), whole(1)(text)];
}

const options = script("bench:overload", "three servers under more writes than they can take, against Apache's")
  .option("--values <bytes...>", "the sizes of the values", adding(VALUES), VALUES)
  .option("--writers <count...>", "the numbers of writers", adding(WRITERS), WRITERS)
  .option("--warm-up <seconds>", "the load before each measurement", whole(0), 8)
  .option("--seconds <seconds>", "the length of each measurement", whole(1), 12)
  .addOption(new Option("--sides <sides...>", "the servers").choices(Object.keys(SIDES)).default(Object.keys(SIDES)))
  .parse()
  .opts<{ values: number[]; writers: number[]; warmUp: number; seconds: number; sides: Side[] }>();

interface Cell extends Latencies {
  readonly rate: number;
  readonly failed: number;
  /** NaN if no server served afterwards. */
  readonly elections: number;
  readonly exits: number;
  /** The highest resident memory of a server, in MiB. */
  readonly memory: number;
}

function side(name: Side, verb: string): string {
  const env = {
    ...process.env,
    ...SIDES[name].env,
    BENCH_SERVERS: "3",
    BENCH_ZOOCFG: `maxSessionTimeout=${SESSION_TIMEOUT}`,
  };
  return execFileSync(`${import.meta.dirname}/../server/${SIDES[name].script}`, [verb], {
    env,
    encoding: "utf8",
  }).trim();
}

async function start(file: string, ...args: readonly (string | number)[]): Promise<ChildProcess> {
  const child = fork(new URL(file, import.meta.url), args.map(String));
  await once(child, "message");
  return child;
}

async function ask<Answer>(child: ChildProcess): Promise<Answer> {
  child.send("report");
  return ((await once(child, "message")) as [Answer])[0];
}

/** That of a new write. Each election raises it. */
async function epochAt(addresses: string): Promise<number> {
  await using zk = await connect(addresses, { sessionTimeout: SESSION_TIMEOUT, connectTimeout: SESSION_TIMEOUT });
  return Number(BigInt((await zk.setData(BYSTANDER_PATH, "")).mzxid) >> 32n);
}

/** Undefined once the process has ended. */
function peakOf(pid: string): number | undefined {
  const status = fs.existsSync(`/proc/${pid}`) ? fs.readFileSync(`/proc/${pid}/status`, "utf8") : "";
  const kib = /^VmHWM:\s+(\d+)/m.exec(status)?.[1];
  return kib === undefined ? undefined : Number(kib) / 1024;
}

async function createNodes(addresses: string): Promise<void> {
  await using zk = await connect(addresses);
  for (const path of [BYSTANDER_PATH, ...Array.from({ length: NODES }, (_, i) => pathOf(i))]) await zk.create(path);
}

async function measure(name: Side, valueBytes: number, count: number): Promise<Cell> {
  using cleanUp = new DisposableStack();
  cleanUp.defer(() => side(name, "stop"));
  side(name, "start");
  const [addresses, pids] = [side(name, "connect-string"), side(name, "pids").split(" ")];
  await createNodes(addresses);
  const epoch = await epochAt(addresses);
  const bystander = cleanUp.adopt(await start("bystander.ts", addresses), (child) => child.kill());
  const writers = cleanUp.adopt(await start("writers.ts", addresses, count, valueBytes), (child) => child.kill());

  await delay(1000 * options.warmUp);
  const [before] = await Promise.all([ask<Counts>(writers), ask(bystander)]);
  const began = performance.now();
  await delay(1000 * options.seconds);
  const [after, latencies] = await Promise.all([ask<Counts>(writers), ask<Latencies>(bystander)]);
  const seconds = (performance.now() - began) / 1000;
  const peaks = pids.map(peakOf).filter((peak) => peak !== undefined);
  writers.kill();
  return {
    ...latencies,
    rate: (after.acknowledged - before.acknowledged) / seconds,
    failed: after.failed,
    lostConnections: after.lostConnections + latencies.lostConnections,
    lostSessions: after.lostSessions + latencies.lostSessions,
    elections: (await epochAt(addresses).catch(() => NaN)) - epoch,
    exits: pids.length - peaks.length,
    memory: Math.max(0, ...peaks),
  };
}

function rowOf(cell: Cell, best: number, apache: Cell | undefined): Record<string, number> {
  const ratio = (value: number, of: number): number => Number((value / of).toFixed(2));
  return {
    "writes/s": Math.round(cell.rate),
    "of best": ratio(cell.rate, best),
    elections: cell.elections,
    exits: cell.exits,
    "lost sessions": cell.lostSessions,
    "lost connections": cell.lostConnections,
    failed: cell.failed,
    "peak MiB": Math.round(cell.memory),
    "read p99 ms": Math.round(cell.read),
    "write p99 ms": Math.round(cell.write),
    ...(apache && {
      "read / Apache": ratio(cell.read, apache.read),
      "write / Apache": ratio(cell.write, apache.write),
    }),
  };
}

let isFaultless = true;
for (const valueBytes of options.values) {
  const cells: { name: Side; count: number; cell: Cell }[] = [];
  for (const count of options.writers)
    for (const name of options.sides) cells.push({ name, count, cell: await measure(name, valueBytes, count) });
  const rows = cells.map(({ name, count, cell }) => {
    const best = Math.max(...cells.filter((other) => other.name === name).map((other) => other.cell.rate));
    const apache = cells.find((other) => name !== "apache" && other.name === "apache" && other.count === count);
    const faults = cell.elections + cell.exits + cell.lostSessions + cell.lostConnections + cell.failed;
    isFaultless &&= name === "apache" || faults === 0;
    return [`${name}, ${count} writers`, rowOf(cell, best, apache?.cell)];
  });
  console.log(`Values of ${valueBytes} bytes`);
  console.table(Object.fromEntries(rows));
}
process.exit(isFaultless ? 0 : 1);
