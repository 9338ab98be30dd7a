/** Requests, watches and restarts while the counters of old nodes pass their ends. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { create, getChildren2, getData, remove, setACL, setData, sync } from "../../core/client/operations.ts";
import { multi } from "../../core/client/transactions.ts";
import { OPEN_ACL_UNSAFE } from "../../core/protocol/data.ts";
import { COUNTERS, oldData } from "../support/old-data.ts";
import { sized } from "../support/size.ts";
import { OldEnsemble } from "./old-ensemble.ts";

const RUNS = { numRuns: sized(40, 400), seed: Number(process.env["CI_SEED"] ?? 1) };
const PATHS = Object.keys(COUNTERS);
const PARENT = "/sequence-max";
const FULL = 2 ** 31 - 1;

/** There are 2^32 - 1 versions, and the one that is left out would read as -1. */
const versionOf = (writes) => (writes % (2 ** 32 - 1)) | 0;

/** Counts without any end, and derives from that what clients see. */
class Model {
  nodes = {};
  /** The watch events that are due, and the ends that were passed. */
  events = new Set<string>();
  passed = new Set();

  constructor(left) {
    const before = (end) => (end === undefined ? 0 : (end >>> 0) - left);
    for (const [path, { version, aversion, creates }] of Object.entries(COUNTERS))
      this.nodes[path] = { setData: before(version), setACL: before(aversion), creates: before(creates), children: [] };
  }

  statOf(path) {
    const node = this.nodes[path];
    const cversion = (2 * Math.min(node.creates, FULL) - node.children.length) | 0;
    return { version: versionOf(node.setData), aversion: versionOf(node.setACL), cversion };
  }

  /** The operation for a drawn request, and its right answer. */
  request(drawn) {
    if (!Array.isArray(drawn)) {
      const { write, error, result } = this.#write(drawn, "alone");
      return { operation: ALONE[write.type](write), answer: { error, value: result?.stat ?? result?.path } };
    }
    const before = structuredClone(this);
    const parts = drawn.map((part) => this.#write(part, "in a multi"));
    const error = parts.find((part) => part.error)?.error;
    if (error) Object.assign(this, before);
    const value = error ? undefined : parts.map(({ result }) => result);
    return { operation: multi(parts.map(({ write }) => write)), answer: { error, value } };
  }

  #write(drawn, how) {
    if (drawn.type === "create") return this.#create(drawn, how);
    return drawn.type === "delete" ? this.#delete(drawn) : this.#versioned(drawn, how);
  }

  #versioned({ type, path, condition }, how) {
    const writes = this.nodes[path][type === "check" ? "setData" : type];
    const version = { any: -1, current: versionOf(writes), stale: versionOf(writes - 1) }[condition];
    const write = { type, path, version, ...(type === "setData" && { data: "" }) };
    if (condition === "stale") return { write, error: "BADVERSION" };
    if (type === "check") return { write, result: {} };
    this.nodes[path][type]++;
    if ([FULL, -2].includes(versionOf(writes))) this.passed.add(`${path} ${how}`);
    if (type === "setData") this.events.add(`nodeDataChanged ${path}`);
    return { write, result: { stat: this.statOf(path) } };
  }

  #create({ name, mode }, how) {
    const parent = this.nodes[PARENT];
    const write = { type: "create", path: `${PARENT}/${name}`, mode };
    const child = mode === "persistent" ? name : `${name}${Math.min(parent.creates, FULL)}`;
    if (parent.children.includes(child)) return { write, error: "NODEEXISTS" };
    if (parent.creates >= FULL) this.passed.add(`${PARENT} ${how}`);
    parent.creates++;
    parent.children.push(child);
    this.events.add(`nodeChildrenChanged ${PARENT}`);
    return { write, result: { path: `${PARENT}/${child}` } };
  }

  #delete({ index }) {
    const [child] = this.nodes[PARENT].children.splice(index, 1);
    const write = { type: "delete", path: `${PARENT}/${child ?? "missing"}` };
    if (child === undefined) return { write, error: "NONODE" };
    this.events.add(`nodeChildrenChanged ${PARENT}`);
    return { write, result: {} };
  }

  restoreWatches() {
    if (this.nodes[PARENT].creates < FULL) return;
    if (!this.events.has(`nodeChildrenChanged ${PARENT}`)) this.passed.add("a watch fires without a change");
    this.events.add(`nodeChildrenChanged ${PARENT}`);
  }
}

const ALONE = {
  setData: ({ path, data, version }) => setData(path, data, version),
  setACL: ({ path, version }) => setACL(path, OPEN_ACL_UNSAFE, version),
  create: ({ path, mode }) => create(path, null, { mode }),
  delete: ({ path }) => remove(path),
};

/** Each takes all members down. */
const OUTAGES = {
  stop: (world, { name }) => world.ensemble.stop(name),
  kill: (world, { name }) => world.ensemble.crash(name),
  "power loss": (world, { name }) => world.ensemble.crash(name, "nothing"),
  "lost volume": (world, host) => (host === world.hosts[0] ? world.empty(host) : world.ensemble.crash(host.name)),
};

const oneOf = fc.constantFrom;
const condition = oneOf("current", "current", "any", "any", "stale");
const ofData = fc.record({ type: oneOf("setData"), path: oneOf("/version-max", "/version-any"), condition });
const ofAcl = fc.record({ type: oneOf("setACL"), path: oneOf("/aversion-max", "/aversion-any"), condition });
const mode = oneOf("persistent", "persistent_sequential");
const ofChild = fc.oneof(
  fc.record({ type: oneOf("create"), name: oneOf("a", "b", "c"), mode }),
  fc.record({ type: oneOf("delete"), index: fc.nat(1) }),
);
const check = ofData.map((write) => ({ ...write, type: "check" }));
const ofMulti = fc.array(fc.oneof(ofData, ofData, ofChild, check), { minLength: 1, maxLength: 4 });
const round = fc.record({
  outage: oneOf(undefined, ...Object.keys(OUTAGES)),
  requests: fc.array(fc.oneof(ofData, ofAcl, ofChild, ofMulti, ofMulti), { maxLength: 16, size: "max" }),
});
const plan = fc.record({
  seed: fc.nat(),
  left: fc.integer({ min: 1, max: 3 }),
  snapCount: oneOf(100_000, 6),
  rounds: fc.array(round, { minLength: 3, maxLength: 6 }),
});

function run({ seed, left, snapCount, rounds }) {
  const world = new OldEnsemble(oldData({ left }).files, seed, { snapCount });
  const model = new Model(left);
  const writer = world.client("writer");
  const watcher = world.client("watcher");
  const listener = () => {};
  const watches = PATHS.flatMap((path) => [getData(path, listener), getChildren2(path, listener)]);
  for (const { outage, requests } of rounds) {
    world.pipeline(watcher, watches);
    if (outage !== undefined) {
      for (const host of world.hosts) OUTAGES[outage](world, host);
      world.until(() => world.hosts.every(({ running }) => !running));
      // After a power loss, a client notices nothing until it sends.
      for (const one of [writer, watcher]) one.ask(sync("/"));
      world.until(() => [writer, watcher].every(({ client }) => client.state !== "connected"));
      world.ensemble.partition([[watcher.name], world.ensemble.names]);
      world.start();
    }

    const predicted = requests.map((request) => model.request(request));
    const operations = predicted.map(({ operation }) => operation);
    expect(world.pipeline(writer, operations)).toMatchObject(predicted.map(({ answer }) => answer));
    world.ensemble.until(() => false, 100);
    expectTrees(world, model);

    world.ensemble.heal();
    if (outage !== undefined) model.restoreWatches();
    world.pipeline(watcher, [sync("/")]);
    const events = watcher.events.splice(0).map(({ type, path }) => `${type} ${path}`);
    expect(events.sort()).toEqual([...model.events].sort());
    model.events.clear();
  }
  return model.passed;
}

function expectTrees(world, model) {
  const trees = world.hosts.map(({ actor }) => actor.database.tree);
  for (const tree of trees) {
    for (const path of PATHS) expect(tree.stat(tree.find(path))).toMatchObject(model.statOf(path));
    expect(tree.children(tree.find(PARENT)).toSorted()).toEqual(model.nodes[PARENT].children.toSorted());
    expect(tree.treeDigest.to53()).toBe(trees[0].treeDigest.to53());
  }
}

test("old nodes answer as the model does, while their counters pass their ends", async () => {
  const passed = new Set();
  const property = fc.property(plan, (given) => run(given).forEach((end) => passed.add(end)));
  await fc.assert(property, RUNS);
  const alone = PATHS.map((path) => `${path} alone`);
  const inMultis = ["/version-max", "/version-any", PARENT].map((path) => `${path} in a multi`);
  expect(passed).toEqual(new Set([...alone, ...inMultis, "a watch fires without a change"]));
});
