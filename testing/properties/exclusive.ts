/** Checks that the processes under test are never inside a critical section at the same time. */
import type { Millis } from "../../core/actor.ts";
import { MICROS_PER_MILLI } from "../../sim/base/time.ts";
import type { ProcessActor } from "../runtime/process-actor.ts";
import { running } from "../runtime/process-actor.ts";
import { TEST } from "../process/simulated-process.ts";
import { ENTERS } from "../../sim/faults/when.ts";
import { overlapOf } from "../../sim/checkers/mutual-exclusion.ts";
import { VERDICT } from "../findings/excuses.ts";
import { Truth } from "../findings/truth.ts";
import { ONE_AT_A_TIME } from "../base/violation.ts";
import type { World } from "../world/world.ts";
import { requireKnownOptions } from "../../core/base/options.ts";
import { warnOnce } from "../../core/base/warnings.ts";

/** Options of {@link exclusive}. */
export interface ExclusiveOptions {
  /**
   * Milliseconds after a pause in which a process does not count, because no lock can notify it before it runs again.
   * What it does in that time needs fencing. Default 100.
   */
  readonly grace?: Millis;
  /**
   * Whether holders of these kinds may be inside together, as in `(kinds) => kinds.length <= 3`. Default: only one.
   *
   * For a read-write lock, call `enter("reader")` or `enter("writer")`, and pass
   * `(kinds) => kinds.length < 2 || !kinds.includes("writer")`.
   */
  readonly fits?: (kinds: readonly string[]) => boolean;
}

const GRACE: Millis = 100;

interface Holder {
  readonly process: ProcessActor;
  readonly kind: string;
  readonly since: Millis;
}

/** A critical section that {@link exclusive} checks. */
export interface Exclusive {
  /** Runs `body` inside the section. */
  run<T>(body: () => T | Promise<T>, kind?: string): Promise<T>;
  /** Enters the section and returns a function that leaves it. Throws outside a simulated process. */
  enter(kind?: string): () => void;
}

const isAlone = (kinds: readonly string[]): boolean => kinds.length < 2;

/**
 * Checks mutual exclusion: wrap the code that runs under your lock or leadership, and the run fails if two processes
 * are in it at once. A killed or paused process does not count. Call it once, in the test body. The violated property
 * is `one at a time: NAME`, or `NAME` with the option `fits`.
 */
export function exclusive(world: World, name: string, options: ExclusiveOptions = {}): Exclusive {
  requireKnownOptions("exclusive", options, { grace: true, fits: true });
  if (typeof name === "object")
    warnOnce("exclusive takes a name before its options, and ignores options in its place.");
  const { grace = GRACE, fits = isAlone } = options;
  if (!(grace >= 0)) throw new TypeError(`${name}: grace must be 0 or more milliseconds`);
  const inside = new Set<Holder>();
  const creator = running()?.name ?? TEST;
  const { warnings } = world.runner.coverage;
  if (creator !== TEST) warnings.raise("section-in-process", { name });
  const goal = world.runner.coverage.goal("never-exercised", { name, reason: "it was not entered twice in any run" });
  let entries = 0;
  let first: string | undefined;
  const enter = (kind = ""): (() => void) => {
    if (typeof kind === "function") throw new TypeError(`${name}: enter() does not call a function; pass it to run()`);
    const process = running();
    if (process === undefined) throw new Error(`${name}: enter() must be called from a simulated process`);
    const holder: Holder = { process, kind, since: world.now };
    goal.reached ||= ++entries > 1;
    if ((first ??= process.name) !== process.name || [...inside].some((one) => one.process.alive))
      warnings.refute(`alone in ${name}`);
    else if (entries === 2 && world.clients.length > 1)
      warnings.raise("alone-in-section", { first, name }, `alone in ${name}`);
    inside.add(holder);
    world.runner.log(process.name, `${ENTERS} ${name}`, "section");
    checkOverlap();
    process.passes({ type: "step", text: `${ENTERS} ${name}` });
    return () => {
      // Two idle holders may have overlapped since the last check.
      if (inside.has(holder)) checkOverlap();
      if (inside.delete(holder)) world.runner.log(process.name, `leaves ${name}`, "section");
    };
  };
  const truth = new Truth(warnings, `the option fits of "${name}"`);
  const checkOverlap = (): void => {
    if (inside.size === 0) return;
    for (const holder of inside) if (!holder.process.alive) inside.delete(holder);
    const now = world.backend.now;
    const holders = [...inside].map(({ process, kind, since }) => {
      const { paused, resumedAt } = process.host;
      return { name: process.name, kind, since, paused, awake: (now - resumedAt) / MICROS_PER_MILLI };
    });
    const overlap = overlapOf(holders, grace, (kinds) => world.observe(() => truth.of(fits(kinds))));
    if (overlap !== undefined)
      world.runner.reportViolation(fits === isAlone ? ONE_AT_A_TIME + name : name, overlap, VERDICT);
  };
  world.watch(checkOverlap);
  return {
    enter,
    async run(body, kind) {
      const leave = enter(kind);
      try {
        return await body();
      } finally {
        leave();
      }
    },
  };
}
