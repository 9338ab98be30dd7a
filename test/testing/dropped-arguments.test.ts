/** Neither the kit nor its client drops a misplaced argument in silence. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { faults, scenarios } from "../../testing/fast-check.ts";
import { exclusive, linearizable, simulate } from "../../testing/index.ts";
import { validateOptions } from "../../testing/simulate/options.ts";
import { warningsOf } from "../support/warnings.ts";

const once = (body) => simulate({ runs: 1, faults: [], shrinkFor: 0, strict: false }, body);

test("connect applies the options that follow the hosts", async () => {
  const timeouts = [];
  const body = async (world) => {
    const main = async (env) => {
      const zk = await env.connect(world.connectString, { sessionTimeout: 1000 });
      timeouts.push(zk.sessionTimeout);
    };
    world.process("app", main);
  };
  expect(await warningsOf(() => once(body))).toEqual([]);
  expect(new Set(timeouts)).toEqual(new Set([1000]));
});

const withClient = (use) => async (world) => use(await world.connect());
test.each([
  ['ignores the hosts "server1:2181/app"', (world) => world.connect("server1:2181/app")],
  ["connect ignores a number", (world) => world.connect(1000)],
  ["connect ignores its second argument", (world) => world.process("a", ({ connect }) => connect({}, { retry: true }))],
  ["world.process ignores a number", (world) => world.process("a", () => {}, 100)],
  ["exclusive takes a name", (world) => exclusive(world, { grace: 0 })],
  ["separates no hosts", (world) => world.partition([["server1", "server2"]], 100)],
  ["create2 ignores a Map", withClient((zk) => zk.create2("/a", "", new Map([["mode", "ephemeral"]])))],
])("a warning says: %s", async (text, body) => {
  expect(await warningsOf(() => once(body))).toEqual([expect.stringContaining(text)]);
});

test.each([
  ["enter() does not call a function", (world) => exclusive(world, "the lock").enter(() => {})],
  ["a list of hosts for each side", (world) => world.partition(["server1", "server2"], 100)],
])("an error says: %s", (text, body) => expect(once(body)).rejects.toThrow(text));

test("simulate warns of a number in place of its options", async () => {
  const warnings = await warningsOf(() => validateOptions(1000, () => {}, 3000, { name: "simulate", options: [] }));
  expect(warnings).toEqual([expect.stringContaining("simulate ignores a number")]);
});

test("the arbitraries refuse clients of the wrong type", () => {
  expect(() => faults({ clients: "ann" })).toThrow("clients must be a list");
  expect(() => scenarios({ clients: ["ann", "bob"] })).toThrow("clients must be a number");
});

test("faults ends with an error if its kinds give no fault", async () => {
  await expect(async () => fc.sample(faults({ clients: ["ann"], only: [] }), { seed: 1 })).rejects.toThrow(
    "no fault can be generated",
  );
});

test("world.connect applies the options that follow the hosts", () =>
  once(async (world) => {
    const zk = await world.connect(world.connectString, { sessionTimeout: 1000 });
    expect(zk.sessionTimeout).toBe(1000);
  }));

test("linearizable fails with an async model", async () => {
  const model = { init: () => 0, step: async () => undefined };
  const body = (world) => linearizable(world, "the counter", model)(1, async () => 3);
  await expect(once(body)).rejects.toThrow("the model's step returned a promise");
});

test("simulate warns of a third argument", async () => {
  const slip = () => simulate({ runs: 1, faults: [] }, (world) => world.connect(), { strict: true });
  expect(await warningsOf(slip)).toEqual([expect.stringContaining("simulate ignores a third argument")]);
});
