/**
 * Chooses the points at which a pause shows a write without a fencing token: a process that may hold a lock is about to
 * act outside ZooKeeper, and goes on with that after its session has expired and a successor has worked.
 *
 * The planner reaches such a point only by chance. Which process holds the lock depends on the seed, and another fault of
 * the same run may stop the successor. So a run repeats a seed that has passed the point, and has no other fault.
 */
import type { ProcessPoint, Target } from "../faults/run-search.ts";

const FAULT = "pause";

interface Candidate {
  readonly target: Target;
  readonly isMessage: boolean;
}

export class UnfencedWrites {
  /** By kind of point: the first that a run has passed, which leaves the successor the most time. */
  readonly #untried = new Map<string, Candidate>();
  readonly #seen = new Set<string>();
  /** The texts of the points that were tried. Processes with other roles often run the same code. */
  readonly #tried = new Set<string>();

  /** A run has passed `point` before any fault. */
  add(seed: number, { kind, type, when, faults, hasEphemeral }: ProcessPoint): void {
    if ((type !== "send" && type !== "step") || !hasEphemeral || this.#seen.has(kind) || !faults.includes(FAULT))
      return;
    this.#seen.add(kind);
    this.#untried.set(kind, { target: { seed, when, fault: FAULT }, isMessage: type === "send" });
  }

  /** Messages come before file calls and log lines, and new texts before the same text in another role. */
  take(): Target | undefined {
    const rankOf = ({ target, isMessage }: Candidate): number =>
      (this.#tried.has(target.when.passes) ? 2 : 0) + (isMessage ? 0 : 1);
    const [next] = [...this.#untried].sort(([, a], [, b]) => rankOf(a) - rankOf(b));
    if (next === undefined) return undefined;
    const [kind, { target }] = next;
    this.#untried.delete(kind);
    this.#tried.add(target.when.passes);
    return target;
  }
}
