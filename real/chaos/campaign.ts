/**
 * Runs a user's command against real servers: once without faults, then with faults at the replies that the first run
 * recorded (its points), until a run fails. "Copies" are concurrent instances of the command.
 */
import type { Coverage } from "../../sim/search/coverage.ts";
import { grouped } from "../../sim/base/text.ts";
import type { Struck } from "../control/injector.ts";
import type { Planned } from "../control/records.ts";
import { categoryOf } from "./faults.ts";
import type { HangLimits } from "./phases.ts";
import type { Search } from "./placement.ts";
import { Placer } from "./placement.ts";
import { shareNodes } from "./points.ts";
import type { Outcome } from "./run.ts";
import { runOnce } from "./run.ts";
import type { Schedule, Settings } from "./schedule.ts";
import { numbered } from "./schedule.ts";
import { STEPS_MAX } from "./steps.ts";
import type { Workload } from "./workload.ts";

export interface Ran {
  readonly name: string;
  readonly outcome: Outcome;
  /** The run without faults that a search begins with. */
  readonly isBaseline: boolean;
  /** How many faults of each category took effect. */
  readonly struck: Readonly<Record<string, number>>;
  /** The scheduled faults that were never injected, or had no effect. */
  readonly missed: readonly Planned[];
}

export interface Summary {
  /** The number of runs that passed, apart from the baseline. */
  readonly passed: number;
  readonly struck: Readonly<Record<string, number>>;
  readonly missed: number;
  readonly entries: number;
  readonly faultPoints: Coverage;
  /** The baseline's writes, and how many of them lost their reply in some run. */
  readonly writes: { readonly recorded: number; readonly tried: number };
  readonly warnings: readonly string[];
}

export class Campaign {
  failed: Ran | undefined;
  /** The longest duration and silence among the runs that passed; undefined while none has. */
  pace: HangLimits | undefined;
  readonly #workload: Workload;
  readonly #given: Settings | Schedule;
  readonly #search: Search;
  readonly #struck: Record<string, number> = {};
  readonly #warnings = new Set<string>();
  #placer: Placer | undefined;
  #passed = 0;
  #missed = 0;
  #entries = 0;
  #together = false;
  #sharedNodes = false;

  /** Given a schedule, every run repeats it. */
  constructor(workload: Workload, given: Settings | Schedule, search: Search) {
    this.#workload = workload;
    this.#given = given;
    this.#search = search;
  }

  async *runs(signal: AbortSignal): AsyncGenerator<Ran> {
    const given = this.#given;
    const stored = "faults" in given ? given : undefined;
    // Apache checks containers about once in a session timeout too.
    const plain: Schedule = { containerCheck: given.sessionTimeout, ...given, faults: [] };
    if (stored === undefined && this.#search.faults.length > 0) {
      // A command may name its files after VIVARIUM_RUN_SEED, so this run gets the value after the last run's.
      const baseline = await runOnce(this.#workload, plain, signal, undefined, String(given.seed + this.#search.runs));
      if (baseline.recording.steps.length >= STEPS_MAX)
        this.#warnings.add(`faults fall only on the first ${grouped(STEPS_MAX)} replies of a run.`);
      const ran = this.#count("the run without faults", baseline, true);
      if (baseline.failure === undefined) this.#placer = new Placer(baseline, this.#commands, this.#search);
      yield ran;
    }
    while (this.#passed < this.#search.runs && this.failed === undefined) {
      const seed = given.seed + this.#passed;
      const outcome = await runOnce(this.#workload, stored ?? this.#placer?.next(seed) ?? { ...plain, seed }, signal);
      yield this.#count(stored ? `run ${this.#passed + 1}` : `seed ${seed}`, outcome, false);
    }
  }

  get summary(): Summary {
    return {
      passed: this.#passed,
      struck: this.#struck,
      missed: this.#missed,
      entries: this.#entries,
      faultPoints: this.#placer?.coverage ?? {},
      writes: this.#placer?.writes ?? { recorded: 0, tried: 0 },
      warnings: [...this.#warnings, ...(this.failed === undefined && this.#passed > 0 ? this.#weakPassWarnings() : [])],
    };
  }

  get #commands(): number {
    return this.#given.clients + this.#workload.with.length;
  }

  #count(name: string, outcome: Outcome, isBaseline: boolean): Ran {
    const categoryOfInjected = (one: Struck): string | null => {
      const placed = this.#placer?.categoryOf(one.fault);
      return placed === undefined ? categoryOf(one) : placed;
    };
    const effective = outcome.struck.filter(
      (one) =>
        !outcome.withoutEffect.has(one) &&
        (categoryOfInjected(one) !== "container-removal" || outcome.removedContainer),
    );
    const struck: Record<string, number> = {};
    for (const category of effective.map(categoryOfInjected)) {
      if (category === null || category === "heal") continue;
      for (const tally of [struck, this.#struck]) tally[category] = (tally[category] ?? 0) + 1;
    }
    const faults = effective.map(({ fault }) => fault);
    const missed = outcome.schedule.faults.filter(({ fault }) => !faults.includes(fault));
    this.#placer?.learn(outcome, effective);
    this.#missed += missed.length;
    this.#entries += isBaseline ? 0 : outcome.entries;
    this.#together ||= outcome.together;
    this.#sharedNodes ||= shareNodes(outcome.recording, numbered("client", this.#given.clients));
    for (const warning of outcome.warnings) this.#warnings.add(warning);
    const ran = { name, outcome, isBaseline, struck, missed };
    if (outcome.failure !== undefined) return (this.failed = ran);
    this.#passed += Number(!isBaseline);
    const { total = 0, silence = 0 } = this.pace ?? {};
    this.pace = { total: Math.max(total, outcome.pace.total), silence: Math.max(silence, outcome.pace.silence) };
    return ran;
  }

  *#weakPassWarnings(): Iterable<string> {
    if (Object.keys(this.#struck).length === 0 && (this.#missed > 0 || this.#placer !== undefined))
      yield "no fault struck, so these runs tested no fault handling.";
    const { beyond = 0, within = 0 } = this.#placer?.points ?? {};
    if (beyond > 0)
      yield `${grouped(beyond)} of ${grouped(beyond + within)} points lay beyond --span and got no fault.`;
    if (this.#given.clients === 1) return;
    if (!this.#together) yield "the copies never contended: no two were connected at the same time.";
    else if (!this.#sharedNodes) yield "the copies never contended: no two used the same node.";
  }
}
