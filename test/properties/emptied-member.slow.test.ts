/** A simulated member with the old data runs beside two that have begun anew, and another process removes its files. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { SimStorage } from "../support/sim-storage.ts";
import { sized } from "../support/size.ts";
import { recovered } from "../support/storage-history.ts";
import { BusyServers } from "./removed-files.ts";

const RUNS = { numRuns: sized(15, 500), seed: Number(process.env["CI_SEED"] ?? 1), endOnFailure: true };
const settings = fc.record({ seed: fc.nat(), oneVolume: fc.boolean() });

function stranded(given = {}) {
  const world = new BusyServers({ ...given, servers: 3 });
  world.isWriting = false;
  world.pass(300);
  const [old, ...others] = world.hosts;
  for (const { name } of world.hosts) world.ensemble.crash(name);
  for (const { disk } of others) for (const name of disk.names()) disk.put(name, undefined);
  for (const host of others) host.start();
  world.until(() => others.every((host) => world.statusOf(host).state));
  old.start();
  world.pass(500);
  expect(world.statusOf(old).waiting.name).toBe("twoHistories");
  return { world, old, others };
}

const savedBy = ({ disk }) => disk.names().filter((name) => name.includes("/set-aside."));

function expectJoinedAndSaved(world, old) {
  world.untilServing();
  expect(world.statusOf(old).state.tree.find(world.acknowledged[0])).toBeLessThan(0);
  const files = savedBy(old).map((name) => [
    name.replace(/set-aside\.\d+\//, ""),
    old.disk.file(name).read(0, 1 << 20),
  ]);
  const { tree } = recovered(new SimStorage(new Map(files)));
  expect(world.acknowledged.filter((path) => tree.find(path) < 0)).toEqual([]);
  expect(world.problems).toEqual([]);
}

test("it saves its tree and joins, also if it is stopped at any moment", async () => {
  const select = fc.constantFrom(undefined, (name) => /log\.|snapshot|Epoch/.test(name));
  const property = fc.property(settings, select, fc.option(fc.nat(1400)), (given, removed, stopAfter) => {
    const { world, old } = stranded(given);
    world.remove(old, removed);
    if (stopAfter !== null) {
      world.pass(stopAfter);
      old.requestStop();
      world.until(() => !old.running);
      expect(old.exit).toMatchObject({ code: 0 });
      old.start();
    }
    expectJoinedAndSaved(world, old);
  });
  await fc.assert(property, RUNS);
});

test("once it has given its history up, no power loss takes the saved tree", async () => {
  const property = fc.property(settings, fc.nat(300), (given, delay) => {
    const { world, old } = stranded(given);
    world.remove(old);
    world.until(() => old.actor.roleHost.lineage.isGivenUp);
    world.pass(delay);
    world.ensemble.crash(old.name, "nothing");
    old.start();
    expectJoinedAndSaved(world, old);
  });
  await fc.assert(property, RUNS);
});

test.each(
  Object.entries({
    "its epochs stay": ({ world, old }) => world.remove(old, (name) => !name.endsWith("Epoch")),
    "a snapshot stays": ({ world, old }) => world.remove(old, (name) => !name.endsWith("snapshot.0")),
    "the others have no quorum"({ world, old, others }) {
      world.ensemble.crash(others[0].name);
      world.remove(old);
    },
    "the saving fails"({ world, old }) {
      world.ensemble.strike({
        kind: "diskError",
        host: old.name,
        verb: "sync",
        name: "snapshot.",
        error: "io",
        times: 1,
      });
      world.remove(old);
    },
  }),
)("it keeps its history if %s", (_, act) => {
  const { world, old, others } = stranded();
  act({ world, old, others });
  world.pass(2500);
  world.ensemble.crash(old.name, "nothing");
  old.start();
  world.pass(1000);
  expect(world.statusOf(old).waiting.name).toBe("twoHistories");
  expect(world.acknowledged.filter((path) => old.actor.database.tree.find(path) < 0)).toEqual([]);
  expect(savedBy(old)).toEqual([]);
});
