/** `vivarium shell` as it is built: a process with pipes, or on a terminal. */
import { mkdtempSync, rmSync, writeFileSync, readFileSync } from "node:fs";
import net from "node:net";
import { tmpdir } from "node:os";
import path from "node:path";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { shellQuote } from "../../../core/base/printable.ts";
import { connect } from "../../../net/client/client.ts";
import { startServer } from "../../../net/server.ts";
import type { RunningServer } from "../../../net/server.ts";
import { Process } from "../../interop/support/processes.ts";
import { COMMAND } from "../../support/project.ts";
import { listen } from "../../net/loopback.ts";
import { certificate } from "../../net/site.ts";

const dataDir = mkdtempSync(path.join(tmpdir(), "vivarium-shell-process-"));
let server: RunningServer;

beforeAll(async () => {
  const tls = { secureClientPort: 0, "ssl.keyStore.location": certificate("server.pem") };
  const trust = { "ssl.trustStore.location": certificate("ca.pem") };
  const loopback = { clientPortAddress: "127.0.0.1", secureClientPortAddress: "127.0.0.1" };
  server = await startServer({ clientPort: 0, ...loopback, dataDir, tickTime: 200, forceSync: "no", ...tls, ...trust });
});
afterAll(async () => {
  await server.stop();
  rmSync(dataDir, { recursive: true });
});

class Shell extends Process {
  constructor(program: string, args: readonly string[]) {
    super(program, args, { env: { TERM: "xterm", SHELL: "/bin/sh", VIVARIUM_HISTORY: path.join(dataDir, "history") } });
    onTestFinished(() => void this.child.kill());
  }
  /** Types `keys`, and waits for new output with `expected`. */
  async type(keys: string, expected: string): Promise<void> {
    const from = this.output.length;
    this.child.stdin!.write(keys);
    await expect.poll(() => this.output.slice(from), { timeout: 20_000, interval: 10 }).toContain(expected);
  }
}

test("the shell runs a script to its end after its output is closed", { timeout: 30_000 }, async () => {
  const hosts = `127.0.0.1:${server.clientPort!}`;
  const shell = new Shell(process.execPath, [COMMAND, "shell", "-server", hosts]);
  await shell.type("ls /\n", "zookeeper");
  shell.child.stdout!.destroy();
  shell.child.stdin!.end("ls /\n".repeat(20) + "create /last\n");
  expect([await shell.ended, shell.err]).toEqual([0, "Created /last\n"]);
  const zk = await connect(hosts);
  expect(await zk.exists("/last")).not.toBeNull();
  await zk.close();
});

test("the shell connects over TLS when given zkCli's client configuration", { timeout: 30_000 }, async () => {
  const file = path.join(dataDir, "client.properties");
  const run = async (...lines: string[]): Promise<string> => {
    writeFileSync(file, lines.join("\n"));
    const options = ["-server", `localhost:${server.secureClientPort!}`, "-client-configuration", file];
    const shell = new Shell(process.execPath, [COMMAND, "shell", ...options, "ls", "/zookeeper"]);
    await shell.ended;
    return shell.output.replaceAll(file, "FILE");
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

/** Needs util-linux's `script`. */
function onTerminal(...args: readonly string[]) {
  const command = [process.execPath, COMMAND, "shell", ...args].map(shellQuote).join(" ");
  return new Shell("script", ["-qefc", `stty cols 200; exec ${command}`, "/dev/null"]);
}

test("shell: a pipe gets control characters unchanged, and a refused line is named", { timeout: 30_000 }, async () => {
  const shell = new Shell(process.execPath, [COMMAND, "shell", "-server", `127.0.0.1:${server.clientPort!}`]);
  const script = "# ü\ncreate /piped 'a\x1b[2K\nb'\nset /piped ü\nget /piped\nset /piped 'c\ndelete /piped\n";
  shell.child.stdin!.end(Buffer.from(script, "latin1"));
  expect(await shell.ended).toBe(1);
  expect(shell.output).toContain("a\x1b[2K\nb\n");
  expect(shell.output.match(/Line \d was not run: .{12}/g)).toEqual([
    "Line 4 was not run: the command ",
    "Line 6 was not run: the quote ' ",
  ]);
});

test("shell: a script in UTF-16 without a byte order mark is refused for that cause", { timeout: 30_000 }, async () => {
  const shell = new Shell(process.execPath, [COMMAND, "shell", "-server", `127.0.0.1:${server.clientPort!}`]);
  shell.child.stdin!.end(Buffer.from("create /unmarked", "utf16le"));
  expect(await shell.ended).toBe(1);
  expect(shell.output).toContain("Line 1 was not run: it has NUL characters, as UTF-16 without a byte order mark has");
});

test("shell: an argument that is not UTF-8 is refused", { timeout: 30_000 }, async () => {
  const words = [process.execPath, COMMAND, "shell", "-server", `127.0.0.1:${server.clientPort!}`, "create", "/city"];
  const shell = new Shell("sh", ["-c", `"$@" "$(printf 'Z\\374rich')"`, "sh", ...words]);
  expect([await shell.ended, shell.output]).toEqual([1, expect.stringMatching(/^Not run: .* not UTF-8/)]);
});

test("shell on a terminal: shows controls as text, joins lines, and obeys Ctrl-C", { timeout: 60_000 }, async () => {
  const zk = await connect(`127.0.0.1:${server.clientPort!}`);
  onTestFinished(() => zk.close());
  const acl = [
    { scheme: "world", id: "anyone", perms: 31 },
    { scheme: "digest", id: "\x9bx:y", perms: 1 },
  ];
  await zk.create("/t t", "\x1b]0;title\x07", { acl });
  // A proxy that stops passing replies on once a request names /held.
  let held: net.Socket | undefined;
  const proxy = net.createServer((client) => {
    const upstream = net.connect(server.clientPort!, "127.0.0.1").on("error", () => {});
    client
      .on("error", () => {})
      .pipe(upstream)
      .pipe(client);
    client.on("data", (bytes) => bytes.includes("/held") && (held ??= upstream.pause()));
  });
  const shell = onTerminal("-server", `127.0.0.1:${await listen(proxy)}`);
  await shell.type("", "(CONNECTED)");

  await shell.type("get /t\t", '"/t t"');
  await shell.type("\r", String.raw`\u001b]0;title\u0007`);
  await shell.type("getAcl '/t t'\raddWatch '/t t'\rsync /\r", "Sync is OK");
  await Promise.all([shell.type("", String.raw`path:/t t/\u202e`), zk.create("/t t/\u202e")]);
  await shell.type("ls '/t t'\r", String.raw`[\u202e]`);
  expect(shell.output).toContain(String.raw`'digest,'\u009bx:y`);
  for (const control of ["\x07", "\x9b", "\u202e"]) expect(shell.output).not.toContain(control);

  await shell.type("create /discarded '{\r", "'> ");
  // The cursor is at the start of the line, and Ctrl-C also discards what follows it.
  await shell.type("rest\x01\x03", "^C");
  await shell.type("create /held '{\r", "'> ");
  await shell.type("\t", "\t");
  shell.child.stdin!.write("}'\rcreate /typed-ahead\r");
  await expect.poll(() => held, { timeout: 20_000 }).toBeDefined();
  await shell.type("\x03", "Interrupted");
  held!.resume();
  await shell.type("get /held\r", "{\r\n\t}");
  expect([await zk.exists("/discarded"), await zk.exists("/typed-ahead")]).toEqual([null, null]);

  await shell.type("addauth digest a:secret\raddAuth digest a:secret\r'addauth' digest a:secret\r", "not found");
  await shell.type("sync /\r", "Sync is OK");
  const history = readFileSync(path.join(dataDir, "history"), "utf8");
  expect(history).toContain("get /held\n");
  expect(history).not.toContain("secret");

  held!.pause();
  await shell.type("quit\r", "\n");
  shell.child.stdin!.write("\x03");
  expect(await shell.ended).toBe(130);
  held!.destroy();
});

test("shell on a terminal: Ctrl-C ends -waitforconnection", { timeout: 30_000 }, async () => {
  const silent = net.createServer((socket) => socket.on("error", () => {}).resume());
  const shell = onTerminal("-server", `127.0.0.1:${await listen(silent)}`, "-waitforconnection");
  await new Promise((resolve) => silent.once("connection", resolve));
  shell.child.stdin!.write("\x03");
  expect(await shell.ended).toBe(130);
});
