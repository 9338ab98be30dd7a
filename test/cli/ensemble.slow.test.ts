/** `vivarium ensemble` as it is built: real processes on loopback. */
import { once } from "node:events";
import fs from "node:fs";
import net from "node:net";
import os from "node:os";
import path from "node:path";
import { afterEach, expect, onTestFinished, test, vi } from "vitest";
import { freePort, isFree } from "../../real/servers/free-port.ts";
import { connectString, layOut } from "../../real/servers/layout.ts";
import type { ZooKeeper } from "../../core/client/zookeeper.ts";
import { connect } from "../../net/client/client.ts";
import { Process } from "../interop/support/processes.ts";
import { until } from "../support/until.ts";
import { COMMAND } from "../support/project.ts";
import { fullTest } from "../support/size.ts";

const root = fs.mkdtempSync(path.join(os.tmpdir(), "vivarium-ensemble-"));
let count = 0;
const fresh = (): string => path.join(root, String(count++));

/** A started command and its output. All its processes are ended after the test. */
class Run extends Process {
  constructor(...options: readonly string[]) {
    super(process.execPath, [COMMAND, "ensemble", "--set", "tickTime=200", "--set", "forceSync=no", ...options]);
  }
  /** Process ids by server, the last of each. */
  get pids(): Map<number, number> {
    const found = this.out.matchAll(/server (\d) is starting: process (\d+)/g);
    return new Map([...found].map(([, id, pid]) => [Number(id), Number(pid)]));
  }
  get hosts(): string | undefined {
    return /is listening on (.*)$/m.exec(this.out)?.[1];
  }
  /** The servers that are serving, according to the latest output about each. */
  leader(): number | undefined {
    const [, id] = [...this.out.matchAll(/server (\d) leads/g)].at(-1) ?? [];
    return id === undefined ? undefined : Number(id);
  }
  /** Resolves with the connect string, or rejects with all output if the command ends or hangs before it prints one. */
  async listening(): Promise<string> {
    await until("the ensemble listens", () => this.hosts ?? this.code).catch(() => {});
    expect(this.hosts, this.output).toBeDefined();
    return this.hosts!;
  }
  async said(words: string | RegExp): Promise<void> {
    await until(String(words), () => (typeof words === "string" ? this.out.includes(words) : words.test(this.out)));
  }
}

const runs: Run[] = [];
const clients: ZooKeeper[] = [];
function start(...options: readonly string[]): Run {
  const run = new Run(...options);
  runs.push(run);
  return run;
}
async function client(hosts: string): Promise<ZooKeeper> {
  const zk = await connect(hosts, { sessionTimeout: 4000, connectTimeout: 15_000, reconnectDelayMax: 20 });
  clients.push(zk);
  return zk;
}
function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    // A zombie process counts as ended.
    return !/^State:\s+Z/m.test(fs.readFileSync(`/proc/${pid}/status`, "utf8"));
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === "EPERM";
  }
}

afterEach(async () => {
  for (const zk of clients.splice(0)) await zk.close().catch(() => {});
  for (const run of runs.splice(0)) {
    await run.stop("SIGKILL");
    await until("its servers are gone", () => ![...run.pids.values()].some(isAlive));
  }
  fs.rmSync(root, { recursive: true, force: true });
});

test("vivarium ensemble: three servers elect a leader, replace a killed one, and keep data across runs", async () => {
  const dataDir = fresh();
  const run = start("--base-port", "0", "--data-dir", dataDir);
  const hosts = await run.listening();
  const zk = await client(hosts);
  await zk.create("/kept", new TextEncoder().encode("x"));
  const first = run.leader()!;
  await run.said(new RegExp(`server \\d follows server ${first}`));
  process.kill(run.pids.get(first)!, "SIGKILL");
  await run.said(`server ${first} has ended (SIGKILL); with --restart it would be started again`);
  const second = await until("another leader", () => run.leader() !== first && run.leader());
  expect(second).not.toBe(first);
  await (await client(hosts)).create("/later");
  run.child.kill("SIGINT");
  expect(await run.ended).toBe(0);
  expect(run.out).toMatch(/stopping \(SIGINT\)\n.*every server has stopped\n$/);
  expect([...run.pids.values()].filter(isAlive)).toEqual([]);
  expect(fs.readdirSync(path.join(dataDir, "server-1")).sort((a, b) => (a < b ? -1 : 1))).toEqual([
    "data",
    "server.log",
    "zoo.cfg",
  ]);

  const again = start("--base-port", "0", "--data-dir", dataDir, "--observers", "1");
  const other = await client(await again.listening());
  expect(await other.getChildren("/")).toEqual(expect.arrayContaining(["kept", "later"]));
  await again.said(/server 4 observes server \d/);
  // A refused second command must change nothing: a restarted server must read the same ports as the others know.
  const config = path.join(dataDir, "server-1", "zoo.cfg");
  const before = fs.readFileSync(config, "utf8");
  const clash = start("--base-port", "0", "--data-dir", dataDir);
  expect(await clash.ended).toBe(3);
  expect(clash.err).toBe(
    `vivarium: --data-dir: ${dataDir} is in use by process ${again.child.pid}; stop it or choose another directory\n`,
  );
  expect(fs.readFileSync(config, "utf8")).toBe(before);
  again.child.kill("SIGTERM");
  expect(await again.ended).toBe(0);
  const five = start("--servers", "5", "--data-dir", dataDir);
  expect(await five.ended).toBe(2);
  expect(five.err).toBe(
    `vivarium: --servers: ${dataDir} holds an ensemble of 3; write --servers 3, or choose another --data-dir for a new ensemble\n`,
  );
});

test("vivarium ensemble --restart restarts a server that dies", async () => {
  const run = start("--base-port", "0", "--data-dir", fresh(), "--restart");
  await run.listening();
  const leader = run.leader()!;
  const before = run.pids.get(leader)!;
  process.kill(before, "SIGKILL");
  await run.said(`server ${leader} has ended (SIGKILL) and is started again`);
  await run.said(new RegExp(`is started again[^]*server ${leader} (follows|leads)`));
  expect(run.pids.get(leader)).not.toBe(before);
  run.child.kill("SIGTERM");
  expect(await run.ended).toBe(0);
});

fullTest("stopping a server that still waits for its port does not stop the others", async () => {
  const dataDir = fresh();
  const run = start("--base-port", "0", "--data-dir", dataDir, "--restart", "--set", "electionPortBindRetry=0");
  await run.listening();
  const id = run.leader()!;
  const place = path.join(dataDir, `server-${id}`);
  const config = fs.readFileSync(path.join(place, "zoo.cfg"), "utf8");
  const port = Number(new RegExp(`^server\\.${id}=127\\.0\\.0\\.1:\\d+:(\\d+)`, "m").exec(config)![1]);
  const log = (): string => fs.readFileSync(path.join(place, "server.log"), "utf8");
  const killed = run.pids.get(id)!;
  // While the command is paused, it cannot restart the server before the test has the port.
  run.child.kill("SIGSTOP");
  process.kill(killed, "SIGKILL");
  await until("the port is free", () => isFree(port));
  const holder = net.createServer((socket) => socket.destroy()).listen(port, "127.0.0.1");
  onTestFinished(() => void holder.close());
  await once(holder, "listening");
  run.child.kill("SIGCONT");
  await vi.waitFor(() => expect(log(), run.output).toContain("trying again"), 60_000);
  process.kill(await until("another process", () => run.pids.get(id) !== killed && run.pids.get(id)), "SIGTERM");
  await run.said(`server ${id} has ended (exit code 0) and is started again`);
  run.child.kill("SIGTERM");
  expect([await run.ended, run.err]).toEqual([0, ""]);
});

fullTest("vivarium ensemble keeps running when its output is no longer read", async () => {
  const run = start("--base-port", "0", "--data-dir", fresh());
  const hosts = await run.listening();
  run.child.stdout!.destroy();
  process.kill(run.pids.get(run.leader()!)!, "SIGKILL");
  await (await client(hosts)).create("/after");
  run.child.kill("SIGTERM");
  expect([await run.ended, run.err]).toEqual([0, ""]);
});

test("no server process outlives vivarium ensemble, however that command ends", async () => {
  const run = start("--base-port", "0", "--data-dir", fresh());
  await run.listening();
  const pids = [...run.pids.values()];
  expect(pids.filter(isAlive).length).toBe(3);
  run.child.kill("SIGKILL");
  await until("its servers are gone", () => !pids.some(isAlive));
});

test("vivarium ensemble with invalid options prints one line, and leaves no process running", async () => {
  const wrong = start("--base-port", "0", "--data-dir", fresh(), "--set", "snapCount=many");
  expect(await wrong.ended).toBe(2);
  expect(wrong.err).toMatch(/^vivarium: server \d: zoo\.cfg:17: snapCount: "many" is not a whole number .*\n$/);
  const nowhere = start("--base-port", "0", "--data-dir", "/dev/null/x");
  expect(await nowhere.ended).toBe(3);
  expect(nowhere.err).toBe("vivarium: --data-dir: /dev/null/x cannot be used (part of the path is a file)\n");
  const few = start("--servers", "0");
  expect(await few.ended).toBe(2);
  expect(few.err).toMatch(/Write a whole number from 1 to 9\./);
});

test("vivarium ensemble reports a base port that is in use, and suggests a free one", async () => {
  const base = await freePort();
  const blocker = net.createServer();
  await new Promise<void>((resolve) => blocker.listen(base, "127.0.0.1", resolve));
  const layout = { servers: 3, observers: 0, dataDir: fresh(), lines: [] };
  const refused = layOut({ ...layout, basePort: base });
  await expect(refused).rejects.toThrow(
    new RegExp(`^--base-port: port ${base} is in use; stop what listens there or write e\\.g\\. --base-port \\d+$`),
  );
  await new Promise((resolve) => blocker.close(resolve));
  await expect(layOut({ ...layout, basePort: 64_000 })).rejects.toThrow(
    /leaves no room for further ports; at most 63826$/,
  );
});

test("vivarium ensemble chooses free ports if no base port is given", async () => {
  const servers = await layOut({ servers: 3, observers: 1, basePort: undefined, dataDir: fresh(), lines: ["a=b"] });
  const [first, , , observer] = servers;
  expect([first!.quorumPort - first!.clientPort, first!.electionPort - first!.clientPort]).toEqual([707, 1707]);
  expect(connectString(servers).split(",").length).toBe(4);
  const text = fs.readFileSync(observer!.configFile, "utf8");
  expect(text).toContain(`server.4=127.0.0.1:${observer!.quorumPort}:${observer!.electionPort}:observer\na=b\n`);
  expect(fs.readFileSync(path.join(observer!.directory, "data/myid"), "utf8")).toBe("4\n");
});
