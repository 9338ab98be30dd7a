/**
 * Aligns a chaos run with the baseline (the run without faults), to find the baseline step at which a fault was really
 * injected. A step is a reply that a client received, with its text in `says`. A trigger fires at the nth reply with a
 * given text, so an earlier retry makes it fire at another step than planned.
 */
import type { PacketPoint } from "../../sim/faults/when.ts";
import type { Recording } from "./points.ts";
import { kindOf } from "./points.ts";
import type { Step } from "./steps.ts";
import { isCounted } from "./steps.ts";

/** The size limit of the alignment table. Beyond it, a trigger is trusted if it fired at the right kind of step. */
const CELLS_MAX = 4_000_000;
/** A request counts as retried if it is repeated within this many steps, including the reconnect. */
const RETRY_WITHIN = 8;

export interface Hit {
  /** The baseline's step. */
  readonly step: Step;
  /** The reply to the same request, if the client sent that once more than in the baseline. */
  readonly retry: Step | undefined;
}

export class Alignment {
  readonly #baseline: Recording;
  readonly #run: Recording;
  /** For a client of the run and one of the baseline, maps the steps of the first to those of the second. */
  readonly #aligned = new Map<string, ReadonlyMap<Step, Step>>();

  constructor(baseline: Recording, run: Recording) {
    this.#baseline = baseline;
    this.#run = run;
  }

  /** The baseline step at which the trigger planned for `target` fired. Undefined if the baseline has no such step. */
  of(target: Step, when: PacketPoint): Hit | undefined {
    const fired = counted(this.#run, when)[when.nth - 1];
    if (fired === undefined) return undefined;
    const pair = `${fired.client} ${target.client}`;
    if (!this.#aligned.has(pair))
      this.#aligned.set(pair, align(stepsOf(this.#run, fired.client), stepsOf(this.#baseline, target.client)));
    const aligned = this.#aligned.get(pair)!;
    const step = aligned.get(fired) ?? (tokenOf(fired) === tokenOf(target) ? target : undefined);
    return step && { step, retry: repetitionsOf(fired, this.#run).find((one) => !aligned.has(one)) };
  }
}

export function counted({ steps }: Recording, when: PacketPoint): Step[] {
  return steps.filter((step) => (step.client === when.to || step.owner === when.to) && isCounted(step, when.says));
}

/** The replies to the same request that follow soon. */
export function repetitionsOf(step: Step, run: Recording): Step[] {
  const own = stepsOf(run, step.client);
  const next = own.indexOf(step) + 1;
  return own.slice(next, next + RETRY_WITHIN).filter(({ says }) => says === step.says);
}

function stepsOf({ steps }: Recording, client: string): Step[] {
  return steps.filter((step) => step.client === client);
}

/** A step's operation and path depth, for comparing steps whose paths may be random. */
export function shapeOf({ op, path }: Step): string {
  return `${op} ${path.split("/").length}`;
}

/** A longest common subsequence. Of a step and its retry, it takes the first. */
function align(run: readonly Step[], baseline: readonly Step[]): Map<Step, Step> {
  const pairs = new Map<Step, Step>();
  if (run.length * baseline.length > CELLS_MAX) return pairs;
  const [a, b] = [tokensOf(run, baseline), tokensOf(baseline, run)];
  const common = Array.from({ length: a.length + 1 }, () => new Uint16Array(b.length + 1));
  for (let i = a.length - 1; i >= 0; i--) {
    const [row, next] = [common[i]!, common[i + 1]!];
    for (let j = b.length - 1; j >= 0; j--) row[j] = a[i] === b[j] ? next[j + 1]! + 1 : Math.max(next[j]!, row[j + 1]!);
  }
  for (let i = 0, j = 0; i < a.length && j < b.length;) {
    if (a[i] === b[j]) pairs.set(run[i++]!, baseline[j++]!);
    else if (common[i + 1]![j]! >= common[i]![j + 1]!) i++;
    else j++;
  }
  return pairs;
}

/** The strings to align. A kind that the other run lacks may have a random path, so only its shape is used. */
function tokensOf(steps: readonly Step[], others: readonly Step[]): string[] {
  const known = new Set(others.map((step) => kindOf(step, true)));
  return steps.map((step) => tokenOf(step, known.has(kindOf(step, true)) ? undefined : shapeOf(step)));
}

/** A refused request has changed nothing, so a fault there does not test the same request that took effect. */
function tokenOf(step: Step, name: string = kindOf(step, true)): string {
  return `${name} ${step.isRefused}`;
}
