/**
 * Cross-checks the two linearizability checkers, which share only the model: the search (`findOrder`) looks for an
 * order, and the witness checker (`verifyOrder`) verifies a claimed one. A claimed order can be wrong although another
 * is right, so they are compared in two ways:
 *
 * - **with log**: every reply also lists the writes before it. Then only one order can explain all replies, and the
 *   verdicts must be equal.
 * - **all orders**: histories are so short that the witness checker can try every order. The search must find one
 *   exactly if the witness checker accepts one.
 *
 * In both, the witness checker must accept any order that the search finds.
 */
import { Prng } from "../../../core/base/prng.ts";
import type { Model, Operation } from "../../../check/index.ts";
import { findOrder, verifyOrder } from "../../../check/index.ts";
import type { Fault, Recorded } from "./system.ts";
import { FAULTS, run } from "./system.ts";
import type { Workload } from "./workloads.ts";
import { WORKLOADS } from "./workloads.ts";

export const WAYS = ["with log", "all orders"] as const;
export type Way = (typeof WAYS)[number];

export interface Outcome {
  readonly workload: string;
  readonly way: Way;
  readonly fault: Fault;
  readonly linearizable: boolean;
  /** What the checkers disagree about. */
  readonly disagreement: string | undefined;
}

/** Each seed is one history. Consecutive seeds differ in workload, way and fault. */
export function compareCheckers(seed: number): Outcome {
  const names = Object.keys(WORKLOADS);
  const name = names[seed % names.length]!;
  const way = WAYS[Math.floor(seed / names.length) % WAYS.length]!;
  const prng = new Prng(seed);
  const fault = FAULTS[prng.below(FAULTS.length)]!;
  const workload = WORKLOADS[name]!;
  const verdicts = way === "with log" ? compareWithLog(workload, prng, fault) : compareAllOrders(workload, prng, fault);
  return { workload: name, way, fault, ...verdicts };
}

type Verdicts = Pick<Outcome, "linearizable" | "disagreement">;

function compareWithLog(workload: Workload, prng: Prng, fault: Fault): Verdicts {
  const size = { operations: 4 + prng.below(40), clients: 2 + prng.below(5) };
  const recorded = run(workload, prng, fault, { ...size, faulty: 4, silent: 8 + prng.below(8) });
  const model = withLog(workload);
  const operations = withClaimedOrder(recorded, workload);
  const search = findOrder({ operations }, model);
  const witness = verifyOrder({ operations }, model);
  if (search.kind !== witness.kind) {
    const disagreement = `the search says ${search.kind}, the witness ${witness.kind}`;
    return { linearizable: search.kind === "linearizable", disagreement };
  }
  if (search.kind !== "linearizable") return { linearizable: false, disagreement: undefined };
  return { linearizable: true, disagreement: objection(search.order, operations, model) };
}

function compareAllOrders(workload: Workload, prng: Prng, fault: Fault): Verdicts {
  const size = { operations: 4 + prng.below(3), clients: 2 + prng.below(2) };
  const operations = run(workload, prng, fault, { ...size, faulty: 2, silent: 2 + prng.below(6) });
  const search = findOrder({ operations }, workload.model);
  if (search.kind === "linearizable") {
    return { linearizable: true, disagreement: objection(search.order, operations, workload.whole) };
  }
  for (const order of ordersOf(operations)) {
    if (objection(order, operations, workload.whole) !== undefined) continue;
    const found = order.map((one) => operations.findIndex((other) => other === one)).join();
    return { linearizable: false, disagreement: `the search says ${search.kind}, the witness accepts ${found}` };
  }
  return { linearizable: false, disagreement: undefined };
}

/** The witness checker's objection to an order, if any. The order may omit operations without a reply. */
function objection(
  order: readonly Operation[],
  operations: readonly Operation[],
  model: Model<unknown, unknown, unknown>,
): string | undefined {
  const places = new Map(order.map((operation, place) => [operation, place]));
  // Leave out the omitted operations, or it would search for their places.
  const happened = operations.filter((operation) => places.has(operation) || operation.returned !== Infinity);
  const claimed = happened.map((operation) => ({ ...operation, order: places.get(operation) }));
  const verdict = verifyOrder({ operations: claimed }, model);
  return verdict.kind === "violation" ? verdict.explanation : undefined;
}

/**
 * Every order of all answered operations and any subset of the others. Orders that real time plainly forbids are
 * skipped: there are too many, and the way "with log" shows that the witness checker rejects them.
 */
function* ordersOf(operations: readonly Operation[]): Generator<readonly Operation[]> {
  const deadline = Math.min(...operations.map(({ returned }) => returned));
  if (deadline === Infinity) yield [];
  for (const [index, first] of operations.entries()) {
    if (first.called > deadline) continue;
    for (const rest of ordersOf(operations.toSpliced(index, 1))) yield [first, ...rest];
  }
}

interface Numbered {
  readonly id: number;
  readonly input: unknown;
}
interface ReplyWithLog {
  readonly answer: unknown;
  /** The writes before it. */
  readonly log: string;
}

/** The same model, with the whole log in every reply. */
function withLog(workload: Workload): Model<{ readonly state: unknown; readonly log: string }, Numbered, ReplyWithLog> {
  const model = workload.whole;
  return {
    init: () => ({ state: model.init(), log: "" }),
    step(before, { id, input }, output) {
      if (output !== undefined && output.log !== before.log) return undefined;
      const state = model.step(before.state, input, output?.answer);
      if (state === undefined) return undefined;
      const reply = output === undefined ? workload.answer(before.state, input) : output.answer;
      return model.isRead!(input, reply) ? before : { state, log: `${before.log} ${id}` };
    },
    keyOf: ({ log }) => log,
    isRead: ({ input }, output) => model.isRead!(input, output?.answer),
  };
}

/**
 * Gives each operation the place that its reply's log claims. Unanswered ones get theirs from the logs of other
 * replies.
 */
function withClaimedOrder(recorded: readonly Recorded[], { whole }: Workload): Operation<Numbered, ReplyWithLog>[] {
  let longest: readonly number[] = [];
  for (const { seen = [] } of recorded) if (seen.length > longest.length) longest = seen;
  return recorded.map(({ id, input, output, seen, ...when }) => {
    if (when.returned === Infinity || seen === undefined) {
      const place = longest.indexOf(id);
      return { ...when, input: { id, input }, order: place < 0 ? undefined : place + 1 };
    }
    const log = seen.map((write) => ` ${write}`).join("");
    const order = seen.length + (whole.isRead!(input, output) ? 0 : 1);
    return { ...when, input: { id, input }, output: { answer: output, log }, order };
  });
}
