/** `Sessions` goes back in time only if the ensemble has. */
import { expect, test } from "vitest";
import { Sessions, SharedValue, TreeCache } from "../../recipes/index.ts";
import { simulate } from "../../testing/index.ts";
import { text } from "./background.ts";

const OPTIONS = { runs: 1, faults: [], faultPeriod: 200_000 };

test("the next client keeps the zxid for as long as the servers are down", () =>
  simulate({ ...OPTIONS, servers: 1 }, async (world) => {
    await using sessions = new Sessions((carried) => world.connect({ connectTimeout: Infinity, ...carried }));
    const zk = await sessions.current();
    await zk.create("/a");
    await zk.close();
    world.crash("server1", 100_000);
    const next = sessions.current();
    await world.sleep(90_000);
    expect(sessions.newest.lastZxidSeen).toBe(zk.lastZxidSeen);
    await next;
  }));

const LAGGING = {
  "has no quorum": {},
  "is read-only": { config: { readOnlyModeEnabled: true } },
  "grants local sessions": { ensemble: { localSessionsEnabled: true, syncLimit: 1000 } },
};

test.each(Object.keys(LAGGING).flatMap((kind) => [2000, Infinity].map((timeout) => [kind, timeout])))(
  "no session reads older data at a lagging server that %s, with connectTimeout %d",
  (kind, connectTimeout) =>
    simulate({ ...OPTIONS, ...LAGGING[kind] }, async (world) => {
      let hosts = world.leader;
      const lagging = world.servers.find((name) => name !== hosts);
      await using sessions = new Sessions((carried) =>
        world.connect({ hosts, connectTimeout, readOnly: true, ...carried }),
      );
      const zk = await sessions.current();
      world.partition([[lagging], world.servers.filter((name) => name !== lagging)], 45_000);
      await zk.create("/a");
      await zk.close();
      hosts = lagging;
      expect(await (await sessions.current()).exists("/a")).not.toBeNull();
    }),
);

test("after a loss of data, views report another value that has the zxid of the old one", () =>
  simulate({ ...OPTIONS, servers: 1 }, async (world) => {
    const create = async (data) => {
      await using zk = await world.connect();
      return (await zk.create2("/a", data)).stat.mzxid;
    };
    const zxid = await create("old");
    await using sessions = new Sessions((carried) => world.connect({ connectTimeout: 1000, ...carried }));
    const seen = [];
    const cache = new TreeCache(sessions, "/a", { onChange: (_, node) => seen.push(text(node.data)) });
    const value = new SharedValue(sessions, "/a", "");
    await Promise.all([cache.ready(), value.ready()]);
    world.strike({ kind: "loseDisk", host: "server1", down: 100 });
    expect(await create("new")).toBe(zxid);
    await world.sleep(10_000);
    expect([seen, text(value.value)]).toEqual([["old", "new"], "new"]);
  }));
