/** `vivarium status` as it is built, through the image's zkServer.sh. */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import net from "node:net";
import os from "node:os";
import path from "node:path";
import { text } from "node:stream/consumers";
import tls from "node:tls";
import { expect, onTestFinished, test } from "vitest";
import { diagnose } from "../../net/doctor/doctor.ts";
import { startServer } from "../../net/server.ts";
import type { RunningServer } from "../../net/server.ts";
import { freePort } from "../../real/servers/free-port.ts";
import { eventually, JAAS, QUORUM_SASL, threeSites } from "../net/site.ts";
import type { Site } from "../net/site.ts";
import { testWith } from "../support/features.ts";
import { leakSession } from "../support/leak-session.ts";
import { COMMAND, ROOT } from "../support/project.ts";

/** Relative, because JVM flags are split at the spaces that the path of the checkout may have. */
const CERTIFICATES = path.relative("", path.join(ROOT, "test/net/certificates"));
const NOT_RUNNING = "Error contacting service. It is probably not running.\n";

/** A configuration directory, with a link to the script as the image has one. */
function configure(...lines: string[]): string {
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), "vivarium status-"));
  onTestFinished(() => fs.rmSync(directory, { recursive: true }));
  fs.writeFileSync(`${directory}/zoo.cfg`, [`dataDir=${directory}`, ...lines].join("\n"));
  fs.symlinkSync(path.join(ROOT, "deploy/zkServer.sh"), `${directory}/zkServer.sh`);
  return directory;
}

async function serve(directory: string): Promise<RunningServer> {
  const server = await startServer(`${directory}/zoo.cfg`);
  onTestFinished(async () => void (await server.kill()));
  return server;
}

function run(
  program: string,
  args: string[],
  env: NodeJS.ProcessEnv,
): Promise<{ code: unknown; out: string; err: string }> {
  return new Promise((resolve) =>
    execFile(program, args, { env: { PATH: process.env["PATH"], ...env } }, (error, out, err) =>
      resolve({ code: error?.code ?? 0, out, err }),
    ),
  );
}
const status = (directory: string, env = {}) =>
  run(`${directory}/zkServer.sh`, ["status"], { ZOO_CONF_DIR: directory, ...env });
const statusAt = (address: string, env = {}) => run(process.execPath, [COMMAND, "status", address], env);
const why = async ({ server }: Site): Promise<string> => (await statusAt(`127.0.0.1:${server.clientPort}`)).err;

test("status: prints the same lines as zkServer.sh, and exits with 0 only while the server serves", async () => {
  const port = await freePort();
  const directory = configure(`clientPort=${port}`, "clientPortAddress=127.0.0.1", "4lw.commands.whitelist=ruok");
  const server = await serve(directory);
  const found = `Client port found: ${port}. Client address: 127.0.0.1. Client SSL: false.\n`;
  const err = `Using config: ${directory}/zoo.cfg\n`;
  expect(await status(directory)).toEqual({ code: 0, out: `${found}Mode: standalone\n`, err });
  expect(await statusAt(`127.0.0.1:${port}`)).toEqual({ code: 0, out: `${found}Mode: standalone\n`, err: "" });
  expect(await statusAt(`127.0.0.1:${port},127.0.0.1:${port}`)).toEqual({
    code: 0,
    out: expect.stringMatching(/^MEMBER .*\n\S+ +standalone +0x0 +- +0\n$/),
    err: `vivarium: 127.0.0.1:${port} is named more than once; check that no member is left out\n`,
  });
  await server.stop();
  const refused = expect.stringContaining("ECONNREFUSED");
  expect(await status(directory)).toEqual({ code: 1, out: found + NOT_RUNNING, err: refused });
});

test("status: finds the port in the dynamic file, and fails for a member without a quorum", async () => {
  const ports: number[] = [];
  while (ports.length < 5) ports.push(await freePort());
  const directory = configure("initLimit=5", "syncLimit=2");
  fs.appendFileSync(`${directory}/zoo.cfg`, `\ndynamicConfigFile=${directory}/members`);
  fs.writeFileSync(`${directory}/myid`, "2");
  const own = `server.2=127.0.0.1:${ports[2]}:${ports[3]};127.0.0.1:${ports[4]}`;
  fs.writeFileSync(`${directory}/members`, `server.1=127.0.0.1:${ports[0]}:${ports[1]}\n${own}`);
  await serve(directory);
  expect(await status(directory)).toEqual({
    code: 1,
    out: `Client port found: ${ports[4]}. Client address: 127.0.0.1. Client SSL: false.\n${NOT_RUNNING}`,
    err: expect.stringMatching(/not currently serving.*\nvivarium: the server is running, but it is not serving/),
  });
  const both = await run("/bin/sh", ["-c", '"$0" status 2>&1', `${directory}/zkServer.sh`], {
    ZOO_CONF_DIR: directory,
  });
  expect(both.out).toContain(`zkServer.sh's line for that follows\n${NOT_RUNNING}`);
});

test("status: uses the secure port if there is no other, with the key stores in CLIENT_JVMFLAGS", async () => {
  const port = await freePort();
  const stores = (key: string): string[] => [
    `ssl.keyStore.location=${CERTIFICATES}/${key}`,
    `ssl.trustStore.location=${CERTIFICATES}/ca.pem`,
  ];
  const directory = configure(`secureClientPort=${port}`, "secureClientPortAddress=127.0.0.1", ...stores("server.pem"));
  await serve(directory);
  const found = `Client port found: ${port}. Client address: 127.0.0.1. Client SSL: true.\n`;
  const flags = stores("client.pem").map((line) => `-Dzookeeper.${line}`);
  const trusted = await status(directory, { CLIENT_JVMFLAGS: flags.join(" ") });
  expect(trusted).toMatchObject({ code: 0, out: `${found}Mode: standalone\n` });
  const secure = { CLIENT_JVMFLAGS: `${flags.join(" ")} -Dzookeeper.client.secure=true` };
  expect(await statusAt(`127.0.0.1:${port}`, secure)).toMatchObject({ code: 0, out: trusted.out });
  expect((await statusAt(`127.0.0.1:${port},127.0.0.1:${await freePort()}`, secure)).out).toMatch(/ standalone /);
  expect(await status(directory)).toMatchObject({ code: 1, out: found + NOT_RUNNING });
});

test("status: takes its certificate from ssl.client.keyStore in zoo.cfg, unless a flag names one", async () => {
  const port = await freePort();
  const directory = configure(
    `secureClientPort=${port}`,
    "secureClientPortAddress=127.0.0.1",
    `ssl.keyStore.location=${CERTIFICATES}/server.pem`,
    `ssl.trustStore.location=${CERTIFICATES}/ca.pem`,
    `ssl.client.keyStore.location=${CERTIFICATES}/server.p12`,
    "ssl.client.keyStore.password=secret",
  );
  await serve(directory);
  const trust = `-Dzookeeper.ssl.trustStore.location=${CERTIFICATES}/ca.pem`;
  const stranger = `${trust} -Dzookeeper.ssl.keyStore.location=${CERTIFICATES}/stranger.pem`;
  const results = await Promise.all(
    ["", trust, stranger].map((CLIENT_JVMFLAGS) => status(directory, { CLIENT_JVMFLAGS })),
  );
  expect(results.map(({ code }) => code)).toEqual([0, 0, 1]);
  fs.appendFileSync(`${directory}/zoo.cfg`, "\nssl.client.keyStore.password=wrong");
  expect((await status(directory)).err).toMatch(/zoo\.cfg:\d: ssl\.client\.keyStore\./);
  expect((await diagnose(`${directory}/zoo.cfg`, {})).findings).toContainEqual(
    expect.objectContaining({ severity: "warning", message: expect.stringContaining("ssl.client.keyStore.") }),
  );
});

test("status: tells a failed login between members from a member that does not answer", async () => {
  const [two, three] = (await threeSites([...QUORUM_SASL, "java.security.auth.login.config=./jaas.conf"])).slice(1) as [
    Site,
    Site,
  ];
  two.write("jaas.conf", JAAS.replace('password="hunter4"', 'password="mistyped"'));
  three.write("jaas.conf", JAAS.replace('password="hunter4"', 'password="mistyped"'));
  await Promise.all([two.start(), three.start()]);
  await eventually(async () =>
    expect(await why(three)).toMatch(
      /^Waiting: authentication with server 2 failed \(.*\); no answer from server 1\./m,
    ),
  );
  await eventually(async () =>
    expect(await why(two)).toMatch(/^Waiting: authentication with server 3 failed .*\nCommand: vivarium doctor/m),
  );
  await eventually(async () => expect(two.log).toMatch(/still waiting for a leader.*authentication with server 3/));
  expect(await why(two)).not.toMatch(/mistyped|hunter|empty directories/);
  await two.server.stop();
  await eventually(async () => expect(await why(three)).toContain("Waiting: no answer from servers 1, 2."));
  const waiting = `127.0.0.1:${three.server.clientPort}`;
  expect(await run(process.execPath, [COMMAND, "status", waiting, `127.0.0.1:${await freePort()}`], {})).toEqual({
    code: 1,
    out: expect.stringMatching(/PROBLEM\n.* not serving \(\w+\)\n.* connect ECONNREFUSED .*\n$/),
    err: expect.stringContaining(`${waiting}: Waiting: no answer from servers 1, 2.`),
  });
});

test("status: asks all members at once", async () => {
  const asked: net.Socket[] = [];
  const addresses: string[] = [];
  for (const mode of ["leader", "follower"]) {
    const member = net.createServer((socket) => {
      socket.resume().write(`Mode: ${mode}\n`);
      if (asked.push(socket) === 2) for (const each of asked) each.end();
    });
    onTestFinished(() => void member.close());
    const port = await freePort();
    await once(member.listen(port, "127.0.0.1"), "listening");
    addresses.push(`127.0.0.1:${port}`);
  }
  expect(await statusAt(`${addresses.join(", ")}/app`)).toMatchObject({ code: 0, err: "" });
});

test("status: names a failed TLS handshake between members, on both sides", async () => {
  const stores = (name: string): string[] => [
    `ssl.quorum.keyStore.location=${CERTIFICATES}/${name}`,
    `ssl.quorum.trustStore.location=${CERTIFICATES}/ca.pem`,
  ];
  const [one, two] = (await threeSites(["sslQuorum=true"])) as [Site, Site];
  await Promise.all([one.add(...stores("stranger.pem")).start(), two.add(...stores("server.pem")).start()]);
  await eventually(async () =>
    expect(await why(two)).toMatch(/authentication with server 1 failed in the TLS handshake \(.*self.signed/),
  );
  await eventually(async () => expect(await why(one)).toContain("server 2 accepts connections, but has sent no vote"));
});

test("status: sends the server name, by which a proxy routes", async () => {
  const pem = fs.readFileSync(`${CERTIFICATES}/server.pem`);
  const proxy = tls.createServer({ key: pem, cert: pem }, (socket) =>
    socket.resume().end(`Mode: ${socket.servername}\n`),
  );
  onTestFinished(() => void proxy.close());
  const port = await freePort();
  await once(proxy.listen(port, "localhost"), "listening");
  const CLIENT_JVMFLAGS = `-Dzookeeper.client.secure=true -Dzookeeper.ssl.trustStore.location=${CERTIFICATES}/ca.pem`;
  expect((await statusAt(`localhost:${port}`, { CLIENT_JVMFLAGS })).out).toContain("Mode: localhost\n");
});

test("status: reports a missing port or configuration file", async () => {
  const directory = configure();
  const out = "Unable to find either secure or unsecure client port in any configs. Terminating.\n";
  expect(await status(directory)).toMatchObject({ code: 1, out });
  const err = expect.stringMatching(/vivarium: .*other\.cfg/);
  expect(await status(directory, { ZOOCFG: "other.cfg" })).toEqual({ code: 1, out, err });
});

testWith("/proc").each([
  ["bare sockets", []],
  ["Node's streams", ["bareSockets=false"]],
  ["port unification", ["client.portUnification=true"]],
])("status: with %s, a server that is short of descriptors says so, and answers words", async (_, lines) => {
  const [port, securePort] = [await freePort(), await freePort()];
  const stores = (key: string): string[] => [
    `ssl.keyStore.location=${CERTIFICATES}/${key}`,
    `ssl.trustStore.location=${CERTIFICATES}/ca.pem`,
  ];
  const directory = configure(
    `clientPort=${port}`,
    "clientPortAddress=127.0.0.1",
    `secureClientPort=${securePort}`,
    "secureClientPortAddress=127.0.0.1",
    "maxClientCnxns=0",
    "maxSessionTimeout=600000",
    "nio.sessionlessCnxnTimeout=600000",
    "4lw.commands.whitelist=ruok, cons",
    ...stores("server.pem"),
    ...lines,
  );
  const script = 'ulimit -n 128; exec "$0" "$1" serve "$2"';
  const server = spawn("sh", ["-c", script, process.execPath, COMMAND, `${directory}/zoo.cfg`], { stdio: "ignore" });
  const ended = once(server, "exit");
  const sockets: net.Socket[] = [];
  onTestFinished(async () => {
    for (const socket of sockets) socket.destroy();
    server.kill("SIGKILL");
    await ended;
  });
  const word = (name: string) => text(net.connect(port, "127.0.0.1").end(name));
  await eventually(async () => expect(await word("srvr")).toContain("Mode: standalone"));
  const isAdmitted = () =>
    new Promise((resolve) => {
      const socket = leakSession(port);
      sockets.push(socket.once("data", () => resolve(true)).once("close", () => resolve(false)));
    });
  let sessions = 0;
  for (let i = 0; i < 100; i++) if (await isAdmitted()) sessions++;
  expect(sessions).toBeLessThan(88);
  // Silent connections do not lock out a health check.
  for (let i = 0; i < 50; i++) sockets.push(net.connect(port, "127.0.0.1").on("error", () => {}));
  await Promise.all(sockets.slice(-50).map((socket) => once(socket, "connect")));

  const warned = { code: 0, err: expect.stringMatching(/Warning: .* short of file descriptors.* 128 files/) };
  expect(await status(directory)).toMatchObject(warned);
  const flags = [...stores("client.pem"), "client.secure=true"].map((line) => `-Dzookeeper.${line}`);
  expect(await statusAt(`127.0.0.1:${securePort}`, { CLIENT_JVMFLAGS: flags.join(" ") })).toMatchObject(warned);
  expect(await word("ruok")).toBe("imok");
  expect((await word("cons")).match(/sid=/g)).toHaveLength(sessions);
});

test("status: says why a server that runs may close the connection", async () => {
  const port = await freePort();
  await serve(configure(`clientPort=${port}`, "clientPortAddress=127.0.0.1", "maxClientCnxns=1"));
  const socket = leakSession(port);
  onTestFinished(() => void socket.destroy());
  await once(socket, "data");
  const err = expect.stringMatching(/no file descriptor left, or is at maxClientCnxns/);
  expect(await statusAt(`127.0.0.1:${port}`)).toMatchObject({ code: 1, err });
});
