/** The search's pruning loses no valid order, and its limits hold. */
import { expect, test } from "vitest";
import { Prng } from "../../core/base/prng.ts";
import type { AnyModel } from "../../check/models/table.ts";
import type { Operation, RegisterInput, RegisterOutput } from "../../check/index.ts";
import { findOrder, register, verifyOrder } from "../../check/index.ts";
import { compareCheckers } from "../campaigns/agreement/agreement.ts";
import { busyRegisters } from "../campaigns/agreement/speed.ts";
import { FAULTS, run } from "../campaigns/agreement/system.ts";
import { WORKLOADS } from "../campaigns/agreement/workloads.ts";

const HISTORIES = 3000;

test("the search for a linearization and the check of a given order agree on random histories", () => {
  const outcomes = Array.from({ length: HISTORIES }, (_, seed) => ({ seed, ...compareCheckers(seed) }));
  expect(outcomes.filter(({ disagreement }) => disagreement !== undefined)).toEqual([]);
  // A system without a bug passes, and each bug is detected.
  expect(outcomes.filter(({ fault, linearizable }) => fault === "none" && !linearizable)).toEqual([]);
  for (const fault of FAULTS.slice(1)) {
    expect(outcomes.filter((one) => one.fault === fault && !one.linearizable).length, fault).toBeGreaterThan(50);
  }
});

test("the search for a linearization agrees with a brute-force search", () => {
  for (let seed = 0; seed < 500; seed++) {
    for (const [name, workload] of Object.entries(WORKLOADS)) {
      const prng = new Prng(seed);
      const shape = { operations: 6 + prng.below(8), clients: 2 + prng.below(5), faulty: 4, silent: 2 + prng.below(5) };
      const operations = run(workload, prng, FAULTS[seed % FAULTS.length]!, shape);
      const verdict = findOrder({ operations }, workload.model);
      expect(verdict.kind === "linearizable", `${name}, seed ${seed}`).toBe(hasOrder(operations, workload.whole));
    }
  }
});

test("10,000 operations on 100 keys by 20 clients get the right verdict, with or without one wrong result", () => {
  const operations = busyRegisters(1, { operations: 10_000, keys: 100, clients: 20 });
  expect(findOrder({ operations }, register).kind).toBe("linearizable");
  expect(verifyOrder({ operations }, register).kind).toBe("linearizable");
  const wrong = operations.findLastIndex(({ input }) => input.f === "read");
  const changed = operations.with(wrong, { ...operations[wrong]!, output: "no client wrote this" });
  expect(findOrder({ operations: changed }, register)).toMatchObject({ kind: "violation", operation: changed[wrong] });
  expect(verifyOrder({ operations: changed }, register)).toMatchObject({
    kind: "violation",
    operation: changed[wrong],
  });
});

test("a very long history does not overflow the stack", () => {
  const operations: Operation<RegisterInput, RegisterOutput>[] = [];
  for (let i = 0; i < 200_000; i++) {
    operations.push({ process: 1, called: 2 * i, returned: 2 * i + 1, input: { f: "write", value: i } });
  }
  expect(findOrder({ operations }, register).kind).toBe("linearizable");
});

test("the linearizability search is undecided when it reaches its step limit", () => {
  // No write explains the read, so every order of the writes has to be tried.
  const writes = Array.from({ length: 24 }, (_, value) => write(value, 0, 100));
  const operations = [
    ...writes,
    { process: "bob", called: 0, returned: 100, input: { f: "read" } as const, output: 99 },
  ];
  const verdict = findOrder({ operations }, register, { steps: 50_000 });
  expect(verdict.kind).toBe("undecided");
  expect(verdict.kind === "undecided" && verdict.steps).toBeLessThan(60_000);
});

test("a violation in one independent part of a history is found although another exceeds the step limit", () => {
  const hard = Array.from({ length: 24 }, (_, value) => write(value, 0, 100, "hard"));
  const unexplained = {
    process: "bob",
    called: 0,
    returned: 100,
    input: { f: "read", key: "hard" } as const,
    output: 99,
  };
  const easy = { process: "eve", called: 0, returned: 1, input: { f: "read", key: "easy" } as const, output: 7 };
  const verdict = findOrder({ operations: [...hard, unexplained, easy] }, register, { steps: 1_000_000 });
  expect(verdict).toMatchObject({ kind: "violation", operation: easy });
});

test("many identical writes of unknown outcome do not make the search take exponential time", () => {
  const silent = Array.from({ length: 200 }, (_, i) => write(i % 2, i, Infinity));
  const reads = Array.from({ length: 200 }, (_, i) => {
    return { process: "bob", called: 200 + 2 * i, returned: 201 + 2 * i, input: { f: "read" } as const, output: i % 2 };
  });
  expect(findOrder({ operations: [...silent, ...reads] }, register, { steps: 100_000 }).kind).toBe("linearizable");
  // One more change than the writes can explain.
  const more = [...silent.slice(1), ...reads];
  expect(findOrder({ operations: more }, register, { steps: 1_000_000 }).kind).toBe("violation");
});

function write(
  value: number,
  called: number,
  returned: number,
  key?: string,
): Operation<RegisterInput, RegisterOutput> {
  return {
    process: `${value} ${called}`,
    called,
    returned,
    input: { f: "write", value, ...(key === undefined ? {} : { key }) },
  };
}

test("a history of 1,000 ZooKeeper operations, an eighth of them unanswered, is found linearizable", () => {
  const shape = { operations: 1000, clients: 10, faulty: 1, silent: 8 };
  const operations = run(WORKLOADS["zookeeper"]!, new Prng(5), "none", shape);
  expect(findOrder({ operations }, WORKLOADS["zookeeper"]!.model, { steps: 1_000_000 }).kind).toBe("linearizable");
});

/** A brute-force search, with a visited set and no other pruning. */
function hasOrder(operations: readonly Operation[], model: AnyModel): boolean {
  const seen = new Set<string>();
  const keyOf = (state: unknown): string =>
    JSON.stringify(model.keyOf?.(state) ?? (state instanceof Map ? Object.fromEntries(state) : state));
  const from = (left: readonly Operation[], state: unknown): boolean => {
    const deadline = Math.min(...left.map(({ returned }) => returned));
    if (deadline === Infinity) return true;
    const here = `${left.map((one) => operations.indexOf(one)).join()} ${keyOf(state)}`;
    if (seen.has(here)) return false;
    seen.add(here);
    return left.some((one, index) => {
      if (one.called > deadline) return false;
      const after = model.step(state, one.input, one.output);
      return after !== undefined && from(left.toSpliced(index, 1), after);
    });
  };
  return from(operations, model.init());
}
