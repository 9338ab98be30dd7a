import { expect, test } from "vitest";
import type { ZooKeeper } from "../../core/client/index.ts";
import {
  Counter,
  DoubleBarrier,
  GroupMember,
  Mutex,
  Queue,
  RegisteredService,
  Semaphore,
  Sessions,
  SharedValue,
} from "../../recipes/index.ts";
import { TestServer } from "./server.ts";

const server = new TestServer();

test("recipes refuse a bare timeout or AbortSignal in place of an options object", async () => {
  const zk = await server.client();
  await (await new Mutex(zk, "/misuse/mutex").acquire()).release();
  for (const wrong of [500, AbortSignal.timeout(500)] as object[]) {
    const waits = [
      new Mutex(zk, "/misuse/mutex").acquire(wrong),
      new Mutex(zk, "/misuse/mutex").run(() => {}, wrong),
      new Semaphore(zk, "/misuse/seats", 1).acquire(wrong),
      new Queue(zk, "/misuse/queue").take(wrong),
      new DoubleBarrier(zk, "/misuse/barrier", 2).enter(wrong),
    ];
    for (const wait of waits) await expect(wait).rejects.toThrow(/options must be an object, such as .*\{ signal \}/);
  }
  expect(await zk.getChildren("/misuse")).toEqual(["mutex"]);
});

test("a recipe that needs a client throws if it is given a Sessions provider", () => {
  const sessions = new Sessions(() => server.client()) as unknown as ZooKeeper;
  for (const Recipe of [Mutex, Queue, Counter]) {
    expect(() => new Recipe(sessions, "/x")).toThrow("expected a client, like await connect(hosts)");
  }
  for (const Recipe of [Semaphore, DoubleBarrier]) {
    expect(() => new Recipe(sessions, "/x", 2)).toThrow("expected a client, like await connect(hosts)");
  }
});

test("recipes write null data as empty, because Curator fails on a node without data", async () => {
  const zk = await server.client();
  const sessions = new Sessions(() => Promise.resolve(zk));
  await new Queue(zk, "/null/queue").offer(null);
  const member = new GroupMember(sessions, "/null/group", "a", null);
  await member.ready();
  const value = new SharedValue(sessions, "/null/value", null);
  await value.ready();
  const paths = ["/null/value", "/null/group/a", `/null/queue/${(await zk.getChildren("/null/queue"))[0]}`];
  const written = async (): Promise<unknown[]> => {
    return Promise.all(paths.map(async (path) => (await zk.getData(path)).data?.length));
  };
  expect(await written()).toEqual([0, 0, 0]);
  await value.set(null);
  await member.setData(null);
  expect(await written()).toEqual([0, 0, 0]);
  await Promise.all([member.close(), value.close()]);
});

test("a shared value refuses an update function that returns undefined, and stays unchanged", async () => {
  const zk = await server.client();
  const value = new SharedValue(new Sessions(() => Promise.resolve(zk)), "/forgotten", "precious");
  await value.ready();
  const forgetful = (() => {}) as unknown as () => string;
  await expect(value.update(forgetful)).rejects.toMatchObject({ code: "BADARGUMENTS" });
  expect((await zk.getData("/forgotten")).data).toEqual(new TextEncoder().encode("precious"));
  await value.close();
});

test("a service with an array as its payload is refused, because Curator could not read it", () => {
  const sessions = new Sessions(() => server.client());
  const registration = { name: "web", payload: ["a"] };
  expect(() => new RegisteredService(sessions, "/services", registration)).toThrow("a payload cannot be an array");
});
