import type { RunPlan } from "../testing/state/plan.ts";
import type { World } from "../testing/index.ts";
import type { Adapter } from "./adapter.ts";
import type { OptionNames } from "../core/base/options.ts";
import { warnOfUnknownName } from "../core/base/warnings.ts";
import type { Recipes } from "./recipes.ts";

/** The body of a simulation: it starts processes, injects faults and declares properties. */
export type ModeTest = (world: World) => unknown;

/** A known failure of ZooKeeper client code, as a test for any client. */
export interface Mode {
  /** Its number in docs/testing/torture.md, from 1. */
  readonly number: number;
  /** What happens, in one line. */
  readonly title: string;
  /** Where it was reported: issues of public trackers. */
  readonly reported: string;
  /** Whether the client library or the application must handle it. */
  readonly whose: "client" | "user";
  /** The property that naive code violates, as in `violation.property`. */
  readonly breaks: string;
  /** The options of its runs. */
  readonly plan: ModePlan;
  /** The test with naive code on top of this client. It is expected to fail; in mode 19, only on Apache's servers. */
  readonly naive: (client: Adapter) => ModeTest;
  /** The test with the client's own recipe, which must pass. Undefined if the client has none. */
  readonly careful: (client: Adapter) => ModeTest | undefined;
}
/** The options of a mode's runs: faults, time limits and server settings. */
export type ModePlan = Omit<RunPlan, "seed" | "listeners">;

interface ModeDefinition<Part> extends Omit<Mode, "naive" | "careful" | "plan"> {
  readonly plan?: ModePlan;
  /** The test. The naive and the careful version differ only in the `part` that it gets. */
  readonly test: (world: World, part: Part) => unknown;
  readonly naive: (client: Adapter) => Part;
  readonly careful: (client: Adapter) => Part | undefined;
}

const RECIPES: OptionNames<Recipes> = {
  lock: true,
  semaphore: true,
  latch: true,
  barrier: true,
  counter: true,
  queue: true,
  registration: true,
  cache: true,
};

/** Defines a mode. No faults are generated unless `plan` asks for them. */
export function mode<Part>({ test, naive, careful, plan, ...about }: ModeDefinition<Part>): Mode {
  return {
    ...about,
    plan: { faults: [], jobsOnly: true, doneWithin: 10_000, ...plan },
    naive(client) {
      const part = naive(client);
      return (world) => test(world, part);
    },
    careful(client) {
      // A misspelled recipe counts as missing, and its modes are skipped.
      for (const name of Object.keys(client.recipes ?? {}))
        warnOfUnknownName("The adapter", "recipe", name, Object.keys(RECIPES));
      const part = careful(client);
      return part === undefined ? undefined : (world) => test(world, part);
    },
  };
}
