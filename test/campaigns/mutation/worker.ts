/** A process that runs seeds of the default campaign in the mutated copy of the build. */
import { pathToFileURL } from "node:url";
import type * as Explore from "../../../sim/explore/explore-seed.ts";

export interface Task {
  readonly directory: string;
  readonly seed: number;
  readonly mutation?: string;
}

export interface Result {
  readonly hash: number;
  readonly violated: string | undefined;
  /** The mutations whose code ran in this seed, and while the modules were loaded. */
  readonly reached: readonly string[];
  readonly reachedAtLoad: readonly string[];
}

/** What Stryker's switches read and write. */
const switches = { activeMutant: undefined as string | undefined, mutantCoverage: { static: {}, perTest: {} } };
Object.assign(globalThis, { __stryker__: switches });

function takeReached(): string[] {
  const reached = Object.keys(switches.mutantCoverage.static);
  switches.mutantCoverage.static = {};
  return reached;
}

let explore: typeof Explore | undefined;

async function work({ directory, seed, mutation }: Task): Promise<Result> {
  switches.activeMutant = mutation;
  explore ??= (await import(pathToFileURL(`${directory}/dist/sim/explore/explore-seed.js`).href)) as typeof Explore;
  const reachedAtLoad = takeReached();
  const { hash, violation } = explore.exploreSeed(seed, {});
  return { hash, violated: violation?.invariant, reached: takeReached(), reachedAtLoad };
}

process.on("message", (task: Task) => void work(task).then((result) => process.send!(result)));
