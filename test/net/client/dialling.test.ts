/** How the client finds and reaches servers: DNS names, SRV records, TLS, and its connection errors. */
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import net from "node:net";
import type { LookupFunction } from "node:net";
import { tmpdir } from "node:os";
import path from "node:path";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import type { ZooKeeper } from "../../../core/client/zookeeper.ts";
import { connect } from "../../../net/client/client.ts";
import type { ConnectOptions } from "../../../net/client/client.ts";
import { startServer } from "../../../net/server.ts";
import type { RunningServer } from "../../../net/server.ts";
import { freePort } from "../../../real/servers/free-port.ts";
import { connectResponse } from "../../support/client-bench.ts";
import { testWith } from "../../support/features.ts";
import { listen } from "../loopback.ts";
import { certificate, Site } from "../site.ts";

const directory = mkdtempSync(path.join(tmpdir(), "vivarium-dialling-"));
const ca = readFileSync(certificate("ca.pem"));
const identity = (name: string, key = readFileSync(certificate(name))) => ({ ca, key, cert: key });
let server: RunningServer;
let port: number;

beforeAll(async () => {
  server = await startServer({
    clientPort: 0,
    clientPortAddress: "127.0.0.1",
    secureClientPort: 0,
    secureClientPortAddress: "127.0.0.1",
    dataDir: directory,
    forceSync: "no",
    maxClientCnxns: 0,
    "4lw.commands.whitelist": "isro",
    "ssl.keyStore.location": certificate("server.pem"),
    "ssl.trustStore.location": certificate("ca.pem"),
  });
  port = server.clientPort!;
}, 30_000);
afterAll(async () => {
  await server.stop();
  rmSync(directory, { recursive: true });
});

async function client(hosts: string, options: ConnectOptions = {}): Promise<ZooKeeper> {
  const zk = await connect(hosts, { connectTimeout: 30_000, reconnectDelayMax: 5, ...options });
  onTestFinished(() => zk.close());
  return zk;
}

/** A resolver that gives the same answer for every name, and counts its calls. */
function names(...addresses: readonly string[]): { readonly lookup: LookupFunction; readonly asked: string[] } {
  const asked: string[] = [];
  const lookup: LookupFunction = (name, _options, done) => {
    asked.push(name);
    const found = addresses.map((address) => ({ address, family: net.isIP(address) }));
    setImmediate(() => (found.length > 0 ? done(null, found) : done(new Error(`no host is called ${name}`), [])));
  };
  return { lookup, asked };
}

type Dial = (request: object, address: string, port: number) => number;

/**
 * Sends the connections for each of these addresses to a port of 127.0.0.1, since macOS has no other loopback address.
 * It does so in Node's TCP handle, after Node has chosen among the addresses of a name.
 */
function forward(ports: Readonly<Record<string, number>>): void {
  const socket = net.connect(port, "127.0.0.1");
  const handles = Object.getPrototypeOf(Reflect.get(socket, "_handle") as object) as { connect: Dial };
  socket.destroy();
  const dial = handles.connect;
  const spy = vi.spyOn(handles, "connect").mockImplementation(function (this: object, request, address, asked) {
    return dial.call(this, request, address in ports ? "127.0.0.1" : address, ports[address] ?? asked);
  });
  onTestFinished(() => spy.mockRestore());
}
/** A port on which nothing listens. */
const CLOSED = 1;

/** Returns its port. By default it accepts connections, and sends nothing. */
function otherServer(accepted: (socket: net.Socket) => unknown = () => {}): Promise<number> {
  const sockets = new Set<net.Socket>();
  const other = net.createServer((socket) => {
    sockets.add(socket.on("error", () => {}));
    accepted(socket);
  });
  onTestFinished(() => sockets.forEach((socket) => socket.destroy()));
  return listen(other);
}

test("the client resolves a host name at every attempt, and so finds a server that has moved", async () => {
  forward({ "127.0.0.9": CLOSED });
  let address = "127.0.0.9";
  const asked: string[] = [];
  const lookup: LookupFunction = (name, _options, done) => {
    asked.push(name);
    done(null, [{ address, family: 4 }]);
    if (asked.length === 3) address = "127.0.0.1";
  };
  const zk = await client(`zk.example:${port}`, { lookup });
  expect(asked).toEqual(["zk.example", "zk.example", "zk.example", "zk.example"]);
  expect(zk.server).toBe(`zk.example:${port}`);
});

test("the client tries all addresses of a name, also if one accepts connections and stays silent", async () => {
  forward({ "127.0.0.8": await otherServer(), "127.0.0.9": CLOSED });
  await client(`zk.example:${port}`, { lookup: names("127.0.0.9", "127.0.0.1").lookup });
  const options = { lookup: names("127.0.0.8", "127.0.0.1").lookup, sessionTimeout: 1500, connectTimeout: 10_000 };
  await Promise.all([client(`zk.example:${port}`, options), client(`zk.example:${port}`, options)]);
}, 20_000);

test("with several names that have several addresses each, every address is tried", async () => {
  const asked = new Map<string, string[]>([
    ["a.example", ["127.0.0.8", "127.0.0.1"]],
    ["b.example", ["127.0.0.7", "127.0.0.8"]],
  ]);
  // They accept connections and close them, as a server without a quorum does.
  const unwilling = await otherServer((socket) => socket.destroy());
  forward({ "127.0.0.7": unwilling, "127.0.0.8": unwilling });
  // A third-party resolver, which passes undefined where Node passes null.
  const lookup = ((name: string, _options: object, done: (error: undefined, found: object[]) => void) =>
    done(
      undefined,
      asked.get(name)!.map((address) => ({ address, family: 4 })),
    )) as unknown as LookupFunction;
  const hosts = `a.example:${port},b.example:${port}`;
  await Promise.all(Array.from({ length: 8 }, () => client(hosts, { lookup })));
});

test("a client on a read-only server finds a read-write server behind the same DNS name", async () => {
  let visits = 0;
  const readOnly = await otherServer((socket) => {
    socket.once("data", (bytes) => {
      if (bytes.toString() === "isro") return void socket.end("ro");
      visits++;
      socket.write(connectResponse({ readOnly: true }));
    });
  });
  forward({ "127.0.0.8": readOnly });
  const { lookup } = names("127.0.0.8", "127.0.0.1");
  const find = (): Promise<void> =>
    new Promise((resolve, reject) => {
      const onState = (state: string): void => void (state === "connected" && resolve());
      client(`zk.example:${port}`, { lookup, readOnly: true, onState }).catch(reject);
    });
  await Promise.all(Array.from({ length: 8 }, find));
  expect(visits).toBeLessThan(200);
}, 20_000);

test("the client tries the servers and ports of an SRV record in turn", async () => {
  const { lookup, asked } = names("127.0.0.1");
  const resolveSrv: ConnectOptions["resolveSrv"] = async (name) => {
    asked.push(name);
    const record = { weight: 1, port: 1 };
    return [
      { ...record, name: "third.example", priority: 3, port },
      { ...record, name: "first.example", priority: 1 },
      { ...record, name: "second.example", priority: 2 },
    ];
  };
  const zk = await client("_zk._tcp.example/", { lookup, resolveSrv });
  const record = "_zk._tcp.example";
  expect(asked).toEqual([record, "first.example", record, "second.example", record, "third.example"]);
  expect(await zk.exists("/")).not.toBe(null);
});

test("dns-srv:// names an SRV record and a chroot, also in updateServerList", async () => {
  await (await client(`127.0.0.1:${port}`)).create("/srv/marker", null, { recursive: true });
  const resolveSrv = vi.fn(async () => [{ name: "zk1.example.", port, priority: 0, weight: 0 }]);
  const { lookup, asked } = names("127.0.0.1");
  const zk = await client("dns-srv://first.example/srv", { resolveSrv, lookup });
  expect(asked).toEqual(["zk1.example."]);
  await zk.updateServerList("dns-srv://second.example/srv");
  expect(await zk.getChildren("/", { retry: true })).toEqual(["marker"]);
  expect(resolveSrv.mock.calls).toEqual([["first.example"], ["second.example"]]);
});

test.each([
  "a name",
  "an SRV record",
  "an SRV record whose look-up fails from now on",
  "an SRV record whose look-up hangs",
])("clients of %s spread over its servers, and none returns to the one that it has lost", async (kind) => {
  const accepted: net.Socket[][] = [[], [], []];
  const relay = (own) => (near) => {
    own.push(near);
    const far = net.connect(port, "127.0.0.1").on("error", () => {});
    near
      .pipe(far)
      .pipe(near)
      .on("close", () => far.destroy());
  };
  const ports = await Promise.all(accepted.map((own) => otherServer(relay(own))));
  const addresses = ["127.0.0.7", "127.0.0.8", "127.0.0.9"];
  forward(Object.fromEntries(addresses.map((address, i) => [address, ports[i]!])));
  let answer = () => addresses;
  let isHanging = false;
  const options = {
    lookup: (...args) => names(...answer()).lookup(...args),
    resolveSrv: async () =>
      isHanging ? new Promise(() => {}) : answer().map((name) => ({ name, port, priority: 0, weight: 1 })),
    connectTimeout: 30_000,
  };
  const hosts = kind === "a name" ? `zk.example:${port}` : "_zk._tcp.example";
  const clients = await Promise.all(Array.from({ length: 45 }, () => client(hosts, options)));
  expect(accepted.map(({ length }) => length > 0)).toEqual([true, true, true]);
  isHanging = kind.includes("hangs");
  answer = () => (kind.includes("fails") ? [] : addresses.toSorted(() => Math.random() - 0.5));
  for (const socket of accepted[0]!.splice(0)) socket.destroy();
  await Promise.all(clients.map((zk) => zk.exists("/", { retry: true })));
  expect(accepted[0]).toEqual([]);
});

test("after a refusal, a client stays with its family: an address of the other may be the lost server", async () => {
  const accepted = [];
  const lost = await otherServer((near) => {
    accepted.push(near);
    const far = net.connect(port, "127.0.0.1").on("error", () => {});
    near
      .pipe(far)
      .pipe(near)
      .on("close", () => far.destroy());
  });
  forward({ "127.0.0.8": port, "127.0.0.9": CLOSED });
  let answer = ["127.0.0.1"];
  const lookup = (...args) => names(...answer).lookup(...args);
  const clients = await Promise.all(Array.from({ length: 16 }, () => client(`zk.example:${lost}`, { lookup })));
  answer = ["127.0.0.1", "::ffff:127.0.0.1", "127.0.0.8", "127.0.0.9"];
  for (const socket of accepted.splice(0)) socket.destroy();
  await Promise.all(clients.map((zk) => zk.exists("/", { retry: true })));
  expect(accepted).toHaveLength(0);
});

testWith("IPv6 on loopback")("the client connects to an IPv6 address that is written in brackets", async () => {
  const probe = await startServer({ clientPort: 0, clientPortAddress: "::1", dataDir: path.join(directory, "six") });
  onTestFinished(() => probe.stop());
  await client(`[::1]:${probe.clientPort}`);
});

test("a TLS connection through an SRV record has the same socket options as any other", async () => {
  const resolveSrv = async () => [{ name: "127.0.0.1", port: server.secureClientPort!, weight: 0, priority: 0 }];
  const [dial, noDelay] = [vi.spyOn(net.Socket.prototype, "connect"), vi.spyOn(net.Socket.prototype, "setNoDelay")];
  onTestFinished(() => void vi.restoreAllMocks());
  const localPort = await freePort();
  await client("_zk._tcp.example", {
    tls: { ...identity("client.pem"), localAddress: "127.0.0.1", localPort },
    resolveSrv,
  });
  const socket = dial.mock.contexts.at(-1);
  expect([socket.localPort, noDelay.mock.contexts.includes(socket)]).toEqual([localPort, true]);
});

test("TLS takes Node's options: the server must be trusted, and the client can present a certificate", async () => {
  const secure = server.secureClientPort;
  const known = identity("client.pem");
  await client(`localhost:${secure}`, { tls: known });
  const resolveSrv: ConnectOptions["resolveSrv"] = async () => [
    { name: "localhost", port: secure!, weight: 0, priority: 0 },
  ];
  await client("_zk._tcp.example", { tls: known, resolveSrv });

  const failure = (hosts: string, options: ConnectOptions): Promise<unknown> =>
    client(hosts, { connectTimeout: 3000, ...options }).catch((error: unknown) => error);
  // Together, because each waits for its connect timeout.
  const failures = await Promise.all([
    failure(`localhost:${secure}`, { tls: {} }),
    failure(`localhost:${secure}`, { tls: { ca } }),
    failure(`other.example:${secure}`, { tls: { ca }, lookup: names("127.0.0.1").lookup }),
  ]);
  expect(failures).toMatchObject([
    { code: "CONNECTIONLOSS", message: expect.stringMatching(/certificate/) },
    { code: "CONNECTIONLOSS", message: expect.stringMatching(/certificate required$/) },
    { message: expect.stringMatching(/other\.example.*altnames/i) },
  ]);
});

test("a client certificate becomes the client's x509 identity", async () => {
  const zk = await client(`localhost:${server.secureClientPort}`, { tls: identity("server.pem") });
  const user = "CN=localhost,O=Vivarium tests";
  expect(await zk.whoAmI()).toContainEqual({ scheme: "x509", user });
  await zk.create("/mine", "", { acl: [{ perms: 31, scheme: "x509", id: user }] });
  await zk.getData("/mine");
  const plain = await client(`localhost:${port}`);
  await expect(plain.getData("/mine")).rejects.toMatchObject({ code: "NOAUTH" });
});

test("a client certificate becomes the x509 identity on a port that also accepts plaintext", async () => {
  const { server: unified } = await new Site(
    "client.portUnification=true",
    `ssl.keyStore.location=${certificate("server.pem")}`,
    `ssl.trustStore.location=${certificate("ca.pem")}`,
  ).start();
  const schemes = async (options: ConnectOptions): Promise<string[]> => {
    const zk = await client(`localhost:${unified.clientPort}`, options);
    return (await zk.whoAmI()).map(({ scheme }) => scheme);
  };
  expect(await schemes({ tls: identity("server.pem") })).toContain("x509");
  expect(await schemes({})).toEqual(["ip"]);
});

test.each([
  ["", /no server in ""/],
  ["/app", /no server in "\/app"/],
  ["zk:port", /not a port: "zk:port"/],
  ["::1:2181", /not a server: "::1:2181"/],
  ["http://zk:2181", /is a URL; write host:port/],
  ["dns-srv://", /one name without a port/],
  ["dns-srv://zk:2181/app", /one name without a port/],
  ["dns-srv://a,b", /one name without a port/],
  ["_zk._tcp.example:0", /not a port/],
])("the connect string %j is refused with the reason", async (hosts, message) => {
  await expect(connect(hosts)).rejects.toMatchObject({
    code: "BADARGUMENTS",
    message: expect.stringMatching(message),
  });
});

test("when no server can be reached, the error says why", async () => {
  const failure = async (hosts: string, options: ConnectOptions = {}): Promise<string> => {
    const failed = client(hosts, { connectTimeout: 1000, ...options });
    return failed.then(
      () => "connected",
      (error: Error) => error.message,
    );
  };
  expect(await failure("zk.example", { lookup: names().lookup })).toBe(
    "CONNECTIONLOSS: no server could be reached in time; the server cannot be reached: no host is called zk.example",
  );
  expect(await failure("127.0.0.1:1")).toContain("the server refused the connection: connect ECONNREFUSED 127.0.0.1:1");
  expect(await failure("_zk._tcp.example", { resolveSrv: async () => [] })).toContain(
    "_zk._tcp.example has no SRV record",
  );
  const silent = await otherServer();
  expect(await failure(`127.0.0.1:${silent}`)).toContain(`127.0.0.1:${silent} does not answer`);
});
