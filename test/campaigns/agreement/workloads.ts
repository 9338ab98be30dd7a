/** The workloads on which the two linearizability checkers are compared: random operations, and their correct replies. */
import { pick } from "../../../sim/base/random.ts";
import type { Prng } from "../../../core/base/prng.ts";
import type {
  MapInput,
  Model,
  NodeWrite,
  QueueInput,
  RegisterInput,
  ZooKeeperInput,
  ZooKeeperOutput,
} from "../../../check/index.ts";
import { map, queue, register, zookeeper } from "../../../check/index.ts";

export interface Workload<State = unknown, Whole = unknown, Input = unknown, Output = unknown> {
  readonly model: Model<State, Input, Output>;
  /** The same model without partitioning, since the partitioning is under test too. */
  readonly whole: Model<Whole, Input, Output>;
  draw(prng: Prng): Input;
  answer(state: Whole, input: Input): Output | undefined;
}

/** Few values, keys and names, so that operations conflict. */
const VALUES = 2;
const KEYS = ["x", "x", "x", "y"];
const DIRECTORIES = ["/d", "/e"];
const PATHS = ["/d", "/d/a", "/d/b", "/e/a"];
const SESSIONS = ["s1", "s2"];
const ERRORS = ["NONODE", "NODEEXISTS", "BADVERSION", "NOTEMPTY", "NOCHILDRENFOREPHEMERALS", "SESSIONEXPIRED"];
/** An upper bound for versions and sequence numbers. */
const COUNT_MAX = 100;

export const WORKLOADS: Readonly<Record<string, Workload>> = {
  register: perKey({
    model: register,
    draw(prng): RegisterInput {
      const key = pick(prng, KEYS);
      const roll = prng.below(10);
      if (roll < 4) return { f: "read", key };
      if (roll < 7) return { f: "write", key, value: prng.below(VALUES) };
      return { f: "cas", key, value: [prng.below(VALUES), prng.below(VALUES)] };
    },
    answer: (state, input) => (input.f === "read" ? state : input.f === "cas" ? state === input.value[0] : undefined),
  }),
  map: perKey({
    model: map,
    draw(prng): MapInput {
      const key = pick(prng, KEYS);
      const roll = prng.below(10);
      if (roll < 5) return { f: roll < 4 ? "get" : "delete", key };
      return { f: roll < 7 ? "put" : "append", key, value: String(prng.below(VALUES)) };
    },
    answer: (state, { f }) => (f === "get" ? state : undefined),
  }),
  queue: perKey({
    model: queue,
    draw(prng): QueueInput {
      const key = pick(prng, KEYS);
      return prng.chance(1, 2) ? { f: "enqueue", key, value: prng.below(VALUES) } : { f: "dequeue", key };
    },
    answer: (state, { f }) => (f === "dequeue" ? (state[0] ?? null) : undefined),
  }),
  zookeeper: workload({
    model: zookeeper,
    whole: { ...zookeeper, partition: (operations) => [{ name: "", operations }] },
    draw: drawNodeOperation,
    answer(state, input) {
      for (const output of nodeAnswers(input)) if (zookeeper.step(state, input, output) !== undefined) return output;
      throw new Error(`nothing is right for ${JSON.stringify(input)}`);
    },
  }),
};

function workload<State, Whole, Input, Output>(specific: Workload<State, Whole, Input, Output>): Workload {
  return specific as Workload;
}

/** Builds a workload over several keys from the model of one key. */
function perKey<State, Input extends { readonly key?: string | number }, Output>(one: {
  readonly model: Model<State, Input, Output>;
  draw(prng: Prng): Input;
  answer(state: State, input: Input): Output | undefined;
}): Workload {
  const { model } = one;
  type Whole = ReadonlyMap<unknown, State>;
  const stateOf = (whole: Whole, { key }: Input): State => whole.get(key) ?? model.init();
  const whole: Model<Whole, Input, Output> = {
    init: () => new Map(),
    step(before, input, output) {
      const state = model.step(stateOf(before, input), input, output);
      return state === undefined ? undefined : new Map(before).set(input.key, state);
    },
    isRead: (input, output) => model.isRead!(input, output),
  };
  return workload({
    model,
    whole,
    draw: (prng) => one.draw(prng),
    answer: (state: Whole, input) => one.answer(stateOf(state, input), input),
  });
}

export function drawNodeOperation(prng: Prng): ZooKeeperInput {
  const roll = prng.below(20);
  if (roll < 2) return { f: "getData", path: pick(prng, PATHS) };
  if (roll < 3) return { f: "closeSession", session: pick(prng, SESSIONS) };
  if (roll > 17) return { f: "multi", operations: [drawNodeWrite(prng), drawNodeWrite(prng)] };
  return drawNodeWrite(prng);
}

function drawNodeWrite(prng: Prng): NodeWrite {
  const path = pick(prng, PATHS);
  const version = prng.below(3) - 1;
  const roll = prng.below(20);
  if (roll < 4) return { f: "create", path: pick(prng, DIRECTORIES) };
  if (roll < 8) return { f: "create", path };
  if (roll < 10) return { f: "create", path: `${pick(prng, DIRECTORIES)}/n`, sequential: true };
  if (roll < 11) return { f: "create", path, session: pick(prng, SESSIONS) };
  if (roll < 16) return { f: "setData", path, data: String(prng.below(VALUES)), version };
  return { f: roll < 19 ? "delete" : "check", path, version };
}

/** Every possible reply to an operation. */
function* nodeAnswers(input: ZooKeeperInput): Generator<ZooKeeperOutput> {
  if (input.f === "multi") {
    yield {};
    for (const failed of input.operations.keys()) for (const error of ERRORS) yield { error, failed };
    return;
  }
  for (const error of ERRORS.slice(0, -1)) yield { error };
  if (input.f === "create" && input.sequential === true) {
    for (let n = 0; n < COUNT_MAX; n++) yield { path: `${input.path}${String(n).padStart(10, "0")}` };
  } else if (input.f === "setData") for (let version = 0; version < COUNT_MAX; version++) yield { version };
  else if (input.f === "getData") {
    for (const data of ["", "0", "1", "2"]) {
      for (let version = 0; version < COUNT_MAX; version++) yield { version, data };
    }
  } else yield {};
  yield { error: "SESSIONEXPIRED" };
}
