/**
 * `npm run client-speed`: compares Vivarium's client with other Node clients, on a fake server that replies at once, on
 * Apache's server and on Vivarium's. Each client has its own process. They take turns, so that all see the same machine
 * load, and the fastest round counts. After each rate comes the client's CPU time per operation, in microseconds. The
 * npm package `zookeeper` binds the C client and must be compiled, so it runs only with `--native`.
 */
import { fork } from "node:child_process";
import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import path from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { InvalidArgumentError } from "commander";
import { whole } from "../../cli/options/integer.ts";
import { connect } from "../../net/client/client.ts";
import { startServer } from "../../test/interop/support/servers.ts";
import type { RunningServer } from "../../test/interop/support/servers.ts";
import { script } from "../../test/support/script.ts";
import { Door } from "./door.ts";
import type { Outage, Result, Round } from "./load.ts";
import { SUBJECTS } from "./subjects.ts";

const WORKLOADS: readonly Omit<Round, "seconds">[] = [
  { kind: "read", depth: 1 },
  { kind: "read", depth: 256 },
  { kind: "write", depth: 1 },
  { kind: "write", depth: 256 },
];
const ROUND_SECONDS = 0.5;
const OUTAGE_MAX = 10_000;
const REST = 1500;

function nativeProject(directory: string): string {
  if (existsSync(path.join(directory, "node_modules/zookeeper"))) return path.resolve(directory);
  throw new InvalidArgumentError("The npm package `zookeeper` is not installed there.");
}

function checkout(directory: string): string {
  if (existsSync(path.join(directory, "net/connect.ts"))) return path.resolve(directory);
  throw new InvalidArgumentError("It is not a checkout of Vivarium.");
}

const { rounds, native, beside } = script("client-speed", "our client against others for Node")
  .option("--rounds <n>", "of which the fastest counts", whole(1), 6)
  .option(
    "--native <directory>",
    "a project in which the npm package `zookeeper` is installed: tries that one as well",
    nativeProject,
  )
  .option("--beside <checkout>", "another checkout of Vivarium: tries its client as well", checkout)
  .parse()
  .opts<{ rounds: number; native?: string; beside?: string }>();
const directories: Readonly<Record<string, string | undefined>> = { zookeeper: native, beside };
const names = Object.keys(SUBJECTS).filter((name) => !(name in directories) || directories[name] !== undefined);

const children = new Set<ChildProcess>();
process.once("exit", () => children.forEach(end));

async function start(name: string, hosts: string): Promise<ChildProcess> {
  // The C client writes a line for every attempt to connect, and it makes thousands in a second.
  const stdio = name === "zookeeper" ? "ignore" : "inherit";
  const load = fileURLToPath(new URL("./load.ts", import.meta.url));
  const child = fork(load, [name, hosts, directories[name] ?? ""], { stdio: ["ignore", stdio, stdio, "ipc"] });
  children.add(child);
  await once(child, "message");
  return child;
}

function end(child: ChildProcess): void {
  child.kill("SIGKILL");
  children.delete(child);
}

async function ask(child: ChildProcess, what: Round | Outage): Promise<Result> {
  child.send(what);
  return ((await once(child, "message")) as [Result])[0];
}

function row(...cells: readonly string[]): void {
  console.log(cells.map((cell, column) => (column === 0 ? cell.padEnd(34) : cell.padStart(24))).join(""));
}

async function compareLoads(address: string): Promise<void> {
  const clients: ChildProcess[] = [];
  for (const name of names) clients.push(await start(name, address));
  for (const { kind, depth } of WORKLOADS) {
    const best = names.map((): Result => ({ rate: 0, cost: Infinity, outage: 0 }));
    // The first round is a warm-up for the JIT.
    for (let round = 0; round <= rounds; round++) {
      for (const [i, child] of clients.entries()) {
        const { rate, cost } = await ask(child, { kind, depth, seconds: ROUND_SECONDS });
        const { rate: fastest, cost: least } = best[i]!;
        if (round > 0) best[i] = { rate: Math.max(rate, fastest), cost: Math.min(cost, least), outage: 0 };
      }
    }
    const cells = best.map(({ rate, cost }) => `${Math.round(rate).toLocaleString("en")}/s ${cost.toFixed(1)} µs`);
    row(`${kind}, depth ${depth}`, ...cells);
  }
  clients.forEach(end);
}

async function compareOutages(server: RunningServer): Promise<void> {
  const medians: string[] = [];
  for (const name of names) {
    const doors = [new Door(server.port), new Door(server.port)];
    for (const door of doors) await door.open();
    const child = await start(name, doors.map(({ port }) => `127.0.0.1:${port}`).join(","));
    const outages: number[] = [];
    while (outages.length < rounds) {
      // Clients wait longer when connections do not last.
      await delay(REST);
      const over = ask(child, { kind: "outage" });
      const door = doors.find(({ used }) => used)!;
      door.kill();
      const result = await Promise.race([over, delay(OUTAGE_MAX, undefined, { ref: false })]);
      outages.push(result?.outage ?? Infinity);
      if (result === undefined) break;
      await door.open();
    }
    end(child);
    for (const door of doors) door.kill();
    const median = outages.sort((a, b) => a - b)[outages.length >> 1]!;
    medians.push(median === Infinity ? `not back in ${OUTAGE_MAX / 1000} s` : `${Math.round(median)} ms`);
  }
  row("its server is killed", ...medians);
}

const instant = fork(fileURLToPath(new URL("./instant.ts", import.meta.url)));
children.add(instant);
const [port] = (await once(instant, "message")) as [number];
row("on a server that answers at once", ...names);
await compareLoads(`127.0.0.1:${port}`);
end(instant);

for (const kind of ["apache", "vivarium"] as const) {
  const server = await startServer(kind, { properties: { forceSync: "no" } });
  const zk = await connect(server.address);
  await zk.create("/speed", "x".repeat(100));
  await zk.close();
  row(`on ${kind}'s server`, ...names);
  await compareLoads(server.address);
  await compareOutages(server);
  await server.stop();
}
