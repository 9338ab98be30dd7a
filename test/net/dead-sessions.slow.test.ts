/** On real sockets, a client is disconnected although its server could go on sending in a session that may have expired. */
import fs from "node:fs";
import net from "node:net";
import os from "node:os";
import path from "node:path";
import { expect, onTestFinished, test } from "vitest";
import type { ConnectOptions, ZooKeeper } from "../../core/client/index.ts";
import { connect } from "../../net/client.ts";
import { startServer } from "../../net/server.ts";
import type { RunningServer } from "../../net/server.ts";
import { FaultProxy } from "../../real/proxy/fault-proxy.ts";
import { freePort } from "../../real/servers/free-port.ts";
import { until } from "../support/until.ts";

const IDS = [1, 2, 3];
const EVENTS = 400;

interface Members {
  readonly servers: readonly RunningServer[];
  /** Proxies the traffic between members. */
  readonly proxy: FaultProxy;
}

async function startMembers(...lines: readonly string[]): Promise<Members> {
  const root = fs.mkdtempSync(path.join(os.tmpdir(), "vivarium-dead-sessions-"));
  const proxy = new FaultProxy();
  const servers: RunningServer[] = [];
  onTestFinished(async () => {
    await Promise.all(servers.map((server) => server.kill()));
    proxy.close();
    fs.rmSync(root, { recursive: true });
  });
  const ports = [];
  for (const id of IDS) ports.push({ id, quorum: await freePort(), election: await freePort() });
  for (const id of IDS) {
    const members = [];
    for (const to of ports) {
      const reach = (port: "quorum" | "election"): Promise<number> | number =>
        to.id === id ? to[port] : proxy.open({ from: `server${id}`, to: `server${to.id}`, port, target: to[port] });
      members.push(`server.${to.id}=127.0.0.1:${await reach("quorum")}:${await reach("election")}`);
    }
    const directory = path.join(root, String(id));
    fs.mkdirSync(directory);
    fs.writeFileSync(path.join(directory, "myid"), String(id));
    const own = [
      `dataDir=${directory.replaceAll("\\", "/")}`,
      `clientPort=${await freePort()}`,
      "clientPortAddress=127.0.0.1",
    ];
    const common = [
      "tickTime=200",
      "initLimit=50",
      "maxSessionTimeout=60000",
      "forceSync=no",
      "admin.enableServer=false",
    ];
    const file = path.join(directory, "zoo.cfg");
    fs.writeFileSync(file, [...own, ...common, ...members, ...lines].join("\n"));
    servers.push(await startServer(file));
  }
  await until("all serve", async () => !(await Promise.all(servers.map(modeOf))).includes(undefined));
  return { servers, proxy };
}

function modeOf({ clientPort }: RunningServer): Promise<string | undefined> {
  return new Promise((resolve) => {
    let text = "";
    const socket = net.connect(clientPort, "127.0.0.1", () => socket.write("srvr"));
    socket.on("data", (bytes) => (text += bytes.toString()));
    socket.on("error", () => {});
    socket.on("close", () => resolve(/^Mode: (.*)$/m.exec(text)?.[1]));
  });
}

async function client(port: number, options: ConnectOptions = {}): Promise<ZooKeeper> {
  const zk = await connect(`127.0.0.1:${port}`, { sessionTimeout: 30_000, reconnectDelayMax: 50, ...options });
  onTestFinished(() => zk.close());
  return zk;
}

/** A follower, and the other two. */
async function splitOff({ servers }: Members): Promise<{ id: number; own: RunningServer; others: RunningServer[] }> {
  const at = (await Promise.all(servers.map(modeOf))).indexOf("follower");
  return { id: at + 1, own: servers[at]!, others: servers.toSpliced(at, 1) };
}

function isolate({ proxy }: Members, id: number, how: "reset" | "silent"): void {
  for (const other of IDS.filter((one) => one !== id)) {
    proxy.block(`server${id}`, `server${other}`);
    proxy.block(`server${other}`, `server${id}`);
    if (how === "reset") proxy.cut(`server${id}`, `server${other}`);
  }
}

async function takeLock({ clientPort }: RunningServer): Promise<void> {
  const rival = await client(clientPort);
  await until("the lock is free", () => rival.create("/lock", "rival", { mode: "ephemeral" }).catch(() => false));
}

test("a server that leaves the quorum disconnects a client that has undelivered watch events", async () => {
  const members = await startMembers("syncLimit=25");
  const { id, own, others } = await splitOff(members);
  const { proxy } = members;
  const port = await proxy.open({ from: "holder", to: "own", port: "client", target: own.clientPort });
  const holder = await client(port, { sessionTimeout: 6000 });
  const busy = `/${"n".repeat(30_000)}`;
  await holder.create("/lock", "holder", { mode: "ephemeral" });
  await holder.create(busy);
  let told = 0;
  await holder.addWatch(busy, "persistent", ({ type }) => void (type !== "none" && told++));
  // The events are 12 MB, and a minute of reading.
  proxy.impair("own", "holder", { bytesPerMilli: 200 });
  const writer = await client(own.clientPort);
  // All servers share this thread. On a busy machine, one burst would delay their ACKs and pings beyond syncLimit.
  for (let sent = 0; sent < EVENTS; sent += 20)
    await Promise.all(Array.from({ length: 20 }, () => writer.setData(busy, "")));
  await writer.close();
  expect(holder.state).toBe("connected");

  isolate(members, id, "reset");
  await takeLock(others[0]!);
  expect(holder.state).not.toBe("connected");
  expect(told).toBeLessThan(EVENTS / 2);
});

test("a partitioned follower disconnects a client whose timeout is shorter than syncLimit", async () => {
  const members = await startMembers("syncLimit=300");
  const { id, own, others } = await splitOff(members);
  const holder = await client(own.clientPort, { sessionTimeout: 3000 });
  await holder.create("/lock", "holder", { mode: "ephemeral" });
  isolate(members, id, "silent");
  await takeLock(others[0]!);
  await until("the holder gives up its session", () => holder.state === "expired");
  expect(await modeOf(own)).toBe("follower");
});

test("a read-only member does not resume a global session, and serves a new one", async () => {
  const members = await startMembers("syncLimit=25", "readonlymode.enabled=true");
  const { id, own, others } = await splitOff(members);
  const holder = await client(own.clientPort, { sessionTimeout: 4000, readOnly: true });
  await holder.create("/lock", "holder", { mode: "ephemeral" });
  const states: string[] = [];
  holder.onState((state) => states.push(state));
  isolate(members, id, "reset");
  await takeLock(others[0]!);
  await until("the holder gives up its session", () => holder.state === "expired");
  expect(states).toEqual(["connecting", "expired"]);
  expect((await client(own.clientPort, { readOnly: true })).state).toBe("connectedReadOnly");
});
