/** Measures the CPU time of the linearizability checkers. */
import { Prng } from "../../../core/base/prng.ts";
import type { AnyModel } from "../../../check/models/table.ts";
import type { History, Operation, RegisterInput, RegisterOutput } from "../../../check/index.ts";
import { findOrder, verifyOrder } from "../../../check/index.ts";

export interface Size {
  readonly operations: number;
  readonly keys: number;
  readonly clients: number;
}

const VALUES = 100;

type Call = {
  -readonly [Name in keyof Operation<RegisterInput, RegisterOutput>]: Operation<RegisterInput, RegisterOutput>[Name];
};

/** A linearizable history of clients that are always busy: half reads, and the rest writes and compare-and-set. */
export function busyRegisters(
  seed: number,
  { operations, keys, clients }: Size,
): Operation<RegisterInput, RegisterOutput>[] {
  const prng = new Prng(seed);
  const states = new Map<unknown, number>();
  const all: Call[] = [];
  const waiting = new Map<number, Call>();
  for (let now = 1; all.length < operations || waiting.size > 0; now++) {
    const client = prng.below(clients);
    const call = waiting.get(client);
    if (call === undefined) {
      if (all.length === operations) continue;
      const fresh: Call = { process: client, called: now, returned: Infinity, input: drawInput(prng, keys) };
      waiting.set(client, fresh);
      all.push(fresh);
    } else if (call.order === undefined) {
      call.order = now;
      call.output = apply(states, call.input);
    } else {
      call.returned = now;
      waiting.delete(client);
    }
  }
  return all;
}

/** CPU milliseconds of the first repetition, before the JIT has warmed up, and of the median one. */
export interface Timing {
  readonly first: number;
  readonly median: number;
}

export function time(repeats: number, work: () => void): Timing {
  const all = Array.from({ length: repeats }, () => {
    const { user, system } = process.cpuUsage();
    work();
    const spent = process.cpuUsage({ user, system });
    return (spent.user + spent.system) / 1000;
  });
  const [first = 0] = all;
  const median = [...all].sort((a, b) => a - b)[repeats >> 1] ?? 0;
  return { first, median };
}

export function timeBoth(
  history: History,
  model: AnyModel,
  repeats: number,
): { readonly search: Timing; readonly witness: Timing } {
  return {
    search: time(repeats, () => expectLinearizable(findOrder(history, model).kind)),
    witness: time(repeats, () => expectLinearizable(verifyOrder(history, model).kind)),
  };
}

function expectLinearizable(kind: string): void {
  if (kind !== "linearizable") throw new Error(`a right history is ${kind}`);
}

function drawInput(prng: Prng, keys: number): RegisterInput {
  const key = prng.below(keys);
  const roll = prng.below(10);
  if (roll < 5) return { f: "read", key };
  if (roll < 8) return { f: "write", key, value: prng.below(VALUES) };
  return { f: "cas", key, value: [prng.below(VALUES), prng.below(VALUES)] };
}

function apply(states: Map<unknown, number>, input: RegisterInput): RegisterOutput | undefined {
  const state = states.get(input.key) ?? null;
  if (input.f === "read") return state;
  if (input.f === "write") {
    states.set(input.key, input.value as number);
    return undefined;
  }
  const [from, to] = input.value;
  if (from === state) states.set(input.key, to as number);
  return from === state;
}
