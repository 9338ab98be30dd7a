/** `vivarium serve` as it is built. */
import { spawn } from "node:child_process";
import type { ChildProcessWithoutNullStreams } from "node:child_process";
import fs from "node:fs";
import net from "node:net";
import { expect, test } from "vitest";
import { connect } from "../../net/client/client.ts";
import { COMMAND } from "../support/project.ts";
import { listen } from "../net/loopback.ts";
import { ADMIN, Site } from "../net/site.ts";

/** Resolves with what `server` has written from now on, once `text` is in it. */
function heard({ stdout }: ChildProcessWithoutNullStreams, text: string): Promise<string> {
  let all = "";
  return new Promise((resolve) => {
    stdout.on("data", (bytes: Buffer) => (all += bytes.toString()).includes(text) && resolve(all));
  });
}

/** Starts `vivarium serve`. `ended` resolves with its exit code, or the signal that ended it. */
function serve(...words: string[]) {
  const server = spawn(process.execPath, [COMMAND, "serve", ...words], { stdio: "pipe" });
  return { server, ended: new Promise((resolve) => server.on("close", (code, signal) => resolve(code ?? signal))) };
}

test("a server that is still waiting for its busy port can be stopped", { timeout: 30_000 }, async () => {
  const members = [`server.1=127.0.0.1:1:${await listen(net.createServer())}`, "server.2=127.0.0.1:2:3"];
  const { server, ended } = serve(new Site("electionPortBindRetry=0", ...members).withoutClientPort().withId(1).file);
  await heard(server, "trying again");
  server.kill("SIGTERM");
  expect(await ended).toBe(0);
});

test("on SIGQUIT the server logs a line and keeps running", { timeout: 30_000 }, async () => {
  const { server, ended } = serve("--port", "0", "--data", new Site().root);
  await heard(server, '"listening"');
  server.kill("SIGQUIT");
  expect(await heard(server, "process diagnostics")).toMatch(/"rss":\d+/);
  server.kill("SIGTERM");
  expect(await ended).toBe(0);
});

test("leaked connections leave file descriptors for logs, snapshots, health checks", { timeout: 30_000 }, async () => {
  // Only on Linux can a server read its descriptor limit.
  if (!fs.existsSync("/proc/self/limits")) return;
  const site = new Site("maxClientCnxns=0", "snapCount=4", ...ADMIN);
  const command = `ulimit -n 256; exec "${process.execPath}" "${COMMAND}" serve "${site.file}"`;
  const server = spawn("sh", ["-c", command], { stdio: "pipe" });
  const ended = new Promise((resolve) => server.on("close", resolve));
  const listening = await heard(server, '"listening"');
  const portOf = (name: string): number => Number(new RegExp(`"${name}":(\\d+)`).exec(listening)![1]);
  const zk = await connect(`127.0.0.1:${portOf("clientPort")}`);
  const leaked: net.Socket[] = [];
  const leak = async (port: number, kind: string): Promise<void> => {
    const warned = heard(server, `"kind":"${kind}"`);
    const sockets = Array.from({ length: 256 }, () => net.connect(port, "127.0.0.1").on("error", () => {}));
    leaked.push(...sockets);
    // A connection that may still send a four-letter word is kept for a while.
    await new Promise((resolve) => sockets.at(-1)!.resume().once("close", resolve).write(Buffer.alloc(4)));
    expect(await warned).toMatch(/"max":256.*running out of file descriptors/);
  };
  await leak(portOf("clientPort"), "client");
  const monitor = await fetch(`http://127.0.0.1:${portOf("adminPort")}/commands/monitor`);
  const metrics = (await monitor.json()) as Record<string, number>;
  expect(metrics["descriptor_limit_rejected_count"]).toBeGreaterThan(80);
  expect(metrics["open_file_descriptor_count"]).toBeLessThan(200);
  for (let i = 0; i < 256; i++) leaked.push(net.connect(portOf("adminPort"), "127.0.0.1").on("error", () => {}));
  await heard(server, '"kind":"http"');
  for (let i = 0; i < 30; i++) await zk.setData("/", "x");
  expect(fs.readdirSync(site.path("data/version-2")).filter((name) => name.startsWith("log.")).length).toBeGreaterThan(
    2,
  );
  await zk.close();
  for (const socket of leaked) socket.destroy();
  server.kill("SIGTERM");
  expect(await ended).toBe(0);
});

test(
  "a server whose log is not read still serves and stops, and reports the dropped lines",
  { timeout: 30_000 },
  async () => {
    const { file } = new Site("audit.enable=true");
    const server = spawn(process.execPath, [COMMAND, "serve", file], { stdio: "pipe", env: {} });
    const exited = new Promise((resolve) => server.on("exit", resolve));
    const port = /"clientPort":(\d+)/.exec(await heard(server, '"listening"'))![1];
    server.stdout.pause();
    const zk = await connect(`127.0.0.1:${port}`);
    for (let i = 0; i < 20; i++) await zk.create(`/${i}${"n".repeat(100_000)}`);
    await zk.close();
    server.kill("SIGTERM");
    expect((await server.stderr.toArray()).join("")).toMatch(/did not take the last \d+ log lines and [1-9]\d* audit/);
    expect(await exited).toBe(0);
  },
);

test("without a terminal, as under nohup, a server survives SIGHUP", { timeout: 30_000 }, async () => {
  const { server, ended } = serve("--port", "0", "--data", new Site().root);
  await heard(server, "listening");
  let said = "";
  server.stdout.on("data", (text: Buffer) => (said += text.toString()));
  server.kill("SIGHUP");
  server.kill("SIGTERM");
  expect(await ended).toBe(0);
  expect(said).toContain('"signal":"SIGTERM"');
});
