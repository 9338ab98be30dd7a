// Finds and shrinks an early reply under crashes and partitions. Run: node examples/primary-backup/simulated.test.js
import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { Simulator } from "vivarium/sim";
import { replica, writer } from "./actors.js";

const REPLICAS = ["primary", "backup"];
const time = fc.nat(50);
const duration = fc.integer({ min: 1, max: 50 });
const crash = fc
  .tuple(fc.constantFrom(...REPLICAS), duration)
  .map(([host, down]) => ({ kind: "crash", host, down, power: "nothing" }));
const partition = duration.map((lasts) => ({ kind: "partition", groups: [["primary"], ["backup"]], lasts }));
const scheduled = fc.record({ when: fc.record({ at: time }), fault: fc.oneof(crash, partition) });
const plans = fc.record({ seed: fc.nat(), writeTimes: fc.array(time, { minLength: 1 }), faults: fc.array(scheduled) });

/** Asserts that each acknowledged key is on both disks. */
function run({ seed, writeTimes, faults }, repliesEarly) {
  const stored = [];
  function onExit(host, exit) {
    if (exit.kind === "threw") throw exit.error;
    if (exit.reason === "stored") stored.push(host.name);
  }
  const world = new Simulator({ seed, faults, onExit });
  const serve = (name, boot) => world.addHost({ name, boot, listens: [{ address: `${name}:7000`, port: "client" }] });
  serve("backup", () => replica()).start();
  serve("primary", () => replica({ backup: "backup:7000", repliesEarly })).start();
  for (const [i, at] of writeTimes.entries()) {
    const key = `key${i}`;
    world.at(at, () => world.addHost({ name: key, boot: () => writer("primary:7000", key) }).start());
  }
  world.run({ until: 20_000 });

  if (faults.length === 0) assert.equal(stored.length, writeTimes.length, "without faults, every write succeeds");
  for (const name of REPLICAS) {
    const files = world.host(name).disk.names();
    for (const key of stored)
      assert.ok(files.includes(`data/keys/${key}`), `${key} was acknowledged, but the ${name} lacks it`);
  }
}

const losesNoKey = ({ repliesEarly }) => fc.property(plans, (plan) => run(plan, repliesEarly));

await test("an early reply loses a key", () => {
  const { failed, errorInstance, counterexample } = fc.check(losesNoKey({ repliesEarly: true }), { seed: 1 });
  assert.ok(failed);
  console.log(`${errorInstance.message}\n${JSON.stringify(counterexample[0])}`);
});

await test("a reply after the backup's loses none", () => fc.assert(losesNoKey({ repliesEarly: false })));
