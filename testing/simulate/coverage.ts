/** Adds up what the runs of a test exercised, because a test whose faults are never injected proves nothing. */
import { plural } from "../../sim/base/text.ts";
import type { Coverage as PointCoverage } from "../../sim/search/coverage.ts";
import type { KnownFinding } from "../base/known.ts";
import type { SaveRun } from "../warnings/findings.ts";
import { Findings } from "../warnings/findings.ts";
import { Intended } from "../warnings/intended.ts";
import { Contacts } from "../state/unconnected.ts";
import type { Goal, RunCoverage } from "../state/run-coverage.ts";

/** What `simulate` resolves with. Counts are totals over all runs. */
export interface Summary {
  /** The number of runs. */
  readonly runs: number;
  /** Faults that struck. A cut that found no connection does not count. */
  readonly faults: number;
  /** `faults`, by kind. */
  readonly faultsByKind: Readonly<Record<string, number>>;
  /** Sessions that timed out or were ended by `expire()`. */
  readonly expiries: number;
  /** Restarts of processes under test. */
  readonly restarts: number;
  /**
   * Errors and non-zero exits that ended a process and got no warning, because a fault explains them.
   *
   * The kit judges an error by its code and its origin, not by its wording. In a run with a fault, it excuses the
   * following, also inside a wrapper.
   *
   * - the code of a lost connection, an expired session or a network error; a `LostError`: excused wherever it is
   *   thrown.
   * - another code of ZooKeeper or of the system: excused only if it is `NONODE` for the process's own ephemeral node,
   *   after a loss.
   * - any other error or exit, after the loss of a connection or session: excused until the process gets another reply.
   *   None counts while it closes or deletes its own ephemeral node.
   * - any other error or exit, after a recipe has lost its lock: excused until the process creates or sets a node.
   * - any other error or exit, at a time limit or a timer of at least 100 ms: excused if a reply is overdue, or if a
   *   fault or the recovery from it reached into the second half of that time.
   * - any other error or exit, on reading a clock that was set back: excused until the clock has caught up.
   *
   * A connection that was lost and soon restored excuses no error at a time limit, or after a timer of 2 s or more.
   *
   * The reason of an `AbortSignal` is judged at the moment of the abort. For an error that is not excused, the warning
   * states what came before it, such as "40 ms after its session expired". A plain `Error` of your own checks can be
   * excused too, so write a check as an assertion.
   */
  readonly excusedErrors: number;
  /** For each fault that the test itself armed, the number of runs in which it struck. */
  readonly armed: readonly { readonly fault: string; readonly runs: number }[];
  /** For each state declared with `sometimes()`, the number of runs that reached it. */
  readonly sometimes: Readonly<Record<string, number>>;
  /** Properties that no run exercised. */
  readonly unexercised: readonly string[];
  /** Counts the pairs of a fault and a kind of fault point, such as `lost-reply at "ann: reply to create /a"`. */
  readonly faultPoints: {
    readonly seen: number;
    readonly tried: number;
    /** The first 20, from the least tried kinds. */
    readonly untried: readonly string[];
  };
  /** For each entry of the option `known`, the number of runs that it ended. */
  readonly known: Readonly<Record<string, number>>;
  /**
   * Signs that the test checks less than it seems to. With `strict`, those that no sound test gets fail it. With
   * `failOnWarning`, all do.
   *
   * When a run ends, the kit drops the work that a process or the body has left, such as a timer, an unanswered request
   * or a watch that never fired. A warning names that work and the remedy. For a daemon, the kit reports only a timer
   * that is too long to fire in any run.
   *
   * A timer with `unref` is not reported, nor is the timeout of a `Promise.race`.
   *
   * A `catch`, a retry loop, a web framework, `Promise.allSettled` or an error in `finally` can drop a failed
   * assertion. The kit sees the assertion when it fails, and warns if the run then passes. The replay command in the
   * warning fails at that assertion.
   *
   * This works for node:assert, for jest's `expect`, and for vitest's `assert` and, inside a test, its `expect`. With
   * another library, call `world.reportViolation(property, message)` where an error could be dropped.
   *
   * These failures get no warning:
   *
   * - those of `eventually`, `world.until`, `waitFor`, `waitUntil` and `expect.poll`, and of their callbacks;
   * - those that the test expects with `toThrow`, `throws` or `rejects`;
   * - those of node:assert in an installed package.
   *
   * The kit warns that runs may not be reproducible in these cases:
   *
   * - A run reads a file that an earlier run wrote, or restarts a timer of a process that has ended.
   * - A process starts a real timer.
   * - The code of a process runs while that process is killed or paused. This happens if the process awaits a promise
   *   that it shares with other code.
   * - The first run goes differently when the kit repeats it.
   *
   * The kit looks for real timers, and for code that runs in a killed or paused process, only in the first three runs,
   * and in every tenth run. It repeats the first run only in a test with 10 runs or more, and the repetition counts as
   * the last run. A test that sets both `runs` and a schedule of faults gets no repetition.
   */
  readonly warnings: readonly string[];
  /** A hash of every event and byte of all runs. Equal hashes mean identical runs. */
  readonly hash: number;
}

interface SearchResult {
  readonly coverage: PointCoverage;
  readonly warnings: Iterable<string>;
  readonly advisories: Iterable<string>;
  readonly late: readonly string[];
}

export const NO_FAULT_IN_TIME = "No generated fault struck within runFor.";
const ADVISORIES_MAX = 10;
const ALL_KNOWN = "Every run ended with a known finding, so nothing after it was tested.";

export class Coverage {
  /** `runFor` ended the search before the test had its runs, so what did not happen may need no change to the test. */
  isCutShort = false;
  readonly findings: Findings;
  readonly intended: Intended;
  readonly #goals = new Map<string, { readonly goal: Goal; runs: number; misses: number }>();
  readonly #notes = new Set<string>();
  readonly #totals = {
    runs: 0,
    faults: 0,
    faultsByKind: {} as Record<string, number>,
    expiries: 0,
    restarts: 0,
    excusedErrors: 0,
    hash: 0,
  };
  #hasGeneratedFaults = false;
  #hasCalls = false;
  #late: readonly string[] = [];
  #points: Readonly<PointCoverage> = {};
  readonly #advisories = new Map<string, string>();
  readonly #contacts = new Contacts();
  readonly #known: Map<string, number>;

  constructor(known: readonly KnownFinding[] = [], intended: Intended = new Intended()) {
    this.intended = intended;
    this.findings = new Findings(intended);
    this.#known = new Map(known.map((pattern) => [String(pattern), 0]));
  }

  /** Adds the fault-point coverage and the warnings of the search over all runs. */
  addSearch({ coverage, warnings, advisories, late }: SearchResult): void {
    this.#late = late;
    this.#points = coverage;
    for (const warning of warnings) this.#notes.add(warning);
    for (const text of advisories) this.#advisories.set(text, text);
    for (const [pattern, runs] of this.#known) {
      if (runs === 0 && !this.isCutShort)
        this.#advisories.set(pattern, `No run had the known finding ${pattern}. If it is fixed, remove it from known.`);
    }
  }

  add(run: RunCoverage, save?: SaveRun): void {
    this.findings.add(run.findings, save);
    const totals = this.#totals;
    totals.runs++;
    totals.faults += run.faults.length;
    totals.expiries += run.expiries;
    totals.restarts += run.restarts;
    totals.excusedErrors += run.excusedErrors;
    totals.hash = Number(BigInt.asUintN(53, BigInt(totals.hash) * 31n + BigInt(run.hash)));
    for (const kind of run.faults) totals.faultsByKind[kind] = (totals.faultsByKind[kind] ?? 0) + 1;
    for (const note of run.notes) this.#notes.add(note);
    for (const [key, text] of run.advisories)
      if (!this.intended.silences(text) && !this.#advisories.has(key) && this.#advisories.size < ADVISORIES_MAX)
        this.#advisories.set(key, text);
    if (run.cutShort !== undefined) this.#advisories.set("cut short", run.cutShort);
    if (run.contacts !== undefined) this.#contacts.add(run.contacts);
    if (run.known !== undefined) this.#known.set(run.known, this.#known.get(run.known)! + 1);
    this.#hasGeneratedFaults ||= run.hasGeneratedFaults;
    this.#hasCalls ||= run.hasCalls;
    for (const [key, goal] of run.goals) {
      const entry = this.#goals.get(key) ?? { goal, runs: 0, misses: 0 };
      if (goal.reached) entry.runs++;
      else if (goal.missed) entry.misses++;
      this.#goals.set(key, entry);
    }
  }

  /** Goals of these kinds that no run reached. */
  unmet(...kinds: readonly Goal["kind"][]): Goal[] {
    return [...this.#goals.values()]
      .filter(({ goal, runs }) => runs === 0 && kinds.includes(goal.kind) && goal.applies?.() !== false)
      .map(({ goal }) => goal);
  }

  describeUnmet({ unmet, advice }: Goal): string {
    if (this.isCutShort) return `${unmet} in the ${plural(this.#totals.runs, "run")} within runFor`;
    return advice === undefined ? unmet : `${unmet}. ${advice}`;
  }

  get notes(): string[] {
    return this.intended.filter(this.#notes);
  }

  /** Adds a warning that a sound test may get too. */
  advise(text: string): void {
    this.#advisories.set(text, text);
  }

  /** Why the runs have tested nothing, if so. That fails a `strict` test however few they were. */
  get whyEmpty(): string | undefined {
    if (this.#totals.runs === 0) return undefined;
    if (this.#isAllKnown) return ALL_KNOWN;
    const [late] = this.#hasCalls ? [] : this.#late;
    return this.#contacts.warning?.text ?? (late && `No process made a request before the faults healed. ${late}`);
  }
  /** Faults were to be generated, and none struck. */
  get lacksFaults(): boolean {
    return this.#hasGeneratedFaults && this.#totals.faults === 0;
  }
  get #isAllKnown(): boolean {
    return [...this.#known.values()].reduce((sum, runs) => sum + runs, 0) === this.#totals.runs;
  }

  /** The warnings that fail a `strict` test that has had all its runs. */
  get strictWarnings(): string[] {
    const totals = this.#totals;
    const entries = [...this.#goals.values()];
    const warnings = [
      ...this.#notes,
      ...this.unmet("start", "fault", "sometimes", "assertion", "property").map(
        (goal) => `${this.describeUnmet(goal)}.`,
      ),
    ];
    for (const { goal, misses } of entries) {
      if (misses > 0 && goal.kind === "fault")
        warnings.push(
          `"${goal.name}" found no connection in ${misses} of ${totals.runs} runs. world.loseReply and world.disconnect cut a client from whichever server it uses.`,
        );
    }
    if (this.lacksFaults)
      warnings.push(
        this.isCutShort
          ? NO_FAULT_IN_TIME
          : "No generated fault struck: the runs ended first. Await all work, or mark services with daemon: true.",
      );
    // A single run may be one example of a fast-check property.
    if (totals.runs > 1 && this.#isAllKnown) warnings.push(ALL_KNOWN);
    const unconnected = this.#contacts.warning;
    if (unconnected?.hasTried === true && this.#hasGeneratedFaults) warnings.unshift(unconnected.text);
    return this.intended.filter(warnings);
  }

  get summary(): Summary {
    const entries = [...this.#goals.values()];
    const unconnected = this.#contacts.warning;
    const isWorthSaying = unconnected !== undefined && (unconnected.hasTried || this.#hasGeneratedFaults);
    const resultless = this.unmet("result").map((goal) => `${this.describeUnmet(goal)}.`);
    const others = [...(isWorthSaying ? [unconnected.text] : []), ...resultless, ...this.#advisories.values()];
    const warnings = [...new Set([...this.strictWarnings, ...this.intended.filter(others)]), ...this.findings.warnings];
    return {
      ...this.#totals,
      known: Object.fromEntries(this.#known),
      armed: entries
        .filter(({ goal }) => goal.kind.endsWith("fault"))
        .map(({ goal, runs }) => ({ fault: goal.name, runs })),
      sometimes: Object.fromEntries(
        entries.filter(({ goal }) => goal.kind === "sometimes").map(({ goal, runs }) => [goal.name, runs]),
      ),
      unexercised: this.unmet("assertion", "property").map(({ name }) => name),
      faultPoints: summarizePoints(this.#points),
      warnings,
    };
  }
}

const UNTRIED_MAX = 20;

function summarizePoints(points: Readonly<PointCoverage>): Summary["faultPoints"] {
  const kinds = Object.entries(points).map(([kind, times]) => {
    const untried = Object.keys(times).filter((fault) => times[fault] === 0);
    return {
      tried: Object.keys(times).length - untried.length,
      untried: untried.map((fault) => `${fault} at "${kind}"`),
    };
  });
  const untried = kinds.sort((a, b) => a.tried - b.tried).flatMap((kind) => kind.untried);
  const tried = kinds.reduce((sum, kind) => sum + kind.tried, 0);
  return { seen: tried + untried.length, tried, untried: untried.slice(0, UNTRIED_MAX) };
}
