/** The npm client node-zookeeper-client, against our server. */
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { Client, NodeEvent, NodeStat } from "../support/node-zookeeper-client.ts";
import { zookeeper } from "../support/node-zookeeper-client.ts";
import { ServerFixture } from "./support/fixture.ts";
import { until } from "../support/until.ts";

const { PERSISTENT, PERSISTENT_SEQUENTIAL, EPHEMERAL } = zookeeper.CreateMode as Record<string, number>;
const { NODE_CREATED, NODE_DATA_CHANGED, NODE_CHILDREN_CHANGED, NODE_DELETED } = zookeeper.Event as Record<
  string,
  number
>;
const OPEN = zookeeper.ACL["OPEN_ACL_UNSAFE"];

const server = new ServerFixture();
let zk: Client;

async function connect(): Promise<Client> {
  const client = zookeeper.createClient(server.address, { sessionTimeout: 8000 });
  const connected = new Promise<void>((resolve) => client.once("connected", resolve));
  client.connect();
  await connected;
  return client;
}

/** Calls a method that ends in a callback; the callback's results as a list. */
function call<T>(start: (callback: (error: Error | null, ...results: never[]) => void) => void): Promise<T> {
  return promisify((done: (error: Error | null, results: unknown) => void) =>
    start((error, ...results) => done(error, results)),
  )() as Promise<T>;
}

beforeAll(async () => {
  zk = await connect();
});
afterAll(() => zk.close());

test("node-zookeeper-client creates, reads, updates and deletes nodes", async () => {
  const [path] = await call<[string]>((done) => zk.create("/n", Buffer.from("one"), OPEN, PERSISTENT!, done as never));
  expect(path).toBe("/n");
  await expect(call((done) => zk.create("/n", null, OPEN, PERSISTENT!, done as never))).rejects.toThrow(/NODE_EXISTS/);
  const [data, stat] = await call<[Buffer, NodeStat]>((done) => zk.getData("/n", null, done as never));
  expect(data.toString()).toBe("one");
  expect(stat.version).toBe(0);
  const [changed] = await call<[NodeStat]>((done) => zk.setData("/n", Buffer.from("two"), 0, done as never));
  expect(changed.version).toBe(1);
  await expect(call((done) => zk.setData("/n", Buffer.from("x"), 0, done as never))).rejects.toThrow(/BAD_VERSION/);
  const [named] = await call<[string]>((done) => zk.create("/n/s", null, OPEN, PERSISTENT_SEQUENTIAL!, done as never));
  expect(named).toBe("/n/s0000000000");
  await call((done) => zk.mkdirp("/n/ä/日本", done as never));
  const [children, after] = await call<[string[], NodeStat]>((done) => zk.getChildren("/n", null, done as never));
  expect(children.toSorted()).toEqual(["s0000000000", "ä"]);
  expect(after.numChildren).toBe(2);
  await expect(call((done) => zk.remove("/n", -1, done as never))).rejects.toThrow(/NOT_EMPTY/);
  await call((done) => zk.remove("/n/ä/日本", -1, done as never));
  // It lists two levels only.
  await call((done) => zk.removeRecursive("/n", -1, done as never));
  const [gone] = await call<[NodeStat | null]>((done) => zk.exists("/n", null, done as never));
  expect(gone).toBeNull();
});

test("node-zookeeper-client's watches fire", async () => {
  const events: NodeEvent[] = [];
  const see = (event: NodeEvent): void => void events.push(event);
  const arrived = (count: number): Promise<unknown> => until(`${count} events`, () => events.length === count, 10_000);
  await call((done) => zk.exists("/w", see, done as never));
  await call((done) => zk.create("/w", null, OPEN, PERSISTENT!, done as never));
  await arrived(1);
  await call((done) => zk.getData("/w", see, done as never));
  await call((done) => zk.setData("/w", Buffer.from("x"), -1, done as never));
  await arrived(2);
  await call((done) => zk.getChildren("/w", see, done as never));
  await call((done) => zk.create("/w/c", null, OPEN, PERSISTENT!, done as never));
  await arrived(3);
  await call((done) => zk.exists("/w/c", see, done as never));
  await call((done) => zk.remove("/w/c", -1, done as never));
  await arrived(4);
  expect(events.map(({ type, path }) => [type, path])).toEqual([
    [NODE_CREATED, "/w"],
    [NODE_DATA_CHANGED, "/w"],
    [NODE_CHILDREN_CHANGED, "/w"],
    [NODE_DELETED, "/w/c"],
  ]);
});

test("node-zookeeper-client's transactions are atomic", async () => {
  const make = zk.transaction().create("/t", Buffer.from("x")).setData("/t", Buffer.from("y")).check("/t", 1);
  await call((done) => make.commit(done as never));
  const fail = zk.transaction().setData("/t", Buffer.from("z")).remove("/t/none");
  await expect(call((done) => fail.commit(done as never))).rejects.toThrow(/NO_NODE/);
  const [data] = await call<[Buffer]>((done) => zk.getData("/t", null, done as never));
  expect(data.toString()).toBe("y");
});

test("ACLs are enforced for node-zookeeper-client", async () => {
  const bob = await connect();
  bob.addAuthInfo("digest", Buffer.from("bob:pw"));
  await call((done) => bob.create("/acl", null, zookeeper.ACL["CREATOR_ALL_ACL"], PERSISTENT!, done as never));
  await expect(call((done) => zk.getData("/acl", null, done as never))).rejects.toThrow(/NO_AUTH/);
  const [acl] = await call<[{ id: { id: string } }[]]>((done) => bob.getACL("/acl", done as never));
  expect(acl.map(({ id }) => id.id)).toEqual(["bob:ikIaKsbtGweaHnb/jKn7OHqbunM="]);
  await call((done) => bob.setACL("/acl", OPEN, -1, done as never));
  await call((done) => zk.getData("/acl", null, done as never));
  bob.close();
});

test("node-zookeeper-client's ephemeral nodes are deleted when its session closes", async () => {
  const other = await connect();
  await call((done) => other.create("/e", null, OPEN, EPHEMERAL!, done as never));
  const [stat] = await call<[NodeStat]>((done) => zk.exists("/e", null, done as never));
  expect(stat.ephemeralOwner.toString("hex")).toBe(other.getSessionId().toString("hex"));
  const closed = new Promise<void>((resolve) => other.once("disconnected", resolve));
  other.close();
  await closed;
  const [gone] = await call<[NodeStat | null]>((done) => zk.exists("/e", null, done as never));
  expect(gone).toBeNull();
});
