/** An ensemble that has used more than half of its epochs. */
import { describe, expect, test } from "vitest";
import { EPOCH_MAX, epochOf } from "../../core/base/zxid.ts";
import { create } from "../../core/client/operations.ts";
import { BACKUP_EPOCH_MAX } from "../../core/storage/member/epochs.ts";
import { BUSY_NODE, oldData } from "../support/old-data.ts";
import { SimStorage } from "../support/sim-storage.ts";
import { recovered } from "../support/storage-history.ts";
import { OldEnsemble } from "./old-ensemble.ts";

const PAST_HALF = 2 ** 20 + 5;
const filesOf = (epoch) => oldData({ epoch, logs: 2 }).files;
const holders = (world, path) => world.hosts.filter(({ actor }) => actor.database.tree.find(path) >= 0).length;

/** Asks server 1 to restore old data. The result gets the outcome. */
function restore(world, epoch) {
  const outcomes = [];
  const image = { tree: recovered(new SimStorage(filesOf(epoch))).tree, sessions: new Map() };
  const [host] = world.hosts;
  host.run(() => host.actor.requestRestore({ image, veto() {}, done: (outcome) => outcomes.push(outcome) }));
  return outcomes;
}

describe.each([PAST_HALF, EPOCH_MAX - 100])("in epoch %i", (epoch) => {
  test("an ensemble restores its own backup", () => {
    const world = new OldEnsemble(filesOf(epoch));
    world.pipeline(world.client("ann"), [create("/mistake")]);
    const outcomes = restore(world, epoch);
    world.until(() => outcomes.length > 0);
    expect(outcomes).toMatchObject([{ kind: "restored" }]);
    world.start();
    expect([holders(world, BUSY_NODE), holders(world, "/mistake")]).toEqual([3, 0]);
  });

  test("members keep their lineage over a restart", () => {
    const world = new OldEnsemble(filesOf(epoch));
    world.pipeline(world.client("ann"), [create("/new")]);
    for (const { name } of world.hosts) world.ensemble.crash(name);
    world.start();
    for (const { actor } of world.hosts)
      expect(actor.roleHost.lineage.spans.map(({ from }) => epochOf(from))).toEqual([epoch + 1, epoch + 2]);
  });

  test("an emptied member joins, although it is killed between its promise and its data", () => {
    const world = new OldEnsemble(filesOf(epoch));
    const [host] = world.hosts;
    world.empty(host);
    host.start();
    world.until(() => host.actor.epochs.accepted > 0);
    world.ensemble.crash(host.name);
    world.start();
    expect(holders(world, BUSY_NODE)).toBe(3);
  });

  test("an emptied member does not help to elect one that lacks a write", () => {
    const world = new OldEnsemble(filesOf(epoch));
    const [behind, emptied, complete] = world.hosts;
    // The members tell each other who has joined.
    world.ensemble.until(() => false, 500);
    world.ensemble.crash(behind.name);
    world.pipeline(world.client("ann"), [create("/new")]);
    world.ensemble.crash(complete.name);
    world.empty(emptied);
    world.ensemble.start(behind.name, emptied.name);
    expect(world.ensemble.until(() => world.ensemble.serving().length > 0, 5000)).toBe(false);
    world.start();
    expect(holders(world, "/new")).toBe(3);
  });
});

test.each([PAST_HALF, BACKUP_EPOCH_MAX])("a new ensemble restores a backup of epoch %i, despite a crash", (epoch) => {
  const world = new OldEnsemble(new Map());
  const outcomes = restore(world, epoch);
  const [, host] = world.hosts;
  world.until(() => host.actor.epochs.accepted > epoch);
  world.ensemble.crash(host.name);
  world.until(() => outcomes.length > 0);
  world.start();
  expect([outcomes, holders(world, BUSY_NODE)]).toMatchObject([[{ kind: "restored" }], 3]);
});

test.each([
  [1, BACKUP_EPOCH_MAX + 1, "too high"],
  [PAST_HALF, EPOCH_MAX - 100, "too high"],
  [EPOCH_MAX - 1, 1, "none is left"],
])("an ensemble after epoch %i refuses a backup of epoch %i", (own, epoch, reason) => {
  const world = new OldEnsemble(filesOf(own));
  const outcomes = restore(world, epoch);
  world.until(() => outcomes.length > 0);
  expect(outcomes).toEqual([{ kind: "refused", reason: expect.stringContaining(reason) }]);
});

test("no member stores the epoch after the last, and each says that none is left", () => {
  const world = new OldEnsemble(filesOf(EPOCH_MAX - 1));
  const reasons = () => world.hosts.map(({ actor }) => actor?.monitor.status().waiting?.name);
  for (let start = 0; start < 2; start++) {
    for (const { name } of world.hosts) world.ensemble.crash(name);
    world.ensemble.start();
    world.until(() => reasons().every((name) => name === "noEpochLeft"));
    expect(world.hosts.map(({ actor }) => actor.epochs.accepted)).toEqual([EPOCH_MAX, EPOCH_MAX, EPOCH_MAX]);
  }
});
