/** `vivarium shell` as it is built: a process with pipes. */
import { spawn } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { connect } from "../../../net/client.ts";
import { startServer } from "../../../net/server.ts";
import type { RunningServer } from "../../../net/server.ts";
import { COMMAND } from "../../support/project.ts";

const dataDir = mkdtempSync(path.join(tmpdir(), "vivarium-shell-process-"));
const certificate = (name: string): string => path.join(import.meta.dirname, "../../net/certificates", name);
let server: RunningServer;

beforeAll(async () => {
  const tls = { secureClientPort: 0, "ssl.keyStore.location": certificate("server.pem") };
  const trust = { "ssl.trustStore.location": certificate("ca.pem") };
  server = await startServer({ clientPort: 0, dataDir, tickTime: 200, forceSync: "no", ...tls, ...trust });
});
afterAll(async () => {
  await server.stop();
  rmSync(dataDir, { recursive: true });
});

test("the shell runs a script to its end after its output is closed", { timeout: 30_000 }, async () => {
  const hosts = `127.0.0.1:${server.clientPort!}`;
  const shell = spawn(process.execPath, [COMMAND, "shell", "-server", hosts], { stdio: "pipe" });
  const ended = new Promise((resolve) => shell.on("close", resolve));
  let complaint = "";
  shell.stderr.on("data", (text: Buffer) => (complaint += text.toString()));
  shell.stdin.write("ls /\n");
  await new Promise((resolve) => shell.stdout.once("data", resolve));
  shell.stdout.destroy();
  shell.stdin.end("ls /\n".repeat(20) + "create /last\n");
  expect([await ended, complaint]).toEqual([0, "Created /last\n"]);
  const zk = await connect(hosts);
  expect(await zk.exists("/last")).not.toBeNull();
  await zk.close();
});

test("the shell connects over TLS when given zkCli's client configuration", { timeout: 30_000 }, async () => {
  const file = path.join(dataDir, "client.properties");
  const run = async (...lines: string[]): Promise<string> => {
    writeFileSync(file, lines.join("\n"));
    const options = ["-server", `localhost:${server.secureClientPort!}`, "-client-configuration", file];
    const shell = spawn(process.execPath, [COMMAND, "shell", ...options, "ls", "/zookeeper"], { stdio: "pipe" });
    let said = "";
    for (const stream of [shell.stdout, shell.stderr]) stream.on("data", (text: Buffer) => (said += text.toString()));
    await new Promise((resolve) => shell.on("close", resolve));
    return said.replaceAll(file, "FILE");
  };
  const lines = [
    "zookeeper.client.secure=true",
    "zookeeper.clientCnxnSocket=org.apache.zookeeper.ClientCnxnSocketNetty",
    `zookeeper.ssl.trustStore.location=${certificate("ca.pem")}`,
  ];
  const key = `zookeeper.ssl.keyStore.location=${certificate("client.pem")}`;
  expect(await run(...lines, key)).toBe("[config, quota]\n");
  expect(await run(...lines)).toMatch(/^KeeperErrorCode = ConnectionLoss for \/zookeeper/);
  expect(await run(...lines, "zookeeper.ssl.keyStore.location=/nowhere.jks")).toMatch(
    /^FILE:4: ssl\.keyStore\.location: \/nowhere\.jks: cannot be read/,
  );
});
