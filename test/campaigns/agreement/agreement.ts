/**
 * Two checkers that share nothing but the model must come to the same verdict. A claimed order can be wrong where another
 * one would do, so what "the same" means needs care. It is put to the test in two ways:
 *
 * - **told**: every answer also says which writes it stands upon, as if a reply carried the whole log. Then there is only
 *   one order that can explain all answers, the one they tell, and the verdicts must be equal.
 * - **all**: histories are so short that the witness can be asked about every order there is. The search must find one
 *   exactly if the witness accepts one.
 *
 * In both, an order that the search found must satisfy the witness.
 */
import { Prng } from "../../../core/base/prng.ts";
import type { Model, Operation } from "../../../check/index.ts";
import { findOrder, verifyOrder } from "../../../check/index.ts";
import type { Fault, Told } from "./system.ts";
import { FAULTS, run } from "./system.ts";
import type { Workload } from "./workloads.ts";
import { WORKLOADS } from "./workloads.ts";

export const WAYS = ["told", "all"] as const;
export type Way = (typeof WAYS)[number];

export interface Outcome {
  readonly workload: string;
  readonly way: Way;
  readonly fault: Fault;
  readonly linearizable: boolean;
  /** What the checkers disagree about. */
  readonly disagreement: string | undefined;
}

/** Every seed is one history; neighbours differ in workload, way and fault. */
export function judge(seed: number): Outcome {
  const names = Object.keys(WORKLOADS);
  const name = names[seed % names.length]!;
  const way = WAYS[Math.floor(seed / names.length) % WAYS.length]!;
  const prng = new Prng(seed);
  const fault = FAULTS[prng.below(FAULTS.length)]!;
  const workload = WORKLOADS[name]!;
  const judged = way === "told" ? judgeTold(workload, prng, fault) : judgeAll(workload, prng, fault);
  return { workload: name, way, fault, ...judged };
}

type Judged = Pick<Outcome, "linearizable" | "disagreement">;

function judgeTold(workload: Workload, prng: Prng, fault: Fault): Judged {
  const size = { operations: 4 + prng.below(40), clients: 2 + prng.below(5) };
  const told = run(workload, prng, fault, { ...size, faulty: 4, silent: 8 + prng.below(8) });
  const model = telling(workload);
  const operations = claiming(told, workload);
  const search = findOrder({ operations }, model);
  const witness = verifyOrder({ operations }, model);
  if (search.kind !== witness.kind) {
    const disagreement = `the search says ${search.kind}, the witness ${witness.kind}`;
    return { linearizable: search.kind === "linearizable", disagreement };
  }
  if (search.kind !== "linearizable") return { linearizable: false, disagreement: undefined };
  return { linearizable: true, disagreement: objection(search.order, operations, model) };
}

function judgeAll(workload: Workload, prng: Prng, fault: Fault): Judged {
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

/** What the witness has to say against an order in which those may be missing that were not answered. */
function objection(
  order: readonly Operation[],
  operations: readonly Operation[],
  model: Model<unknown, unknown, unknown>,
): string | undefined {
  const places = new Map(order.map((operation, place) => [operation, place]));
  // Without the missing ones: it would search for places of theirs.
  const happened = operations.filter((operation) => places.has(operation) || operation.returned !== Infinity);
  const claimed = happened.map((operation) => ({ ...operation, order: places.get(operation) }));
  const verdict = verifyOrder({ operations: claimed }, model);
  return verdict.kind === "violation" ? verdict.explanation : undefined;
}

/**
 * Every order of all that were answered and any of the others, but for those that real time forbids at a glance: there are
 * too many, and the other way shows that the witness knows them.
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
interface Telling {
  readonly answer: unknown;
  /** The writes before it. */
  readonly log: string;
}

/** The same system, if every answer told the whole log. */
function telling(workload: Workload): Model<{ readonly state: unknown; readonly log: string }, Numbered, Telling> {
  const model = workload.whole;
  return {
    init: () => ({ state: model.init(), log: "" }),
    step(before, { id, input }, output) {
      if (output !== undefined && output.log !== before.log) return undefined;
      const state = model.step(before.state, input, output?.answer);
      if (state === undefined) return undefined;
      const said = output === undefined ? workload.answer(before.state, input) : output.answer;
      return model.isRead!(input, said) ? before : { state, log: `${before.log} ${id}` };
    },
    keyOf: ({ log }) => log,
    isRead: ({ input }, output) => model.isRead!(input, output?.answer),
  };
}

/** The places that the answers tell: those of silent operations are known from what others stood upon. */
function claiming(told: readonly Told[], { whole }: Workload): Operation<Numbered, Telling>[] {
  let longest: readonly number[] = [];
  for (const { seen = [] } of told) if (seen.length > longest.length) longest = seen;
  return told.map(({ id, input, output, seen, ...when }) => {
    if (when.returned === Infinity || seen === undefined) {
      const place = longest.indexOf(id);
      return { ...when, input: { id, input }, order: place < 0 ? undefined : place + 1 };
    }
    const log = seen.map((write) => ` ${write}`).join("");
    const order = seen.length + (whole.isRead!(input, output) ? 0 : 1);
    return { ...when, input: { id, input }, output: { answer: output, log }, order };
  });
}
