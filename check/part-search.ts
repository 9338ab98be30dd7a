/**
 * Searches for a linearization of one independent part of a history (Wing and Gong; Lowe): it places one candidate at
 * a time in the order, backtracks at a dead end, and never visits the same set of operations in the same state twice.
 * It is iterative, so no history overflows the stack, and it can be suspended and resumed.
 *
 * The candidates are the operations that were called before the first unplaced one returned. Three rules prune them
 * without losing an order:
 *
 * - A read that is valid in the current state is placed at once: it changes nothing, so placing it later cannot help.
 * - Operations with the same input are tried in only one order (twins.ts).
 * - An operation of unknown outcome is tried last, only directly before one that it affects, and at first only few in a
 * row.
 */
import { Configurations } from "./configurations.ts";
import type { Operation } from "./history.ts";
import type { Model, Part } from "./model.ts";
import { START, Timeline } from "./timeline.ts";
import { findTwins } from "./twins.ts";
import type { Violation } from "./verdict.ts";
import { describe, printable } from "./verdict.ts";
import { willAllocate } from "./memory.ts";

/** How many placed and how many pending operations a report shows. */
const LINES = 5;
/** A sentinel entry: the configuration is new, and nothing has been tried. */
const NEW = -1;
/**
 * A result rarely needs several unknown outcomes at once, and trying all their orders is the slowest part. So the
 * search first allows only few of them in a row.
 */
const IN_ROW_FIRST = 1;
const IN_ROW_GROWTH = 3;
/** A sentinel state. */
const IMPOSSIBLE = -1;

export class PartSearch<State, Input, Output> {
  readonly #model: Model<State, Input, Output>;
  readonly #name: string;
  readonly #outputsNarrow: boolean;
  /** Sorted by call, with the unanswered ones last. Unanswered reads constrain nothing, and are left out. */
  readonly #operations: readonly Operation<Input, Output>[];
  readonly #answered: number;
  readonly #reads: Uint8Array;
  readonly #timeline: Timeline;
  #configurations: Configurations;
  #twins: Int32Array | undefined;
  /** Every state that was reached, and its number by its key. */
  readonly #states: State[] = [];
  readonly #numbers: Map<unknown, number> = new Map();

  /** The placed operations in order, each with the previous state and deadline. */
  readonly #placed: Int32Array;
  readonly #statesBefore: Int32Array;
  readonly #deadlinesBefore: Int32Array;
  #depth = 0;
  #state = 0;
  /** The deadline: the unplaced operation that returns first. No operation called after that may come next. */
  #deadline = 0;
  /** The entry in the list of calls and returns at which the search continues. */
  #from = NEW;

  /** The limit on unknown outcomes in a row, and whether it has pruned anything. */
  #inRowMax = IN_ROW_FIRST;
  #hitLimit = false;

  /** The latest deadline that any order reached, and the first such order (a depth until the search backtracks). */
  #furthest = -1;
  #furthestDepth = 0;
  #furthestState = 0;
  #longest: Int32Array | undefined;
  steps = 0;

  constructor(
    model: Model<State, Input, Output>,
    { name, operations, before = [], outputsNarrow = false }: Part<Input, Output>,
  ) {
    willAllocate(2048 + 64 * operations.length);
    const isRead = ({ input, output }: Operation<Input, Output>): boolean => model.isRead?.(input, output) ?? false;
    const answered = operations.filter(({ returned }) => returned !== Infinity).sort(byCall);
    const unanswered = operations.filter((one) => one.returned === Infinity && !isRead(one)).sort(byCall);
    const all = [...answered, ...unanswered];
    this.#model = model;
    this.#name = name;
    this.#outputsNarrow = outputsNarrow;
    this.#operations = all;
    this.#answered = answered.length;
    this.#reads = Uint8Array.from(all, (one) => Number(!outputsNarrow && isRead(one)));
    this.#timeline = new Timeline(all, answered.length);
    this.#configurations = new Configurations(answered.length, unanswered.length);
    this.#placed = new Int32Array(all.length);
    this.#statesBefore = new Int32Array(all.length);
    this.#deadlinesBefore = new Int32Array(all.length);
    let state = model.init();
    for (const { input } of before) state = model.step(state, input, undefined) ?? state;
    this.#state = this.#numberOf(state);
  }

  /** Runs for about `steps` steps. True: there is an order; false: there is none; undefined: not known yet. */
  run(steps: number): boolean | undefined {
    const end = this.steps + steps;
    while (this.steps < end) {
      if (this.#from === NEW) {
        this.#placeReads();
        const first = this.#timeline.after(START);
        if (first === START) return true;
        this.#from = first;
        if (!this.#configurations.enter(this.#state, this.#inRow())) {
          if (!this.#goBack() && !this.#restartWithHigherLimit()) return false;
          continue;
        }
        this.#noteProgress();
      }
      if (this.#placeAnswered() || this.#placeUnanswered()) continue;
      if (!this.#goBack() && !this.#restartWithHigherLimit()) return false;
    }
    return undefined;
  }

  /** After `run` returned true: the operations that took effect, in order. */
  order(): Operation<Input, Output>[] {
    willAllocate(32 * this.#depth);
    return Array.from(this.#placed.subarray(0, this.#depth), (i) => this.#operations[i]!);
  }

  /** After `run` returned false: the result that cannot be explained, and the longest valid order. */
  violation(): Violation<Input, Output> {
    willAllocate(96 * this.#operations.length);
    const culprit = this.#operations[this.#furthest]!;
    const line = (i: number): string => `  ${describe(this.#operations[i]!, this.#model)}`;
    const longest = this.#longest!;
    const placed = new Set(longest);
    const isConcurrent = (i: number): boolean =>
      !placed.has(i) && i !== this.#furthest && this.#operations[i]!.called <= culprit.returned;
    const concurrentIndices = [...this.#operations.keys()].filter(isConcurrent);
    const where = this.#name === "" ? "" : ` (${this.#name})`;
    const lines = [`No order of the operations explains this answer${where}:`, line(this.#furthest)];
    if (placed.size > 0) {
      lines.push(`The longest linearizable prefix has length ${placed.size}. It ends with`);
      lines.push(...Array.from(longest.subarray(-LINES), line));
    }
    if (this.#model.describeState !== undefined) {
      const when = placed.size > 0 ? "Then" : "At the beginning";
      lines.push(`${when} ${this.#model.describeState(this.#states[this.#furthestState]!)}.`);
    }
    if (concurrentIndices.length > 0) {
      lines.push(
        "None of these concurrent operations makes it possible:",
        ...concurrentIndices.slice(0, LINES).map(line),
      );
      if (concurrentIndices.length > LINES) lines.push(`  and ${concurrentIndices.length - LINES} more`);
    }
    const prefix = Array.from(longest, (i) => this.#operations[i]!);
    const concurrent = concurrentIndices.map((i) => this.#operations[i]!);
    return { kind: "violation", operation: culprit, prefix, concurrent, explanation: lines.map(printable).join("\n") };
  }

  /** Places every read that is valid in this state, and finds the deadline on the way. */
  #placeReads(): void {
    const timeline = this.#timeline;
    let at = timeline.after(START);
    while (!timeline.isReturn(at)) {
      const i = timeline.operationAt(at);
      at = timeline.after(at);
      if (this.#reads[i] === 0 || this.#step(this.#state, i) === undefined) continue;
      at = this.#place(i, this.#state);
    }
    this.#deadline = timeline.operationAt(at);
  }

  #placeAnswered(): boolean {
    const timeline = this.#timeline;
    let at = this.#from;
    if (at >= timeline.unanswered) return false;
    for (; !timeline.isReturn(at); at = timeline.after(at)) {
      const i = timeline.operationAt(at);
      if (this.#reads[i] === 1 || this.#yieldsToTwin(i)) continue;
      const state = this.#after(this.#state, i);
      if (state === IMPOSSIBLE || this.#isPremature(i, state)) continue;
      this.#place(i, state);
      this.#from = NEW;
      return true;
    }
    this.#from = timeline.after(timeline.unanswered);
    return false;
  }

  #placeUnanswered(): boolean {
    const timeline = this.#timeline;
    const { returned } = this.#operations[this.#deadline]!;
    for (let at = this.#from; at !== timeline.unanswered; at = timeline.after(at)) {
      const i = timeline.unansweredAt(at);
      if (this.#operations[i]!.called > returned) break;
      if (this.#inRow() === this.#inRowMax) {
        this.#hitLimit = true;
        return false;
      }
      if (this.#yieldsToTwin(i)) continue;
      const state = this.#after(this.#state, i);
      if (state === IMPOSSIBLE || state === this.#state || this.#isPremature(i, state)) continue;
      this.#place(i, state);
      this.#from = NEW;
      return true;
    }
    return false;
  }

  /**
   * Whether one of the last placed unknown outcomes could equally come after `i`, or never. If so this branch is
   * redundant: the order in which it comes later is tried elsewhere. `state` is the state after `i`.
   */
  #isPremature(i: number, state: number): boolean {
    for (let at = this.#depth - 1; at >= 0 && this.#placed[at]! >= this.#answered; at--) {
      let without = this.#statesBefore[at]!;
      for (let k = at + 1; k < this.#depth && without !== IMPOSSIBLE; k++) {
        without = this.#after(without, this.#placed[k]!);
      }
      if (without !== IMPOSSIBLE) without = this.#after(without, i);
      if (without === IMPOSSIBLE) continue;
      if (without === state) return true;
      const moved = this.#placed[at]!;
      // If two unknown operations commute, only the order in which they were called is tried.
      const mayMove = i < this.#answered || (at === this.#depth - 1 && i < moved);
      if (mayMove && this.#after(without, moved) === state) return true;
    }
    return false;
  }

  /** Whether another operation with the same input goes first. */
  #yieldsToTwin(i: number): boolean {
    const twin = this.#twins?.[i] ?? -1;
    if (twin < 0 || this.#configurations.has(this.#bitOf(twin))) return false;
    if (this.#operations[twin]!.called > this.#operations[this.#deadline]!.returned) return false;
    if (this.#outputsNarrow && twin < this.#answered && i >= this.#answered) return false;
    // An answered twin may be impossible in this state, while an unanswered one may have any result.
    return i < this.#answered || twin >= this.#answered || this.#step(this.#state, twin) !== undefined;
  }

  /** The number of unanswered operations at the end of the current order. */
  #inRow(): number {
    let at = this.#depth;
    while (at > 0 && this.#placed[at - 1]! >= this.#answered) at--;
    return this.#depth - at;
  }

  /** The search is exhausted. Repeat it if the limit on unknown outcomes pruned anything. */
  #restartWithHigherLimit(): boolean {
    if (!this.#hitLimit) return false;
    this.#hitLimit = false;
    this.#inRowMax *= IN_ROW_GROWTH;
    this.#configurations = new Configurations(this.#answered, this.#operations.length - this.#answered);
    this.#from = NEW;
    return true;
  }

  /** Returns the entry that follows the operation's call. */
  #place(i: number, stateAfter: number): number {
    this.#placed[this.#depth] = i;
    this.#statesBefore[this.#depth] = this.#state;
    this.#deadlinesBefore[this.#depth] = this.#deadline;
    this.#depth++;
    this.#state = stateAfter;
    this.#configurations.place(this.#bitOf(i));
    return this.#timeline.lift(i);
  }

  /** Undoes the last choice. False if there was none, so that everything has been tried. */
  #goBack(): boolean {
    this.#longest ??= this.#placed.slice(0, this.#furthestDepth);
    // Most histories succeed without backtracking, so this is computed lazily.
    this.#twins ??= findTwins(this.#operations, this.#answered, (i) => this.#reads[i] === 1);
    while (this.#depth > 0) {
      const i = this.#placed[--this.#depth]!;
      this.#state = this.#statesBefore[this.#depth]!;
      this.#deadline = this.#deadlinesBefore[this.#depth]!;
      this.#configurations.unplace(this.#bitOf(i));
      this.#from = this.#timeline.unlift(i);
      // Placing a read was not a choice, so keep backtracking.
      if (this.#reads[i] === 0) return true;
    }
    return false;
  }

  /** The state that the operation leads to, or {@link IMPOSSIBLE}. */
  #after(state: number, i: number): number {
    const after = this.#step(state, i);
    return after === undefined ? IMPOSSIBLE : this.#numberOf(after);
  }

  #step(state: number, i: number): State | undefined {
    this.steps++;
    const { input, output } = this.#operations[i]!;
    return this.#model.step(this.#states[state]!, input, output);
  }

  #numberOf(state: State): number {
    const key = this.#model.keyOf === undefined ? state : this.#model.keyOf(state);
    let number = this.#numbers.get(key);
    if (number === undefined) {
      willAllocate(typeof key === "string" ? 2 * key.length : 0);
      number = this.#states.push(state) - 1;
      this.#numbers.set(key, number);
    }
    return number;
  }

  #bitOf(i: number): number {
    return i < this.#answered ? i : this.#configurations.unknownBit(i - this.#answered);
  }

  #noteProgress(): void {
    const { returned } = this.#operations[this.#deadline]!;
    if (this.#furthest >= 0 && returned <= this.#operations[this.#furthest]!.returned) return;
    this.#furthest = this.#deadline;
    this.#furthestDepth = this.#depth;
    this.#furthestState = this.#state;
    this.#longest = undefined;
  }
}

function byCall(a: Operation, b: Operation): number {
  return a.called - b.called;
}
