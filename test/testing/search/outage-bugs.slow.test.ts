/** Bugs that show only in the long outage fail their tests, and their fixed twins pass. */
import assert from "node:assert/strict";
import { expect, test } from "vitest";
import { LeaderLatch, Sessions } from "../../../recipes/index.ts";
import { eventually, never } from "../../../testing/index.ts";
import { failureWith, sessionEnd, warningsOf } from "./outage-programs.ts";

const unless =
  (...codes) =>
  (error) =>
    codes.includes(error.code) ? undefined : Promise.reject(error);
const unlessLost = unless("CONNECTIONLOSS", "SESSIONEXPIRED");

/** With the bug, a candidate that cannot connect leads on its own. `latch.leads` depends on time, and is no deadline. */
const election = (hasBug) => (world) => {
  const leaders = new Map();
  const candidate = ({ connect, name }) => {
    let isAlone = false;
    const open = async (carried) => {
      try {
        const zk = await connect(carried);
        isAlone = false;
        return zk;
      } catch (error) {
        isAlone = hasBug;
        throw error;
      }
    };
    const latch = new LeaderLatch(new Sessions(open, { onError() {} }), "/leader", { onError() {} });
    leaders.set(name, () => latch.leads || isAlone);
  };
  for (const name of ["ann", "bob"]) world.process(name, candidate, { daemon: true, restartAfter: 100 });
  never(world, "two leaders", () => [...leaders.values()].filter((leads) => leads()).length > 1);
};

/** With the bug, the job succeeds although it could not connect. */
const order = (hasBug) => async (world) => {
  const job = async ({ connect }) => {
    const zk = await (hasBug ? connect().catch(unlessLost) : connect());
    await zk?.create("/order").catch(unless("NODEEXISTS"));
    await zk?.close();
  };
  await world.process("job", job, { restartAfter: 100 }).done;
  await world.settle();
  assert.ok(world.tree().has("/order"), "the order is lost");
};

/** With the bug, a failed attempt to connect makes the service skip its setup. */
const registration = (hasBug) => (world) => {
  const register = async (zk, needsSetup) => {
    if (needsSetup) await zk.create("/members").catch(unless("NODEEXISTS"));
    await zk.create("/members/m-", null, { mode: "ephemeral_sequential" });
    await sessionEnd(zk);
  };
  const service = async ({ connect }) => {
    for (let needsSetup = true; ;) {
      const zk = await connect().catch(unlessLost);
      if (zk === undefined) needsSetup = !hasBug;
      else await register(zk, needsSetup).catch(unlessLost);
      await zk?.close();
    }
  };
  world.process("service", service, { daemon: true });
  eventually(world, "registered", () => world.tree("/members").size > 1);
};

test.each([
  ["two leaders", election, /^two leaders/],
  ["a lost write", order, /^test fails.*the order is lost/],
  ["a crash after the recovery", registration, /^service fails.*NONODE/],
])("%s: only the faulty program fails", async (_, program, headline) => {
  expect(await failureWith(program(true))).toMatch(headline);
  expect(await warningsOf(program(false))).toEqual([]);
});
