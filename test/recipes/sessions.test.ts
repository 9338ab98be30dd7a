/** What a client keeps when its session or its servers change. */
import { expect, test } from "vitest";
import { CREATOR_ALL_ACL } from "../../core/client/index.ts";
import { LeaderLatch, Sessions } from "../../recipes/index.ts";
import { simulate } from "../../testing/index.ts";
import { warningsOf } from "../support/warnings.ts";

const QUIET = { runs: 2, faults: [] };

test("addAuth() credentials carry over to later sessions, while those of connect()'s auth option do not", () =>
  simulate(QUIET, (world) => {
    const ann = world.process("ann", async ({ connect }) => {
      let opened = 0;
      const sessions = new Sessions(() => connect({ auth: [{ scheme: "digest", auth: `open${++opened}:x` }] }));
      let zk = await sessions.current();
      await zk.addAuth("digest", "ann:secret");
      await zk.create("/private", "", { acl: CREATOR_ALL_ACL });
      for (const user of ["open2", "open3"]) {
        await ann.expire();
        await world.until(() => zk.over);
        zk = await sessions.current();
        await zk.getData("/private");
        expect(JSON.stringify(await zk.whoAmI()).match(/open\d/g)).toEqual([user]);
      }
    });
  }));

test("updateServerList moves the session and its watches only if its server was removed", () =>
  simulate(QUIET, async (world) => {
    const zk = await world.connect({ hosts: "server1" });
    const { id } = zk.session;
    const created = new Promise((watch) => void zk.exists("/a", { watch }));
    await zk.updateServerList("server1,server2");
    await zk.sync("/");
    expect(zk.server).toBe("server1:2181");
    await zk.updateServerList("server3");
    await zk.create("/a");
    expect([zk.server, zk.session.id]).toEqual(["server3:2181", id]);
    expect(await created).toMatchObject({ type: "nodeCreated" });
    await expect(zk.updateServerList("server1/app")).rejects.toThrow("the chroot cannot change");
    await expect(zk.updateServerList("")).rejects.toThrow("BADARGUMENTS");
    await zk.close();
    await expect(zk.updateServerList("server1")).rejects.toThrow("closed");
  }));

test("signal: a shared or a new one for connecting does not end later sessions, and a warning says so", async () => {
  const run = (isShared: boolean): Promise<unknown> =>
    simulate(QUIET, (world) => {
      const ann = world.process("ann", async ({ connect }) => {
        const shared = AbortSignal.timeout(500);
        const sessions = new Sessions(() => connect({ signal: isShared ? shared : AbortSignal.timeout(500) }));
        const zk = await sessions.current();
        zk.onState((state) => state === "expired" && world.partition([["ann"], world.servers], 1000));
        const latch = new LeaderLatch(sessions, "/leader");
        const { token } = await latch.elected();
        await ann.expire();
        await world.until(() => zk.over);
        expect((await latch.elected()).token).toBeGreaterThan(token);
        await sessions.close();
      });
    });
  expect(await warningsOf(() => run(false).then(() => run(true)))).toEqual([
    expect.stringContaining('"signal" has aborted'),
  ]);
});

test("signal: it ends the first attempt of Sessions, and is named if it ends that of a client unknown to Sessions", async () => {
  const warnings = await warningsOf(() =>
    simulate(QUIET, (world) => {
      world.process("ann", async ({ connect, sleep }) => {
        const controller = new AbortController();
        const open = (): ReturnType<typeof connect> => connect({ signal: controller.signal });
        const sessions = new Sessions(() => sleep(1).then(open));
        await (await sessions.current()).close();
        controller.abort();
        for (const each of [new Sessions(open), sessions])
          await expect(each.current()).rejects.toBe(controller.signal.reason);
      });
    }),
  );
  expect(warnings).toEqual([expect.stringContaining("...carried")]);
});
