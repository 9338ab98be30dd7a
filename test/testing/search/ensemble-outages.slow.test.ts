/** The default runs include a long outage, and a restart of all servers at a lost reply. Correct code may give up in them. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import nodeClient from "node-zookeeper-client";
import { expect, test, vi } from "vitest";
import { always, eventually, simulate } from "../../../testing/index.ts";
import { sized } from "../../support/size.ts";
import { failAndReplay, messageOf, muteConsole } from "../failure.ts";

const OPTIONS = { runs: sized(20, 100), servers: sized(1, 3), shrinkFor: 0, failOnWarning: true };
const SERVICE = { daemon: true, restartAfter: 100 };
const sessionEnd = (zk) => new Promise((resolve) => (zk.over ? resolve() : zk.onState(() => zk.over && resolve())));

muteConsole("warn");

/** A service that registers in each new session. `onFailure` runs whenever `connect` has given up. */
const registering =
  (onFailure, options = SERVICE) =>
  (world) => {
    const main = async (environment) => {
      for (;;) {
        const zk = await environment.connect().catch(() => onFailure(environment));
        await zk?.create("/worker-", null, { mode: "ephemeral_sequential" }).then(
          () => sessionEnd(zk),
          () => zk.close(),
        );
      }
    };
    world.process("ann", main, options);
    eventually(world, "registered", () => world.tree().size === 1);
  };
const staysUp = registering(() => new Promise(() => {}));
const exits = () => process.exit(1);

test("a service that stays up without a session is found, and its fix passes the saved run", async () => {
  const { message, file } = await failAndReplay(() => simulate({ ...OPTIONS, shrinkFor: undefined }, staysUp));
  expect(message).toMatch(/^registered[^]*An outage of ZooKeeper was generated/);
  expect((await simulate({ ...OPTIONS, regressions: [file] }, registering(exits))).warnings).toEqual([]);
});

test.each([
  { faults: ["crash"] },
  { sessionTimeout: 30_000, runs: 10 },
  { exhaustive: true, runs: 1000 },
  { faultPeriod: 70_000, runs: 10 },
])("that service is found with %j", async (options) =>
  expect(await messageOf(simulate({ ...OPTIONS, ...options }, staysUp))).toMatch(/^registered/),
);

test.each([{ faultPeriod: 5000 }, { faults: ["cut", "pause"] }])("%j rules out the long outage", async (options) => {
  expect((await simulate({ ...OPTIONS, ...options }, staysUp)).warnings).toEqual([]);
});

test.each([
  ["exits", exits],
  ["throws", () => Promise.reject(new Error("no ZooKeeper"))],
  ["times out in vi.waitFor", () => vi.waitFor(() => assert.fail())],
])("a process that %s gets a note", async (_, giveUp) => {
  const { warnings } = await simulate({ ...OPTIONS, failOnWarning: false }, registering(giveUp, { daemon: true }));
  expect(warnings).toEqual([expect.stringMatching(/^ann gave up in an outage of ZooKeeper.*may be a bug/)]);
});

test("a programming error in the outage fails the test", async () => {
  expect(
    await messageOf(
      simulate(
        OPTIONS,
        registering(({ missing }) => missing.close()),
      ),
    ),
  ).toContain("ann fails: TypeError");
});

test("a property that is violated in the outage and stays so fails the test", async () => {
  const run = simulate(OPTIONS, (world) => {
    let failures = 0;
    always(world, "less than a minute", () => failures < 2);
    registering(() => void failures++)(world);
  });
  expect(await messageOf(run)).toMatch(/^less than a minute/);
});

test("the time limit of eventually begins after a long backoff", async () => {
  expect(
    (
      await simulate(
        OPTIONS,
        registering(({ sleep }) => sleep(120_000)),
      )
    ).warnings,
  ).toEqual([]);
});

/** After a lost reply, a candidate looks for its node by name. `ifForeign` decides about one of its earlier session. */
const candidate = (ifForeign) => (world) => {
  let mine;
  const main = async ({ connect }) => {
    for (let zk, id = randomUUID(); ;) {
      if (zk?.over !== false) zk = await connect({ connectTimeout: Infinity });
      try {
        await zk.sync("/");
        const found = (await zk.getChildren("/")).find((name) => name.startsWith(id));
        const isOwn = found && ((await zk.exists(`/${found}`))?.ephemeralOwner === zk.session.id || ifForeign());
        mine = isOwn ? `/${found}` : await zk.create(`/${id}-`, null, { mode: "ephemeral_sequential" });
        await sessionEnd(zk);
        id = randomUUID();
      } catch (error) {
        if (error.code !== "CONNECTIONLOSS" && error.code !== "SESSIONEXPIRED") throw error;
      }
    }
  };
  world.process("ann", main, { daemon: true });
  eventually(world, "its node exists", () => world.tree().has(mine), { staysFor: 500 });
};

test("a session that adopts the node of its predecessor is found, and one that checks the owner passes", async () => {
  const { message } = await failAndReplay(() =>
    simulate(
      OPTIONS,
      candidate(() => true),
    ),
  );
  expect(message).toMatch(/^its node exists/);
  expect(
    (
      await simulate(
        OPTIONS,
        candidate(() => false),
      )
    ).warnings,
  ).toEqual([]);
});

test("an error after the servers have answered again fails the test", async () => {
  const throws = () => {
    throw new Error("a foreign node");
  };
  expect(await messageOf(simulate(OPTIONS, candidate(throws)))).toMatch(/^ann fails: Error: a foreign node/);
});

test("the time limits wait for a client that depends on TCP's retransmission", async () => {
  const fault = { kind: "partition", groups: [["ann"], ["servers"]], lasts: 66_000 };
  await simulate({ ...OPTIONS, runs: 1, faults: [] }, (world) => {
    const main = () =>
      new Promise((resolve) => {
        const client = nodeClient.createClient(world.connectString, { sessionTimeout: 2000 });
        client.once("expired", resolve).connect();
      });
    world.schedule({ when: { at: 500 }, fault }, true);
    world.process("ann", main);
  });
});

test("an error in the outage for a recognized timeout is not excused", async () => {
  const main = async ({ connect }) => {
    for (let left = 5; left > 0; left--) if (await connect({ connectTimeout: 1000 }).catch(() => false)) return;
    throw new Error("still busy");
  };
  const run = simulate({ ...OPTIONS, runs: 30, faults: ["partition"] }, (world) => void world.process("ann", main));
  expect(await messageOf(run)).toContain("ann fails: Error: still busy");
});
