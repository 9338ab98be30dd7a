import fs from "node:fs";
import net from "node:net";
import os from "node:os";
import path from "node:path";
import { text as textOf } from "node:stream/consumers";
import tls from "node:tls";
import { afterEach, expect, test, vi } from "vitest";
import { NO_FACTS } from "../../core/actor.ts";
import type { Facts } from "../../core/actor.ts";
import { connect } from "../../net/client/client.ts";
import { startServer, StartError } from "../../net/server.ts";
import { LIKE_APACHE } from "../../sim/ensemble/apache.ts";
import type { RunningServer, Settings } from "../../net/server.ts";
import { has } from "../support/features.ts";
import { certificate, Site } from "./site.ts";

const root = fs.mkdtempSync(path.join(os.tmpdir(), "vivarium-server-"));
let count = 0;
const running: RunningServer[] = [];
afterEach(async () => {
  for (const server of running.splice(0)) await server.kill();
  fs.rmSync(root, { recursive: true, force: true });
});

async function start(settings: Settings, facts: Facts = NO_FACTS): Promise<RunningServer> {
  const address = { clientPort: 0, clientPortAddress: "127.0.0.1" };
  const server = await startServer({ ...address, tickTime: 2000, ...settings }, { facts });
  running.push(server);
  return server;
}
const fresh = (): string => path.join(root, String(count++));

/** Sends a four-letter word, half-closes and reads the reply, as `nc -N` and Apache's client do. */
const ask = (port: number, word: string): Promise<string> => textOf(net.connect(port, "127.0.0.1").end(word));

test("a server answers, stops gracefully with code 0, and releases its data directory", async () => {
  const dataDir = fresh();
  const first = await start({ dataDir, "4lw.commands.whitelist": "*" });
  expect(await ask(first.clientPort!, "ruok")).toBe("imok");
  const conf = await ask(first.clientPort!, "conf");
  expect(conf).toContain(`dataDir=${dataDir}/version-2\n`);
  expect(await ask(first.clientPort!, "dirs")).toMatch(/^datadir_size: \d+\n/);
  const envi = await ask(first.clientPort!, "envi");
  expect(envi).toMatch(
    /^Environment:\nzookeeper\.version=\d+\.\d+\.\d+-vivarium-\d\S*, built on \d{4}-\d\d-\d\d \d\d:\d\d UTC\n/,
  );
  expect(envi).toContain(`host.name=${os.hostname()}\n`);
  await expect(start({ dataDir })).rejects.toThrow(/is in use/);
  // The first example of how Apache's plugin for Nagios is used: without this line it says "Critical".
  const descriptors = /^zk_open_file_descriptor_count\t(\d+)\nzk_max_file_descriptor_count\t(\d+)$/m;
  if (has("/proc")) {
    const [, open, max] = descriptors.exec(await ask(first.clientPort!, "mntr"))!;
    expect(Number(open)).toBeGreaterThan(5);
    expect(Number(max)).toBeGreaterThan(Number(open));
  }
  expect((await first.stop()).code).toBe(0);
  const second = await start({ dataDir });
  expect((await ask(second.clientPort!, "srvr")).startsWith("Zookeeper version:")).toBe(true);
});

test.each(["conf", "dirs"])(
  "%s, whose answer waits for the disk, reaches a TLS caller that half-closes",
  async (word) => {
    const { server } = await new Site(
      "secureClientPort=0",
      "secureClientPortAddress=127.0.0.1",
      "ssl.clientAuth=none",
      `ssl.keyStore.location=${certificate("server.pem")}`,
    ).start();
    const options = { host: "127.0.0.1", port: server.secureClientPort, ca: fs.readFileSync(certificate("ca.pem")) };
    const socket = tls.connect(options, () => socket.end(word));
    expect(await textOf(socket)).toMatch(/^(dataDirSize=|datadir_size: )\d+$/m);
  },
);

test("the log message about a snapshot gives its actual file name", async () => {
  const dataDir = fresh();
  let log: Facts["log"];
  const said = new Promise((resolve) => {
    log = (_level, message, fields) => void (message === "took a snapshot" && resolve(fields!["file"]));
  });
  await start({ dataDir }, { ...NO_FACTS, log: log! });
  expect(await said).toBe(`${dataDir}/version-2/snapshot.0`);
});

test("a server's exit is reported also when its disk is no longer writable", async () => {
  const server = await start({ dataDir: fresh() });
  const failing = vi.spyOn(fs, "rmSync").mockImplementation(() => {
    throw new Error("EROFS: read-only file system, unlink");
  });
  try {
    expect((await server.stop()).code).toBe(0);
    expect(failing).toHaveBeenCalled();
  } finally {
    failing.mockRestore();
  }
});

test("a standalone server with a myid of -1 starts, and its session ids begin with 1", async () => {
  const dataDir = fresh();
  fs.mkdirSync(dataDir, { recursive: true });
  fs.writeFileSync(path.join(dataDir, "myid"), "-1\n");
  const zk = await connect(`127.0.0.1:${(await start({ dataDir, extendedTypesEnabled: true })).clientPort}`);
  expect(zk.session.id >> 56n).toBe(1n);
  await zk.close();
});

test("a port in use is a one-line error that names the key, and the directory is released", async () => {
  const first = await start({ dataDir: fresh() });
  const dataDir = fresh();
  const clash = start({ dataDir, clientPort: first.clientPort! });
  await expect(clash).rejects.toThrow(
    `clientPort: ${first.clientPort} is in use (127.0.0.1, port ${first.clientPort}); stop what listens there or choose another port`,
  );
  await expect(clash).rejects.toMatchObject({ exitCode: 1 });
  await start({ dataDir });
});

test("binding another machine's address is a one-line error", async () => {
  await expect(start({ dataDir: fresh(), clientPortAddress: "192.0.2.1" })).rejects.toThrow(
    /^clientPortAddress: 192\.0\.2\.1 is not an address of this machine/,
  );
});

test("startServer takes a zoo.cfg path, and its errors name the line", async () => {
  fs.mkdirSync(root, { recursive: true });
  const file = path.join(root, "zoo.cfg");
  fs.writeFileSync(
    file,
    `dataDir=${fresh().replaceAll("\\", "/")}\nclientPort=0\nclientPortAddress=127.0.0.1\ntickTime=many\n`,
  );
  await expect(startServer(file)).rejects.toThrow(
    'zoo.cfg:4: tickTime: "many" is not a whole number of milliseconds of at least 1',
  );
  await expect(startServer(file)).rejects.toBeInstanceOf(StartError);
});

test("a directory in place of a zoo.cfg is a one-line error", async () => {
  await expect(startServer(os.tmpdir())).rejects.toThrow(`${os.tmpdir()}: cannot be read: it is a directory`);
});

test("data that cannot be recovered rejects the start with ZooKeeper's exit code", async () => {
  const dataDir = fresh();
  fs.mkdirSync(path.join(dataDir, "version-2"), { recursive: true });
  fs.writeFileSync(
    path.join(dataDir, "version-2/snapshot.5"),
    Buffer.from(`not a snapshot, but ends like one\0\0\0\x01/`),
  );
  const broken = start({ dataDir });
  await expect(broken).rejects.toBeInstanceOf(StartError);
  await expect(broken).rejects.toMatchObject({ exitCode: 3 });
  await expect(broken).rejects.toThrow(`${dataDir}/version-2/snapshot.5`);
});

test("startServer takes no planted bugs, which only the servers of vivarium chaos get", async () => {
  const settings = { clientPort: 0, dataDir: "unused" };
  await expect(startServer(settings, { planted: LIKE_APACHE })).rejects.toThrow('"planted"');
});
