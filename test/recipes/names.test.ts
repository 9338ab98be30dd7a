/** Chroots, and names that are not one node's. */
import { expect, test } from "vitest";
import {
  Counter,
  DoubleBarrier,
  GroupMember,
  LeaderElection,
  Mutex,
  Queue,
  RegisteredService,
  Semaphore,
  Services,
  Sessions,
} from "../../recipes/index.ts";
import { simulate } from "../../testing/index.ts";

const OPTIONS = { runs: 1, faults: [], servers: 1, config: { containerCheckInterval: 100 } };

test.each(["/", "/locks/a"])("chroot: one that a lock at %s has created stays after the release", (path) =>
  simulate(OPTIONS, async (world) => {
    await new Mutex(await world.connect({ hosts: `${world.connectString}/app` }), path).run(() => {});
    await world.sleep(1000);
    expect([...world.tree().keys()]).toEqual(["/app"]);
  }),
);

test("chroot: the recipes name one whose parent is missing", () =>
  simulate(OPTIONS, async (world) => {
    const zk = await world.connect({ hosts: `${world.connectString}/teams/shop` });
    for (const call of [
      () => new Mutex(zk, "/a").acquire(),
      () => new Semaphore(zk, "/a", 1).tryAcquire(),
      () => new Counter(zk, "/a").add(),
      () => new Queue(zk, "/a").offer(""),
      () => new DoubleBarrier(zk, "/a", 1).enter(),
      () => new LeaderElection(new Sessions(async () => zk), "/a").run(() => {}),
    ])
      await expect(call()).rejects.toThrow("NONODE for /: the chroot /teams/shop does not exist, nor does its parent");
  }));

test("names: a service with a slash or a numeric id is reported, and an id with a slash is refused", () =>
  simulate(OPTIONS, async (world) => {
    const sessions = new Sessions((carried) => world.connect(carried));
    const reported = {};
    const services = new Services(sessions, "/all", {
      onChange: (name, all) => (reported[name] = all.map(({ id }) => id)),
    });
    const api = new RegisteredService(sessions, "/all", { name: "team/api", id: 7, payload: { zone: 1 } });
    await world.sleep(200);
    expect([reported, services.names]).toEqual([{ team: [], "team/api": ["7"] }, ["team", "team/api"]]);
    services.instances("team/api")[0].payload.zone++;
    expect(services.instances("team/api")[0].payload).toEqual({ zone: 1 });
    await api.close();
    await world.until(() => reported["team/api"].length === 0, 100);
    for (const id of ["rack/one", ""]) {
      expect(() => new RegisteredService(sessions, "/all", { name: "api", id })).toThrow("without a slash");
      expect(() => new GroupMember(sessions, "/group", id)).toThrow("without a slash");
    }
  }));
