// Finds and shrinks a missing sync under generated faults. Run: node examples/primary-backup/simulated.test.js
/** @import { Operation, RegisterInput, RegisterOutput } from "vivarium/check" */
/** @import { Simulation } from "vivarium/testing/fast-check" */
/** @import { Replica, Reply, Request } from "./actors.js" */
import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { findOrder, register } from "vivarium/check";
import { formatFault, Simulator } from "vivarium/sim";
import { simulations } from "vivarium/testing/fast-check";
import { backup, client, primary, TIMEOUT } from "./actors.js";

const ADDRESSES = { primary: "primary:7000", backup: "backup:7000" };
const WITHIN = 10 * TIMEOUT;
const worlds = simulations({ hosts: ["primary", "backup"], within: WITHIN });

/** @param {Simulation} simulation */
function simulatorOf(simulation) {
  return new Simulator({
    ...simulation,
    onExit(host, exit) {
      if (exit.kind === "threw") throw exit.error;
      if (exit.kind === "halted") assert.fail(`${host.name} has halted: ${exit.reason}`);
    },
  });
}

/**
 * Adds the replicas, and returns the check of their invariant.
 * @param {Simulator} world
 * @param {{ skipsSync: boolean }} bugs
 */
function addReplicas(world, bugs) {
  /** @type {{ primary?: Replica, backup?: Replica }} The actors of the latest starts. */
  const replicas = {};
  /** @type {(name: "primary" | "backup", create: () => Replica) => void} */
  const serve = (name, create) => {
    const boot = () => (replicas[name] = create());
    world.addHost({ name, boot, listens: [{ address: ADDRESSES[name], port: "client" }] }).start();
  };
  serve("primary", () => primary(ADDRESSES.backup));
  serve("backup", () => backup(bugs));
  return () => {
    const limit = replicas.primary?.version() ?? Infinity;
    assert.ok((replicas.backup?.version() ?? 0) <= limit, "the backup is ahead of the primary");
  };
}

/**
 * Adds a writer and a reader, and returns their history, which grows during the run.
 * @param {Simulator} world
 */
function addClients(world) {
  /** @type {Operation<RegisterInput, RegisterOutput>[]} */
  const operations = [];
  /** @type {(process: string, request: Request) => { request: Request, onReply: (reply: Reply) => void }} */
  const record = (process, request) => {
    const index = operations.length;
    const operation = { process, input: request, called: world.now, returned: Infinity };
    operations.push(operation);
    return {
      request,
      onReply: ({ value }) => (operations[index] = { ...operation, returned: world.now, output: value }),
    };
  };
  const write = () => record("writer", { f: "write", value: operations.length });
  const read = () => record("reader", { f: "read" });
  world.addHost({ name: "writer", boot: (seed) => client(seed, ADDRESSES, write) }).start();
  world.addHost({ name: "reader", boot: (seed) => client(seed, ADDRESSES, read) }).start();
  return operations;
}

/**
 * @param {Simulator} world
 * @param {{ skipsSync: boolean }} bugs
 */
function run(world, bugs) {
  const checkInvariant = addReplicas(world, bugs);
  const operations = addClients(world);
  const healedAt = 1000 * WITHIN; // world.now is in microseconds
  const end = world.run({
    until: 100 * WITHIN,
    when() {
      checkInvariant();
      return operations.some(
        ({ input, called, returned }) => input.f === "write" && called > healedAt && returned < Infinity,
      );
    },
  });
  assert.equal(end, "when", "no write has succeeded since the faults healed");
  const verdict = findOrder({ operations }, register);
  if (verdict.kind === "violation") assert.fail(verdict.explanation);
  assert.equal(verdict.kind, "linearizable");
}

/**
 * `onFailure` is called with each simulation that fails. The last one is the smallest.
 * @param {{ skipsSync: boolean }} bugs
 * @param {(simulation: Simulation, error: unknown) => void} [onFailure]
 */
function isCorrect(bugs, onFailure) {
  return fc.property(worlds, (simulation) => {
    try {
      run(simulatorOf(simulation), bugs);
    } catch (error) {
      onFailure?.(simulation, error);
      throw error;
    }
  });
}

await test("without the backup's sync, a write is lost", async () => {
  /** @type {{ simulation: Simulation, error: unknown }[]} */
  const failures = [];
  const property = isCorrect({ skipsSync: true }, (simulation, error) => failures.push({ simulation, error }));
  await assert.rejects(async () => fc.assert(property, { seed: 1, numRuns: 1000 }));
  const { simulation: shrunk, error } = failures[failures.length - 1];
  assert.ok(error instanceof Error);
  console.log(error.message);
  for (const fault of shrunk.faults) console.log(`fault: ${formatFault(fault)}`);

  const world = simulatorOf(shrunk);
  const { lines } = world.trace.record();
  assert.throws(() => run(world, { skipsSync: true }));
  const crash = lines.findIndex((line) => line.includes("loses power"));
  console.log(lines.slice(Math.max(0, crash - 10), crash + 20).join("\n"));
});

await test("with it, the register is linearizable", () => fc.assert(isCorrect({ skipsSync: false })));
